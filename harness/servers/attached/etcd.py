"""etcd as its guest, through its JSON gateway. The query of the URL may have `cacert`, `cert` and `key`."""

from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Any

import etcd3gw

from splitbrain.servers import ServerNode
from splitbrain.servers.adapters.etcd import Etcd


class EtcdGuest(Etcd):
    """It has no workload of watches, leases or locks, whose keys would lie outside its prefix."""

    workloads = ("register", "read-write")
    schemes = ("http", "https", "etcd")

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint, files = node.endpoint, node.endpoint.options
        db = etcd3gw.client(
            node.address, node.port, timeout=timeout, api_path="/v3/",
            protocol="https" if endpoint.scheme == "https" else "http",
            ca_cert=files.get("cacert"), cert_cert=files.get("cert"), cert_key=files.get("key"),
        )  # fmt: skip
        db.session.trust_env = False
        if endpoint.user:
            login = {"name": endpoint.user, "password": endpoint.password}
            db.session.headers["Authorization"] = db.post(db.get_url("auth/authenticate"), json=login)[
                "token"
            ]
        else:
            db.status()  # so that a member that is down fails an operation, instead of leaving it unknown
        return db

    def close(self, db: Any) -> None:
        db.session.close()

    def form(self, dbs: Sequence[Any]) -> None:
        dbs[0].put(f"{self.guest_prefix}ready", "0")

    def guest_names(self, db: Any) -> list[str]:
        span = {"key": b64encode(b"splitbrain_").decode(), "range_end": b64encode(b"splitbrain`").decode()}
        found = db.post(db.get_url("kv/range"), json={**span, "keys_only": True})
        return [b64decode(entry["key"]).decode(errors="replace") for entry in found.get("kvs", ())]

    def remove_guest(self, db: Any) -> None:
        db.delete_prefix(self.guest_prefix)

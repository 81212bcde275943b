"""etcd with `--at`, through its JSON gateway. The query of the URL may have `cacert`, `cert` and `key`."""

import re
import sys
from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Any

import etcd3gw

from splitbrain.running.hazards import QUOTA, Inspection
from splitbrain.servers import ServerNode
from splitbrain.servers.adapters.etcd import Etcd

USUAL_QUOTA_BYTES = 2 << 30


class RunningEtcd(Etcd):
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

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        status, quota = db.status(), USUAL_QUOTA_BYTES
        with inspection.looking_for(QUOTA, "its quota, which is taken to be the usual 2 GiB"):
            quota = int(status.get("dbSizeQuota") or _quota_in_metrics(db, self.timeout))
        harm = "etcd would then refuse all writes until its owner compacts it"
        inspection.check_room(QUOTA, quota - int(status["dbSize"]), "quota-backend-bytes", harm)

    def form(self, dbs: Sequence[Any]) -> None:
        dbs[0].put(f"{self.guest_prefix}ready", "0")

    def guest_names(self, db: Any) -> list[str]:
        first = (self.guest_prefix or "splitbrain_").encode()
        span = {"key": b64encode(first).decode(), "range_end": b64encode(first[:-1] + b"`").decode()}
        found = db.post(db.get_url("kv/range"), json={**span, "keys_only": True})
        return [b64decode(entry["key"]).decode(errors="replace") for entry in found.get("kvs", ())]

    def remove_guest(self, db: Any) -> None:
        db.delete_prefix(self.guest_prefix)


def _quota_in_metrics(db: Any, timeout: float) -> float:
    """Return the quota of a member before etcd 3.6, whose status lacks it."""
    answer = db.session.get(db.get_url("").removesuffix("v3/") + "metrics", timeout=timeout)
    answer.raise_for_status()
    found = re.search(r"^etcd_server_quota_backend_bytes (\S+)", answer.text, re.MULTILINE)
    if found is None:
        raise LookupError("its metrics don't have it")
    return float(found[1]) if float(found[1]) > 0 else sys.maxsize

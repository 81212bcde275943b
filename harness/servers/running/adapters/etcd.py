"""etcd with `--at`, through its JSON gateway. The query of the URL may have `cacert`, `cert` and `key`."""

import re
import sys
from base64 import b64decode, b64encode
from collections.abc import Sequence
from typing import Any

import etcd3gw

from splitbrain.servers import ServerNode
from splitbrain.servers.adapters.etcd import Etcd
from splitbrain.servers.hazards import QUOTA, Absent, Answer, Inspection, Unknown

USUAL_QUOTA_BYTES = 2 << 30


class RunningEtcd(Etcd):
    """It has no workload of watches, leases or locks, whose keys would lie outside its prefix."""

    takes = ("int64", "negative", "repeated", "missing-keys")
    workloads = ("register", "read-write")
    schemes = ("http", "https", "etcd")

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        files = node.endpoint.options
        endpoint.refuse_options_but(("cacert", "cert", "key"))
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
            # So that a member that is down fails an operation, instead of leaving it unknown.
            db.session.get(_url_of(db, "version"), timeout=timeout)
        return db

    def close(self, db: Any) -> None:
        db.session.close()

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        def lack_of_room(size: float, quota: float) -> Answer:
            harm = "etcd would then refuse all writes until its owner compacts it"
            free = int(quota - size) if quota > 0 else sys.maxsize
            return inspection.lack_of_room(free, "quota-backend-bytes", harm)

        def by_status() -> Answer:  # it has the quota since etcd 3.6, and may be refused to all but root
            status = db.status()
            return lack_of_room(int(status["dbSize"]), int(status["dbSizeQuota"]) or USUAL_QUOTA_BYTES)

        def by_metrics() -> Answer:
            metrics = db.session.get(_url_of(db, "metrics"), timeout=self.timeout)
            metrics.raise_for_status()
            size = _metric(metrics.text, r"etcd_(?:debugging_)?mvcc_db_total_size_in_bytes")
            return lack_of_room(size, _metric(metrics.text, "etcd_server_quota_backend_bytes"))

        def by_usual_quota() -> Answer:
            answer = lack_of_room(int(db.status()["dbSize"]), USUAL_QUOTA_BYTES)
            return Unknown("its quota may be below the usual one") if answer == Absent() else answer

        inspection.look_for(QUOTA, "whether it is near its quota", by_status, by_metrics, by_usual_quota)

    def form(self, dbs: Sequence[Any]) -> None:
        dbs[0].put(f"{self.guest_prefix}ready", "0")

    def guest_names(self, db: Any) -> list[str]:
        first = (self.guest_prefix or "splitbrain_").encode()
        span = {"key": b64encode(first).decode(), "range_end": b64encode(first[:-1] + b"`").decode()}
        found = db.post(db.get_url("kv/range"), json={**span, "keys_only": True})
        return [b64decode(entry["key"]).decode(errors="replace") for entry in found.get("kvs", ())]

    def remove_guest(self, db: Any) -> None:
        db.delete_prefix(self.guest_prefix)


def _url_of(db: Any, page: str) -> str:
    """Return the URL of `page` at etcd's root, outside the `v3/` API."""
    return f"{db.get_url('').removesuffix('v3/')}{page}"


def _metric(text: str, name: str) -> float:
    return float(re.findall(rf"^{name} (\S+)", text, re.MULTILINE)[0])

"""Adapter for etcd, with its watches, leases and locks.

The usual verdicts of `splitbrain run` with etcd 3.4.23:

    run etcd --faults partition,kill,pause,power-cut --time-limit 20
        valid
    run etcd --setting serializable=true --faults partition --time-limit 10
        invalid: stale read, `not linearizable`
    run etcd --workload lock --faults pause --concurrency 9 --time-limit 20
        invalid: `two holders`
    run etcd --workload lock --setting fencing=true --faults pause --concurrency 9 --time-limit 20
        valid
    run etcd --workload watch --faults partition,kill,pause --rate 100 --time-limit 12
        valid
    run etcd --workload watch --faults compact --rate 100 --time-limit 8
        invalid: `missed-event`
    run etcd --workload lease --faults partition,kill --time-limit 12
        valid

In the workload `lock`, a client holds the lock through a key whose lease lasts 2 s. If that client's node is
paused, the lease runs out and another client gets the lock. The first holder doesn't know that, and still
writes. This can happen with any lock that has a lease. With `fencing=true`, each write checks that its client
still holds the lock.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator
from typing import Any

import etcd3gw

from splitbrain.servers import Compacted, Failed, KnownSymptom

from .etcd import ISSUES, Etcd


class EtcdWithLock(Etcd):
    """etcd: a key-value store on Raft, with watches, leases, and a lock with a lease of `ttl` seconds."""

    name = "etcd"
    workloads = ("register", "read-write", "watch", "lease", "lock")
    settings = {**Etcd.settings, "ttl": 2, "fencing": False}
    known_symptoms = (
        *Etcd.known_symptoms,
        KnownSymptom(
            "^missed-event",
            "A watch misses a deletion whose revision is compacted.",
            f"{ISSUES}/18089",
            fixed_in=("3.4.36", "3.5.18"),  # the first fix, two releases before, left a case open
            faults=("compact",),
        ),
        KnownSymptom(
            "^duplicate-event",
            "A watch goes back in time after its member has received a snapshot.",
            f"{ISSUES}/15271",
            fixed_in=("3.4.25", "3.5.8"),
        ),
        KnownSymptom(
            "^early-expiry",
            "A leader that has stalled revokes leases that are alive.",
            f"{ISSUES}/15247",
            fixed_in=("3.4.31", "3.5.13"),
            faults=("pause", "slow-disk"),
        ),
        KnownSymptom(
            "two holders",
            "A lease may run out while its holder goes on, so a lock needs fencing.",
            "https://etcd.io/docs/v3.5/learning/why/#notes-on-the-usage-of-lock-and-lease",
            settings={"fencing": False},
        ),
    )

    def put(self, db: Any, key: str, value: int) -> int:
        return int(db.post(db.get_url("kv/put"), json=_base64(key=key, value=value))["header"]["revision"])

    def delete(self, db: Any, key: str) -> int | None:
        answer = db.post(db.get_url("kv/deleterange"), json=_base64(key=key))
        return int(answer["header"]["revision"]) if answer.get("deleted") else None

    def watch(self, db: Any, start: int = 0) -> Iterator[tuple[int, str, int | None]]:
        request = {"create_request": {**_base64(key="watch/", range_end="watch0"), "start_revision": start}}
        with db.session.post(db.get_url("watch"), json=request, stream=True) as response:
            for message in (json.loads(line) for line in response.iter_lines(1 << 16) if line):
                if "error" in message:  # as when the member stops
                    raise ConnectionError(f"the watch has ended: {message['error']}")
                result = message["result"]
                if "compact_revision" in result:
                    raise Compacted(int(result["compact_revision"]))
                for kv in (event["kv"] for event in result.get("events", ())):
                    value = int(b64decode(kv["value"])) if "value" in kv else None
                    yield int(kv["mod_revision"]), b64decode(kv["key"]).decode(), value

    def grant(self, db: Any, key: str, ttl: int) -> str:
        db.put(key, "", lease := db.lease(ttl))
        return str(lease.id)

    def renew(self, db: Any, key: str, lease: str) -> bool:
        return bool(etcd3gw.Lease(int(lease), db).refresh() > 0)

    def revoke(self, db: Any, key: str, lease: str) -> None:
        etcd3gw.Lease(int(lease), db).revoke()

    def leased_keys(self, db: Any) -> list[str]:
        return [each["key"].decode() for _, each in db.get_prefix("lease/")]

    def acquire(self, db: Any, key: str) -> bool:
        db.held = db.lease(self.settings["ttl"])
        return bool(db.create(f"lock/{key}", str(db.held.id), lease=db.held))

    def lock_read(self, db: Any, key: str) -> int | None:
        try:
            return self.read(db, key)
        except etcd3gw.exceptions.Etcd3Exception as error:
            raise Failed(type(error).__name__) from error  # the client keeps its lock, and tries again

    def lock_write(self, db: Any, key: str, value: int) -> None:
        ours = {"target": "VALUE", **_base64(key=f"lock/{key}", value=db.held.id)}
        compare = [ours] * self.settings["fencing"]
        put = {"request_put": _base64(key=key, value=value)}
        if not db.transaction({"compare": compare, "success": [put]}).get("succeeded"):
            raise Failed("the lease has expired")

    def release(self, db: Any, key: str) -> None:
        db.held.revoke()


def _base64(**fields: object) -> dict[str, str]:
    return {name: b64encode(str(value).encode()).decode() for name, value in fields.items()}

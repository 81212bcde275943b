"""Adapter for etcd, through its JSON gateway. With `--setting serializable=true` reads can be stale."""

import random
from typing import Any, ClassVar

import etcd3gw

from splitbrain.servers import KnownSymptom, ServerNode, Servers, maintenance
from splitbrain.servers.lean_http import LeanSession

ISSUES = "https://github.com/etcd-io/etcd/issues"


class Etcd(Servers):
    """etcd: a key-value store on Raft."""

    other_sizes = (5,)
    port = 2379
    one_leader_per_term = False  # `raftTerm` is that of the last applied entry, so a new leader's lags
    packages = {"etcd": "etcd-server"}
    takes: ClassVar[str | tuple[str, ...]] = "all"
    # A restart replays all entries since the last snapshot. With the 100,000 of etcd 3.4, that takes seconds.
    settings = {"serializable": False, "snapshot_count": 10_000}
    variations = {"snapshot_count": (100,)}
    tolerates = (*Servers.tolerates, "power-cut", "slow", "lossy", "slow-disk", "full-disk", "disk-error")
    known_symptoms: ClassVar[tuple[KnownSymptom, ...]] = (
        KnownSymptom(
            "^LIN",
            "A serializable read may be stale.",
            "https://etcd.io/docs/v3.5/learning/api_guarantees/",
            settings={"serializable": True},
        ),
        KnownSymptom(
            "^CRASH.*nil pointer",
            "A member panics after a defragmentation has failed.",
            f"{ISSUES}/18810",
            fixed_in=("3.4.35", "3.5.17"),
            faults=("defragment",),
        ),
    )

    def start(self, node: ServerNode) -> list[object]:
        peer = f"http://{node.address}:2380"
        url = f"http://{node.address}:{node.port}"
        return [
            "etcd", "--name", node.name, "--data-dir", node.folder, "--listen-client-urls", url,
            "--advertise-client-urls", url, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", ",".join(f"{each.name}=http://{each.address}:2380" for each in node.cluster),
            "--initial-cluster-state", "new" if node.first_incarnation else "existing", "--pre-vote",
            "--heartbeat-interval", 50, "--election-timeout", 500,
            "--snapshot-count", self.settings.get("snapshot_count", 10_000),
        ]  # fmt: skip

    def connect(self, node: ServerNode, timeout: float) -> Any:
        db = etcd3gw.client(node.address, node.port, timeout=timeout, api_path="/v3/")
        db.session = LeanSession(node.address, node.port, timeout)
        return db

    def read(self, db: Any, key: str) -> int | None:
        found = db.get(key.encode(), serializable=self.settings["serializable"])
        return int(found[0]) if found else None

    def write(self, db: Any, key: str, value: int) -> None:
        db.put(key.encode(), str(value))

    def cas(self, db: Any, key: str, old: int, new: int) -> bool:
        return bool(db.replace(key.encode(), str(old), str(new)))

    def leads(self, db: Any) -> int | None:
        status = db.status()
        return int(status["raftTerm"]) if status.get("leader") == status["header"]["member_id"] else None

    @maintenance
    def compact(self, db: Any) -> Any:
        return db.post(db.get_url("kv/compaction"), json={"revision": db.status()["header"]["revision"]})

    @maintenance
    def defragment(self, db: Any) -> Any:
        return db.post(db.get_url("maintenance/defragment"), json={})

    @maintenance(on="leader")
    def move_leader(self, db: Any) -> Any:
        others = [each["ID"] for each in db.members() if each["ID"] != db.status()["header"]["member_id"]]
        db.post(db.get_url("maintenance/transfer-leadership"), json={"targetID": random.choice(others)})
        return {"new_leader": db.status().get("leader")}

    def remove_node(self, db: Any, node: ServerNode) -> None:
        db.get("any")  # a linearizable read, after which this member's list is current
        for each in db.members():
            if each["peerURLs"] == [f"http://{node.address}:2380"]:
                db.post(db.get_url("cluster/member/remove"), json={"ID": each["ID"]})

    def add_node(self, db: Any, node: ServerNode) -> None:
        if (urls := [f"http://{node.address}:2380"]) not in [each["peerURLs"] for each in db.members()]:
            db.post(db.get_url("cluster/member/add"), json={"peerURLs": urls})

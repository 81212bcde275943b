"""etcd, through its JSON gateway. With `--setting serializable=true` reads can be stale."""

from __future__ import annotations

from typing import Any

import etcd3gw

from splitbrain.servers import ServerNode, Servers


class Etcd(Servers):
    """etcd: a key-value store on Raft."""

    port = 2379
    packages = {"etcd": "etcd-server"}
    settings = {"serializable": False}
    tolerates = ("partition", "kill", "pause", "power-cut", "slow", "lossy")

    def start(self, node: ServerNode) -> list[object]:
        """Return the command of a member."""
        peers = {each.name: f"http://{each.address}:2380" for each in node.cluster}
        url = f"http://{node.address}:{node.port}"
        return [
            *("etcd", "--name", node.name, "--data-dir", node.folder),
            *("--listen-peer-urls", peers[node.name], "--initial-advertise-peer-urls", peers[node.name]),
            *("--listen-client-urls", url, "--advertise-client-urls", url),
            *("--initial-cluster", ",".join(f"{name}={peer}" for name, peer in peers.items())),
            *("--heartbeat-interval", 50, "--election-timeout", 500, "--pre-vote"),
        ]

    def connect(self, node: ServerNode, timeout: float) -> Any:
        """Return a client of one member."""
        return etcd3gw.client(node.address, node.port, timeout=timeout, api_path="/v3/")

    def read(self, db: Any, key: str) -> int | None:
        """Read a register."""
        found = db.get(key, serializable=self.settings["serializable"])
        return int(found[0]) if found else None

    def write(self, db: Any, key: str, value: int) -> None:
        """Write a register."""
        db.put(key, str(value))

    def cas(self, db: Any, key: str, old: int, new: int) -> bool:
        """Compare and set."""
        return bool(db.replace(key, str(old), str(new)))

    def leads(self, db: Any) -> int | None:
        """Return the term if this member believes that it leads."""
        status = db.status()
        return int(status["raftTerm"]) if status.get("leader") == status["header"]["member_id"] else None

"""Single servers with known durability bugs, for `durability.py`."""

from typing import Any

import redis

from splitbrain.servers import ServerNode, Servers
from splitbrain.servers.adapters.etcd import Etcd


class OneEtcd(Etcd):
    """One member of etcd, which before 3.4.21 acknowledges a write before it is in the log (etcd#14370)."""

    nodes = 1
    workloads = ("set",)

    def ready(self, db: Any) -> None:
        db.get("ready")

    def add(self, db: Any, key: str, value: int) -> None:
        db.put(f"{key}/{value}", str(value))

    def final_read(self, db: Any, key: str) -> list[int]:
        return [int(value) for value, _ in db.get_prefix(f"{key}/")]


class RedisAof(Servers):
    """Redis that syncs every write, with an append-only file that is rewritten often."""

    nodes = 1
    port = 6379
    workloads = ("set",)
    tolerates = ("kill", "power-cut", "disk-error")

    def start(self, node: ServerNode) -> list[object]:
        return [
            "redis-server", "--bind", node.address, "--protected-mode", "no", "--save", "",
            "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-min-size", "4kb",
        ]  # fmt: skip

    def connect(self, node: ServerNode, timeout: float) -> Any:
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None, protocol=2)

    def ready(self, db: Any) -> None:
        db.get("ready")

    def add(self, db: Any, key: str, value: int) -> None:
        db.sadd(key, value)

    def final_read(self, db: Any, key: str) -> list[int]:
        return [int(each) for each in db.smembers(key)]

"""Adapter for Redis with Sentinel.

The usual verdicts of `splitbrain run` with Redis 7.0.15:

    run redis --faults kill --time-limit 8
        valid: one server, without Sentinel
    run redis-sentinel --time-limit 12
        invalid: `lost-write`

A primary that is cut off from its replicas and sentinels keeps acknowledging writes. Meanwhile the sentinels
promote a replica. After the partition has healed, they turn the old primary into a replica, and it discards
those writes.
"""

from typing import Any, NamedTuple

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry
from redis.sentinel import MasterNotFoundError, Sentinel

from splitbrain.servers import Failed, KnownSymptom, ServerNode, Servers, maintenance
from splitbrain.systems.topology import Up


class Db(NamedTuple):
    """Connections to the primary that the sentinels named, to the client's own node, and to the sentinels."""

    primary: Any
    own: Any
    sentinels: list[Any]


class RedisSentinel(Servers):
    """A Redis primary with two replicas, and three sentinels that replace a primary they can't reach."""

    name = "redis-sentinel"
    nodes = {"redis": 3, "sentinel": 3}
    port = {"redis": 6379, "sentinel": 26379}
    packages = {"redis-server": "redis-server"}
    workloads = ("set",)
    takes = ("int64", "negative", "repeated")
    tolerates = ("partition", "kill", "pause")
    defaults = {"faults": ("partition",), "concurrency": 6}
    known_symptoms = (
        KnownSymptom(
            "^lost",
            "Replication is asynchronous, so a failover may lose acknowledged writes.",
            "https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/",
        ),
    )

    @staticmethod
    def serves(up: Up) -> bool:
        return up.redis.majority and up.sentinel.majority

    def files(self, node: ServerNode) -> dict[str, str]:
        first, *others = (f"{each.address} {each.port}" for each in node.cluster if each.role == "redis")
        lines = [
            f"bind {node.address}",
            f"bind-source-addr {node.address}",
            f"port {node.port}",
            "protected-mode no",
        ]
        if node.role == "redis":
            lines += ["appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0"]
            lines += [f"replicaof {first}"] if node.number > 1 else []
        else:
            lines += [f"sentinel monitor test {first} 2", "sentinel down-after-milliseconds test 500"]
            lines += ["sentinel failover-timeout test 2000"]
            # A sentinel would find the replicas by itself, but only after ten seconds.
            lines += [f"sentinel known-replica test {each}" for each in others]
        return {"redis.conf": "\n".join(lines) + "\n"}

    def start(self, node: ServerNode) -> list[Any]:
        return [
            "redis-server",
            node.home / "redis.conf",
            *(["--sentinel"] if node.role == "sentinel" else []),
        ]

    def connect(self, node: ServerNode, timeout: float) -> Db:
        options: dict[str, Any] = {"socket_timeout": timeout, "retry": Retry(NoBackoff(), 0)}
        addresses = [(each.address, each.port) for each in node.cluster if each.role == "sentinel"]
        addresses.insert(0, addresses.pop((node.number - 1) % len(addresses)))
        sentinel: Any = Sentinel(addresses, sentinel_kwargs=options, **options)
        return Db(
            sentinel.master_for("test"), redis.Redis(node.address, node.port, **options), sentinel.sentinels
        )

    def connect_directly(self, node: ServerNode, timeout: float) -> Db:
        db = self.connect(node, timeout)
        return db._replace(primary=db.own)

    def close(self, db: Db) -> None:
        for each in (db.primary, db.own, *db.sentinels):
            each.close()

    def ready(self, db: Db) -> bool:
        others = db.sentinels[0].sentinel_master("test")["num-other-sentinels"]
        link = db.own.info().get("master_link_status", "up")
        return bool(others == len(db.sentinels) - 1 and link == "up")

    def leads(self, db: Db) -> bool | None:
        return db.own.info("replication")["role"] == "master" or None

    def add(self, db: Db, key: str, value: int) -> None:
        try:
            db.primary.sadd(key, value)
        except MasterNotFoundError as error:
            raise Failed("no primary") from error
        except redis.ReadOnlyError as error:
            raise Failed("a replica takes no writes") from error

    def final_read(self, db: Db, key: str) -> list[int]:
        db.primary.connection_pool.disconnect()  # ask the sentinels again: a former primary may still answer
        return sorted(map(int, db.primary.smembers(key)))

    @maintenance
    def rewrite_aof(self, db: Db) -> Any:
        before = db.own.info("persistence")["aof_rewrites"]
        db.own.bgrewriteaof()
        return {"aof_rewrites": before + 1} if db.own.info("persistence")["aof_rewrites"] > before else False

    @maintenance(on="leader")
    def failover(self, db: Db) -> Any:
        return db.sentinels[0].execute_command("SENTINEL", "FAILOVER", "test")

"""Adapters for Valkey and Redis.

The usual verdicts of `splitbrain run` with Valkey 9.1.0:

    run valkey --faults kill,power-cut --time-limit 10
        valid
    run valkey-cluster --faults migrate-slot,kill --time-limit 12
        valid

Valkey syncs before each reply. The cluster has three primaries and no replicas. Its plain run can be
invalid, because a power cut may empty a node's `nodes.conf`. docs/bugs/valkey.md describes that bug.
"""

import random
from collections.abc import Sequence
from typing import Any, ClassVar

import redis
from redis.backoff import NoBackoff
from redis.exceptions import BusyLoadingError, ClusterDownError, MovedError
from redis.retry import Retry

from splitbrain.servers import Failed, KnownSymptom, ServerNode, Servers, maintenance
from splitbrain.systems.topology import Up

CAS = (
    "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('set', KEYS[1], ARGV[2]) return 1"
)
TAG, SLOT, SLOTS = "{a}", 15495, 16384
"""All keys have this tag, and so this slot, which `migrate-slot` moves."""
MAX_REDIRECTS = 4


class Db:
    """Connections to the nodes. It follows MOVED, which certainly had no effect, and retries nothing else."""

    def __init__(self, node: ServerNode, timeout: float) -> None:
        self.node = node
        self._timeout = timeout
        self._clients: dict[str, Any] = {}

    def at(self, address: str = "") -> Any:
        """Return the connection to a node, by default to the session's own."""
        address = address or self.node.address
        if address not in self._clients:
            options: dict[str, Any] = {"socket_timeout": self._timeout, "retry": Retry(NoBackoff(), 0)}
            client = redis.Redis(address, self.node.port, protocol=2, decode_responses=True, **options)
            self._clients[address] = client
        return self._clients[address]

    def call(self, *command: Any) -> Any:
        address = ""
        for _ in range(MAX_REDIRECTS):
            try:
                return self.at(address).execute_command(*command)
            except MovedError as moved:
                address = moved.host
            except (BusyLoadingError, ClusterDownError) as error:
                raise Failed(str(error)) from error
        raise Failed("redirected in a circle")

    def close(self) -> None:
        for client in self._clients.values():
            client.close()


class Valkey(Servers):
    """One Valkey server, which syncs each write before it replies."""

    port = 6379
    tag = TAG
    nodes = 1
    packages = {"valkey-server": "valkey-server from Debian 13 or conda-forge, and put it on the PATH"}
    workloads = ("register", "kv", "set", "set-full")
    takes: ClassVar[str | tuple[str, ...]] = "all"
    tolerates: ClassVar[tuple[str, ...]] = ("kill", "power-cut", "disk-error", "full-disk", "slow-disk")
    recovery = 2.0
    defaults = {"rate": 100, "concurrency": 6, "workload_options": {"register": {"cas_absent": True}}}
    settings = {"appendfsync": "always", "auto-aof-rewrite-min-size": "64mb", "aof-use-rdb-preamble": "yes"}
    variations = {"auto-aof-rewrite-min-size": ("4kb",), "aof-use-rdb-preamble": ("no",)}
    known_symptoms = tuple(
        KnownSymptom(
            "^lost|^LIN",
            f"With `appendfsync={when}`, a power cut may lose the latest writes.",
            "https://redis.io/docs/latest/operate/oss_and_stack/management/persistence/",
            faults=("power-cut", "blackout"),
            settings={"appendfsync": when},
        )
        for when in ("everysec", "no")
    )

    def start(self, node: ServerNode) -> list[Any]:
        options = {"bind": node.address, "protected-mode": "no", "save": "", "appendonly": "yes"}
        pairs = {**options, "bind-source-addr": node.address, **self.settings}.items()
        return ["valkey-server", *(word for name, value in pairs for word in (f"--{name}", value))]

    def connect(self, node: ServerNode, timeout: float) -> Db:
        db = Db(node, timeout)
        db.at().ping()  # so that a node that is down fails an operation, instead of leaving it unknown
        return db

    def ready(self, db: Db) -> None:
        self.get(db, "ready")

    def get(self, db: Db, key: str) -> Any:
        return db.call("GET", self.tag + key)

    def read(self, db: Db, key: str) -> int | None:
        return None if (found := self.get(db, key)) is None else int(found)

    def put(self, db: Db, key: str, value: Any) -> None:
        db.call("SET", self.tag + key, value)

    write = put

    def append(self, db: Db, key: str, value: str) -> None:
        db.call("APPEND", self.tag + key, value)

    def delete(self, db: Db, key: str) -> None:
        db.call("DEL", self.tag + key)

    def cas(self, db: Db, key: str, old: Any, new: Any) -> bool:
        command = (
            ("SETNX", self.tag + key, new) if old is None else ("EVAL", CAS, 1, self.tag + key, old, new)
        )
        return bool(db.call(*command))

    def add(self, db: Db, key: str, value: int) -> None:
        db.call("RPUSH", self.tag + key, value)  # a list, so that a write that is replayed twice shows

    def final_read(self, db: Db, key: str) -> list[int]:
        return [int(value) for value in db.call("LRANGE", self.tag + key, 0, -1)]

    @maintenance
    def rewrite_aof(self, db: Db) -> Any:
        return db.at().bgrewriteaof()


class Redis(Valkey):
    """One Redis server, which syncs each write before it replies."""

    packages = {"redis-server": "redis-server"}

    def start(self, node: ServerNode) -> list[Any]:
        return ["redis-server", *super().start(node)[1:]]


class ValkeyCluster(Valkey):
    """Three Valkey primaries. They have no replicas, so no failover explains a lost write."""

    name = "valkey-cluster"
    nodes = 3
    tolerates = ("partition", "kill", "pause", "slow", "power-cut", "slow-disk")
    recovery = 5.0
    settings = {**Valkey.settings, "cluster-enabled": "yes", "cluster-node-timeout": "2000"}

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def form(self, dbs: Sequence[Db]) -> None:
        for number, db in enumerate(dbs):
            if not int(db.at().cluster("INFO")["cluster_slots_assigned"]):
                first = SLOTS * number // len(dbs)
                end = SLOTS * (number + 1) // len(dbs)
                db.call("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
                db.call("CLUSTER", "ADDSLOTSRANGE", first, end - 1)
        for db in dbs[1:]:
            dbs[0].call("CLUSTER", "MEET", db.node.address, db.node.port)

    @maintenance
    def migrate_slot(self, db: Db) -> str:
        """Begin an atomic migration of the keys' slot to another node. It needs Valkey 9."""
        ranges = db.call("CLUSTER", "SLOTS")
        owner = next(node for first, last, node, *_ in ranges if first <= SLOT <= last)
        target = random.choice([node for _, _, node, *_ in ranges if node[2] != owner[2]])
        db.at(owner[0]).execute_command(
            "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", target[2]
        )
        return f"{owner[0]} to {target[0]}"

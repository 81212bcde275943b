"""Valkey or Redis with `--at`. The query of the URL has redis-py's parameters, such as `ssl_ca_certs`."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import quote, urlencode

import redis
from redis.backoff import NoBackoff
from redis.exceptions import BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError
from redis.retry import Retry

from splitbrain.running.hazards import CHANGE_FEED, CONNECTIONS, MEMORY_LIMIT, REPLICA, Inspection
from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.valkey import Valkey
from splitbrain.systems.topology import Up

REFUSALS = (BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError)
READS = ("GET", "LRANGE", "PING", "INFO", "CONFIG GET", "PUBSUB CHANNELS", "PUBSUB NUMPAT")
SCAN_COUNT = 1000


class Db:
    """One connection. It follows no redirection, which could lead to a server that the user did not name."""

    def __init__(self, client: Any) -> None:
        self.client = client
        self.was_a_replica = False

    def call(self, *command: Any) -> Any:
        try:
            # With replica-read-only off, a replica would take the write, and keep it to itself.
            if self.was_a_replica and command[0] not in READS and self.is_a_replica():
                raise Failed(ReadOnlyError.__name__)
            return self.client.execute_command(*command)
        except REFUSALS as error:
            raise Failed(type(error).__name__) from error

    def is_a_replica(self) -> bool:
        """Ask the server. Any account may send HELLO, but old servers and proxies lack it."""
        with suppress(redis.ResponseError):
            return "replica" in self.client.execute_command("HELLO", 2)
        with suppress(redis.ResponseError):
            return bool(self.client.info("replication").get("role") == "slave")
        return False

    def close(self) -> None:
        self.client.close()


class RunningValkey(Valkey):
    """Its keys have no tag, so they begin with its prefix."""

    schemes = ("redis", "rediss", "valkey", "valkeys", "unix")
    tag = ""

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        options = dict(endpoint.options)
        is_secure = options.pop("ssl", "").lower() in ("true", "1") or endpoint.scheme in (
            "rediss",
            "valkeys",
        )
        scheme = "unix" if endpoint.socket else "rediss" if is_secure else "redis"
        query = urlencode(options, quote_via=quote)
        given = redis.connection.parse_url(f"{scheme}://{endpoint.address}{quote(endpoint.path)}?{query}")
        if endpoint.database and not endpoint.socket and "db" not in given:
            raise ValueError(f"the database has to be a number, not {endpoint.database!r}")
        usual: dict[str, Any] = {"username": endpoint.user or None, "password": endpoint.password or None}
        usual |= {} if endpoint.socket else {"port": node.port}
        # A repeated write could take effect twice, so no option may bring retries back.
        fixed = {"retry": Retry(NoBackoff(), 0), "retry_on_timeout": False, "retry_on_error": []}
        fixed |= {"socket_timeout": timeout, "socket_connect_timeout": timeout, "protocol": 2}
        fixed |= {"decode_responses": True, "encoding_errors": "replace"}
        given.pop("timeout", None)  # of a pool that blocks
        db = Db(redis.Redis.from_pool(redis.ConnectionPool(**{**usual, **given, **fixed})))
        try:
            db.call("PING")  # so that a node that is down fails an operation, instead of leaving it unknown
            db.was_a_replica = REPLICA not in self.guest_accepts and db.is_a_replica()
        except TypeError as error:
            raise ValueError(f"redis-py doesn't take the options of the URL: {error}") from None
        return db

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        with inspection.looking_for(MEMORY_LIMIT, "whether it is near its maxmemory"):
            memory = db.call("INFO", "memory")
            if limit := memory.get("maxmemory"):
                is_evicting = memory.get("maxmemory_policy") != "noeviction"
                harm = "evict the owner's keys" if is_evicting else "refuse the owner's writes"
                used = memory["used_memory"] - memory.get("mem_not_counted_for_evict", 0)
                inspection.check_room(
                    MEMORY_LIMIT, limit - used, "maxmemory", f"the server would then {harm}"
                )
        with inspection.looking_for(CONNECTIONS, "how many connections are free"):
            clients = db.call("INFO", "clients")
            most = clients.get("maxclients") or int(db.call("CONFIG GET", "maxclients")["maxclients"])
            inspection.check_connections(most - clients["connected_clients"] + 1, "maxclients")
        with inspection.looking_for(CHANGE_FEED, "whether anyone is notified of new keys"):
            has_listeners = db.call("PUBSUB NUMPAT") or db.call("PUBSUB CHANNELS", "__keyevent@*")
            if has_listeners:
                events = set(db.call("CONFIG GET", "notify-keyspace-events")["notify-keyspace-events"])
                if events & set("KE") and events & set("Ag$lnm"):
                    inspection.found(CHANGE_FEED, "notify-keyspace-events would tell subscribers of our keys")

    def form(self, dbs: Sequence[Any]) -> None:
        self.put(dbs[0], f"{self.guest_prefix}ready", 0)
        if self.workload in ("register", "kv"):  # which need the right to run a script
            self.cas(dbs[0], f"{self.guest_prefix}ready", 0, 0)

    def ready(self, db: Any) -> None:
        self.get(db, f"{self.guest_prefix}ready")

    def guest_names(self, db: Any) -> list[str]:
        return list(db.client.scan_iter(f"{self.guest_prefix or 'splitbrain_'}*", SCAN_COUNT))

    def remove_guest(self, db: Any) -> None:
        for key in db.client.scan_iter(f"{self.guest_prefix}*", SCAN_COUNT):
            db.call("DEL", key)

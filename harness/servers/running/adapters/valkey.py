"""Valkey or Redis with `--at`. The query of the URL has redis-py's parameters, such as `ssl_ca_certs`."""

from collections.abc import Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any
from urllib.parse import quote, urlencode

import redis
from redis.backoff import NoBackoff
from redis.exceptions import BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError
from redis.retry import Retry

from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.valkey import Valkey
from splitbrain.servers.hazards import (
    CHANGE_FEED,
    CONNECTIONS,
    EMPTY,
    MAYBE_REPLICA,
    MEMORY_LIMIT,
    REPLICA,
    Absent,
    Answer,
    Inspection,
    Present,
    Unknown,
    accepts,
    present_if,
)
from splitbrain.support.server_records import NOT_SENT
from splitbrain.systems.topology import Up

REFUSALS = (BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError)
READS = ("GET", "LRANGE", "EXISTS", "PING", "INFO", "CONFIG GET", "PUBSUB CHANNELS", "PUBSUB NUMPAT")
SCAN_COUNT = 1000
REPLICATES = Present("it is a replica, and would diverge from its primary")
FLAGS = {"true": True, "1": True, "false": False, "0": False}


class Db:
    """One connection. It follows no redirection, which could lead to a server that the user did not name."""

    def __init__(self, client: Any, accepted: Collection[str]) -> None:
        self.client = client
        self._accepted = accepted

    def call(self, *command: Any) -> Any:
        with _refusals():
            if command[0] not in READS:
                self._check_role()
            return self.client.execute_command(*command)

    def on_each(self, command: str, keys: Sequence[str]) -> list[Any]:
        """Send `command` once for each key, in one pipeline, and return the replies.

        A cluster's proxy would refuse a single command with all the keys.
        """
        with _refusals():
            if command not in READS:
                self._check_role()
            pipeline = self.client.pipeline(transaction=False)
            for key in keys:
                pipeline.execute_command(command, key)
            return list(pipeline.execute())

    def role(self) -> Answer:
        """Return whether the server is a replica, from its answer to HELLO or else to INFO.

        Any account may send HELLO, but old servers and proxies lack it.
        """
        try:
            words = self.client.execute_command("HELLO", 2) or ()
            said = dict(zip(words[::2], words[1::2], strict=False)).get("role")
            reason = EMPTY
        except redis.ResponseError as error:
            said = None
            reason = str(error)
        if said is None:
            with suppress(redis.ResponseError):
                said = self.client.info("replication").get("role")
        if said in ("master", "primary"):
            return Absent()
        return REPLICATES if said in ("replica", "slave") else Unknown(reason)

    def _check_role(self) -> None:
        """Raise `Failed` if the server is or may be a replica, unless the user has accepted that risk.

        With `replica-read-only` off, a replica would accept a write and keep it to itself.
        """
        role = Absent() if REPLICA in self._accepted else self.role()
        if isinstance(role, Present):
            raise Failed(ReadOnlyError.__name__)
        if isinstance(role, Unknown) and not accepts(self._accepted, MAYBE_REPLICA):
            raise Failed(f"{NOT_SENT}we can't tell whether the server is a replica")

    def close(self) -> None:
        self.client.close()


@contextmanager
def _refusals() -> Iterator[None]:
    try:
        yield
    except REFUSALS as error:
        raise Failed(type(error).__name__) from error


class RunningValkey(Valkey):
    """Its keys have no tag, so they begin with its prefix."""

    takes = ("int64", "negative", "empty", "unicode", "punctuation", "repeated", "missing-keys")
    schemes = ("redis", "rediss", "valkey", "valkeys", "unix")
    tag = ""

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        options = dict(endpoint.options)
        wants_tls = options.pop("ssl", "false").lower()
        if blank := [name for name, value in options.items() if not value]:  # redis-py would drop them
            raise ValueError(f"the option {blank[0]} has no value")
        if wants_tls not in FLAGS:
            raise ValueError(f"the option ssl can't be {wants_tls!r}")
        is_secure = FLAGS[wants_tls] or endpoint.scheme in ("rediss", "valkeys")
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
        db = Db(
            redis.Redis.from_pool(redis.ConnectionPool(**{**usual, **given, **fixed})), self.guest_accepts
        )
        try:
            db.call("PING")  # so that a node that is down fails an operation, instead of leaving it unknown
        except TypeError as error:
            raise ValueError(f"redis-py doesn't take the options of the URL: {error}") from None
        return db

    def inspect_as_guest(self, db: Any, inspection: Inspection) -> None:
        def lack_of_memory() -> Answer:
            memory = db.call("INFO", "memory")
            if not memory["maxmemory"]:
                return Absent()
            is_evicting = memory.get("maxmemory_policy") != "noeviction"
            harm = "evict the owner's keys" if is_evicting else "refuse the owner's writes"
            free = memory["maxmemory"] - memory["used_memory"] + memory.get("mem_not_counted_for_evict", 0)
            return inspection.lack_of_room(free, "maxmemory", f"the server would then {harm}")

        def lack_of_connections() -> Answer:
            clients = db.call("INFO", "clients")
            most = clients.get("maxclients") or int(db.call("CONFIG GET", "maxclients")["maxclients"])
            return inspection.lack_of_connections(most - clients["connected_clients"] + 1, "maxclients")

        def notifications() -> Answer:
            if not (int(db.call("PUBSUB NUMPAT")) or len(db.call("PUBSUB CHANNELS", "__keyevent@*"))):
                return Absent()
            events = set(db.call("CONFIG GET", "notify-keyspace-events")["notify-keyspace-events"])
            harm = "notify-keyspace-events would tell subscribers of our keys"
            return present_if(events & set("KE") and events & set("Ag$lnm"), harm)

        # A known replica is no reason to refuse, since it is only read.
        inspection.rule_out(
            REPLICA,
            "whether it is a replica",
            lambda: Absent() if (role := db.role()) == REPLICATES else role,
        )
        # An account without the category @dangerous may not send INFO or CONFIG. But a cache is usually full,
        # and would evict its owner's keys for ours.
        inspection.rule_out(MEMORY_LIMIT, "whether it is near its maxmemory", lack_of_memory)
        inspection.look_for(CONNECTIONS, "how many connections are free", lack_of_connections)
        inspection.look_for(CHANGE_FEED, "whether anyone is notified of new keys", notifications)

    def form(self, dbs: Sequence[Any]) -> None:
        self.put(dbs[0], f"{self.guest_prefix}ready", 0)
        if self.workload in ("register", "kv"):  # which need the right to run a script
            self.cas(dbs[0], f"{self.guest_prefix}ready", 0, 0)

    def ready(self, db: Any) -> None:
        self.get(db, f"{self.guest_prefix}ready")

    def guest_names(self, db: Any) -> list[str]:
        known = self.known_keys or ()
        found = [key for key, exists in zip(known, db.on_each("EXISTS", known), strict=True) if exists]
        return found or self._unknown_keys(db)

    def remove_guest(self, db: Any) -> None:
        db.on_each("DEL", self.known_keys or ())
        db.on_each("DEL", self._unknown_keys(db))

    def _unknown_keys(self, db: Any) -> list[str]:
        """Scan the server for keys with our prefix, unless all our keys are known already.

        The scan is avoided where possible, because it goes through all the owner's keys too.
        """
        is_built_in = type(self).__module__ == Valkey.__module__  # a subclass may make up keys of its own
        if self.known_keys is not None and is_built_in:
            return []
        return list(db.client.scan_iter(f"{self.guest_prefix or 'splitbrain_'}*", SCAN_COUNT))

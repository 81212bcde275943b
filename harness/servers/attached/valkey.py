"""Valkey or Redis as its guest. The query of the URL has redis-py's parameters, such as `ssl_ca_certs`."""

from collections.abc import Sequence
from typing import Any

import redis
from redis.backoff import NoBackoff
from redis.exceptions import BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError
from redis.retry import Retry

from splitbrain.servers import Failed, ServerNode
from splitbrain.servers.adapters.valkey import Valkey
from splitbrain.systems.topology import Up

REFUSALS = (BusyLoadingError, ClusterDownError, MasterDownError, MovedError, ReadOnlyError)
SCAN_COUNT = 1000


class GuestDb:
    """One connection. It follows no redirection, which could lead to a server that the user did not name."""

    def __init__(self, client: Any) -> None:
        self.client = client

    def call(self, *command: Any) -> Any:
        try:
            return self.client.execute_command(*command)
        except REFUSALS as error:
            raise Failed(type(error).__name__) from error

    def close(self) -> None:
        self.client.close()


class ValkeyGuest(Valkey):
    """Its keys have no tag, so they begin with its prefix."""

    schemes = ("redis", "rediss", "valkey", "valkeys")
    tag = ""

    @staticmethod
    def serves(up: Up) -> bool:
        return bool(up.members.all)

    def connect(self, node: ServerNode, timeout: float) -> Any:
        assert node.endpoint is not None
        endpoint = node.endpoint
        client = redis.Redis(
            node.address, node.port, db=int(endpoint.database or 0), username=endpoint.user or None,
            password=endpoint.password or None, ssl=endpoint.scheme in ("rediss", "valkeys"), protocol=2,
            decode_responses=True, encoding_errors="replace", socket_timeout=timeout, retry=Retry(NoBackoff(),
            0), **endpoint.options,
        )  # fmt: skip
        db = GuestDb(client)
        db.call("PING")  # so that a node that is down fails an operation, instead of leaving it unknown
        return db

    def form(self, dbs: Sequence[Any]) -> None:
        self.put(dbs[0], f"{self.guest_prefix}ready", 0)
        if self.workload in ("register", "kv"):  # which need the right to run a script
            self.cas(dbs[0], f"{self.guest_prefix}ready", 0, 0)

    def ready(self, db: Any) -> None:
        self.get(db, f"{self.guest_prefix}ready")

    def guest_names(self, db: Any) -> list[str]:
        return list(db.client.scan_iter("splitbrain_*", SCAN_COUNT))

    def remove_guest(self, db: Any) -> None:
        for key in db.client.scan_iter(f"{self.guest_prefix}*", SCAN_COUNT):
            db.call("DEL", key)

"""A Redis primary with two replicas. Clients write to the primary, and read from their own node."""

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from splitbrain.servers import Servers


class RedisReplicas(Servers):
    """Redis with read replicas, which claims that they lag by at most half a second."""

    port = 6379
    packages = {"redis-server": "redis-server"}
    workloads = ("read-write",)
    tolerates = ("partition",)
    max_staleness = 0.5

    def start(self, node):
        primary = node.cluster[0]
        return [
            "redis-server", "--bind", node.address, "--port", node.port, "--protected-mode", "no",
            "--bind-source-addr", node.address, "--dir", node.folder, "--repl-diskless-sync-delay", 0,
            *(["--replicaof", primary.address, primary.port] if node.number > 1 else []),
        ]  # fmt: skip

    def connect(self, node, timeout):
        options = {"socket_timeout": timeout, "retry": Retry(NoBackoff(), 0)}
        return [redis.Redis(each.address, each.port, **options) for each in (node.cluster[0], node)]

    def close(self, db):
        for connection in db:
            connection.close()

    def ready(self, db):
        return db[1].info().get("master_link_status", "up") == "up"

    def write(self, db, key, value):
        db[0].set(key, value)

    def read(self, db, key):
        found = db[1].get(key)
        return None if found is None else int(found)

"""Leases as keys of Redis that expire."""

import uuid

import redis

from splitbrain.servers import Servers

RENEW = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('expire', KEYS[1], ARGV[2])"


class Good(Servers):
    nodes = 1
    port = 6379
    workloads = ("lease",)
    tolerates = ("kill", "pause")

    def start(self, node):
        listen = ["--bind", node.address, "--protected-mode", "no"]
        return ["redis-server", *listen, "--dir", node.folder, "--appendonly", "yes"]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None, decode_responses=True)

    def ready(self, db):
        return db.ping()

    def grant(self, db, key, ttl):
        lease = f"{ttl}/{uuid.uuid4()}"
        db.set(key, lease, ex=ttl)
        return lease

    def renew(self, db, key, lease):
        return bool(db.eval(RENEW, 1, key, lease, lease.partition("/")[0]))

    def revoke(self, db, key, lease):
        db.delete(key)

    def leased_keys(self, db):
        return db.keys("lease/*")


class Bad(Good):
    def renew(self, db, key, lease):
        """Says that the lease is alive, but doesn't extend it."""
        return db.get(key) == lease

"""Locks as keys of Redis that only their holder deletes. They don't expire, so it claims only pauses."""

import uuid

import redis

from splitbrain.servers import Servers

RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])"


class Good(Servers):
    nodes = 1
    port = 6379
    workloads = ("lock",)
    tolerates = ("pause",)
    defaults = {"operation_timeout": 10}

    def start(self, node):
        return ["redis-server", "--bind", node.address, "--protected-mode", "no", "--dir", node.folder]

    def connect(self, node, timeout):
        db = redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)
        db.token = str(uuid.uuid4())
        return db

    def acquire(self, db, key):
        return bool(db.set(f"lock/{key}", db.token, nx=True))

    def release(self, db, key):
        db.eval(RELEASE, 1, f"lock/{key}", db.token)

    def read(self, db, key):
        value = db.get(key)
        return None if value is None else int(value)

    def write(self, db, key, value):
        db.set(key, value)


class Bad(Good):
    def acquire(self, db, key):
        """Lets the lock expire while its holder still works."""
        return bool(db.set(f"lock/{key}", db.token, nx=True, px=50))

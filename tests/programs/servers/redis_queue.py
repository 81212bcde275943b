"""A queue in a list of Redis, which logs each change."""

import redis

from splitbrain.servers import Servers


class Good(Servers):
    nodes = 1
    port = 6379
    workloads = ("queue",)
    tolerates = ("kill", "pause")
    logs = "yes"

    def start(self, node):
        listen = ["--bind", node.address, "--protected-mode", "no"]
        return ["redis-server", *listen, "--dir", node.folder, "--appendonly", self.logs]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)

    def ready(self, db):
        return db.ping()

    def enqueue(self, db, key, value):
        db.rpush(key, value)

    def dequeue(self, db, key):
        value = db.lpop(key)
        return None if value is None else int(value)

    final_dequeue = dequeue


class Bad(Good):
    logs = "no"

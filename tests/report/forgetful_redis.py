"""An adapter for tests of bug reports: a Redis that keeps nothing over a kill."""

import redis

from splitbrain.servers import Servers

LOG = "no"


class Forgetful(Servers):
    nodes = 1
    port = 6379
    workloads = ("set",)
    tolerates = ("kill", "pause")
    recovery = 1.0
    defaults = {"rate": 30}

    def start(self, node):
        listen = ["--bind", node.address, "--protected-mode", "no"]
        return ["redis-server", *listen, "--save", "", "--appendonly", LOG]

    def version_command(self, node):
        return ["sh", "-c", "echo 'warning 1: no resolver' >&2; echo 'forgetful 2.0'"]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)

    def ready(self, db):
        return db.ping()

    def add(self, db, key, value):
        db.sadd(key, value)

    def final_read(self, db, key):
        return sorted(map(int, db.smembers(key)))

"""One Redis server that syncs every write, with compare-and-set in Lua. The twin keeps only snapshots."""

import redis

from splitbrain.servers import Servers

SWAP = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1
"""


class Good(Servers):
    nodes = 1
    port = 6379
    tolerates = ("kill", "pause", "power-cut")
    persistence = ("--appendonly", "yes", "--appendfsync", "always")

    def start(self, node):
        return ["redis-server", "--bind", node.address, "--protected-mode", "no", *self.persistence]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)

    def read(self, db, key):
        value = db.get(key)
        return None if value is None else int(value)

    def write(self, db, key, value):
        db.set(key, value)

    def cas(self, db, key, old, new):
        return db.eval(SWAP, 1, key, old, new) == 1


class Bad(Good):
    persistence = ("--save", "60 1")

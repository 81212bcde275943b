"""One Tarantool that is told to sync every write. It needs Debian's `tarantool`, and the client from PyPI."""

import tarantool

from splitbrain.servers import Servers

INIT = """
box.cfg{wal_mode = 'fsync', memtx_memory = 64 * 2^20, feedback_enabled = false}
local space = box.schema.space.create('registers', {if_not_exists = true})
space:create_index('key', {parts = {1, 'string'}, if_not_exists = true})
box.schema.user.grant('guest', 'super', nil, nil, {if_not_exists = true})
box.cfg{listen = '%s:3301'}
"""


class Tarantool(Servers):
    """Registers in one space of memtx."""

    nodes, port = 1, 3301
    packages = {"tarantool": "tarantool"}
    workloads, tolerates = ("read-write",), ("kill", "power-cut")
    defaults = {"rate": 50, "concurrency": 3}

    def files(self, node):
        return {"init.lua": INIT % node.address}

    def start(self, node):
        return ["tarantool", node.home / "init.lua"]

    def connect(self, node, timeout):
        return tarantool.Connection(node.address, node.port, socket_timeout=timeout, reconnect_max_attempts=0)

    def read(self, db, key):
        return next((value for _, value in db.select("registers", key)), None)

    def write(self, db, key, value):
        db.replace("registers", [key, value])

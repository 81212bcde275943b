"""A library that hands out numbers, which it fetches from Redis in blocks.

If it `falls_back`, a failed fetch makes it use its old block again. Its first fetch has no such bug.
"""

import redis

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload

BLOCK = 4


class Blocks(Servers):
    nodes = {"redis": ServerRole(port=6379)}
    workloads = (f"{__file__}:Drawing",)
    checked_properties = (f"{__file__}:DrawnOnce",)
    settings = {"falls_back": False}
    end = None
    left = 0

    def start(self, node):
        return ["redis-server", "--protected-mode", "no", "--save", "", "--bind", node.address]

    def connect(self, node, timeout):
        return redis.Redis(node.address, socket_timeout=timeout, retry=None)

    def draw(self, db, key):
        db.set(f"asked:{key}", 1)
        if not self.left:
            try:
                self.end, _ = db.pipeline().incrby("end", BLOCK).set("fetched-for", key).execute()
            except redis.ConnectionError:
                if self.end is None or not self.settings["falls_back"]:
                    raise
            self.left = BLOCK
        self.left -= 1
        return self.end - self.left


class Drawing(Workload):
    name = "drawing"
    summary = "draw numbers"
    functions = ("draw",)

    def generator(self, options, random):
        return gen.cycle([{"f": "draw", "key": f"k{number}"} for number in range(500)])


class DrawnOnce(Property):
    name = "drawn-once"
    summary = "no number is drawn twice"
    method = "operations"

    def check(self, run):
        first = {}
        for op in run.operations:
            if op.status == "ok" and first.setdefault(op.result, op) is not op:
                yield Broken("TWICE", f"{op.result} was drawn twice.", ((op, "draws it again"),))

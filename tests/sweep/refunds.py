"""A worker counts visits and refunds with one statement. If it retries, a lost reply refunds twice.

Only the refund of an order has such a job, and no property looks at the visits. As a script, this file is the
worker: refunds.py ADDRESS RETRIES.
"""

import sys
from collections import Counter
from contextlib import suppress

import redis

from splitbrain import generators as gen
from splitbrain.servers import ServerRole, Servers
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload


class Refunds(Servers):
    nodes = {"redis": ServerRole(port=6379), "worker": ServerRole(after="redis")}
    workloads = (f"{__file__}:Refunding",)
    checked_properties = (f"{__file__}:RefundedOnce",)
    settings = {"retries": False}

    def start(self, node):
        if node.role == "redis":
            return ["redis-server", "--protected-mode", "no", "--save", "", "--bind", node.address]
        return [sys.executable, __file__, node.cluster[0].address, str(int(self.settings["retries"]))]

    def connect(self, node, timeout):
        return redis.Redis(node.address, socket_timeout=timeout, retry=None)

    def order(self, db, key):
        db.set(f"order:{key}", 1)
        db.lpush("jobs", f"visits-{key}")
        return True

    def refund(self, db, key):
        if is_due := bool(db.delete(f"order:{key}")):
            db.lpush("jobs", f"refunds-{key}")
        return is_due

    def refunds(self, db, key):
        return int(db.get(f"count:refunds-{key}") or 0)

    sweeps = {"refund": ([], ["refunds"]), "refunds": ([], [])}


class Refunding(Workload):
    name = "refunding"
    summary = "order, refund and count"
    functions = ("order", "refund", "refunds")

    def generator(self, options, random):
        return gen.cycle([{"f": f, "key": f"k{number}"} for number in range(500) for f in self.functions])


class RefundedOnce(Property):
    name = "refunded-once"
    summary = "a request refunds at most once"
    method = "operations"

    def check(self, run):
        asked = Counter(op.key for op in run.operations if op.f == "refund")
        for op in run.operations:
            if op.f == "refunds" and op.status == "ok" and op.result > asked[op.key]:
                yield Broken("TWICE", f"{op.key} was refunded too often.", ((op, "sees it"),))


def work(address, retries):
    db = redis.Redis(address, decode_responses=True, retry=None)
    while True:
        with suppress(redis.ConnectionError):
            if popped := db.brpop("jobs", 0.1):
                try:
                    db.incr(f"count:{popped[1]}")
                except redis.ConnectionError:
                    if retries:
                        db.incr(f"count:{popped[1]}")


if __name__ == "__main__":
    work(sys.argv[1], int(sys.argv[2]))

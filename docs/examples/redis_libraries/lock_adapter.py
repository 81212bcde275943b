import redis
import redis_lock
from on_redis import OnRedis

from splitbrain import generators as gen
from splitbrain.systems import Broken, Property
from splitbrain.workloads import Workload


class RedisLock(OnRedis):
    """The lock of python-redis-lock."""

    workloads = ("./lock_adapter.py:Visiting",)
    checked_properties = ("./lock_adapter.py:Freed",)

    def connect(self, node, _timeout):
        return redis.Redis(node.address)

    def lock(self, db, key):
        return redis_lock.Lock(db, key)

    def visit(self, db, key):
        lock = self.lock(db, key)
        if not lock.acquire(blocking=False):
            return False
        lock.release()
        return True


class RedisPyLock(RedisLock):
    """The lock that comes with redis-py."""

    def lock(self, db, key):
        return db.lock(f"lock:{key}")


class Visiting(Workload):
    name, summary = "visiting", "try to take a lock, and release it at once"
    functions = ("visit",)

    def generator(self, options, random):
        return gen.repeat({"f": "visit", "key": "room-1"})


class Freed(Property):
    name, summary, method = "freed", "a lock that nobody holds can be taken", "operations"

    def check(self, run):
        for refused in (op for op in run.operations if op.status == "ok" and not op.result):
            others = (op for op in run.operations if op.key == refused.key and op.time < refused.end_time)
            if all(op.status == "ok" and (not op.result or op.end_time < refused.time) for op in others):
                yield Broken(
                    "STUCK", f"{refused.key} is locked, and nobody got it.", ((refused, "is refused"),)
                )

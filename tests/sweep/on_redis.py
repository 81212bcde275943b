"""Applications on Redis whose bugs each need one exact step."""

import sys
import time
from pathlib import Path

import redis

from splitbrain.servers import ServerRole, Servers

PASSWORD = "swordfish"


class OnRedis(Servers):
    def start(self, node):
        if node.role == "redis":
            return ["redis-server", "--requirepass", PASSWORD, "--save", "", "--bind", node.address]
        worker = Path(__file__).with_name("queue_worker.py")
        return [sys.executable, worker, node.cluster[0].address, self.settings["style"]]

    def connect(self, node, timeout):
        return redis.Redis(node.address, password=PASSWORD, socket_timeout=timeout, retry=None)


class Queue(OnRedis):
    nodes = {"redis": ServerRole(port=6379), "worker": ServerRole(after="redis")}
    workloads = ("background-jobs",)
    settings = {"style": "sound"}
    defaults = {"workload_options": {"patience": 6}}

    def submit(self, db, job):
        db.lpush("jobs", job)


class Locked(OnRedis):
    """Registers under a lock that expires. The library is in the clients."""

    nodes = {"redis": ServerRole(port=6379)}
    workloads = ("register",)

    def lock(self, db, key):
        while not db.set(f"lock:{key}", 1, nx=True, px=3000):
            time.sleep(0.02)

    def read(self, db, key):
        value = db.get(f"value:{key}")
        return value and int(value)

    def store(self, db, key, value):
        db.set(f"value:{key}", value)

    write = store

    def cas(self, db, key, old, new):
        self.lock(db, key)
        if is_applied := self.read(db, key) == old:
            self.store(db, key, new)
        db.delete(f"lock:{key}")
        return is_applied


class Slow(Locked):
    """It has no lock, but a slow query in its place. Its client gives a request `timeout` seconds."""

    settings = {"timeout": 20.0}

    def connect(self, node, timeout):
        return super().connect(node, self.settings["timeout"])

    def lock(self, db, key):
        for _ in range(6):
            db.blpop("nothing", 0.3)


class Declaring(Queue):
    """A client declares the queue before its first job."""

    def submit(self, db, job):
        if not db.exists("declared"):
            db.set("declared", 1)
        super().submit(db, job)


class Guarded(Locked):
    """It has no lock. A guard against double clicks refuses a change for 0.4 s after another has begun."""

    def lock(self, db, key):
        if not db.set(f"lock:{key}", 1, nx=True, px=400):
            raise RuntimeError("a change of this key is running")

    def write(self, db, key, value):
        self.lock(db, key)
        self.store(db, key, value)
        db.delete(f"lock:{key}")

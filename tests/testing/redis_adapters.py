"""Adapters for scenarios: a sound Redis, and some that differ from it in one way each."""

import os
import tempfile
import uuid

import redis

from splitbrain.servers import Failed, Servers

LOG_FILE = "appendonly.aof"
TOKEN = f"{tempfile.gettempdir()}/{uuid.uuid4()}"
MODE = os.environ.get("MODE_OF_TEST_REDIS", "usual")


class One(Servers):
    nodes = 1
    port = 6379
    workloads = ("register", "kv", "set")
    tolerates = ("kill", "pause", "power-cut")
    recovery = 1.0
    settings = {"sync": "always"}
    log = "yes"

    def start(self, node):
        listen = ["--bind", node.address, "--protected-mode", "no"]
        log = ["--appendonly", self.log, "--appendfilename", LOG_FILE, "--appendfsync", self.settings["sync"]]
        return ["redis-server", *listen, *log]

    def environment(self, node):
        return {"TOKEN": TOKEN, "MODE": MODE}

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None, decode_responses=True)

    def get(self, db, key):
        return db.get(key)

    def read(self, db, key):
        value = db.get(key)
        return None if value is None else int(value)

    def write(self, db, key, value):
        db.set(key, value)

    put = write

    def append(self, db, key, value):
        db.append(key, value)

    def delete(self, db, key):
        db.delete(key)

    def cas(self, db, key, old, new):
        swap = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('set', KEYS[1], ARGV[2]) end"
        return bool(db.eval(swap, 1, key, old, new))

    def add(self, db, key, value):
        try:
            db.sadd(key, value)
        except redis.ReadOnlyError as error:
            raise Failed("replica") from error

    def final_read(self, db, key):
        return sorted(map(int, db.smembers(key)))


class Pair(One):
    """The primary n1, with a replica."""

    nodes = 2
    workloads = ("set",)

    def start(self, node):
        follow = ["--replicaof", node.cluster[0].address, "6379"] if node.number > 1 else []
        return [*super().start(node), "--repl-diskless-sync-delay", "0", *follow]

    def leads(self, db):
        return db.role()[0] == "master" or None


class CutOffReplica(Pair):
    """Its replica serves stale reads while it is cut off, and catches up afterwards."""

    tolerates = ("partition",)
    recovery = 4.0


class PromptReplica(CutOffReplica):
    """It wrongly claims that no read is stale."""

    checked_properties = ("linearizable",)


class Routed(Pair):
    """Its clients always ask the primary."""

    def connect(self, node, timeout):
        return super().connect(node.cluster[0], timeout)


class FullAfterRestart(One):
    """It never takes a write again."""

    def start(self, node):
        return [*super().start(node), *([] if node.first_incarnation else ["--maxmemory", "1"])]


class OfTexts(One):
    """Its registers hold texts."""

    def read(self, db, key):
        return db.get(key)


class Misspelt(One):
    """It can't read a key that exists."""

    def read(self, db, key):
        return db.get(key) and {"value": 1}["valeu"]


class Locking(One):
    """It has a lock too."""

    workloads = ("lock",)

    def acquire(self, db, key):
        return bool(db.set(f"lock/{key}", 1, nx=True, px=500))

    def release(self, db, key):
        db.delete(f"lock/{key}")


class Hesitant(One):
    """Its first read of x ends with an error."""

    def read(self, db, key):
        if key == "x" and db.setnx("has failed", 1):
            raise RuntimeError("503")
        return super().read(db, key)

"""A job queue in Redis, with two of jobworker.py. A job runs at least once."""

import sys
from pathlib import Path

import redis

from splitbrain.servers import ServerRole, Servers


class Good(Servers):
    nodes = {"broker": 1, "worker": ServerRole(2, after="broker")}
    port = 6379
    workloads = ("background-jobs",)
    tolerates = ("kill", "pause")
    defaults = {"workload_options": {"patience": 8}}
    flags = ()

    def start(self, node):
        if node.role == "broker":
            listen = ["--bind", node.address, "--protected-mode", "no"]
            return ["redis-server", *listen, "--dir", node.folder, "--appendonly", "yes"]
        worker = Path(__file__).with_name("jobworker.py")
        return [sys.executable, worker, node.name, node.cluster[0].address, *self.flags]

    def connect(self, node, timeout):
        return redis.Redis(node.address, node.port, socket_timeout=timeout, retry=None)

    def ready(self, db):
        return db.ping()

    def submit(self, db, job):
        db.rpush("jobs", job)


class Bad(Good):
    """Its workers remove a job before they run it."""

    flags = ("forgets",)

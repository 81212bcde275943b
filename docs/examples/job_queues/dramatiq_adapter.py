import sys
from pathlib import Path

import redis
from dramatiq import Message
from dramatiq.brokers.redis import RedisBroker

from splitbrain.servers import ServerRole, Servers


class Dramatiq(Servers):
    nodes = {"redis": ServerRole(port=6379), "worker": ServerRole(2, after="redis")}
    workloads = ("background-jobs",)
    checked_properties = ("jobs-end", "workers-recover")
    defaults = {"rate": 10, "concurrency": 3, "skip_idle": "2h", "workload_options": {"patience": 20}}
    worker = Path(__file__).with_name("dramatiq_worker.py")

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        server = ["redis-server", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"]
        return [*server, "--bind", node.address] if node.role == "redis" else [sys.executable, self.worker]

    def environment(self, node):
        return {"BROKER_URL": f"redis://{node.cluster[0].address}"}

    def connect(self, node, timeout):
        client = redis.Redis(node.address, socket_timeout=timeout, retry=None)
        return RedisBroker(client=client, middleware=[], maintenance_chance=0)

    def submit(self, db, job):
        db.enqueue(Message("default", "work", (job,), {}, {}))

import asyncio
import sys
from pathlib import Path

import saq

from splitbrain.servers import ServerRole, Servers


class Saq(Servers):
    nodes = {"redis": ServerRole(port=6379), "worker": ServerRole(2, after="redis")}
    workloads = ("background-jobs",)
    checked_properties = ("jobs-end", "workers-recover")
    defaults = {"rate": 10, "concurrency": 3, "skip_idle": "10m", "workload_options": {"patience": 20}}
    worker = Path(__file__).with_name("saq_worker.py")

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        redis = ["redis-server", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"]
        return [*redis, "--bind", node.address] if node.role == "redis" else [sys.executable, self.worker]

    def environment(self, node):
        return {"BROKER_URL": f"redis://{node.cluster[0].address}"}

    def connect(self, node, timeout):
        url = f"redis://{node.address}?socket_timeout={timeout}"
        return asyncio.new_event_loop(), saq.Queue.from_url(url)

    def submit(self, db, job):
        loop, queue = db
        loop.run_until_complete(queue.enqueue("work", job=job, retries=100))

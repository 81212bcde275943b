import sys
from pathlib import Path

import celery

from splitbrain.servers import ServerRole, Servers


class Celery(Servers):
    nodes = {"redis": ServerRole(port=6379), "worker": ServerRole(2, after="redis")}
    workloads = ("background-jobs",)
    checked_properties = ("jobs-end", "workers-recover")
    defaults = {"rate": 10, "concurrency": 3, "skip_idle": "70m", "workload_options": {"patience": 20}}
    worker = Path(__file__).with_name("celery_worker.py")

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        redis = ["redis-server", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"]
        return [*redis, "--bind", node.address] if node.role == "redis" else [sys.executable, self.worker]

    def environment(self, node):
        return {"BROKER_URL": f"redis://{node.cluster[0].address}"}

    def connect(self, node, timeout):
        options = {"socket_timeout": timeout, "socket_connect_timeout": timeout, "max_retries": 0}
        return celery.Celery(broker=f"redis://{node.address}", broker_transport_options=options)

    def submit(self, db, job):
        db.send_task("work", [job], retry=False)

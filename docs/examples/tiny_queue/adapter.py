"""Tests tiny_queue.py for every property of job queues. `--setting bug=NAME` breaks it."""

import json
import socket
import sys
from pathlib import Path

from splitbrain.servers import Failed, ServerRole, Servers


class TinyQueue(Servers):
    """A broker in memory, and two workers."""

    nodes = {"broker": 1, "worker": ServerRole(2, after="broker")}
    port = 7000
    workloads, tolerates, settings = ("background-jobs",), ("partition", "pause"), {"bug": ""}
    checked_properties = ("jobs-end", "jobs-run-once", "jobs-exclusive", "workers-recover")
    defaults = {"rate": 20, "time_limit": 8, "faults": ["lost-reply"], "workload_options": {"patience": 6}}
    recovery = 2

    @staticmethod
    def serves(up):
        return up.members.all

    def start(self, node):
        return [sys.executable, Path(__file__).with_name("tiny_queue.py"), node.name, node.cluster[0].address]

    def environment(self, node):
        return {"BUG": self.settings["bug"]}

    def connect(self, node, timeout):
        return socket.create_connection((node.address, node.port), timeout)

    def submit(self, db, job):
        db.sendall(json.dumps(["submit", job]).encode() + b"\n")
        if not json.loads(db.recv(100)):
            raise Failed("the queue is full")

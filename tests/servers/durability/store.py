"""The adapter of `store_server.py`."""

import json
import socket
from pathlib import Path

from splitbrain.servers import Servers


class Store(Servers):
    """One server with a set of numbers, kept on disk in the way that `style` names."""

    nodes = 1
    port = 8400
    workloads = ("set",)
    settings = {"style": "log"}
    tolerates = ("kill", "pause", "power-cut", "slow-disk", "full-disk", "disk-error")
    defaults = {"time_limit": 20, "rate": 50, "concurrency": 2, "on": "local"}
    recovery = 2.0

    def files(self, node):
        return {"server.py": Path(__file__).with_name("store_server.py").read_text()}

    def start(self, node):
        return ["/usr/bin/python3", "-IS", node.home / "server.py", node.address, self.settings["style"]]

    def connect(self, node, timeout):
        with socket.create_connection((node.address, node.port), timeout) as link:
            return link.makefile("rw")

    def add(self, db, key, value):
        self.ask(db, value)

    def final_read(self, db, key):
        return self.ask(db, None)

    def ask(self, db, value):
        db.write(json.dumps(value) + "\n")
        db.flush()
        return json.loads(db.readline())

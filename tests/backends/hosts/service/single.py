"""A service that needs more files than that of its class."""

import json
import socket

from splitbrain.systems import Service


class Single(Service):
    """A correct register on one node, with the standard library only."""

    nodes = 1
    workloads = ("read-write",)

    def main(self):
        self.run_script("server.py")

    def request(self, operation):
        with socket.create_connection((self.host, 8000), 1) as link:
            link.sendall(json.dumps(operation).encode() + b"\n")
            return json.load(link.makefile())

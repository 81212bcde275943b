"""The adapter of bankserver.py."""

import http.client
import json
import sys
from pathlib import Path

from splitbrain.servers import Servers


class Good(Servers):
    nodes = 1
    port = 7000
    workloads = ("plain-bank",)
    tolerates = ("kill", "pause")
    flags = ()

    def start(self, node):
        server = Path(__file__).with_name("bankserver.py")
        return [sys.executable, server, node.address, node.folder, *self.flags]

    def connect(self, node, timeout):
        return http.client.HTTPConnection(node.address, node.port, timeout=timeout)

    def ask(self, db, path, *arguments):
        db.request("POST", path, json.dumps(arguments).encode())
        return json.load(db.getresponse())

    def transfer(self, db, key, move):
        self.ask(db, "/transfer", key, move)

    def balance(self, db, key, account):
        return self.ask(db, "/balance", key, account)


class Bad(Good):
    """Forgets to commit, so a restart loses the transfers."""

    flags = ("lazy",)

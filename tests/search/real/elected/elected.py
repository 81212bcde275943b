"""Adapters for `elected_server.py`. They have no `ready`, although followers refuse."""

import json
import socket
from pathlib import Path

from splitbrain.servers import Failed, Servers, maintenance

SOURCE = Path(__file__).with_name("elected_server.py").read_text()


class Elected(Servers):
    port = 7071
    workloads = ("read-write",)
    settings = {"bug": "none", "watchdog": False}
    variations = {"watchdog": (True,)}
    defaults = {"rate": 60}
    recovery = 4.0
    one_leader_per_term = True

    def files(self, node):
        return {"server.py": SOURCE}

    def start(self, node):
        members = [member.address for member in node.cluster if node.first_incarnation]
        options = (self.settings["bug"], str(self.settings["watchdog"]))
        return ["/usr/bin/python3", "-IS", node.home / "server.py", node.address, *options, *members]

    def version_command(self, node):
        return ()

    def connect(self, node, timeout):
        with socket.create_connection((node.address, node.port), timeout) as link:
            return link.makefile("rw")

    def ask(self, db, *request):
        print(json.dumps(request), file=db, flush=True)
        outcome, value = json.loads(db.readline())
        if outcome != "ok":
            raise (Failed if outcome == "refused" else RuntimeError)(outcome)
        return value

    def leads(self, db):
        return self.ask(db, "leads")

    def read(self, db, key):
        return self.ask(db, "client", "read", key)

    def write(self, db, key, value):
        self.ask(db, "client", "write", key, value)


class Changing(Elected):
    def remove_node(self, db, node):
        self.ask(db, "client", "remove", node.address)

    def add_node(self, db, node):
        self.ask(db, "client", "join", node.address)


class Alone(Elected):
    nodes = 1
    tolerates = ("disk-error",)


class Compacting(Elected):
    workloads = ("set",)

    def add(self, db, key, value):
        self.ask(db, "client", "add", key, value)

    def final_read(self, db, key):
        return self.read(db, key) or []

    @maintenance(on="leader")
    def compact(self, db):
        self.ask(db, "client", "compact")


class WithoutLeads(Elected):
    leads = Servers.leads
    leaders = {}
    startup = 6

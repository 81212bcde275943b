import json
import socket
from pathlib import Path

from splitbrain.servers import Servers, maintenance

FORMING_SECONDS = 20


class Connection:
    def __init__(self, node, timeout):
        self.node, self.socket = node, socket.create_connection((node.address, node.port), timeout)
        self.lines, self.close = self.socket.makefile(), self.socket.close

    def ask(self, term):
        self.socket.sendall(f"{term}.\n".encode())
        answer = self.lines.readline()
        if not answer.startswith("["):
            raise RuntimeError(answer[:120] or "closed")
        return json.loads(answer)


class Mnesia(Servers):
    port, recovery, defaults = 8000, 10, {"rate": 40}
    workloads = ("list-append",)
    checked_properties = ("strict-serializable",)
    tolerates = ("kill", "stop", "power-cut")

    def prepare(self, node):
        return [["erlc", "-o", node.home, Path(__file__).with_name("srv.erl")]]

    def start(self, node):
        without_spinning = ["+S", 1, "+sbwt", "none", "+sbwtdio", "none"]
        identity = ["-name", f"m@{node.address}", "-setcookie", "test"]
        program = ["-pa", node.home, "-mnesia", "dir", f'"{node.folder}"', "-s", "srv", "main"]
        return ["erl", *without_spinning, "-noinput", *identity, *program]

    def connect(self, node, timeout):
        return Connection(node, timeout)

    def form(self, dbs):
        names = ",".join(f"'m@{db.node.address}'" for db in dbs)
        dbs[0].socket.settimeout(FORMING_SECONDS)
        dbs[0].ask(f"{{form, [{names}]}}")

    def ready(self, db):
        db.ask('[{"ready"}]')

    def txn(self, db, key, steps):
        terms = (
            f'{{"{key}:{name}"}}' if f == "r" else f'{{"{key}:{name}",{value}}}' for f, name, value in steps
        )
        results = db.ask(f"[{','.join(terms)}]")
        return [
            [f, name, got if f == "r" else value]
            for (f, name, value), got in zip(steps, results, strict=True)
        ]

    @maintenance
    def dump_log(self, db):
        db.ask("dump")
        return True

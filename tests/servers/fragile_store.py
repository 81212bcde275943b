"""A one-node store that comes back from a crash well or badly (ADDRESS STYLE), and its adapter."""

import json
import os
import re
import socket
import socketserver
import sys
import threading
from pathlib import Path

PORT = 8411


class Sound:
    def __init__(self):
        self.restarted = Path("log").exists()
        Path("log").touch()
        self.values = dict(map(json.loads, re.findall(r'\["\w+", \d+\]', Path("log").read_text())))

    def read(self, key):
        return self.values.get(key)

    def write(self, key, value):
        with Path("log").open("a") as log:
            log.write(json.dumps([key, value]) + "\n")
            log.flush()
            os.fsync(log.fileno())
        self.values[key] = value


class RefusesWrites(Sound):
    def write(self, key, value):
        if self.restarted:
            raise LookupError("read-only")
        super().write(key, value)


class Unreadable(Sound):
    def __init__(self):
        super().__init__()
        self.damaged = set(self.values)

    def read(self, key):
        if key in self.damaged:
            raise LookupError("checksum mismatch")
        return super().read(key)

    def write(self, key, value):
        super().write(key, value)
        self.damaged.discard(key)


class UnreadableAndWrong(Unreadable):
    def read(self, key):
        return -1 if self.restarted and key not in self.damaged else super().read(key)


class RenamesUnsynced(Sound):
    """Replaces its configuration without a sync, and can't start from an empty one."""

    def __init__(self):
        super().__init__()
        if self.restarted and not Path("node.conf").read_text():
            sys.exit("node.conf is empty")
        for text in ("first", "second"):
            Path("new").write_text(text)
            Path("new").replace("node.conf")


class Compacts(Sound):
    """Replaces its log by a shorter one."""

    def compact(self):
        Path("log.new").write_text("".join(json.dumps(pair) + "\n" for pair in self.values.items()))
        self.move_in()

    def move_in(self):
        Path("log.new").replace("log")


class TwoRenames(Compacts):
    """Has no log for a moment."""

    def move_in(self):
        Path("log").replace("log.old")
        super().move_in()


def serve(address, style):
    store = globals()[style]()
    lock = threading.Lock()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                name, *arguments = json.loads(line)
                with lock:
                    try:
                        answer = {"value": getattr(store, name)(*arguments)}
                    except LookupError as error:
                        answer = {"error": str(error)}
                self.wfile.write(json.dumps(answer).encode() + b"\n")

    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer((address, PORT), Handler).serve_forever()


if __name__ == "__main__":
    serve(*sys.argv[1:])

from splitbrain.servers import Servers  # noqa: E402  the server itself runs without splitbrain


class Store(Servers):
    nodes = 1
    port = PORT
    workloads = ("read-write",)
    recovery = 1.5
    settings = {"style": "Sound"}
    tolerates = ("kill", "power-cut")
    defaults = {"rate": 100, "concurrency": 2, "workload_options": {"operations_per_key": 10}}

    def start(self, node):
        return [sys.executable, "-S", Path(__file__), node.address, self.settings["style"]]

    def connect(self, node, timeout):
        return (node.address, node.port), timeout  # lazily: each request has a connection of its own

    def read(self, db, key):
        return self.ask(db, "read", key)

    def write(self, db, key, value):
        self.ask(db, "write", key, value)

    def ask(self, db, *request):
        with socket.create_connection(*db) as link, link.makefile("rw") as lines:
            lines.write(json.dumps(request) + "\n")
            lines.flush()
            answer = json.loads(lines.readline())
        if "error" in answer:
            raise RuntimeError(answer["error"])
        return answer["value"]

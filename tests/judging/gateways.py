"""Gateways that share a folder of files, and a worker. After a restart, one shows a defect of the model's."""

import ctypes
import fcntl
import json
import os
import random
import signal
import socket
import socketserver
import subprocess
import sys
import threading
import time
from pathlib import Path

PORT = 8412


def access(file, f, *values):
    stored = int(file.read_text()) if file.exists() else None
    if f == "read":
        return stored
    if f == "cas" and stored != values[0]:
        return False
    file.with_name("new").write_text(str(values[-1]))
    file.with_name("new").replace(file)
    return True


def serve(address, folder, defect):
    first_keys = {f"k{number}" for number in range(5)}
    clients = []

    def answer(f, key, *values):
        is_unlucky = defect == "refuses-some" and random.random() < 0.3
        if is_unlucky or defect in ("refuses", f"refuses-{f}", f"refuses-{f}-{key}"):
            return {"error": "500 internal error"}
        if defect == "refuses-new-keys" and f == "write" and key not in first_keys:
            return {"error": "507 no room for a key"}
        if defect == "child-segfaults" and f == "write":
            subprocess.run([sys.executable, "-S", "-c", "import ctypes; ctypes.string_at(0)"], check=False)
        if defect == "hangs":
            threading.Event().wait()
        if defect == f"aborts-{f}":
            return {"aborted": "conflict"}
        with Path(folder, "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return {"value": access(Path(folder, key), f, *values)}

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            is_first = True
            for line in self.rfile:
                if is_first:
                    clients.append(self)
                    is_first = False
                    is_refused = defect == "leaks-connections" and len(clients) > 2
                reply = {"error": "too many clients"} if is_refused else answer(*json.loads(line))
                self.wfile.write(json.dumps(reply).encode() + b"\n")

    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer((address, PORT), Handler).serve_forever()


def main(role, address, folder, defect):
    if defect == "segfaults-on-stop":
        signal.signal(signal.SIGTERM, lambda *_: ctypes.string_at(0))
    if defect in ("exits", "quits"):
        threading.Timer(0.7, os._exit, [int(defect == "exits")]).start()
    if role == "worker":
        time.sleep(3600)
    serve(address, folder, defect)


if __name__ == "__main__":
    main(*sys.argv[1:])

# The nodes run without splitbrain.
from splitbrain.servers import Aborted, Failed, ServerRole, Servers  # noqa: E402


class Gateways(Servers):
    nodes = {
        "api": ServerRole(2, port=PORT, restart="on-failure"),
        "worker": ServerRole(restart="on-failure"),
    }
    workloads = ("register",)
    recovery = 3
    startup = 13
    settings = {"folder": "", "node": "", "defect": "", "at_once": False}
    defaults = {"rate": 50, "concurrency": 4}

    def start(self, node):
        is_due = self.settings["at_once"] or not node.first_incarnation
        defect = self.settings["defect"] if is_due and node.name == self.settings["node"] else "none"
        return [
            sys.executable,
            "-S",
            Path(__file__),
            node.role,
            node.address,
            self.settings["folder"],
            defect,
        ]

    def connect(self, node, timeout):
        return socket.create_connection((node.address, node.port), timeout).makefile("rw")

    def ready(self, db):
        return True

    def read(self, db, key):
        return self.ask(db, "read", key)

    def write(self, db, key, value):
        self.ask(db, "write", key, value)

    def cas(self, db, key, old, new):
        is_applied = self.ask(db, "cas", key, old, new)
        if not is_applied and self.settings["defect"] == "raises-on-mismatch":
            raise Failed("another value")
        return is_applied

    def ask(self, db, *request):
        print(json.dumps(request), file=db, flush=True)
        answer = json.loads(db.readline())
        if "error" in answer:
            raise Failed(answer["error"])
        if "aborted" in answer:
            raise Aborted(answer["aborted"])
        return answer["value"]

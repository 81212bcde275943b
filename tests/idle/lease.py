"""A lease of 5 s, its holder, who renews it every second, and a bystander whose pause lets time be skipped.

The granter exits if the lease lapses. It is also a store, which after a restart is locked for a while.
Meanwhile it refuses everything or the writes of `one-key`, `sleeps` before it listens, or `exits`.
"""

import ctypes
import json
import os
import select
import signal
import socket
import socketserver
import struct
import sys
import threading
import time
from pathlib import Path

PORT = 8413


def meet_the_lock(seconds, style):
    """Return when the lock expires, which is some seconds after the first start that found it."""
    if not seconds:
        return 0
    file = Path("locked-until")
    if not file.exists():
        file.write_text(str(time.time() + seconds))
    unlocks = float(file.read_text())
    if style == "exits" and time.time() < unlocks:
        sys.exit("the store is locked")
    while style == "sleeps" and time.time() < unlocks:
        time.sleep(1)
    return unlocks


def grant(address, locked_for, style):
    renewed = []
    unlocks = meet_the_lock(float(locked_for), style)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                self.wfile.write(self.answer(*line.decode().split()).encode() + b"\n")

        def answer(self, request, key=None, sent=None, value=None):
            if request == "renew":
                renewed.append(time.monotonic())
                return "ok"
            is_locked = time.time() < unlocks and (style != "one-key" or (key == "k0" and value))
            if is_locked or abs(time.time() - float(sent)) > 60:  # as with signed requests
                return "refused"
            with lock, Path(key).open("a+") as file:
                file.write(f"{value}\n" if value else "")
                file.seek(0)
                return ["null", *file.read().split()][-1]

    lock = threading.Lock()
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    threading.Thread(target=socketserver.ThreadingTCPServer((address, PORT), Handler).serve_forever).start()
    while not renewed or time.monotonic() < renewed[-1] + 5:
        time.sleep(1)
        sys.stderr.write(f"renewals: {len(renewed)}\n")
    sys.stderr.write("the lease has lapsed\n")
    os._exit(1)


def by_alarm():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    signal.alarm(1)
    signal.sigwait([signal.SIGALRM])


def by_timerfd():
    libc = ctypes.CDLL(None)
    with os.fdopen(libc.timerfd_create(time.CLOCK_MONOTONIC, 0), "rb", 0) as timer:
        libc.timerfd_settime(timer.fileno(), 0, struct.pack("4q", 0, 0, 1, 0), None)
        timer.read(8)


def by_working():
    sum(range(1_000_000))
    for _ in range(30):  # short timers must stay short
        time.sleep(0.02)


WAITS = (
    lambda: time.sleep(1),
    lambda: select.select([], [], [], 1),
    lambda: select.poll().poll(1000),
    lambda: select.epoll().poll(1),
    lambda: threading.Event().wait(1),
    lambda: signal.sigtimedwait([signal.SIGUSR1], 1),
    by_alarm,
    by_timerfd,
    by_working,
)


def hold(address, style):
    link = socket.create_connection((address, PORT), 2)
    if style == "socket-timeout":
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("2q", 1, 0))
    while True:
        for wait in WAITS:
            link.sendall(b"ren")  # in two parts, of which Nagle's algorithm would hold the second back
            link.sendall(b"ew\n")
            link.recv(10)
            began = time.monotonic()
            wait()
            assert time.monotonic() - began > 0.59, f"{wait} ended early"


if __name__ == "__main__":
    {"grant": grant, "hold": hold}[sys.argv[1]](*sys.argv[2:])

from splitbrain.servers import Failed, ServerRole, Servers  # noqa: E402  the nodes run without splitbrain

PYTHON = [sys.executable, "-S", Path(__file__)]


class Lease(Servers):
    nodes = {
        "granter": ServerRole(port=PORT),
        "holder": ServerRole(after="granter"),
        "bystander": ServerRole(),
    }
    workloads = ("read-write",)
    recovery = 2
    settings = {"holder": [], "style": "plain", "locked_for": 0}
    defaults = {"rate": 30, "concurrency": 2, "operation_timeout": 3}

    def start(self, node):
        address = node.cluster[0].address
        if node.role == "granter":
            locked_for = 0 if node.first_incarnation else self.settings["locked_for"]
            return [*PYTHON, "grant", address, locked_for, self.settings["style"]]
        if node.role == "holder":
            return [*(self.settings["holder"] or [*PYTHON, "hold"]), address, self.settings["style"]]
        return ["sleep", "1000000"]

    def version_command(self, node):
        return ()

    def connect(self, node, timeout):
        return socket.create_connection((node.address, node.port), timeout).makefile("rw")

    def read(self, db, key, *value):
        print("access", key, time.time(), *value, file=db, flush=True)
        if (answer := db.readline()) == "refused\n":
            raise Failed("refused")
        return json.loads(answer)

    write = read


class Store(Lease):
    nodes = {"granter": ServerRole(port=PORT, restart="on-failure")}
    startup = 12
    defaults = {**Lease.defaults, "skip_idle": "5m"}

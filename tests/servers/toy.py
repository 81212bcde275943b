"""Adapters for `toy_server.py`."""

import asyncio
import json
import socket
import time
from pathlib import Path

from splitbrain.servers import Aborted, Failed, Servers, maintenance

SOURCE = Path(__file__).with_name("toy_server.py").read_text()
PYTHON = "/usr/bin/python3"  # one that any user may run


class Toy(Servers):
    """One server with registers."""

    nodes = 1
    port = 7070
    settings = {"mode": "sync"}
    tolerates = ("kill", "pause", "power-cut", "bit-rot")
    recovery = 2.0

    def files(self, node):
        return {"server.py": SOURCE}

    def start(self, node):
        peers = [each.address for each in node.cluster if each.name != node.name]
        return [PYTHON, "-IS", node.home / "server.py", node.address, self.settings["mode"], *peers]

    def connect(self, node, timeout):
        with socket.create_connection((node.address, node.port), timeout) as link:
            return link.makefile("rwb")

    def ask(self, db, *request):
        db.write(json.dumps(request).encode() + b"\n")
        db.flush()
        return json.loads(db.readline())

    def read(self, db, key):
        return self.ask(db, "read", key)

    def write(self, db, key, value):
        self.ask(db, "write", key, value)
        return "OK"

    def cas(self, db, key, old, new):
        return self.ask(db, "cas", key, old, new)


class Pair(Toy):
    """Two servers that run as another user, with operations that misbehave on request."""

    nodes = 2
    user = "nobody"

    def prepare(self, node):
        return [["touch", f"prepared-{node.name}"]]

    def environment(self, node):
        return {"NUMBER": node.number}

    def leads(self, db):
        return 7 if self.ask(db, "state")["environment"]["NUMBER"] == "2" else None

    def refuse(self, db):
        raise Failed("not now")

    def abort(self, db):
        raise Aborted("40001")

    def broken(self, db):
        raise ConnectionError("lost")

    def mistaken(self, db):
        return db.no_such_method()

    def hang(self, db):
        time.sleep(3600)

    def raw(self, db):
        return b"bytes"

    def txn(self, db, key, steps):
        pass

    def elsewhere(self, db, address):
        socket.create_connection(tuple(address), 1).close()

    async def later(self, db, seconds):
        await asyncio.sleep(seconds)
        return "done"


class Async(Toy):
    """The same through asyncio."""

    async def connect(self, node, timeout):  # noqa: ASYNC109  the adapter's signature
        return await asyncio.open_connection(node.address, node.port)

    async def ask(self, db, *request):
        db[1].write(json.dumps(request).encode() + b"\n")
        return json.loads(await db[0].readline())

    async def write(self, db, key, value):
        await self.ask(db, "write", key, value)

    async def close(self, db):
        db[1].close()


class Kept(Toy):
    """Three servers with an operator. They don't replicate, so only their faults can be tested."""

    nodes = 3
    recovery = 0.5
    attempts = 0

    def number(self, db):
        return int(self.ask(db, "state")["environment"]["NUMBER"])

    def environment(self, node):
        return {"NUMBER": node.number}

    def leads(self, db):
        return self.number(db) == 2

    @maintenance
    def third_time(self, db):
        self.attempts += 1
        return self.attempts >= 3 and self.number(db)

    @maintenance(on="leader")
    def step_down(self, db):
        return self.number(db)

    @maintenance
    def never(self, db):
        raise ConnectionError("not today")

    def remove_node(self, db, node):
        if node.name == "n3":
            return db.no_such_method()
        return f"{node.name} by n{self.number(db)}"


class Unwilling(Kept):
    def remove_node(self, db, node):
        raise Aborted("n1 has to stay") if node.name == "n1" else TimeoutError


class Fragile(Toy):
    """A server that crashes if it is compacted in the mode `lazy`, which only a search would set."""

    tolerates = ("pause",)
    variations = {"mode": ("lazy",)}
    recovery = 0.5
    defaults = {"rate": 30}

    @maintenance
    def compact(self, db):
        self.ask(db, "crash" if self.settings["mode"] == "lazy" else "state")


class GoneAfterRestart(Toy):
    """Refuses everything once it has been restarted."""

    def start(self, node):
        return ["sh", "-c", '[ -e log ] && touch restarted; exec "$@"', "sh", *super().start(node)]

    def ask(self, db, *request):
        if "restarted" in super().ask(db, "state")["files"]:
            raise Failed("the data is gone")
        return super().ask(db, *request)


class TwiceWrong(Toy):
    """Reads of the first key find nothing, and those of the next a value that nobody wrote."""

    workloads = ("read-write",)
    defaults = {"workload_options": {"keys": 1, "operations_per_key": 40}}

    def read(self, db, key):
        return {"k0": None, "k1": -1}.get(key, super().read(db, key))

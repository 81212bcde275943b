"""Runs each program of programs.py, which stands in a module of its own, as a user's does.

With TWIN=1, each drops some writes.
"""

import os

from splitbrain.systems import Service


class Plain(Service):
    nodes = 1
    workloads = ("read-write",)
    drops_writes = os.environ.get("TWIN") == "1"

    def program(self):
        import programs

        program = getattr(programs, type(self).__name__)()
        program.host = self.host
        program.drops_writes = self.drops_writes
        return program

    def main(self):
        return self.program().main()

    async def request(self, operation):
        return await self.program().request(operation)


class CleansUp(Plain): ...


class Gathers(Plain): ...


class Grouped(Plain): ...


class Lifespan(Plain): ...


class Signals(Plain): ...


class OwnLoop(Plain): ...


class Queued(Plain): ...


class Threaded(Plain): ...


class Sqlite(Plain): ...


class Websockets(Plain): ...


class Anyio(Plain): ...


class FastApi(Plain): ...


class Tornado(Plain): ...


class Flask(Plain): ...


class Trio(Plain): ...

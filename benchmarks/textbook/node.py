"""What all servers share: requests and replies as lines of JSON over TCP.

A server is started as `python -m textbook.DESIGN BUG PORT OWN-ADDRESS ALL-ADDRESSES...` in its data folder.
A client's request has the kind `operation`. Its reply has a `result`, or is `REFUSED` or `UNKNOWN`.
"""

import asyncio
import contextlib
import json
import os
import sys
import traceback
from collections.abc import Callable, Coroutine
from typing import Any

from .journal import Journal

Message = dict[str, Any]
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]

REFUSED: Message = {"error": "refused"}  # The operation certainly had no effect.
UNKNOWN: Message = {"error": "unknown"}  # It may have had one, or may still have one.
LONGEST_LINE = 1 << 26


def perform(operation: Message, value: int | None) -> tuple[int | None, int | None]:
    """Return a register's new value and the operation's result."""
    if operation["f"] == "read":
        return value, value
    if operation["f"] == "write":
        return operation["value"], None
    if value == operation["old"]:
        return operation["value"], True
    return value, False


async def receive(reader: asyncio.StreamReader) -> Message | None:
    """Return the next message, or None if the connection has ended."""
    try:
        line = await reader.readline()
    except OSError:
        return None
    return json.loads(line) if line.endswith(b"\n") else None


def crash_on_error(task: asyncio.Task[Any]) -> None:
    """End the process when a task has raised, so that a mistake in a server can't go unnoticed."""
    if not task.cancelled() and (error := task.exception()):
        traceback.print_exception(error)
        os._exit(1)


class Node:
    """One of three servers. A request of the kind `x` is answered by the method `on_x`."""

    def __init__(self) -> None:
        self.bug, port, self.me, *self.members = sys.argv[1:]
        self.port = int(port)
        self.peers = [member for member in self.members if member != self.me]
        self.journal = Journal()
        self.idle: dict[str, list[Connection]] = {peer: [] for peer in self.peers}
        self.tasks: set[asyncio.Task[Any]] = set()
        self.changed = asyncio.Event()

    def run(self) -> None:
        asyncio.run(self.listen())

    async def listen(self) -> None:
        server = await asyncio.start_server(
            lambda reader, writer: self.spawn(self.serve(reader, writer)),
            self.me,
            self.port,
            limit=LONGEST_LINE,
        )
        self.spawn(self.background())
        await server.serve_forever()

    async def background(self) -> None:
        """Do the work that no request asks for."""

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        task = asyncio.create_task(work)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)
        task.add_done_callback(crash_on_error)
        return task

    def notify(self) -> None:
        """Wake all tasks that are in `wait`."""
        self.changed.set()
        self.changed = asyncio.Event()

    async def wait(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Wait until the condition holds, or the time is up. Return whether it holds."""
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while not condition():
                    await self.changed.wait()
        return condition()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            while (request := await receive(reader)) is not None:
                reply = await self.answer(request)
                writer.write(json.dumps(reply).encode() + b"\n")

    async def answer(self, request: Message) -> Message:
        reply: Message = await getattr(self, "on_" + request["kind"])(request)
        return reply

    async def call(self, member: str, request: Message, seconds: float = 1.0) -> Message | None:
        """Send a request once. Return its reply, or None if none came in time."""
        if member == self.me:
            return await self.answer(request)
        line = json.dumps(request).encode() + b"\n"
        writer = None
        with contextlib.suppress(OSError):
            async with asyncio.timeout(seconds):
                reader, writer = await self.connect(member)
                writer.write(line)
                if (reply := await receive(reader)) is not None:
                    self.idle[member].append((reader, writer))
                    return reply
        if writer:
            writer.transport.abort()
        return None

    async def connect(self, peer: str) -> Connection:
        while self.idle[peer]:
            reader, writer = self.idle[peer].pop()
            if not reader.at_eof() and not writer.is_closing():
                return reader, writer
            writer.close()
        return await asyncio.open_connection(peer, self.port, local_addr=(self.me, 0), limit=LONGEST_LINE)

    async def majority(self, request: Message, seconds: float) -> list[Message]:
        """Return the first two replies of the members, or fewer if the time is up.

        The request is sent again where a connection fails, so it must do no harm if it arrives twice.
        """
        replies: list[Message] = []
        over = asyncio.Event()

        async def ask(member: str) -> None:
            while (reply := await self.call(member, request)) is None:
                await asyncio.sleep(0.05)
                if over.is_set():
                    return
            replies.append(reply)
            if len(replies) == 2:
                over.set()

        for member in [self.me, *self.peers]:
            self.spawn(ask(member))
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(over.wait(), seconds)
        over.set()
        return replies[:2]

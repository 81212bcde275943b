"""Maelstrom's protocol on a program's standard input and output, without any I/O.

The supervisor (`agent/programs`), the relay (`program.py`) and the simulator (`maelstrom/simulated.py`) all
speak it through a `Conversation`.

Each incarnation begins with `init`, followed by the workload's set-up requests such as `topology`. Clients'
requests wait until the program has answered them all. So do messages from other nodes, so that a restarted
program knows its neighbours before it hears from them. But it may need them to start, so they are released
as soon as it sends a message itself, or after `PEER_HOLD_SECONDS`.
"""

from __future__ import annotations

from collections import deque
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from .json_text import encode, parse
from .shortening import beginning_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from .contract import Body

INIT_CLIENT = "c1000000"
"""The client that sends `init`. Some programs parse the number; no client of a run gets this far."""

PEER_HOLD_SECONDS = 1.0
MAX_QUOTED_CHARS = 200

EXPECTED = 'expected {"src": ..., "dest": ..., "body": {...}} on one line; write logs to standard error'


class ProgramError(Exception):
    """The program exited, or printed something that is not a message."""


class Message(NamedTuple):
    """A message of Maelstrom's protocol. `text` is the line as printed, if it can be forwarded unchanged."""

    src: str
    dest: str
    body: Body
    text: bytes = b""

    def line(self, number: int) -> bytes:
        """Return the line that a program reads. Like Maelstrom's, it has an `id`."""
        text = self.text or encode({"src": self.src, "dest": self.dest, "body": self.body}).encode()
        return b'{"id":%d,%s\n' % (number, text[1:])


def is_client(name: str) -> bool:
    """Return whether a name is a client's, by Maelstrom's rule."""
    return name.startswith("c")


class Conversation:
    """The protocol state of one incarnation. `write` gets its input, and `ids` numbers the messages."""

    def __init__(
        self,
        node: str,
        names: Iterable[str],
        setup: Iterable[Body],
        write: Callable[[bytes], object],
        ids: Iterator[int] | None = None,
    ) -> None:
        self.node = node
        self.lines_printed = 0
        self.has_sent = False
        """Whether the program has printed a message other than its start-up replies."""
        self._write = write
        self._ids = ids or count(1)
        self._startup = deque(enumerate([{"type": "init", "node_id": node, "node_ids": [*names]}, *setup], 1))
        self._held_requests: list[bytes] = []
        self._held_messages: list[bytes] | None = []
        self._ask()

    @property
    def awaited(self) -> str | None:
        """The type of the start-up request that is unanswered, or None once the program is ready."""
        return self._startup[0][1]["type"] if self._startup else None

    def line(self, message: Message) -> bytes:
        """Return a message as the program reads it."""
        return message.line(next(self._ids))

    def request(self, message: Message) -> None:
        """Pass on a client's request, once the program is ready."""
        (self._held_requests.append if self._startup else self._write)(self.line(message))

    def receive(self, lines: bytes) -> None:
        """Write messages from other nodes or services to the program, or buffer them while it starts."""
        (self._write if self._held_messages is None else self._held_messages.append)(lines)

    def admit_peers(self) -> None:
        """Stop buffering the messages of other nodes, and write those buffered so far to the program."""
        if self._held_messages:
            self._write(b"".join(self._held_messages))
        self._held_messages = None

    def read(self, line: bytes) -> Message | None:
        """Return the message on a printed line, or None if the line is empty or a start-up reply.

        Raises:
            ProgramError: the line is not a message, or is the wrong reply to a start-up request.
        """
        self.lines_printed += 1
        if not (line := line.strip()):
            return None
        message = self._parse(line)
        if message.dest == INIT_CLIENT:
            if self._startup:
                self._answered(message.body)
            return None
        if not self.has_sent:
            self.has_sent = True
            self.admit_peers()
        return message

    def _parse(self, line: bytes) -> Message:
        try:
            value = parse(line.decode())
        except (ValueError, RecursionError):
            problem = "is not JSON"
        else:
            has_dest = type(value) is dict and type(value.get("dest")) is str
            if has_dest and type(value.get("body")) is dict:
                src = value.get("src")
                if type(src) is not str or not src:
                    return Message(self.node, value["dest"], value["body"])
                return Message(src, value["dest"], value["body"], b"" if "id" in value else line)
            problem = "has no object as `body`" if has_dest else "has no string as `dest`"
        shown = beginning_of(line.decode(errors="replace"), MAX_QUOTED_CHARS)
        where = f"on line {self.lines_printed:,} of its output"
        raise ProgramError(f"{self.node} printed {where} {shown!r}, which {problem}: {EXPECTED}")

    def _ask(self) -> None:
        number, body = self._startup[0]
        self._write(self.line(Message(INIT_CLIENT, self.node, {**body, "msg_id": number})))

    def _answered(self, body: Body) -> None:
        kind = self.awaited
        if body.get("type") == f"{kind}_ok":
            self._startup.popleft()
            if self._startup:
                self._ask()
                return
            self.admit_peers()
            for line in self._held_requests:
                self._write(line)
        elif body.get("type") != "init_ok":  # some programs send it twice
            shown = beginning_of(encode(body), MAX_QUOTED_CHARS)
            raise ProgramError(f"{self.node} answered `{kind}` with {shown}; expected `{kind}_ok`")

"""A node that is a program in any language, which speaks Maelstrom's protocol on standard input and output.

    class Store(Program):
        command = ("/opt/store/node", "--quorum", "2")

The program runs in the node's data folder, and its standard error is the node's log. A Python program can
also be simulated (`maelstrom/simulated.py`).

On one machine the supervisor runs it directly (`agent/programs`), and only `command` is used. On other hosts,
or together with Python nodes, the class below relays its messages. The program is then a child of the node's
process and in its process group, so killing or pausing the node affects it too.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from .contract import BaseNode, Received, Send, Started
from .errors import TEMPORARILY_UNAVAILABLE
from .json_text import encode, parse

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from .contract import Body, Effect, Event, Json, Now

INITIATOR = "c-init"
"""The client that sends a program its `init` request."""

WRAPPED = "splitbrain-wrapped"
"""The type of an envelope for messages that peer links would otherwise reject."""

TOLERATED = ("partition", "pause", "slow", "lossy")
"""The faults that a program must tolerate by default. As in Maelstrom, they require no persistence."""

SIMULATION_SETTINGS = {"preemption": 0.0, "time_scale": 0}
"""The fraction of preemption points that delay a thread, and a factor on fault durations (0: measured)."""

SIMULATION_VARIATIONS = {"preemption": (0.03, 0.1, 0.3)}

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


def init_request(node: str, names: Sequence[str]) -> dict[str, Json]:
    """Return a program's `init` request, without its `msg_id`."""
    return {"type": "init", "node_id": node, "node_ids": list(names)}


def read_message(line: bytes, node: str) -> Message | None:
    """Return the message on a line that `node` printed, or None if the line is empty.

    Raises:
        ProgramError: the line is not a message. The text quotes it and describes the expected format.
    """
    line = line.strip()
    if not line:
        return None
    try:
        value = parse(line.decode())
    except (ValueError, RecursionError):
        problem = "is not JSON"
    else:
        if type(value) is dict and type(value.get("dest")) is str and type(value.get("body")) is dict:
            src = value.get("src")
            if type(src) is not str or not src:
                return Message(node, value["dest"], value["body"])
            return Message(src, value["dest"], value["body"], b"" if "id" in value else line)
        has_dest = type(value) is dict and type(value.get("dest")) is str
        problem = "has no object as `body`" if has_dest else "has no string as `dest`"
    shown = line[:200].decode(errors="replace") + ("..." if len(line) > 200 else "")
    raise ProgramError(f"{shown!r}, which {problem}: {EXPECTED}")


class Program(BaseNode):
    """Relays messages to and from a program. Any event other than a message means that output is ready."""

    command: ClassVar[tuple[str, ...]]
    """The program, as an absolute path or a name on each host's PATH, and its arguments."""

    def launch(self, folder: Path) -> int:
        """Start the program, and return the descriptor of its output.

        Raises:
            OSError: it can't be started.
        """
        import subprocess  # noqa: PLC0415  every node imports this module, and most have no program
        from queue import SimpleQueue  # noqa: PLC0415  as above
        from threading import Thread  # noqa: PLC0415  as above

        self._output, writes = os.pipe()
        self._process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=writes, cwd=folder)  # noqa: S603  the user's own
        os.close(writes)
        self._partial = b""
        self._names = [each.name for each in self.members]
        self._told = 0
        self._asked: dict[str, Json] = {}
        """The `msg_id` of each client's last request to this node."""
        self._early: list[Message] | None = []
        """Client requests that wait for `init_ok`; None once it has arrived."""
        self._input: SimpleQueue[bytes] = SimpleQueue()
        # Write from a thread: blocking on its input while it blocks on its output would deadlock.
        Thread(target=self._feed, daemon=True).start()
        return self._output

    def step(self, event: Event, now: Now) -> list[Effect]:
        """Forward a message to the program, or return the messages that it wrote."""
        if type(event) is Received:
            return self._received(event.src, event.body)
        if type(event) is not Started:
            return self._read()
        self._tell(Message(INITIATOR, self.name, {**init_request(self.name, self._names), "msg_id": 1}))
        # Stop waiting if the program sends to a peer before `init_ok`: it may need the peer's answer first.
        sent: list[Effect] = []
        while self._early is not None and not sent:
            sent = self._read()
        return sent

    def _received(self, src: str, body: Body) -> list[Effect]:
        if src not in self._names:
            self._asked[src] = body.get("msg_id")
            (self._tell if self._early is None else self._early.append)(Message(src, self.name, body))
        elif body.get("type") != WRAPPED:
            self._tell(Message(src, self.name, body))
        elif body["dest"] == self.name:
            self._tell(Message(body["src"], self.name, body["body"]))
        elif self._waits_here(body["dest"], body["body"]):
            return [Send(body["dest"], body["body"])]
        return []

    def _waits_here(self, client: str, reply: Body) -> bool:
        return client in self._asked and self._asked[client] == reply.get("in_reply_to")

    def _tell(self, message: Message) -> None:
        self._told += 1
        self._input.put(message.line(self._told))

    def _feed(self) -> None:
        pipe = self._process.stdin
        assert pipe is not None
        with suppress(BrokenPipeError):  # its exit is detected on its output
            while True:
                pipe.write(self._input.get())
                pipe.flush()

    def _read(self) -> list[Effect]:
        data = os.read(self._output, 1 << 16)
        if not data:
            raise ProgramError(f"{self.command[0]} ended with the status {self._process.wait()}")
        *lines, self._partial = (self._partial + data).split(b"\n")
        try:
            messages = [read_message(line, self.name) for line in lines]
        except ProgramError as error:
            raise ProgramError(f"{self.command[0]} printed {error}") from None
        return [effect for message in messages if message is not None for effect in self._sent(message)]

    def _sent(self, message: Message) -> list[Effect]:
        src, dest, body, _ = message
        if dest == INITIATOR:
            if body.get("type") == "init_ok" and self._early is not None:
                for request in self._early:
                    self._tell(request)
                self._early = None
            return []
        wrapped = {"type": WRAPPED, "src": src, "dest": dest, "body": body}
        if dest in self._names:
            plain = src == self.name and _is_plain(body)
            return [Send(dest, body if plain or dest not in (self.name, *self.peers) else wrapped)]
        # "Try again" is not forwarded: the client could mistake it for the answer to a later attempt.
        if not is_client(dest) or self._waits_here(dest, body) or body.get("code") == TEMPORARILY_UNAVAILABLE:
            return [Send(dest, body)]
        return [Send(peer, wrapped) for peer in self.peers]


def _is_plain(body: Body) -> bool:
    """Return whether peer links accept a body unwrapped (`runtime/wire.py`)."""
    numbers = (body.get("msg_id", 0), body.get("in_reply_to", 0))
    return type(body.get("type")) is str and all(type(each) is int for each in numbers)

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
from typing import TYPE_CHECKING, Any, ClassVar

from .contract import BaseNode, Body, Effect, Event, Json, Now, Received, Send, Started
from .errors import TEMPORARILY_UNAVAILABLE
from .external import uploaded
from .program_protocol import Conversation, Message, ProgramError, is_client

if TYPE_CHECKING:
    import subprocess
    from collections.abc import Sequence
    from pathlib import Path


WRAPPED = "splitbrain-wrapped"
"""The type of an envelope for messages that peer links would otherwise reject."""

TOLERATED = ("partition", "pause", "slow", "lossy")
"""The faults that a program must tolerate by default. As in Maelstrom, they require no persistence."""

SIMULATION_SETTINGS = {"preemption": 0.0, "time_scale": 0, "hash_seed": 0}
"""The fraction of preemption points that delay a thread, a factor on fault durations (0: measured), and
PYTHONHASHSEED."""

SIMULATION_VARIATIONS = {"preemption": (0.03, 0.1, 0.3)}


def spawn(command: Sequence[str], folder: Path, **options: Any) -> subprocess.Popen[bytes]:
    """Start a program in its data folder, with pipes as standard input and output. Raises OSError."""
    import subprocess

    return subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=folder, **options)  # noqa: S603  the user's own


class Program(BaseNode):
    """The base class for testing a program in any language that speaks Maelstrom's protocol.

    Subclass it and set `command`. Each node then runs that program, which reads its messages as lines of JSON
    from standard input, and sends messages by printing such lines.
    """

    command: ClassVar[tuple[str, ...]]
    """The program, as an absolute path or a name on each host's PATH, and its arguments."""

    def launch(self, folder: Path) -> int:
        """Start the program, and return the descriptor of its output.

        Raises:
            OSError: it can't be started.
        """
        from queue import SimpleQueue
        from threading import Thread

        self._process = spawn([uploaded(word) for word in self.command], folder)
        assert self._process.stdout is not None
        self._output = self._process.stdout.fileno()
        self._partial = b""
        self._names = [member.name for member in self.members]
        self._asked: dict[str, Json] = {}
        """The `msg_id` of each client's last request to this node."""
        self._input: SimpleQueue[bytes] = SimpleQueue()
        self._conversation = Conversation(self.name, self._names, (), self._input.put)
        # Write from a thread: blocking on its input while it blocks on its output would deadlock.
        Thread(target=self._feed, daemon=True).start()
        return self._output

    def step(self, event: Event, now: Now) -> list[Effect]:
        """Forward a message to the program, or return the messages that it wrote."""
        if type(event) is Received:
            return self._received(event.src, event.body)
        if type(event) is not Started:
            return self._read()
        # Stop waiting if the program sends to a peer before `init_ok`: it may need the peer's answer first.
        sent: list[Effect] = []
        while self._conversation.awaited and not self._conversation.has_sent:
            sent = self._read()
        return sent

    def _received(self, src: str, body: Body) -> list[Effect]:
        if src not in self._names:
            self._asked[src] = body.get("msg_id")
            self._conversation.request(Message(src, self.name, body))
        elif body.get("type") != WRAPPED:
            self._conversation.receive(self._conversation.line(Message(src, self.name, body)))
        elif body["dest"] == self.name:
            self._conversation.receive(self._conversation.line(Message(body["src"], self.name, body["body"])))
        elif self._waits_here(body["dest"], body["body"]):
            return [Send(body["dest"], body["body"])]
        return []

    def _waits_here(self, client: str, reply: Body) -> bool:
        return client in self._asked and self._asked[client] == reply.get("in_reply_to")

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
            raise ProgramError(f"{self.command[0]} ended with exit status {self._process.wait()}")
        *lines, self._partial = (self._partial + data).split(b"\n")
        messages = map(self._conversation.read, lines)
        return [effect for message in messages if message is not None for effect in self._sent(message)]

    def _sent(self, message: Message) -> list[Effect]:
        src, dest, body, _ = message
        wrapped = {"type": WRAPPED, "src": src, "dest": dest, "body": body}
        if dest in self._names:
            plain = src == self.name and _is_plain(body)
            return [Send(dest, body if plain or dest not in (self.name, *self.peers) else wrapped)]
        # "Try again" is not forwarded: the client could mistake it for the answer to a later attempt.
        if not is_client(dest) or self._waits_here(dest, body) or body.get("code") == TEMPORARILY_UNAVAILABLE:
            return [Send(dest, body)]
        return [Send(peer, wrapped) for peer in self.peers]


def _is_plain(body: Body) -> bool:
    """Return whether a message body can be sent to a peer as it is, without being wrapped in another.

    That needs a string as `type`, and integers as message ids (`runtime/wire.py`).
    """
    numbers = (body.get("msg_id", 0), body.get("in_reply_to", 0))
    return type(body.get("type")) is str and all(type(number) is int for number in numbers)

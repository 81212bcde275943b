"""A node that is a program in any language, which speaks Maelstrom's protocol on standard input and output.

    class Store(Program):
        command = ("/opt/store/node", "--quorum", "2")

The program is a child of the node's process and in its group, so what kills or pauses the node hits it too.
It works in the node's data folder, and its standard error is the node's log. It can't be simulated.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar

from .contract import Node, Received, Send, Started
from .json_text import encode, parse

if TYPE_CHECKING:
    from pathlib import Path

    from .contract import Body, Effect, Event, Now

INITIATOR = "c-init"
"""The client that tells a program who it is."""


class ProgramError(Exception):
    """The program ended, or wrote something that is no message."""


class Program(Node):
    """Passes messages to and from a program. Any event but a message says that there is output to read."""

    command: ClassVar[tuple[str, ...]]
    """The program, by its whole path or on the PATH of each host, and its arguments."""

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
        self._input: SimpleQueue[bytes] = SimpleQueue()
        # Were we to wait for it to read while it waits for us to, neither would go on.
        Thread(target=self._feed, daemon=True).start()
        return self._output

    def step(self, event: Event, now: Now) -> list[Effect]:
        """Pass a message on, or return those that the program wrote."""
        if type(event) is Received:
            self._tell(event.src, event.body)
            return []
        sent = self._initialise() if type(event) is Started else self._read()
        return [each for each in sent if each.dest != INITIATOR]

    def _initialise(self) -> list[Send]:
        names = [each.name for each in self.members]
        self._tell(INITIATOR, {"type": "init", "msg_id": 1, "node_id": self.name, "node_ids": names})
        sent: list[Send] = []
        while not any(each.body.get("type") == "init_ok" for each in sent):
            sent += self._read()
        return sent

    def _tell(self, src: str, body: Body) -> None:
        self._input.put(f"{encode({'src': src, 'dest': self.name, 'body': body})}\n".encode())

    def _feed(self) -> None:
        pipe = self._process.stdin
        assert pipe is not None
        with suppress(BrokenPipeError):  # its output tells that it has ended
            while True:
                pipe.write(self._input.get())
                pipe.flush()

    def _read(self) -> list[Send]:
        data = os.read(self._output, 1 << 16)
        if not data:
            raise ProgramError(f"{self.command[0]} ended with the status {self._process.wait()}")
        *lines, self._partial = (self._partial + data).split(b"\n")
        return [self._message(line) for line in lines if line.strip()]

    def _message(self, line: bytes) -> Send:
        with suppress(ValueError):
            match parse(line.decode()):
                case {"dest": str(dest), "body": dict(body)}:
                    return Send(dest, body)
        raise ProgramError(
            f"{self.command[0]} wrote {line[:80]!r}, which is no message: log to standard error"
        )

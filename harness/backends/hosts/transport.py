"""The way to a host: whatever starts a command there and carries its input and output.

Nothing here waits. A command's input and output are file descriptors at once, and what goes wrong on the way
shows as their end; `failure` then says what it was. Whoever has waited long enough closes the transport.
"""

from __future__ import annotations

import os
import shlex
import subprocess
from contextlib import suppress
from typing import IO, TYPE_CHECKING, NamedTuple, Protocol

from .failures import HostFailure

if TYPE_CHECKING:
    from collections.abc import Sequence

CLOSE_SECONDS = 2.0


class Ends(NamedTuple):
    """Where to read what a command says, and where to write to it. Whoever asked for them closes them."""

    read: int
    write: int


class Transport(Protocol):
    """The way to one host, for one command."""

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        """Start a command there, with its standard error in `log`. Raises OSError if that can't be tried."""
        ...

    def failure(self, said: str) -> HostFailure:
        """Say why the command ended before it did anything. `said` is what came on its standard error."""
        ...

    def close(self) -> None:
        """Break the connection, whatever it is doing. Idempotent."""
        ...


class CommandTransport:
    """A host behind a command of this machine, such as `ip netns exec NAME`; without one it is this machine.

    With `one_line` the other end gets one line for its shell, as ssh has it.
    """

    def __init__(self, prefix: Sequence[str] = (), *, one_line: bool = False) -> None:
        self._prefix = prefix
        self._one_line = one_line
        self._process: subprocess.Popen[bytes] | None = None

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        """Start a command there."""
        told = [shlex.join(command)] if self._one_line else command
        process = self._process = subprocess.Popen(  # noqa: S603  the caller's own command
            [*self._prefix, *told],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            bufsize=0,
            start_new_session=True,  # a terminal's Ctrl-C reaches the controller alone
        )
        assert process.stdin is not None
        assert process.stdout is not None
        with process.stdin, process.stdout:
            return Ends(os.dup(process.stdout.fileno()), os.dup(process.stdin.fileno()))

    def failure(self, said: str) -> HostFailure:
        """Say why the command ended before it did anything."""
        return HostFailure("command", said.strip() or "it ended", "It must run a shell.")

    def close(self) -> None:
        """Give the command a moment to end by itself, then kill it."""
        if self._process is not None:
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(CLOSE_SECONDS)
            self._process.kill()
            self._process.wait()

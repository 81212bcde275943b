"""The `Transport` protocol, which starts a command on a host and carries its input and output.

Nothing here blocks. The command's file descriptors are returned at once. An error shows as EOF, and `failure`
then returns the cause. The caller times out by closing the transport.
"""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
from contextlib import suppress
from typing import IO, TYPE_CHECKING, NamedTuple, Protocol

from ...agent import time_limits
from .failures import HostFailure

if TYPE_CHECKING:
    from collections.abc import Sequence

CLOSE_SECONDS = 2.0
EXIT_SECONDS = 0.2
"""How long after the end of its output a command may take to exit."""


class Ends(NamedTuple):
    """File descriptors for a command's output and input. The caller closes them."""

    read: int
    write: int


class Transport(Protocol):
    """A connection to one host, for one command."""

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        """Start a command on the host, with its stderr in `log`. Raises OSError if it can't be tried."""

    def failure(self, stderr: str) -> HostFailure:
        """Return why the command ended prematurely. `stderr` is its standard error."""

    def close(self) -> None:
        """Close the connection in any state. Idempotent."""


class CommandTransport:
    """Reaches a host through a command prefix such as `ip netns exec NAME`, or runs locally without one.

    With `one_line`, the command is passed as a single shell line, as ssh expects.
    """

    def __init__(self, prefix: Sequence[str] = (), *, one_line: bool = False) -> None:
        self._prefix = prefix
        self._one_line = one_line
        self._process: subprocess.Popen[bytes] | None = None

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        process = self.start(command, subprocess.PIPE, subprocess.PIPE, log.fileno())
        assert process.stdin is not None
        assert process.stdout is not None
        with process.stdin, process.stdout:
            return Ends(os.dup(process.stdout.fileno()), os.dup(process.stdin.fileno()))

    def start(self, command: Sequence[str], stdin: int, stdout: int, stderr: int) -> subprocess.Popen[bytes]:
        """Start a command on the host, with these file descriptors as its standard streams."""
        words = [shlex.join(command)] if self._one_line else command
        self._process = subprocess.Popen(  # noqa: S603  the caller's own command
            [*self._prefix, *words],
            stdin=stdin,
            stdout=stdout,
            stderr=stderr,
            bufsize=0,
            start_new_session=True,  # a terminal's Ctrl-C reaches the controller alone
        )
        return self._process

    def failure(self, stderr: str) -> HostFailure:
        with suppress(subprocess.TimeoutExpired):
            # The loader's alarm ends a command that waits too long for its orders, and prints nothing.
            if self._process is not None and self._process.wait(EXIT_SECONDS) == -signal.SIGALRM:
                advice = f"This machine may be overloaded. If it is only slow, set {time_limits.VARIABLE}."
                return HostFailure("command", "it gave up waiting for this machine", advice, passing=True)
        return HostFailure(
            "command",
            stderr.strip() or "it exited without a message",
            "The command that connects to the host must start a shell.",
        )

    def close(self) -> None:
        """Give the command a moment to end by itself, then kill it."""
        if self._process is not None:
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(CLOSE_SECONDS)
            self._process.kill()
            self._process.wait()

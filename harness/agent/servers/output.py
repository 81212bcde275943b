"""Carries what a server prints into its log, whole and line by line.

A file would not do as the server's output. C, Perl, Ruby and others hold back what they print to one, and a
kill loses that. A script that writes to /dev/stderr opens the file anew, and so empties it. Therefore:

- Standard output is a terminal, to which such programs print each line at once. Colours are taken out.
- Standard error is a pipe. Programs don't buffer it, and loggers change their format if it is a terminal.

A process of its own copies both into the log, and does nothing else. So the server waits neither for the
agent (the harness's process on this host) nor for its launcher, and no fault hits the copying process while
it has a line in hand.

The agent talks to the copying process over a *control* socket. A byte on it asks for a flush, and is sent
back when that is done. Closing the socket asks for a last flush and the end of the process.
"""

from __future__ import annotations

import fcntl
import os
import select
import socket
import tty
from contextlib import suppress
from typing import TYPE_CHECKING

from ..exits import without_colours
from ..forking import fork
from ..node_process import RESET

if TYPE_CHECKING:
    from pathlib import Path

PLAIN_TERMINAL = {"TERM": "dumb", "NO_COLOR": "1", "PAGER": "cat"}
"""The variables that tell a program that nobody sits at its terminal."""
PIPE_BYTES = 1 << 20
MAX_LINE_BYTES = 1 << 16
UNFINISHED_SECONDS = 0.05
"""The start of a line waits this long for its end, so that the lines of the two streams don't mix."""
FLUSH_TIMEOUT_SECONDS = 2.0

TERMINAL, TERMINAL_INPUT, PIPE, CONTROL, LOG = range(5)
"""The descriptors of the copying process: `fork` renumbers the `streams` that it is given from 0.

TERMINAL is the master of the pseudo-terminal, and TERMINAL_INPUT the side to which the server prints. The
process holds that side open, or reads of the master would fail.
"""


class Output:
    """The output of one incarnation, which is a server's process from its start to its exit.

    `pipe` is to be its standard error, and is the caller's to close.

    Raises:
        OSError: the process can't be created.
    """

    def __init__(self, log: Path) -> None:
        self.terminal = ""
        """The path of the terminal, unless this host has none to give."""
        try:
            terminal, terminal_input = os.openpty()
            tty.setraw(terminal_input)  # or each line would end with a carriage return
            self.terminal = os.ttyname(terminal_input)
        except OSError:
            terminal, terminal_input = os.pipe()
        pipe, self.pipe = os.pipe()
        with suppress(OSError):  # each user has a limit
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)
        with suppress(OSError):  # for a server of another user, which opens it through /proc
            os.fchmod(pipe, 0o622)
        self._control, control = socket.socketpair()
        self._control.settimeout(FLUSH_TIMEOUT_SECONDS)
        file = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        streams = (terminal, terminal_input, pipe, control.detach(), file)
        try:
            fork(_copy, streams, RESET)
        finally:
            for stream in streams:
                os.close(stream)

    def flush(self) -> None:
        """Return when all that the server has printed so far is in the log."""
        with suppress(OSError):
            self._control.send(b"?")
            self._control.recv(1)

    def close(self) -> None:
        """Copy the rest, and wait until the process has ended."""
        with self._control, suppress(OSError):
            self._control.shutdown(socket.SHUT_WR)
            while self._control.recv(1):
                pass


class _Stream:
    """The terminal or the pipe, as the copying process reads it."""

    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor
        self.is_open = True
        self.unfinished = b""
        os.set_blocking(descriptor, False)

    def copy(self, *, also_unfinished: bool) -> None:
        """Copy what has come, but not so much that the other stream would have to wait."""
        received = bytearray(self.unfinished)
        with suppress(BlockingIOError):
            while self.is_open and len(received) < PIPE_BYTES + MAX_LINE_BYTES:
                piece = os.read(self.descriptor, MAX_LINE_BYTES)
                self.is_open = bool(piece)
                received += piece
        end = received.rfind(b"\n") + 1
        if also_unfinished or len(received) - end > MAX_LINE_BYTES:
            end = len(received)
        lines = bytes(received[:end])
        self.unfinished = bytes(received[end:])
        if self.descriptor == TERMINAL and b"\x1b" in lines:
            lines = without_colours(lines.decode("latin-1")).encode("latin-1")
        with suppress(OSError):  # the disk may be full, and the server must go on
            while lines:
                lines = lines[os.write(LOG, lines) :]


def _copy() -> int:
    """Copy until the agent closes its end of the control socket, or is gone."""
    streams = [_Stream(TERMINAL), _Stream(PIPE)]
    while True:
        timeout = UNFINISHED_SECONDS if any(stream.unfinished for stream in streams) else None
        awaited = [CONTROL, *(stream.descriptor for stream in streams if stream.is_open)]
        ready = select.select(awaited, (), (), timeout)[0]
        for stream in streams:
            # An unfinished line is written when nothing has come for `UNFINISHED_SECONDS`, or for a flush.
            stream.copy(also_unfinished=not ready or CONTROL in ready)
        if CONTROL in ready:
            try:
                # Send the byte back. If the agent has closed the socket, there is none, and 0 are written.
                if not os.write(CONTROL, os.read(CONTROL, 1)):
                    return 0
            except OSError:
                return 0

"""Carries what a server prints into its log: whole, plain, and in the order of writing.

A file would not do as the server's output. C, Perl, Ruby and others hold back what they print to a file or a
pipe, and a kill loses that. A script that writes to /dev/stderr opens a file anew, and so empties it.
Therefore the output is a terminal. Standard output and error share it, since two channels have no order.
A container gets a pipe instead, as under Docker, unless its compose file asks for a terminal.

A process of its own copies from the terminal into the log, and does nothing else. So the server waits neither
for the agent (the harness's process on this host) nor for its launcher, and no fault hits the copying process
while it has a line in hand.

The agent talks to the copying process over a control socket. A byte on it asks for a flush, and is sent
back when that is done. Closing the socket asks for a last flush and the end of the process.
"""

from __future__ import annotations

import os
import re
import select
import socket
import termios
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
ROWS_AND_COLUMNS = (24, 80)
NOHUP = '#!/bin/sh\ntrap \'\' HUP\n[ "$1" = -- ] && shift\nexec "$@"\n'
"""Stands first on a server's PATH. The real `nohup` would send the output from a terminal to `nohup.out`."""
MAX_BYTES_AT_ONCE = 1 << 20
FLUSH_TIMEOUT_SECONDS = 2.0
# The start of an escape code, whose end has not come yet.
_UNFINISHED_CODE = re.compile(r"\x1b(\[[0-9;:?]{0,64}|\(|\][^\a\x1b\n]{0,2048}\x1b?)?\Z")

TERMINAL, TERMINAL_INPUT, CONTROL, LOG = range(4)
"""The descriptors of the copying process: `fork` renumbers the `streams` that it is given from 0.

TERMINAL is the master of the pseudo-terminal, and TERMINAL_INPUT the side to which the server prints. The
process holds that side open, or reads of the master would fail.
"""


def write_nohup(folder: Path) -> Path:
    """Make a folder that has only our `nohup`, for any user, and return that program."""
    folder.mkdir()
    nohup = folder / "nohup"
    nohup.write_text(NOHUP, encoding="ascii")
    for path in (folder, nohup):
        path.chmod(0o755)
    return nohup


def for_terminal(
    command: list[str], environment: dict[str, str], nohup: Path
) -> tuple[list[str], dict[str, str]]:
    """Return a command and its variables, changed so that it prints plainly and keeps its terminal."""
    words = [str(nohup) if word in ("/bin/nohup", "/usr/bin/nohup") else word for word in command]
    return words, PLAIN_TERMINAL | environment | {"PATH": f"{nohup.parent}:{environment['PATH']}"}


class Output:
    """The output of one incarnation, which is a server's process from its start to its exit.

    `descriptor` is to be its standard output and error, and is the caller's to close.

    Raises:
        OSError: the process can't be created.
    """

    def __init__(self, log: Path, *, is_terminal: bool = True) -> None:
        terminal, self.descriptor = _open_terminal() if is_terminal else os.pipe()
        with suppress(OSError):  # a server may become another user, and then open /dev/stderr
            os.fchmod(self.descriptor, 0o622)
        self._control, control = socket.socketpair()
        self._control.settimeout(FLUSH_TIMEOUT_SECONDS)
        file = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
        streams = (terminal, os.dup(self.descriptor), control.detach(), file)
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


def _open_terminal() -> tuple[int, int]:
    try:
        terminal, terminal_input = os.openpty()
    except OSError:  # this host has none to give
        return os.pipe()
    tty.setraw(terminal_input)  # or each line would end with a carriage return
    termios.tcsetwinsize(terminal_input, ROWS_AND_COLUMNS)
    return terminal, terminal_input


def _copy_what_has_come(unfinished: str) -> str:
    """Copy it without escape codes, and return the start of a code that is still unfinished."""
    received = bytearray()
    with suppress(BlockingIOError):
        while len(received) < MAX_BYTES_AT_ONCE:
            received += os.read(TERMINAL, MAX_BYTES_AT_ONCE)
    text = without_colours(unfinished + received.decode("latin-1"))
    code = _UNFINISHED_CODE.search(text)
    end = code.start() if code else len(text)
    plain = text[:end].encode("latin-1")
    with suppress(OSError):  # the disk may be full, and the server must go on
        while plain:
            plain = plain[os.write(LOG, plain) :]
    return text[end:]


def _copy() -> int:
    """Copy until the agent closes its end of the control socket, or is gone."""
    os.set_blocking(TERMINAL, False)
    unfinished = ""
    while True:
        ready = select.select([TERMINAL, CONTROL], (), ())[0]
        unfinished = _copy_what_has_come(unfinished)
        if CONTROL in ready:
            try:
                # Send the byte back. If the agent has closed the socket, there is none, and 0 are written.
                if not os.write(CONTROL, os.read(CONTROL, 1)):
                    return 0
            except OSError:
                return 0

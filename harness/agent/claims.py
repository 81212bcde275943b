"""Lets one run at a time have a host, or some addresses of it, and one command at a time make such runs.

Nobody knows which ports a server will open, and a port is free while a fault has killed its server. So a look
at the ports can't keep two runs apart. A claim is an abstract Unix socket: like the ports, its name belongs
to the host's network, whoever the user is, and it ends with its process. A second socket has the run's name.
"""

from __future__ import annotations

import os
import socket
from contextlib import ExitStack, suppress
from pathlib import Path

HOST = "host"
TURN = "turn"
"""The claim of a command on a host, which lasts between its runs too (`turn.py`)."""
NAME_BYTES = 107
"""The longest name of an abstract socket."""


class Claim:
    """A claim on `what`, which is `HOST`, `TURN`, or names some addresses."""

    def __init__(self, what: str) -> None:
        self._name = f"splitbrain/{what}"
        self._sockets = ExitStack()

    def take(self, run: str) -> str:
        """Claim it for a run and return "", or return the name of the run that has it."""
        try:
            self._bind(self._name)
        except OSError:
            self.release()
            return self.holder() or "of another command"
        self._bind(f"{self._name}/{run}")
        return ""

    def release(self) -> None:
        self._sockets.close()

    def _bind(self, name: str) -> None:
        holder = self._sockets.enter_context(socket.socket(socket.AF_UNIX))
        holder.bind(b"\0" + os.fsencode(name)[:NAME_BYTES])

    def holder(self) -> str:
        """Return the name of whoever has it now, or ""."""
        sockets = os.fsdecode(Path("/proc/thread-self/net/unix").read_bytes())
        return sockets.partition(f" @{self._name}/")[2].partition("\n")[0]


def identity(folder: Path) -> tuple[str, str]:
    """Return two IDs that are the same under any host name: one for this machine, and one for `folder`.

    The machine's ID consists of its boot ID and its network namespace.
    """
    with suppress(OSError):
        network = Path("/proc/self/ns/net").stat()
        place = folder.stat()
        boot = Path("/proc/sys/kernel/random/boot_id").read_text(encoding="ascii").strip()
        return f"{boot}/{network.st_ino}", f"{place.st_dev}-{place.st_ino}"
    return socket.gethostname(), str(folder)

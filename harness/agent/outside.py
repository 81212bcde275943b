"""Finds what a node uses outside of its own folders and address, and so would share with another cluster."""

from __future__ import annotations

import os
import stat
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from . import process_tree
from .log_times import LOG_NAME
from .network.sockets import all_sockets, held_below

if TYPE_CHECKING:
    from collections.abc import Iterable


def files_outside(pid: int, folders: Iterable[Path]) -> list[str]:
    """Return the files that a process and its descendants have open for writing, outside of some folders.

    Logs are left out, since no node depends on what is in them.
    """
    own = [*(folder.resolve() for folder in folders), Path("/proc"), Path("/sys")]
    found = set()
    for process in (pid, *process_tree.descendants(pid)):
        for descriptor in _descriptors(process):
            with suppress(OSError):  # it was closed meanwhile
                file, status = descriptor.readlink(), descriptor.stat()
                is_written = descriptor.lstat().st_mode & stat.S_IWUSR
                if is_written and stat.S_ISREG(status.st_mode) and status.st_nlink and file.is_absolute():
                    found.add(file)
    return sorted(
        os.fsencode(file).decode(errors="replace")
        for file in found
        if not (any(map(file.is_relative_to, own)) or LOG_NAME.search(file.name))
    )


def ports_outside(pid: int, address: str) -> list[str]:
    """Return each ADDRESS:PORT at which the server of a launcher listens, except those at `address`."""
    held = held_below(process_tree.descendants(pid)).inodes  # the launcher itself has the port for probes
    listening = (each for each in all_sockets() if each.inode in held and not each.peer_port)
    return sorted({f"{each.address}:{each.port}" for each in listening if str(each.address) != address})


def _descriptors(pid: int) -> list[Path]:
    try:
        return list(Path(f"/proc/{pid}/fd").iterdir())
    except OSError:  # it has ended, or hides them
        return []

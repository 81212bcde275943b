"""Finds out whether a node's host has run out of room on its real disk, or out of memory.

The disks that faults fill are mounted below the folder that is looked at, so they don't count.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from .disk.damage import files_under

LOOK_SECONDS = 1.0
MEGABYTE = 1 << 20
FULL_BYTES = MEGABYTE
TIGHT_BYTES = 512 * MEGABYTE
"""With less room, a node that says the disk is full is believed. It may have asked for a large file."""
NO_ROOM = re.compile(r"no space left|ENOSPC|disk (is )?full", re.IGNORECASE)
LEAST_MEMORY_BYTES = 32 * MEGABYTE
OWN_SHARE = 0.1
"""If a node's files take this share of a full disk, it may have filled that itself."""


def is_disk_full(folder: Path, log: str = "") -> bool:
    """Return whether the disk of a folder is full. `log` has the last words of a node that has exited."""
    with suppress(OSError):
        disk = os.statvfs(folder)
        least = TIGHT_BYTES if NO_ROOM.search(log) else FULL_BYTES
        return bool(disk.f_blocks and disk.f_bavail * disk.f_frsize < least) or bool(
            disk.f_files and not disk.f_favail
        )
    return False


def who_filled_it(node: str, folder: Path, data: Path) -> str:
    """Return a clause on the size of a node's `data` if that is much of the disk of `folder`, or else ""."""
    with suppress(OSError):
        disk = os.statvfs(folder)
        size = disk.f_blocks * disk.f_frsize
        own = sum(file.lstat().st_blocks * 512 for file in files_under(data))
        if own >= OWN_SHARE * size:
            share = f"{own // MEGABYTE:,} of the {size // MEGABYTE:,} MB"
            return f", which {node} may have caused itself: its files take {share}"
    return ""


def is_memory_gone() -> bool:
    with suppress(OSError):
        if found := re.search(rb"MemAvailable: *(\d+) kB", Path("/proc/meminfo").read_bytes()):
            return 1024 * int(found[1]) < LEAST_MEMORY_BYTES
    return False

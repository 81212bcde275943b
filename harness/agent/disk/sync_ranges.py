"""Works out which bytes of a file a sync covers. FUSE sends the same request for fsync, msync and O_DSYNC.

The sync of an `O_DSYNC` write is the next request of the thread that wrote. That of `msync` comes from a
thread which is in that system call. Where in doubt the whole file is synced, which never blames a correct
server.
"""

from __future__ import annotations

import os
import platform
import time
from contextlib import suppress
from pathlib import Path

from .fuse import WRITE_CACHE, FuseRequest

MSYNC = {"x86_64": "26", "aarch64": "227"}.get(platform.machine())
"""The number of the system call."""
WRITEBACK_SECONDS = 0.1
"""Pages that were written back longer ago are not those of this `msync`."""


class SyncRanges:
    """Remembers the writes that the next sync may be about."""

    def __init__(self) -> None:
        self._synchronous: dict[int, tuple[int, int, int]] = {}
        """By thread: the file and the range of its `O_DSYNC` write."""
        self._mapped: dict[int, tuple[int, int, float]] = {}
        """By file: the range of the pages that were written back, and when."""

    def wrote(self, request: FuseRequest) -> None:
        start, how, flags = request.arguments
        end = start + len(request.data)
        if how & WRITE_CACHE:
            low, high, _ = self._mapped.get(request.node, (start, end, 0.0))
            self._mapped[request.node] = min(low, start), max(high, end), time.monotonic()
        elif flags & os.O_DSYNC and request.thread:  # O_SYNC includes that bit
            node, low, high = self._synchronous.get(request.thread, (0, 0, 0))
            continues = (node, high) == (request.node, start)  # a large write comes in pieces
            self._synchronous[request.thread] = request.node, low if continues else start, end

    def with_range(self, request: FuseRequest) -> FuseRequest:
        """Return the request, with a start and an end as its arguments if it syncs only these bytes."""
        if request.operation != "fsync":
            return request
        node, start, end = self._synchronous.pop(request.thread, (0, 0, 0))
        low, high, written = self._mapped.pop(request.node, (0, 0, 0.0))
        if node == request.node:
            return request._replace(arguments=(start, end))
        if high and time.monotonic() < written + WRITEBACK_SECONDS:
            with suppress(OSError, ValueError):
                number, _address, length, *_ = Path(f"/proc/{request.thread}/syscall").read_text().split()
                # Its offset is in the thread's `maps`, whose lock may be held by a page fault that waits for
                # us. But the range has this length, and holds one of the pages.
                if number == MSYNC:
                    reach = max(0, int(length, 16) - os.sysconf("SC_PAGE_SIZE"))
                    return request._replace(arguments=(max(0, low - reach), high + reach))
        return request

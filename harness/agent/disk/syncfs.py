"""Detects syncfs(2) and sync(2), for which the kernel sends a FUSE file system no request.

Both write back every dirty page of the file system. So a helper process keeps one page of a hidden file
dirty, and a write of that page means that everything is to be made durable. The kernel's periodic writeback,
after 30 s by default, has the same effect here as on a real disk.

The helper can't be a thread. A process that maps a file of its own FUSE file system waits for itself when it
exits, and can't be killed.
"""

from __future__ import annotations

import mmap
import os
from typing import TYPE_CHECKING, NoReturn

if TYPE_CHECKING:
    from pathlib import Path

HIDDEN_NAME = ".splitbrain-syncfs"


class SyncDetector:
    """Detects a server's sync(2) and syncfs(2) calls, through a helper process that keeps one page dirty.

    Call `on_readable` whenever `descriptor` is readable.
    """

    def __init__(self, folder: Path) -> None:
        orders, self._orders = os.pipe()
        self.descriptor, answers = os.pipe()
        self.armed = False
        """Whether the page is dirty, so that the next sync will be noticed."""
        self._arming = True
        self._written = False
        if not os.fork():
            _keep_page_dirty(folder / HIDDEN_NAME, orders, answers)
        os.close(orders)
        os.close(answers)

    def arm(self) -> bool:
        """Ask the helper to dirty the page whose writeback reveals a sync(2). Return if it is dirty now."""
        if not self.armed and not self._arming:
            self._arming = True
            self._written = False
            os.write(self._orders, b".")
        return self.armed

    def on_readable(self) -> None:
        """Read the helper's confirmation that it has dirtied its page. Raises OSError if it has ended."""
        if not os.read(self.descriptor, 1):
            raise OSError("the process that detects syncfs has ended")
        # A sync between the helper's write and its answer has cleaned the page again.
        self.armed = not self._written
        self._arming = False

    def page_written(self) -> None:
        """Record that the page is clean."""
        self.armed = False
        self._written = True


def _keep_page_dirty(path: Path, orders: int, answers: int) -> NoReturn:
    try:
        os.dup2(orders, 0)
        os.dup2(answers, 1)
        os.closerange(3, answers + 1)  # above all /dev/fuse, so that the mount ends with the disk's process
        page = mmap.mmap(os.open(path, os.O_RDWR), 1)
        while True:
            page[0] = 1
            os.write(1, b".")
            if not os.read(0, 1):
                break
    finally:
        os._exit(0)

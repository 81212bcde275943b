"""The crash model for creations, renames and deletions.

They are logged in one ordered journal. Syncing a folder commits the journal up to the last change in that
folder, and syncing a file up to its creation. Changes older than `COMMIT_SECONDS` are committed anyway. A
power cut undoes a suffix of the rest. POSIX allows more loss than that; ext4 usually shows less.

Paths are relative to the real folder, which is the working directory.
"""

from __future__ import annotations

import os
import shutil
import stat
import time
from collections import deque
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ..libc import call

if TYPE_CHECKING:
    from collections.abc import Callable
    from random import Random

    from .inodes import Inode

COMMIT_SECONDS = 5.0
"""ext4's default commit interval."""
MAX_CHANGES = 512
"""The most creations, renames and deletions that a power cut can undo.

Older ones count as durable, since each that is remembered holds files open.
"""

RENAME_EXCHANGE = 2
AT_FDCWD, AT_SYMLINK_FOLLOW = -100, 0x400


class Change(NamedTuple):
    """One change. `synced_by` are the inodes whose sync commits it, `removed` is what lost a name by it."""

    time: float
    kind: str
    paths: tuple[str, ...]
    synced_by: tuple[Inode, ...]
    removed: Inode | None
    undo: Callable[[], None]

    @property
    def text(self) -> str:
        """The change in words, such as `rename log.new log`."""
        return " ".join((self.kind, *self.paths))


class VolatileNames:
    """The changes of names that are not durable yet, oldest first."""

    def __init__(self) -> None:
        self._journal: deque[Change] = deque(maxlen=MAX_CHANGES)

    @property
    def removed(self) -> set[Inode]:
        """The deleted files that a power cut can bring back."""
        return {change.removed for change in self._journal if change.removed is not None}

    def created(self, path: str, folder: Inode, inode: Inode) -> None:
        undo = Path(path).rmdir if stat.S_ISDIR(inode.stat().st_mode) else Path(path).unlink
        self._log("create", (path,), (folder, inode), None, undo)

    def deleted(self, path: str, folder: Inode, inode: Inode) -> None:
        self._log("delete", (path,), (folder,), inode, lambda: _restore(inode, path))

    def renamed(
        self, old: str, new: str, folders: tuple[Inode, Inode], replaced: Inode | None, flags: int
    ) -> None:
        """Log a rename."""

        def undo() -> None:
            rename(new, old, flags & RENAME_EXCHANGE)
            if replaced is not None and not flags & RENAME_EXCHANGE:
                _restore(replaced, new)

        self._log("rename", (old, new), folders, replaced, undo)

    def _log(
        self,
        kind: str,
        paths: tuple[str, ...],
        synced_by: tuple[Inode, ...],
        removed: Inode | None,
        undo: Callable[[], None],
    ) -> None:
        self._expire()
        self._journal.append(Change(time.monotonic(), kind, paths, synced_by, removed, undo))

    def _expire(self) -> None:
        while self._journal and self._journal[0].time < time.monotonic() - COMMIT_SECONDS:
            self._journal.popleft()

    def sync(self, inode: Inode) -> None:
        """Commit what the sync of a file or folder makes durable."""
        due = [count for count, change in enumerate(self._journal, 1) if inode in change.synced_by]
        for _ in range(max(due, default=0)):
            self._journal.popleft()

    def sync_all(self) -> None:
        """Commit every change."""
        self._journal.clear()

    def cut_power(
        self, random: Random, is_spared: Callable[[str], bool] = lambda _: False, *, loses_all: bool = False
    ) -> list[Change]:
        """Undo a drawn suffix of the changes, and return them, the latest first.

        A change of a spared path is committed, and as in a journal, all before it too.
        """
        self._expire()
        kept = 0 if loses_all or random.random() < 0.5 else random.randint(0, len(self._journal))
        spared = [count for count, change in enumerate(self._journal, 1) if any(map(is_spared, change.paths))]
        kept = max([kept, *spared])
        lost = list(self._journal)[kept:][::-1]
        for removed in filter(None, (change.removed for change in lost)):
            removed.hold_open()  # its other names may be undone before it is needed
        for change in lost:
            change.undo()
        self.sync_all()
        return lost


def rename(old: str, new: str, flags: int) -> None:
    """Rename with the flags of renameat2(2)."""
    call("renameat2", AT_FDCWD, os.fsencode(old), AT_FDCWD, os.fsencode(new), flags)


def link(inode: Inode, path: str) -> None:
    """Give an inode another name."""
    call("linkat", AT_FDCWD, inode.link.encode(), AT_FDCWD, os.fsencode(path), AT_SYMLINK_FOLLOW)


def _restore(inode: Inode, path: str) -> None:
    """Bring a deleted name back. Linux can't link an inode that has no name left, so that one is copied."""
    with suppress(FileNotFoundError, PermissionError):
        link(inode, path)
        return
    found = inode.stat()
    if stat.S_ISLNK(found.st_mode):
        Path(path).symlink_to(os.readlink("", dir_fd=inode.descriptor))
    else:
        if stat.S_ISDIR(found.st_mode):
            Path(path).mkdir()
        elif stat.S_ISREG(found.st_mode):
            shutil.copyfile(inode.link, path)
        else:
            os.mknod(path, found.st_mode, found.st_rdev)
        shutil.copystat(inode.link, path)  # with the extended attributes
    os.chown(path, found.st_uid, found.st_gid, follow_symlinks=False)

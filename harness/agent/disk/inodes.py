"""The real files behind the node numbers by which the kernel refers to them.

The kernel may know far more files than a process can have open. So only those that were used lately have a
descriptor. Any other is opened again by one of its names, which are followed through every rename and link. A
file that has lost its last name stays open, since nothing else could reach it.
"""

from __future__ import annotations

import errno
import itertools
import os
import resource
import stat
import weakref
from collections import OrderedDict
from contextlib import suppress
from pathlib import Path

from .fuse import ROOT_NODE
from .volatile_file import VolatileFile

MAX_RECENT = 1_024
"""The most descriptors that are kept open for files that have a name.

They also take no more than a quarter of the process's limit on open files.
"""


class Inode:
    """A real file, folder or link. `recent` has those that are open and may be closed."""

    def __init__(self, node: int, descriptor: int, recent: RecentInodes) -> None:
        self.node = node
        self.lookups = 0
        self._descriptor: int | None = descriptor
        self._recent = recent
        self._names: list[tuple[Inode, str]] = []
        """Each known name, with its folder."""
        found = os.fstat(descriptor)
        self.number, self._mode = found.st_ino, found.st_mode
        this = weakref.proxy(self)  # a cycle would keep a deleted file open
        self.contents = VolatileFile(lambda: this.descriptor)

    def __del__(self) -> None:
        self.close()

    @property
    def descriptor(self) -> int:
        """A descriptor for immediate use. Raises OSError if the file can't be opened."""
        if self._descriptor is None:
            self._descriptor = self._open_again()
        if self._names:
            self._recent.used(self)
        return self._descriptor

    @property
    def link(self) -> str:
        """A path in /proc/self/fd that reaches this file even if it is deleted. Use it at once."""
        return f"/proc/self/fd/{self.descriptor}"

    @property
    def is_deleted(self) -> bool:
        return not self._names and not self.stat().st_nlink

    def stat(self) -> os.stat_result:
        return os.fstat(self.descriptor)

    def close(self) -> None:
        if self._descriptor is not None:
            os.close(self._descriptor)
            self._descriptor = None

    def add_name(self, folder: Inode, name: str) -> None:
        if stat.S_ISDIR(self._mode):
            self._names.clear()  # it has only one
        if (folder, name) not in self._names:
            self._names.append((folder, name))
        self._recent.used(self)

    def remove_name(self, folder: Inode, name: str) -> None:
        """Record that a name is gone. The inode has to be open, as it is right after `Inodes.find`."""
        self._names = [known for known in self._names if known != (folder, name)]
        if not self._names or not self.stat().st_nlink:
            self.hold_open()

    def hold_open(self) -> None:
        """Keep this file's descriptor open until the file is next looked up by a name."""
        self._descriptor = self.descriptor
        self._names = []
        self._recent.discard(self)

    def exists(self) -> bool:
        """Return False if this file's descriptor was closed, and a fault has since removed all its names.

        Its inode number may then belong to another file.
        """
        try:
            self.stat()
        except OSError as error:
            if error.errno != errno.ESTALE:
                raise
            return False
        return True

    def _open_again(self) -> int:
        for folder, name in self._names:
            with suppress(FileNotFoundError):
                if folder.exists() and (found := _stat(folder, name)).st_ino == self.number:
                    return _open(folder, name, found)
        raise OSError(errno.ESTALE, "a file was removed underneath the mount")


def _stat(folder: Inode, name: str) -> os.stat_result:
    return os.stat(name, dir_fd=folder.descriptor, follow_symlinks=False)


def _open(folder: Inode, name: str, found: os.stat_result) -> int:
    flags = os.O_RDWR if stat.S_ISREG(found.st_mode) else os.O_PATH | os.O_NOFOLLOW
    return os.open(name, flags, dir_fd=folder.descriptor)


class RecentInodes:
    """The open inodes that have a name. When there are too many, the least recently used one is closed."""

    def __init__(self) -> None:
        self._inodes: OrderedDict[Inode, None] = OrderedDict()
        self._most = min(MAX_RECENT, resource.getrlimit(resource.RLIMIT_NOFILE)[0] // 4)

    def used(self, inode: Inode) -> None:
        self._inodes[inode] = None
        self._inodes.move_to_end(inode)
        if len(self._inodes) > self._most:
            self._inodes.popitem(last=False)[0].close()

    def discard(self, inode: Inode) -> None:
        self._inodes.pop(inode, None)


class Inodes:
    """The inodes in use under one real folder."""

    def __init__(self, root: int) -> None:
        self._recent = RecentInodes()
        self._root = Inode(ROOT_NODE, root, self._recent)
        self._nodes = itertools.count(ROOT_NODE + 1)
        self._by_node = {ROOT_NODE: self._root}
        self._by_number: weakref.WeakValueDictionary[int, Inode] = weakref.WeakValueDictionary()
        self._paths: weakref.WeakKeyDictionary[Inode, str] = weakref.WeakKeyDictionary()
        self._prefix = f"{Path(self._root.link).readlink()}/"

    def __getitem__(self, node: int) -> Inode:
        return self._by_node[node]

    def find(self, folder: Inode, name: str, *, is_new: bool = False) -> Inode:
        """Return the open inode of a name. Raises OSError if there is none."""
        found = _stat(folder, name)
        inode = None if is_new else self._by_number.get(found.st_ino)
        if inode is None or not inode.exists():
            inode = self.adopt(_open(folder, name, found))
        inode.add_name(folder, name)
        return inode

    def adopt(self, descriptor: int) -> Inode:
        """Return a new inode that owns a descriptor."""
        inode = Inode(next(self._nodes), descriptor, self._recent)
        self._by_number[inode.number] = inode
        return inode

    def remember(self, inode: Inode) -> None:
        """Count one FUSE lookup of an inode. The kernel may use the inode until it has forgotten all."""
        inode.lookups += 1
        self._by_node[inode.node] = inode

    def forget(self, inode: Inode, lookups: int) -> None:
        """Handle FUSE's FORGET: subtract from an inode's lookup count, and drop the inode at zero."""
        inode.lookups -= lookups
        if inode.lookups <= 0 and inode is not self._root:
            del self._by_node[inode.node]

    def renamed(self) -> None:
        """Record that paths have changed."""
        self._paths.clear()

    def path(self, inode: Inode, name: str = "") -> str:
        """Return the path of an inode, or of a name in it, relative to the root. The root itself is "."."""
        if inode is self._root:
            return name or "."
        path = self._paths.get(inode)
        if path is None:
            absolute = str(Path(inode.link).readlink())
            path = self._paths[inode] = absolute.removeprefix(self._prefix).removesuffix(" (deleted)")
        return f"{path}/{name}" if name else path

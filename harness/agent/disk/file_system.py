"""Carries out the kernel's requests on the real folder, which is the working directory.

Each request has a method, named as in `fuse.py`, that returns the body of the reply or raises OSError.
The kernel has checked permissions before it asks.
"""

from __future__ import annotations

import ctypes
import errno
import itertools
import os
import stat
import time
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from ..libc import call
from . import fuse, volatile_names
from .inodes import Inode, Inodes
from .sync_ranges import SyncRanges
from .volatile_file import SECTOR_BYTES
from .volatile_names import VolatileNames

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .fuse import FuseRequest

FALLOC_FL_KEEP_SIZE = 1
MAX_LISTED_FILES = 500


def _require_alignment(flags: int, offset: int, length: int) -> None:
    """Refuse `O_DIRECT` that is not in whole sectors, as ext4 does. The buffer's address is unknown."""
    if flags & os.O_DIRECT and (offset | length) % SECTOR_BYTES:
        raise OSError(errno.EINVAL, "O_DIRECT needs whole sectors")


class FileSystem:
    """The files of one disk, with what of them is not durable yet."""

    def __init__(self) -> None:
        self.inodes = Inodes(os.open(".", os.O_PATH))
        self.dirty: set[Inode] = set()
        self.full = False
        self.ranges = SyncRanges()
        self._names = VolatileNames()
        self._listings: dict[int, list[bytes]] = {}
        self._handles = itertools.count(1)

    # Durability

    def fsync(self, request: FuseRequest, *span: int) -> bytes:
        inode = self.inodes[request.node]
        (inode.contents.sync_range if span else inode.contents.sync)(*span)
        self._names.sync(inode)
        if inode.contents.clean:
            self.dirty.discard(inode)
        return b""

    fsyncdir = fsync

    def sync_all(self) -> None:
        """Make everything durable."""
        for inode in self.dirty:
            inode.contents.sync()
        self.dirty = {inode for inode in self.dirty if not inode.contents.clean}
        self._names.sync_all()

    def cut_power(
        self,
        seed: int,
        *,
        tear: bool | None,
        names: bool,
        loses_all: bool = False,
        ext4: bool = False,
        spare: Sequence[str] = (),
    ) -> dict[str, Any]:
        """Simulate a power cut: undo a random part of the unsynced changes, and return what was lost.

        With `names`, creations, renames and deletions can be undone too. With `loses_all`, no unsynced change
        survives by chance.

        With `ext4`, whatever that file system would have written is durable. So are the files whose path or
        name matches a pattern of `spare`. A pattern that begins with `!` is an exception to those before it.
        """

        def is_spared(path: str) -> bool:
            for pattern in reversed(spare):
                if any(fnmatchcase(name, pattern.removeprefix("!")) for name in (path, Path(path).name)):
                    return not pattern.startswith("!")
            return False

        random = Random(seed)
        cuts = []
        damaged = []
        for inode in sorted(self.dirty | self._names.removed, key=lambda inode: inode.node):
            path = self.inodes.path(inode)
            size = inode.contents.size
            if is_spared(path):
                inode.contents.sync()
            elif ext4:
                inode.contents.write_back()
            cuts.append(cut := inode.contents.cut_power(random, tear, loses_all=loses_all))
            if (cut.kept < cut.unsynced or inode.contents.size != size) and inode.stat().st_nlink:
                lost = {"file": path, "bytes": cut.unsynced - cut.kept, "left": inode.contents.size}
                damaged.append(lost | {"age": round(cut.age, 3)} | ({"ext4": cut.ext4} if cut.ext4 else {}))
        evidence: dict[str, Any] = {
            "unsynced": sum(c.unsynced for c in cuts),
            "kept": sum(c.kept for c in cuts),
        }
        if names:
            undone = self._names.cut_power(Random(f"{seed}/names"), is_spared, loses_all=loses_all)
            now = time.monotonic()
            evidence["names_lost"] = [change.text for change in undone]
            damaged += [
                {"file": change.paths[-1], "undone": change.text, "age": round(now - change.time, 3)}
                for change in undone
            ]
        self.inodes.renamed()
        self.sync_all()
        return evidence | ({"lost": damaged[-MAX_LISTED_FILES:]} if damaged else {})

    # Contents

    def open(self, _request: FuseRequest) -> bytes:
        return fuse.opened()

    def release(self, request: FuseRequest) -> bytes:
        self.inodes[request.node].contents.closed()
        return b""

    def read(self, request: FuseRequest, offset: int, size: int, flags: int) -> bytes:
        _require_alignment(flags, offset, size)
        return os.pread(self.inodes[request.node].descriptor, size, offset)

    def write(self, request: FuseRequest, offset: int, _how: int, flags: int) -> bytes:
        _require_alignment(flags, offset, len(request.data))
        count = self._to_change(request).contents.write(request.data, offset)
        self.ranges.wrote(request)
        return fuse.written(count)

    def fallocate(self, request: FuseRequest, offset: int, length: int, mode: int) -> bytes:
        if mode & ~FALLOC_FL_KEEP_SIZE:
            raise OSError(errno.EOPNOTSUPP, "holes can't be punched")
        inode = self._to_change(request)
        call(
            "fallocate", inode.descriptor, FALLOC_FL_KEEP_SIZE, ctypes.c_int64(offset), ctypes.c_int64(length)
        )
        if not mode and offset + length > inode.contents.size:
            inode.contents.resize(offset + length)
        return b""

    def lseek(self, request: FuseRequest, offset: int, whence: int) -> bytes:
        return fuse.position(os.lseek(self.inodes[request.node].descriptor, offset, whence))

    def _to_change(self, request: FuseRequest) -> Inode:
        inode = self.inodes[request.node]
        self.dirty.add(inode)
        return inode

    # Attributes

    def getattr(self, request: FuseRequest) -> bytes:
        return fuse.attributes(self.inodes[request.node].stat())

    def setattr(self, request: FuseRequest, valid: int, size: int, *fields: int) -> bytes:
        atime, mtime, atime_ns, mtime_ns, mode, user, group = fields
        inode = self.inodes[request.node]
        if valid & fuse.SET_SIZE:
            self._to_change(request).contents.resize(size)
        if valid & (fuse.SET_UID | fuse.SET_GID):
            os.chown(inode.link, user if valid & fuse.SET_UID else -1, group if valid & fuse.SET_GID else -1)
        if valid & fuse.SET_MODE:
            Path(inode.link).chmod(stat.S_IMODE(mode))
        if valid & (fuse.SET_ATIME | fuse.SET_MTIME):
            found = inode.stat()
            now = time.time_ns()
            accessed = now if valid & fuse.SET_ATIME_NOW else atime * 10**9 + atime_ns
            modified = now if valid & fuse.SET_MTIME_NOW else mtime * 10**9 + mtime_ns
            accessed = accessed if valid & fuse.SET_ATIME else found.st_atime_ns
            modified = modified if valid & fuse.SET_MTIME else found.st_mtime_ns
            os.utime(inode.link, ns=(accessed, modified))
        return fuse.attributes(inode.stat())

    # Extended attributes are durable at once, as the other attributes are.

    def setxattr(self, request: FuseRequest, size: int, flags: int, name: str) -> bytes:
        value = request.data.partition(b"\0")[2][:size]
        os.setxattr(self.inodes[request.node].link, name, value, flags)
        return b""

    def getxattr(self, request: FuseRequest, size: int, name: str) -> bytes:
        return fuse.within(size, os.getxattr(self.inodes[request.node].link, name))

    def listxattr(self, request: FuseRequest, size: int) -> bytes:
        names = os.listxattr(self.inodes[request.node].link)
        return fuse.within(size, b"".join(os.fsencode(name) + b"\0" for name in names))

    def removexattr(self, request: FuseRequest, name: str) -> bytes:
        os.removexattr(self.inodes[request.node].link, name)
        return b""

    def readlink(self, request: FuseRequest) -> bytes:
        return os.readlink(b"", dir_fd=self.inodes[request.node].descriptor)

    def statfs(self, _request: FuseRequest) -> bytes:
        return fuse.statistics(os.statvfs("."), full=self.full)

    # Looking names up

    def lookup(self, request: FuseRequest, name: str) -> bytes:
        return self.entry(self.inodes.find(self.inodes[request.node], name))

    def entry(self, inode: Inode) -> bytes:
        """Return the reply that introduces an inode to the kernel."""
        self.inodes.remember(inode)
        return fuse.entry(inode.node, inode.stat())

    def forget(self, request: FuseRequest, lookups: int) -> None:
        self._forget(request.node, lookups)

    def batch_forget(self, request: FuseRequest) -> None:
        for node, lookups in fuse.forgotten(request):
            self._forget(node, lookups)

    def _forget(self, node: int, lookups: int) -> None:
        inode = self.inodes[node]
        self.inodes.forget(inode, lookups)
        if not inode.lookups and inode.is_deleted:
            self.dirty.discard(inode)

    def opendir(self, _request: FuseRequest) -> bytes:
        return fuse.opened(next(self._handles))

    def readdir(self, request: FuseRequest, handle: int, offset: int, size: int) -> bytes:
        if offset == 0 or handle not in self._listings:
            folder = Path(self._path(request))
            # Not by way of "..", which can lead into our own mount and so wait for this process.
            paths = {".": folder, "..": folder.parent} | {each.name: each for each in folder.iterdir()}
            self._listings[handle] = [
                fuse.directory_entry(name, path.lstat(), following)
                for following, (name, path) in enumerate(paths.items(), 1)
            ]
        body = bytearray()
        for entry in self._listings[handle][offset : offset + size]:
            if len(body) + len(entry) > size:
                break
            body += entry
        return bytes(body)

    def releasedir(self, _request: FuseRequest, handle: int) -> bytes:
        self._listings.pop(handle, None)
        return b""

    # Changing names

    def create(self, request: FuseRequest, mode: int, name: str) -> bytes:
        return self.mknod(request, mode, 0, name) + fuse.opened()

    def tmpfile(self, request: FuseRequest, mode: int) -> bytes:
        inode = self.inodes.adopt(os.open(self._path(request), os.O_TMPFILE | os.O_RDWR, mode))
        self._give_to_caller(request, inode)
        return self.entry(inode) + fuse.opened()

    def mknod(self, request: FuseRequest, mode: int, device: int, name: str) -> bytes:
        os.mknod(self._path(request, name), mode, device)
        return self._created(request, name)

    def mkdir(self, request: FuseRequest, mode: int, name: str) -> bytes:
        Path(self._path(request, name)).mkdir(mode)
        return self._created(request, name)

    def symlink(self, request: FuseRequest, name: str, target: str) -> bytes:
        os.symlink(target, name, dir_fd=self.inodes[request.node].descriptor)
        return self._created(request, name)

    def link(self, request: FuseRequest, node: int, name: str) -> bytes:
        inode = self.inodes[node]
        path = self._path(request, name)
        volatile_names.link(inode, path)
        inode.add_name(self.inodes[request.node], name)
        self._names.created(path, self.inodes[request.node], inode)
        return self.entry(inode)

    def unlink(self, request: FuseRequest, name: str) -> bytes:
        folder = self.inodes[request.node]
        path = self._path(request, name)
        inode = self.inodes.find(folder, name)
        (os.rmdir if request.operation == "rmdir" else os.unlink)(path)
        inode.remove_name(folder, name)
        self._names.deleted(path, folder, inode)
        return b""

    rmdir = unlink

    def rename(self, request: FuseRequest, node: int, old: str, new: str) -> bytes:
        return self.rename2(request, node, 0, old, new)

    def rename2(self, request: FuseRequest, node: int, flags: int, old: str, new: str) -> bytes:
        source, target = self.inodes[request.node], self.inodes[node]
        paths = self.inodes.path(source, old), self.inodes.path(target, new)
        moved = self.inodes.find(source, old)
        replaced = None
        with suppress(FileNotFoundError):
            replaced = self.inodes.find(target, new)
        volatile_names.rename(*paths, flags)
        moved.remove_name(source, old)
        if replaced is not None:
            replaced.remove_name(target, new)
            if flags & volatile_names.RENAME_EXCHANGE:
                replaced.add_name(source, old)
            else:
                moved.contents.replaces_another()
        moved.add_name(target, new)
        self.inodes.renamed()
        self._names.renamed(*paths, (source, target), replaced, flags)
        return b""

    def _path(self, request: FuseRequest, name: str = "") -> str:
        return self.inodes.path(self.inodes[request.node], name)

    def _created(self, request: FuseRequest, name: str) -> bytes:
        folder = self.inodes[request.node]
        inode = self.inodes.find(folder, name, is_new=True)
        self._give_to_caller(request, inode)
        self._names.created(self._path(request, name), folder, inode)
        return self.entry(inode)

    def _give_to_caller(self, request: FuseRequest, inode: Inode) -> None:
        if (request.user, request.group) != (os.geteuid(), os.getegid()):
            inherits_group = self.inodes[request.node].stat().st_mode & stat.S_ISGID
            os.chown(inode.link, request.user, -1 if inherits_group else request.group)

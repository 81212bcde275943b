"""The kernel's FUSE protocol (include/uapi/linux/fuse.h), as far as the disk uses it.

libfuse's Python bindings either identify files by path, which breaks hard links and files deleted while open,
or need a compiler on each host. Speaking the protocol also lets one thread leave a request unanswered.

The kernel handles what is not negotiated here: it keeps locks itself, sends O_TRUNC as a truncation, and
follows an O_SYNC write with an fsync. Unknown requests get ENOSYS, which programs see as EOPNOTSUPP.
"""

from __future__ import annotations

import ctypes
import errno
import os
import stat
import time
from contextlib import suppress
from struct import Struct, iter_unpack, pack
from typing import TYPE_CHECKING, Any, NamedTuple

from ..libc import call

if TYPE_CHECKING:
    from pathlib import Path

DEVICE = "/dev/fuse"
VERSION = (7, 31)
ROOT_NODE = 1
MAX_WRITE_BYTES = 128 << 10
CACHE_NANOSECONDS = 100_000_000
"""How long the kernel may cache names and attributes. It drops cached contents whenever a file is opened."""

BIG_WRITES, PARALLEL_DIROPS = 1 << 5, 1 << 18
HANDLE_KILLPRIV_V2 = 1 << 28
"""Without it, the kernel asks for the attribute `security.capability` before every write.

It leaves clearing the setuid bit to us, which has no effect on this mount anyway.
"""
WRITE_CACHE = 1
"""The flag of a write that flushes a page of a memory mapping."""

SET_MODE, SET_UID, SET_GID, SET_SIZE, SET_ATIME, SET_MTIME = (1 << bit for bit in range(6))
SET_ATIME_NOW, SET_MTIME_NOW = 1 << 7, 1 << 8

MS_NOSUID, MS_NODEV, MNT_DETACH = 2, 4, 2

_REQUEST = Struct("=IIQQIII4x")
_REPLY = Struct("=IiQ")
_ATTRIBUTES = Struct("=3Q3q9I4x")
_DIRECTORY_ENTRY = Struct("=QQII")

# By opcode: the name, the layout of the fixed fields that we use, and how many file names follow them.
_OPERATIONS = {
    opcode: (name, Struct(f"={layout}"), names)
    for opcode, name, layout, names in (
        (1, "lookup", "", 1),
        (2, "forget", "Q", 0),
        (3, "getattr", "", 0),
        (4, "setattr", "I12xQ8xqq8xII4xI4xII", 0),
        (5, "readlink", "", 0),
        (6, "symlink", "", 2),
        (8, "mknod", "II8x", 1),
        (9, "mkdir", "I4x", 1),
        (10, "unlink", "", 1),
        (11, "rmdir", "", 1),
        (12, "rename", "Q", 2),
        (13, "link", "Q", 1),
        (14, "open", "", 0),
        (15, "read", "8xQI12xI", 0),
        (16, "write", "8xQ4xI8xI4x", 0),
        (17, "statfs", "", 0),
        (18, "release", "", 0),
        (20, "fsync", "", 0),
        (21, "setxattr", "II", 1),
        (22, "getxattr", "I4x", 1),
        (23, "listxattr", "I4x", 0),
        (24, "removexattr", "", 1),
        (26, "init", "8xII", 0),
        (27, "opendir", "", 0),
        (28, "readdir", "QQI", 0),
        (29, "releasedir", "Q", 0),
        (30, "fsyncdir", "", 0),
        (35, "create", "4xI8x", 1),
        (36, "interrupt", "", 0),
        (42, "batch_forget", "8x", 0),
        (43, "fallocate", "8xQQI", 0),
        (45, "rename2", "QI4x", 2),
        (46, "lseek", "8xqI", 0),
        (51, "tmpfile", "4xI", 0),
    )
}


class FuseRequest(NamedTuple):
    """One request. `node` is the file that it is about, or the folder of the name that it is about."""

    operation: str
    unique: int
    node: int
    user: int
    group: int
    arguments: tuple[Any, ...]
    data: bytes
    thread: int = 0


class Channel:
    """A mounted file system's connection to the kernel.

    Raises:
        OSError: the folder can't be mounted.
    """

    def __init__(self, folder: Path) -> None:
        self.descriptor = os.open(DEVICE, os.O_RDWR | os.O_NONBLOCK)
        options = (
            f"fd={self.descriptor},rootmode={stat.S_IFDIR:o},user_id={os.geteuid()},group_id={os.getegid()},"
            "allow_other,default_permissions"  # a server may run as another user
        )
        flags = ctypes.c_ulong(MS_NOSUID | MS_NODEV)
        call("mount", b"splitbrain", bytes(folder), b"fuse", flags, options.encode())
        self._last_reply = 0
        self._buffer = memoryview(bytearray(MAX_WRITE_BYTES + 4096))

    def receive(self) -> FuseRequest | None:
        """Return the next request for the file system, or None if none waits.

        Raises:
            OSError: with ENODEV, the file system was unmounted.
        """
        while True:
            try:
                length = os.readv(self.descriptor, [self._buffer])
            except BlockingIOError:
                return None
            request = _parse(self._buffer[:length])
            if request.operation == "init":
                self.reply(request, _negotiate(*request.arguments))
            elif request.operation == "unknown":
                self.refuse(request, errno.ENOSYS)
            elif request.operation != "interrupt":  # calls on a disk are not interrupted by signals
                return request

    def reply(self, request: FuseRequest, body: bytes, error: int = 0) -> None:
        self._last_reply = time.monotonic_ns()
        with suppress(FileNotFoundError):  # the kernel has given the request up
            os.write(self.descriptor, _REPLY.pack(_REPLY.size + len(body), -error, request.unique) + body)

    def await_expiry(self) -> None:
        """Wait until the kernel's cache has expired, so that files may be changed without telling it.

        Invalidating the cache instead would take locks that callers hold while they wait for this process.
        """
        longest_tick = 20_000_000
        time.sleep(max(0, self._last_reply + CACHE_NANOSECONDS + longest_tick - time.monotonic_ns()) / 1e9)

    def refuse(self, request: FuseRequest, error: int) -> None:
        """Answer a request with an errno."""
        self.reply(request, b"", error)


def unmount(folder: Path) -> None:
    """Detach the file system from a folder, even if it is in use."""
    call("umount2", bytes(folder), MNT_DETACH)


def _parse(message: memoryview) -> FuseRequest:
    _, opcode, unique, node, user, group, thread = _REQUEST.unpack_from(message)
    if opcode not in _OPERATIONS:
        return FuseRequest("unknown", unique, node, user, group, (), b"")
    operation, fields, names = _OPERATIONS[opcode]
    arguments = fields.unpack_from(message, _REQUEST.size)
    data = bytes(message[_REQUEST.size + fields.size :])
    if names:
        arguments += tuple(map(os.fsdecode, data.split(b"\0")[:names]))
    return FuseRequest(operation, unique, node, user, group, arguments, data, thread)


def _negotiate(readahead: int, offered: int) -> bytes:
    features = offered & (BIG_WRITES | PARALLEL_DIROPS | HANDLE_KILLPRIV_V2)
    # With no limit on background requests, they reach us in the order in which they were made.
    unlimited = 0xFFFF
    return pack("=4I2H2I36x", *VERSION, readahead, features, unlimited, unlimited, MAX_WRITE_BYTES, 1)


# The bodies of replies


def _attributes(found: os.stat_result) -> bytes:
    times = (found.st_atime_ns, found.st_mtime_ns, found.st_ctime_ns)
    seconds, nanoseconds = zip(*(divmod(each, 10**9) for each in times), strict=True)
    sizes = (found.st_ino, found.st_size, found.st_blocks)
    rest = (found.st_mode, found.st_nlink, found.st_uid, found.st_gid, found.st_rdev, found.st_blksize)
    return _ATTRIBUTES.pack(*sizes, *seconds, *nanoseconds, *rest)


def attributes(found: os.stat_result) -> bytes:
    """Return a `fuse_attr_out`."""
    return pack("=8xI4x", CACHE_NANOSECONDS) + _attributes(found)


def entry(node: int, found: os.stat_result) -> bytes:
    """Return a `fuse_entry_out`."""
    return pack("=Q24xII", node, CACHE_NANOSECONDS, CACHE_NANOSECONDS) + _attributes(found)


def opened(handle: int = 0) -> bytes:
    """Return a `fuse_open_out`."""
    return pack("=Q8x", handle)


def written(count: int) -> bytes:
    """Return a `fuse_write_out`."""
    return pack("=I4x", count)


def within(size: int, value: bytes) -> bytes:
    """Return the reply to `getxattr` or `listxattr`: the value, or its length if the caller's `size` is 0."""
    if size and len(value) > size:
        raise OSError(errno.ERANGE, "the caller's buffer is too small")
    return value if size else pack("=I4x", len(value))


def position(offset: int) -> bytes:
    """Return a `fuse_lseek_out`."""
    return pack("=Q", offset)


def directory_entry(name: str, found: os.stat_result, following: int) -> bytes:
    """Return a `fuse_dirent`; `following` is the offset at which the listing continues."""
    encoded = os.fsencode(name)
    header = _DIRECTORY_ENTRY.pack(found.st_ino, following, len(encoded), stat.S_IFMT(found.st_mode) >> 12)
    return header + encoded + bytes(-len(encoded) % 8)


def statistics(found: os.statvfs_result, *, full: bool) -> bytes:
    """Return a `fuse_statfs_out`."""
    free = (0, 0) if full else (found.f_bfree, found.f_bavail)
    counts = (found.f_blocks, *free, found.f_files, found.f_ffree)
    return pack("=5Q3I28x", *counts, found.f_bsize, found.f_namemax, found.f_frsize)


def forgotten(request: FuseRequest) -> list[tuple[int, int]]:
    """Return the nodes of a `batch_forget`, each with the number of its lookups to forget."""
    return list(iter_unpack("=QQ", request.data))

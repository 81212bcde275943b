"""Classifies the kernel's requests: which of them change the disk, and which need room on it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .crash_points import DiskCall
from .fuse import SET_SIZE, WRITE_CACHE, FuseRequest

if TYPE_CHECKING:
    from .inodes import Inodes


def is_writeback(request: FuseRequest) -> bool:
    """Return whether a request writes a page of a memory mapping back."""
    return request.operation == "write" and bool(request.arguments[1] & WRITE_CACHE)


def call_of(request: FuseRequest, inodes: Inodes) -> DiskCall | None:
    """Return the call that a request stands for, or None if it changes neither contents nor names."""
    match request.operation, request.arguments:
        case ("write" | "fsync" | "fsyncdir") as kind, _:
            return DiskCall(kind, inodes.path(inodes[request.node]), span=_written(request))
        case ("setattr" | "fallocate") as kind, (valid, *_) if kind == "fallocate" or valid & SET_SIZE:
            return DiskCall("truncate", inodes.path(inodes[request.node]))
        case ("mkdir" | "unlink" | "rmdir") as kind, (*_, name):
            return DiskCall(kind, inodes.path(inodes[request.node], name))
        case (("create" | "mknod" | "link"), (*_, name)) | ("symlink", (name, _)):
            return DiskCall("create", inodes.path(inodes[request.node], name))
        case (("rename" | "rename2"), (folder, *_, old, new)):
            return DiskCall(
                "rename", inodes.path(inodes[folder], new), inodes.path(inodes[request.node], old)
            )
    return None


def _written(request: FuseRequest) -> range:
    if request.operation != "write":
        return range(0)
    return range(request.arguments[0], request.arguments[0] + len(request.data))


def needs_room(request: FuseRequest, inodes: Inodes) -> bool:
    """Return whether a full disk refuses a call: it makes a file, or makes one longer."""
    match request.operation, request.arguments:
        case "write", (offset, *_):
            end = offset + len(request.data)
        case "fallocate", (offset, length, _):
            end = offset + length
        case "setattr", (_, size, *_):
            end = size
        case operation, _:
            return operation in ("create", "mknod", "mkdir", "symlink")
    return bool(end > inodes[request.node].contents.size)

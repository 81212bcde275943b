"""Puts SQLite into the simulation, through a VFS: its interface to the system (sqlite.org/vfs.html).

The VFS is a copy of the default one, except that it asks the node for the time, for randomness and to sleep,
and tells it of opens and syncs. So a thread that waits for a lock lets the others run, and a commit is
durable only if SQLite synced it.
"""

from __future__ import annotations

import _sqlite3
import os
import sys
from ctypes import CDLL, CFUNCTYPE, Structure, addressof, c_char_p, c_int, c_int64, c_void_p, memmove, pointer
from functools import cache
from typing import Any

from ..contract import MILLISECOND
from .current import current

UNIX_EPOCH_IN_JULIAN_MS = 210_866_760_000_000
OPEN_READWRITE = 0x2

_Open = CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p, c_int, c_void_p)
_Randomness = CFUNCTYPE(c_int, c_void_p, c_int, c_void_p)
_Sleep = _Sync = CFUNCTYPE(c_int, c_void_p, c_int)
_Time = CFUNCTYPE(c_int, c_void_p, c_void_p)


class _Vfs(Structure):
    """`sqlite3_vfs`, version 3."""

    _fields_ = (
        *(("numbers", c_int * 3), ("next", c_void_p), ("name", c_char_p), ("data", c_void_p)),
        *(("open", _Open), ("files_and_libraries", c_void_p * 7), ("randomness", _Randomness)),
        *(("sleep", _Sleep), ("old_time_and_error", c_void_p * 2), ("time", _Time), ("calls", c_void_p * 3)),
    )


class _Methods(Structure):
    """`sqlite3_io_methods`, version 3."""

    _fields_ = (("version", c_int), ("before", c_void_p * 4), ("sync", _Sync), ("after", c_void_p * 13))


class _Simulated:
    """An SQLite VFS that takes the time, randomness, sleeps and syncs from the simulated node.

    A connection that outlives its node uses the real machine again.
    """

    def __init__(self) -> None:
        self.library = CDLL(getattr(_sqlite3, "__file__", None))
        self.library.sqlite3_vfs_find.restype = c_void_p
        self.real = _Vfs.from_address(self.library.sqlite3_vfs_find(None))
        self.vfs = _Vfs.from_buffer_copy(self.real)
        self.vfs.name = b"splitbrain"
        self.vfs.open = _Open(self._open)
        self.vfs.time = _Time(self._time)
        self.vfs.randomness = _Randomness(self._randomness)
        self.vfs.sleep = _Sleep(self._sleep)
        self._methods: dict[int, _Methods] = {}
        self.killed: object = None

    def _open(self, _vfs: int, name: int | None, file: int, flags: int, flags_out: int) -> Any:
        if name is not None:  # else it is a temporary file
            sys.audit(
                "open", c_char_p(name).value, None, os.O_RDWR if flags & OPEN_READWRITE else os.O_RDONLY
            )
        status = self.real.open(addressof(self.real), name, file, flags, flags_out)
        methods = c_void_p.from_address(file)
        if methods.value is not None:
            if methods.value not in self._methods:
                real = _Methods.from_address(methods.value)
                ours = self._methods[methods.value] = _Methods.from_buffer_copy(real)
                ours.sync = _Sync(lambda *call: real.sync(*call) if current.node is None else self._sync())
            methods.value = addressof(self._methods[methods.value])
        return status

    def _sync(self) -> int:
        assert current.node is not None
        current.node.file_synced(None)
        return 0

    def _randomness(self, _vfs: int, size: int, out: int) -> int:
        memmove(out, os.urandom(size), size)  # the stand-in, during a step
        return size

    def _time(self, vfs: int, out: int) -> Any:
        if current.node is None:
            return self.real.time(vfs, out)
        c_int64.from_address(out).value = (
            UNIX_EPOCH_IN_JULIAN_MS + current.node.read_clock().wall // MILLISECOND
        )
        return 0

    def _sleep(self, vfs: int, microseconds: int) -> Any:
        node = current.node
        if node is None:
            return self.real.sleep(vfs, microseconds)
        try:
            if id(node) != self.killed:
                node.read_clock(microseconds * 1_000)
        except GeneratorExit:  # it can't unwind through C, so SQLite runs into its timeout without a pause
            self.killed = id(node)
        return microseconds


@cache
def _simulated() -> _Simulated | None:
    try:
        return _Simulated()
    except AttributeError:  # this Python has SQLite built in, and hides its functions
        return None


def connecting(*, is_simulated: bool) -> None:
    """Make the simulated or the real VFS SQLite's default, just before a new connection is opened."""
    if (sqlite := _simulated()) is not None:
        sqlite.library.sqlite3_vfs_register(pointer(sqlite.vfs if is_simulated else sqlite.real), 1)
        sqlite.library.sqlite3_randomness(0, None)  # its one generator seeds itself anew, from that VFS
        sqlite.killed = None

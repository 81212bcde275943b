"""Tells whether the file on which another process waits has a timeout of its own."""

from __future__ import annotations

import ctypes
import os
import socket
import stat
from contextlib import ExitStack
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

PIDFD_OPEN, PIDFD_GETFD = 434, 438
"""The numbers of these system calls on every architecture that we run on."""
TIMEVAL_BYTES = 16
_LIBC = ctypes.CDLL(None)


def kind_with_a_timeout(thread: Path, descriptor: int) -> str:
    """Describe a thread's file if a wait for it may end by a timer, or return ""."""
    file = thread / "fd" / str(descriptor)
    try:
        mode = file.stat().st_mode
        if stat.S_ISCHR(mode):  # such as a terminal with VTIME
            return f"the device {file.readlink()}, which may have a timeout"
    except (FileNotFoundError, ProcessLookupError):
        return ""  # the thread has gone on
    if stat.S_ISSOCK(mode) and _has_socket_timeout(int(thread.parents[1].name), descriptor):
        return "a socket with a timeout that the kernel keeps"
    return ""  # the library keeps each timerfd, and `threads.out_of_reach` finds one that was set past it


def _has_socket_timeout(pid: int, descriptor: int) -> bool:
    """Return whether a socket of another process has a timeout for sending or receiving.

    This duplicates the descriptor to ask the kernel. If that isn't possible, it returns False, and only the
    clock library's interception of `setsockopt` can notice the timeout.
    """
    with ExitStack() as stack:
        process = _LIBC.syscall(PIDFD_OPEN, pid, 0)  # conda-forge's Python has no `os.pidfd_open`
        if process < 0:
            return False
        stack.callback(os.close, process)
        copy = _LIBC.syscall(PIDFD_GETFD, process, descriptor, 0)
        if copy < 0:
            return False
        stack.callback(os.close, copy)
        # Not through a socket object, which may change the flags that the copy shares with the original.
        for option in (socket.SO_RCVTIMEO, socket.SO_SNDTIMEO):
            value = ctypes.create_string_buffer(TIMEVAL_BYTES)
            size = ctypes.c_uint(TIMEVAL_BYTES)
            if not _LIBC.getsockopt(copy, socket.SOL_SOCKET, option, value, ctypes.byref(size)) and any(
                value.raw
            ):
                return True
    return False

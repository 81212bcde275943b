"""Tells from /proc/PID/task/TID/syscall whether a sleeping thread will be woken by a timeout.

That file has the number of the call, its six arguments, the stack pointer and the program counter. The table
follows the section 2 pages of Linux's manual.
"""

from __future__ import annotations

import os
import platform
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from pathlib import Path


class Call(NamedTuple):
    """A system call that can have a timeout, and which argument has it."""

    name: str
    x86_64: int
    aarch64: int | None
    argument: int
    is_milliseconds: bool = False
    """Otherwise the argument points to the seconds, or is null."""


CALLS = (
    Call("poll", 7, None, 2, is_milliseconds=True),
    Call("epoll_wait", 232, None, 3, is_milliseconds=True),
    Call("epoll_pwait", 281, 22, 3, is_milliseconds=True),
    Call("select", 23, None, 4),
    Call("pselect6", 270, 72, 4),
    Call("ppoll", 271, 73, 2),
    Call("epoll_pwait2", 441, 441, 3),
    Call("nanosleep", 35, 101, 0),
    Call("clock_nanosleep", 230, 115, 2),
    Call("futex", 202, 98, 3),
    Call("futex_waitv", 449, 449, 3),
    Call("futex_wait", 455, 455, 4),
    Call("rt_sigtimedwait", 128, 137, 2),
    Call("semtimedop", 220, 192, 3),
    Call("mq_timedsend", 242, 182, 4),
    Call("mq_timedreceive", 243, 183, 4),
    Call("recvmmsg", 299, 243, 4),
    Call("io_getevents", 208, 4, 4),
    Call("io_pgetevents", 333, 292, 4),
    Call("io_uring_enter", 426, 426, 2),  # any wait: a timeout may be among the requests in its ring
    Call("restart_syscall", 219, 128, 2),  # goes on with a poll, a sleep or a timed futex after a pause
)
MACHINES = ("x86_64", "aarch64")
FOREVER_SECONDS = (1 << 62) // 10**9
"""The clock library takes a timeout of this length for none, as in `sleep infinity`."""
NEGATIVE = 1 << 31

IS_KNOWN_MACHINE = platform.machine() in MACHINES
_BY_NUMBER = {b"%d" % number: call for call in CALLS if (number := getattr(call, platform.machine(), None))}


def timed_call(line: bytes) -> Call | None:
    """Return the call that a thread is in, if it was given a timeout."""
    number, *arguments = line.split() or [b""]
    call = _BY_NUMBER.get(number)
    if call is None or not int(arguments[-1], 16):  # the kernel's own workers have no program counter
        return None
    timeout = int(arguments[call.argument], 16)
    if call.name == "restart_syscall":  # only a poll is resumed in this way without having a timeout
        return None if timeout % (2 * NEGATIVE) == 2 * NEGATIVE - 1 else call
    if call.is_milliseconds:
        return None if timeout & NEGATIVE else call
    return call if timeout else None


def is_endless(thread: Path, line: bytes, call: Call) -> bool:
    """Return whether the timeout of a call is one of centuries."""
    if call.is_milliseconds or call.name == "io_uring_enter":
        return False
    arguments = [int(word, 16) for word in line.split()[1:]]
    # A resumed call still has its arguments, but not its number. `clock_nanosleep` is the likely one.
    with suppress(OSError, OverflowError), (thread / "mem").open("rb", buffering=0) as memory:
        seconds = os.pread(memory.fileno(), 8, arguments[call.argument])
        return int.from_bytes(seconds, "little") >= FOREVER_SECONDS
    return False

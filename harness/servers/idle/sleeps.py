"""Tells from /proc/PID/task/TID/syscall whether a sleeping thread's wait is known to be safe to skip through.

That file has the number of the call, its six arguments, the stack pointer and the program counter. A wait
is safe if no timer of the kernel's will end it. The tables list the calls of which we know when that is so,
after the section 2 pages of Linux's manual, socket(7) and termios(3). Any other call is not safe.
"""

from __future__ import annotations

import os
import platform
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from .descriptors import kind_with_a_timeout

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path


class SystemCall(NamedTuple):
    """A system call that can wait, and which argument has its timeout or its file descriptor."""

    name: str
    x86_64: int
    aarch64: int | None
    argument: int = 0
    is_milliseconds: bool = False
    """Whether the timeout argument is in milliseconds. If not, it points to the seconds or is null."""


TIMED = (
    SystemCall("poll", 7, None, 2, is_milliseconds=True),
    SystemCall("epoll_wait", 232, None, 3, is_milliseconds=True),
    SystemCall("epoll_pwait", 281, 22, 3, is_milliseconds=True),
    SystemCall("select", 23, None, 4),
    SystemCall("pselect6", 270, 72, 4),
    SystemCall("ppoll", 271, 73, 2),
    SystemCall("epoll_pwait2", 441, 441, 3),
    SystemCall("nanosleep", 35, 101, 0),
    SystemCall("clock_nanosleep", 230, 115, 2),
    SystemCall("futex", 202, 98, 3),
    SystemCall("futex_waitv", 449, 449, 3),
    SystemCall("futex_wait", 455, 455, 4),
    SystemCall("rt_sigtimedwait", 128, 137, 2),
    SystemCall("semtimedop", 220, 192, 3),
    SystemCall("mq_timedsend", 242, 182, 4),
    SystemCall("mq_timedreceive", 243, 183, 4),
    SystemCall("recvmmsg", 299, 243, 4),
    SystemCall("io_getevents", 208, 4, 4),
    SystemCall("io_pgetevents", 333, 292, 4),
    SystemCall("io_uring_enter", 426, 426, 2),  # any wait: a timeout may be among the requests in its ring
    SystemCall("restart_syscall", 219, 128, 2),  # goes on with a poll, a sleep or a timed futex after a pause
)
ON_FILES = (
    *(
        SystemCall("read", 0, 63),
        SystemCall("readv", 19, 65),
        SystemCall("pread64", 17, 67),
        SystemCall("preadv2", 327, 286),
    ),
    *(
        SystemCall("write", 1, 64),
        SystemCall("writev", 20, 66),
        SystemCall("pwrite64", 18, 68),
        SystemCall("pwritev2", 328, 287),
    ),
    *(
        SystemCall("recvfrom", 45, 207),
        SystemCall("recvmsg", 47, 212),
        SystemCall("accept", 43, 202),
        SystemCall("accept4", 288, 242),
    ),
    *(
        SystemCall("sendto", 44, 206),
        SystemCall("sendmsg", 46, 211),
        SystemCall("sendmmsg", 307, 269),
        SystemCall("connect", 42, 203),
    ),
    SystemCall("sendfile", 40, 71),
)
"""The system calls that have a timeout only if their file descriptor has one, as a socket may."""
UNTIMED = (
    *(
        SystemCall("pause", 34, None),
        SystemCall("rt_sigsuspend", 130, 133),
        SystemCall("wait4", 61, 260),
        SystemCall("waitid", 247, 95),
    ),
    *(
        SystemCall("clone", 56, 220),
        SystemCall("clone3", 435, 435),
        SystemCall("vfork", 58, None),
        SystemCall("execve", 59, 221),
    ),
    *(SystemCall("semop", 65, 193), SystemCall("msgsnd", 69, 189), SystemCall("msgrcv", 70, 188)),
    *(
        SystemCall("flock", 73, 32),
        SystemCall("fcntl", 72, 25),
        SystemCall("open", 2, None),
        SystemCall("openat", 257, 56),
    ),
    *(SystemCall("fsync", 74, 82), SystemCall("fdatasync", 75, 83)),
)
"""The system calls that have no timeout.

They wait for a signal, a child, a lock, the other end of a pipe, or a disk that splitbrain has slowed down.
"""
MACHINES = ("x86_64", "aarch64")
FOREVER_SECONDS = (1 << 62) // 10**9
"""The clock library treats a timeout of at least this many seconds as endless, as in `sleep infinity`."""
NEGATIVE = 1 << 31

IS_KNOWN_MACHINE = platform.machine() in MACHINES
_TIMED, _ON_FILES, _UNTIMED = (
    {
        b"%d" % number: call
        for call in calls
        if (number := getattr(call, platform.machine(), None)) is not None
    }
    for calls in (TIMED, ON_FILES, UNTIMED)
)


def why_unsafe(thread: Path, line: bytes) -> str:
    """Say why a timer may end the wait of a thread, as a clause, or return "" if none can."""
    number, *words = line.split() or [b"-1"]
    # It is in no call, as after a page fault; or it is a worker of the kernel's, without a program counter.
    if number == b"-1" or not int(words[-1], 16) or number in _UNTIMED:
        return ""
    arguments = [int(word, 16) for word in words]
    if call := _TIMED.get(number):
        if not _has_timeout(call, arguments) or _is_endless(thread, call, arguments):
            return ""
        return f"waits in {call.name}() with a timeout that the clock library did not see"
    if call := _ON_FILES.get(number):
        kind = kind_with_a_timeout(thread, arguments[call.argument])
        return kind and f"waits in {call.name}() on {kind}"
    return f"waits in system call {number.decode()}, which is not known to be safe"


def _has_timeout(call: SystemCall, arguments: Sequence[int]) -> bool:
    timeout = arguments[call.argument]
    if call.name == "restart_syscall":  # only a poll is resumed in this way without having a timeout
        return timeout % (2 * NEGATIVE) != 2 * NEGATIVE - 1
    return not timeout & NEGATIVE if call.is_milliseconds else bool(timeout)


def _is_endless(thread: Path, call: SystemCall, arguments: Sequence[int]) -> bool:
    """Return whether the timeout of a call is one of centuries."""
    if call.is_milliseconds or call.name == "io_uring_enter":
        return False
    # A resumed call still has its arguments, but not its number. `clock_nanosleep` is the likely one.
    with suppress(OSError, OverflowError), (thread / "mem").open("rb", buffering=0) as memory:
        seconds = os.pread(memory.fileno(), 8, arguments[call.argument])
        return int.from_bytes(seconds, "little") >= FOREVER_SECONDS
    return False

"""Gives statically linked Go programs their clocks, which no preloaded library can (x86-64 only).

While a server starts, a tracer follows it and all that it forks, so wrapper scripts are no obstacle. A static
Go program is stopped right after its exec, and made to map the substitute vDSO (`vdso.c`). The tracer
exits when the server's port is open, so it can't get in the way of `pause`.

Other static programs are left alone. They would pass shifted deadlines to the kernel, and wait far too long.
"""

from __future__ import annotations

import ctypes
import mmap
import os
import signal
import struct
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, NoReturn

from .. import process_tree
from .library import AT_SYSINFO_EHDR

if TYPE_CHECKING:
    from collections.abc import Mapping

# From linux/ptrace.h, linux/prctl.h and asm/unistd_64.h.
PEEK, POKE, CONTINUE, STEP, GET_REGISTERS, SET_REGISTERS, SEIZE, LISTEN = 2, 5, 7, 9, 12, 13, 0x4206, 0x4208
TRACE_FORK_VFORK_CLONE_EXEC = 0x02 | 0x04 | 0x08 | 0x10
"""Threads are followed too, since a launcher may start the server from any of them."""
EVENT_EXEC, EVENT_STOP = 4, 128
ALL_CHILDREN = 0x40000000
PR_SET_PTRACER = 0x59616D61
OPEN, CLOSE, MMAP = 2, 3, 9
MAP_FIXED = 0x10
AT_BASE = 7

# Positions in `struct user_regs_struct`.
RAX, RIP, RSP, REGISTER_COUNT = 10, 16, 19, 27
ARGUMENT_REGISTERS = (14, 13, 12, 7, 9, 8)
SYSCALL_INSTRUCTION = 0x050F

PAGE = 4096
WORD = struct.Struct("=q")
GO_MARK = b"\xff Go buildinf:"
MAPPED_FILES = (
    ("SPLITBRAIN_CLOCK_VDSO", os.O_RDONLY, mmap.PROT_READ | mmap.PROT_EXEC),
    ("SPLITBRAIN_CLOCK", os.O_RDONLY, mmap.PROT_READ),
    ("SPLITBRAIN_CLOCK_READ", os.O_RDWR, mmap.PROT_READ | mmap.PROT_WRITE),
)

_libc = ctypes.CDLL(None, use_errno=True)
_libc.ptrace.argtypes = (ctypes.c_long,) * 4
_libc.ptrace.restype = ctypes.c_long


class Tracer:
    """The process that traces one start of a server. `files` are the variables that name its clock files."""

    def __init__(self, files: Mapping[str, str]) -> None:
        (requests, self._request) = os.pipe()
        (self._answer, answers) = os.pipe()
        self._pid = os.fork()
        if not self._pid:
            _trace(requests, answers, files)
        os.close(requests)
        os.close(answers)

    def attach(self, pid: int | None = None) -> None:
        """Have a process traced, where the host allows it, before its exec. By default it is the caller."""
        _libc.prctl(PR_SET_PTRACER, self._pid, 0, 0, 0)  # Yama allows only ancestors otherwise
        os.write(self._request, WORD.pack(pid or os.getpid()))
        os.read(self._answer, 1)

    def detach(self) -> None:
        """End the tracer, which releases all its processes."""
        os.close(self._request)
        os.close(self._answer)
        with suppress(ProcessLookupError):
            os.kill(self._pid, signal.SIGTERM)


def _trace(requests: int, answers: int, files: Mapping[str, str]) -> NoReturn:
    try:
        process_tree.die_with_parent()
        signal.set_wakeup_fd(-1)
        for number in (signal.SIGTERM, signal.SIGCHLD):
            signal.signal(number, signal.SIG_DFL)
        (pid,) = WORD.unpack(os.read(requests, WORD.size))
        _ptrace(SEIZE, pid, 0, TRACE_FORK_VFORK_CLONE_EXEC)
        os.close(answers)
        while True:
            # To exit between taking an event and handling it would lose a signal of the server.
            os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT | ALL_CHILDREN)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
            pid, status = os.waitpid(-1, ALL_CHILDREN)
            with suppress(ProcessLookupError):  # it was killed meanwhile
                _handle(pid, status, files)
            signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
    finally:
        os._exit(0)


def _handle(pid: int, status: int, files: Mapping[str, str]) -> None:
    if os.WIFSTOPPED(status):
        if status >> 16 == EVENT_EXEC and _is_static_go(pid):
            _Program(pid).substitute_vdso(files)
        _resume(CONTINUE, pid, status)


def _resume(how: int, pid: int, status: int) -> None:
    """Let a process go on as it would without a tracer: with its signal, or stopped until SIGCONT."""
    event = status >> 16
    number = os.WSTOPSIG(status)
    if event == EVENT_STOP and number != signal.SIGTRAP:
        _ptrace(LISTEN, pid)
    else:
        _ptrace(how, pid, 0, 0 if event else number)


def _is_static_go(pid: int) -> bool:
    with suppress(OSError, ValueError):
        vector = dict(struct.iter_unpack("=QQ", Path(f"/proc/{pid}/auxv").read_bytes()))
        if vector.get(AT_BASE) == 0 and AT_SYSINFO_EHDR in vector:  # no dynamic loader, and 64 bits
            with Path(f"/proc/{pid}/exe").open("rb") as file:
                return mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ).find(GO_MARK) >= 0
    return False


class _Program:
    """A traced program that is about to run its first instruction."""

    def __init__(self, pid: int) -> None:
        self._pid = pid
        self._step()  # out of execve
        self._entry = self._registers()

    def substitute_vdso(self, files: Mapping[str, str]) -> None:
        start = self._entry[RIP]
        code = self._peek(start)
        self._poke(start, SYSCALL_INSTRUCTION)
        anonymous = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS
        pages = self._call(MMAP, 0, 4 * PAGE, mmap.PROT_READ | mmap.PROT_WRITE, anonymous, -1, 0)
        if all(
            self._map(files[name], pages + number * PAGE, flags, protection)
            for number, (name, flags, protection) in enumerate(MAPPED_FILES)
        ):
            pointer = self._vdso_pointer()
            self._poke(pages + 3 * PAGE, self._peek(pointer))
            self._poke(pointer, pages)
        self._poke(start, code)
        self._set_registers(self._entry)

    def _vdso_pointer(self) -> int:
        """Return the address of AT_SYSINFO_EHDR's value. The stack has argc, argv, envp, and that vector."""
        address = self._entry[RSP] + WORD.size * (self._peek(self._entry[RSP]) + 2)
        while self._peek(address):
            address += WORD.size
        address += WORD.size
        while self._peek(address) != AT_SYSINFO_EHDR:
            address += 2 * WORD.size
        return address + WORD.size

    def _map(self, path: str, address: int, flags: int, protection: int) -> bool:
        text = self._entry[RSP] - 2 * PAGE  # unused stack
        padded = os.fsencode(path) + bytes(WORD.size)
        for start in range(0, len(padded) - WORD.size + 1, WORD.size):
            self._poke(text + start, *WORD.unpack_from(padded, start))
        file = self._call(OPEN, text, flags)
        mapped = self._call(MMAP, address, PAGE, protection, mmap.MAP_SHARED | MAP_FIXED, file, 0)
        self._call(CLOSE, file)
        return mapped == address

    def _call(self, number: int, *arguments: int) -> int:
        """Have the program make a system call, and return its result."""
        registers = list(self._entry)
        for place, value in zip((RAX, *ARGUMENT_REGISTERS), (number, *arguments), strict=False):
            registers[place] = value
        self._set_registers(registers)
        self._step()
        return self._registers()[RAX]

    def _step(self) -> None:
        _ptrace(STEP, self._pid)
        while (status := os.waitpid(self._pid, ALL_CHILDREN)[1]) >> 8 != signal.SIGTRAP:
            _resume(STEP, self._pid, status)

    def _registers(self) -> list[int]:
        registers = (ctypes.c_long * REGISTER_COUNT)()
        _ptrace(GET_REGISTERS, self._pid, 0, ctypes.addressof(registers))
        return list(registers)

    def _set_registers(self, values: list[int]) -> None:
        registers = (ctypes.c_long * REGISTER_COUNT)(*values)
        _ptrace(SET_REGISTERS, self._pid, 0, ctypes.addressof(registers))

    def _peek(self, address: int) -> int:
        return _ptrace(PEEK, self._pid, address)

    def _poke(self, address: int, word: int) -> None:
        _ptrace(POKE, self._pid, address, word)


def _ptrace(request: int, pid: int, address: int = 0, data: int = 0) -> int:
    ctypes.set_errno(0)
    result: int = _libc.ptrace(request, pid, address, data)
    if result == -1 and (number := ctypes.get_errno()):
        raise OSError(number, os.strerror(number))
    return result

"""Clocks of single processes, which faults can set, and which skip idle time.

A node starts with a preloaded library (`shim.c`, `waits.c`) that the host's C compiler builds. It
maps a file that is written here, so clocks change while the process runs and survive its restart. Go reads
the time from the vDSO instead of the C library, and gets a substitute for that (`vdso.c`).
"""

from __future__ import annotations

import ctypes
import os
import pkgutil
import platform
import shutil
import struct
import subprocess
import sys
import time
from contextlib import suppress
from mmap import mmap
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

COMPILERS = ("cc", "gcc", "clang")
FLAGS = (
    "-O1",
    "-foptimize-sibling-calls",
    "-shared",
    "-fPIC",
    "-nostdlib",
    "-fno-stack-protector",
    "-U_FORTIFY_SOURCE",
)
"""Nothing is linked, so that the library also loads in an image with an older glibc, or with musl.
`dlopen` in `sleepers.c` needs the sibling calls."""
SHIM = ("setting.c", "shim.c", "sleepers.c", "files.c", "waits.c", "timers.c")
LIBRARY = "clocks.so"

VDSO = ("setting.c", "vdso.c")
VDSO_FLAGS = ("-s", "-fno-asynchronous-unwind-tables", "-Wl,--hash-style=both,--build-id=none")
VDSO_LAYOUT = """
SECTIONS {
  start = .;
  . = SIZEOF_HEADERS;
  .hash : { *(.hash) } :text
  .gnu.hash : { *(.gnu.hash) }
  .dynsym : { *(.dynsym) }
  .dynstr : { *(.dynstr) }
  .gnu.version : { *(.gnu.version) }
  .gnu.version_d : { *(.gnu.version_d) }
  .dynamic : { *(.dynamic) } :text :dynamic
  .text : { *(.rodata*) *(.text*) } :text
  ASSERT(. <= 4096, "the vDSO is larger than a page")
  clocks = start + 4096;
  read_under = start + 2 * 4096;
  kernel_vdso = start + 3 * 4096;
  /DISCARD/ : { *(.note*) *(.eh_frame*) *(.comment) }
}
PHDRS { text PT_LOAD FLAGS(5) FILEHDR PHDRS; dynamic PT_DYNAMIC FLAGS(4); }
VERSION { LINUX_2.6 { global: __vdso_*; local: *; }; }
"""
"""The linker script for the pages that `vdso.c` describes."""
AT_SYSINFO_EHDR = 33

WHICH = struct.Struct("=Q")
SETTING = struct.Struct("=qqqd")
"""since, ahead, offset, rate: see `setting.c`."""


class _Clocks(ctypes.Structure):
    """`struct clocks` of `setting.c`, up to the marks that follow it."""

    _fields_ = (
        ("which", ctypes.c_uint64),
        ("settings", ctypes.c_char * (2 * SETTING.size)),
        ("skipped", ctypes.c_int64),
        ("mode", ctypes.c_int64),
        ("marks_used", ctypes.c_int64),
    )


# The files are mapped as arrays of 64-bit words. These are places in `struct clocks`,
SKIPPED = _Clocks.skipped.offset // WHICH.size
MODE = _Clocks.mode.offset // WHICH.size
MARKS_USED = _Clocks.marks_used.offset // WHICH.size
MARKS = ctypes.sizeof(_Clocks) // WHICH.size
# and these in `struct evidence` of `shim.c`.
CHANGES, OBSTACLE, USED, SLEEPERS = 1, 2, 3, 4
SLOT_WORDS = 5
EVIDENCE_WORDS = SLEEPERS + SLOT_WORDS * 2048 + 512
MAX_MARKS = 1 << 22
"""There is one for each tick of the kernel's clock in which time is skipped. The file is sparse."""
CLOCK_REALTIME_COARSE = 5
"""The clock by which the kernel stamps files."""
SKIPPABLE, BEING_SKIPPED = 1, 2
OBSTACLES = (
    "",
    "a socket has a timeout that the kernel keeps (SO_RCVTIMEO or SO_SNDTIMEO)",
    "a timer of the kernel's can't be moved",
    "more than 2,048 threads wait with a timeout",
)
DOUBTS = (
    "",
    "waits for a time that it did not read through the C library",
    "keeps waiting, but was never seen to read its clock",
)
ABANDONED_AFTER = SECOND // 4
"""If all threads sleep, a thread that has not renewed its slot for this long is dead or stopped."""

TEST_OFFSET_SECONDS = 1e9
"""An offset, in seconds, that no clock has by accident."""


class Clock:
    """The clocks of one process, by the file that it reads them from. Times are steady nanoseconds."""

    def __init__(self, path: Path, *, may_skip: bool = False) -> None:
        self.path = path
        path.write_bytes(bytes(MODE * WHICH.size) + WHICH.pack(SKIPPABLE if may_skip else 0))
        with path.open("r+b") as file:
            file.truncate((MARKS + 2 * MAX_MARKS * may_skip) * WHICH.size)
            self._map = mmap(file.fileno(), 0)
        self._which = 0
        self.watched = False
        self._readings = _evidence_file(path)
        self._setting = (0, 0, 0, 1.0)
        self._write()

    def set(self, rate: float, offset: float, now: int) -> None:
        """Change the clock's rate from `now` on, and set its wall clock `offset` seconds ahead."""
        since, ahead, _, former = self._setting
        self._setting = (now, ahead + round((former - 1) * (now - since)), round(offset * SECOND), rate)
        self._write()

    def watch(self) -> Mapping[str, str]:
        """Have a process record that it reads these clocks; return what its environment needs for that."""
        self.watched = True
        self._readings.write_bytes(bytes(EVIDENCE_WORDS * WHICH.size))
        self.set(1.0, 0.0, time.monotonic_ns())
        return {"SPLITBRAIN_CLOCK_READ": str(self._readings)}

    @property
    def was_read(self) -> bool:
        """Whether a watched process has read the time since the clocks were last set."""
        return self._readings.read_bytes().startswith(WHICH.pack(self._setting[0]))

    @property
    def skipped(self) -> int:
        """The idle time that was skipped so far."""
        return int(WHICH.unpack_from(self._map, SKIPPED * WHICH.size)[0])

    def _write(self) -> None:
        """Write the inactive setting, then activate it."""
        self._which ^= 1
        SETTING.pack_into(self._map, WHICH.size + self._which * SETTING.size, *self._setting)
        WHICH.pack_into(self._map, 0, self._which)


class SkippedClock:
    """The controller's side of a watched `Clock`, by which it skips idle time (`sleepers.c`)."""

    def __init__(self, path: Path) -> None:
        self._clock, self._evidence = _words_of(path), _words_of(_evidence_file(path))

    def set_skipping(self, *, is_on: bool) -> None:
        """Have waits look at the clock often, or seldom again."""
        self._clock[MODE] = BEING_SKIPPED if is_on else SKIPPABLE

    def skip_to(self, skipped: int, stamped_from: int) -> None:
        """Move the clocks, and the times of the files that the kernel stamps from then on."""
        clock, used = self._clock, self._clock[MARKS_USED]
        is_new = not used or clock[MARKS + 2 * (used - 1)] != stamped_from
        last = MARKS + 2 * (used if is_new else used - 1)
        clock[SKIPPED] = skipped
        clock[last], clock[last + 1] = stamped_from, skipped
        clock[MARKS_USED] = used + is_new

    @property
    def changes(self) -> int:
        """How many timed waits have begun or ended."""
        return self._evidence[CHANGES]

    @property
    def obstacle(self) -> str:
        """What the library has met that skipping would not reach, if anything."""
        if self._clock[MARKS_USED] == MAX_MARKS:
            return "the times of files can follow no further skips"
        return OBSTACLES[self._evidence[OBSTACLE]]

    def room(self, true_now: int) -> int:
        """Return how much time may be skipped before a wait has to end. None may while one is due."""
        now, room = true_now + self._clock[SKIPPED], sys.maxsize
        for _, due, slack, _, _ in self._slots(true_now):
            if due <= now:
                return 0
            room = min(room, due + slack - now)
        return room

    def sleepers(self, true_now: int) -> dict[int, str]:
        """Return the threads that have announced a deadline, each with any doubt about its clock."""
        return {thread: DOUBTS[doubt] for _, _, _, thread, doubt in self._slots(true_now)}

    def _slots(self, true_now: int) -> Iterator[tuple[int, ...]]:
        words = iter(self._evidence[SLEEPERS : SLEEPERS + SLOT_WORDS * self._evidence[USED]])
        slots = zip(*[words] * SLOT_WORDS, strict=True)
        return (slot for slot in slots if slot[0] >= true_now - ABANDONED_AFTER)


def clock_file(folder: Path, node: str) -> Path:
    return folder / f"clock-{node}"


def _evidence_file(clock: Path) -> Path:
    return clock.with_name(f"{clock.name}.read")


def _words_of(path: Path) -> memoryview:
    with path.open("r+b") as file:
        return memoryview(mmap(file.fileno(), 0)).cast("q")


class Clocks:
    """Builds the clock library on a host, and creates each node's clock."""

    def __init__(self, folder: Path, python: str, *, may_skip: bool = False) -> None:
        """Compile the library into a folder, and check that it affects `python`, which the nodes run on.

        Raises:
            OSError: it can't be compiled, or has no effect.
        """
        if os.statvfs(folder).f_flag & getattr(os, "ST_NOEXEC", 0):
            raise OSError(
                f"Clock faults are not available on this host: {folder.parent} is mounted noexec, so the "
                "clock library can't be loaded from there. Choose another folder: a host's with folder=PATH, "
                "a local run's with --store."
            )
        self._may_skip = may_skip
        self._files = [folder / LIBRARY]
        self._library = self._files[0]
        _compile(self._library, SHIM)
        self._vdso = self._build_vdso()
        trial = self.clock("trial")
        trial.set(1.0, TEST_OFFSET_SECONDS, time.monotonic_ns())
        told = subprocess.run(  # noqa: S603  the nodes' own Python
            [python, "-I", "-S", "-c", "import time; print(time.time())"],
            env={**os.environ, **self.environment(trial)},
            capture_output=True,
            text=True,
            check=False,
        ).stdout
        if not told or float(told) < time.time() + TEST_OFFSET_SECONDS / 2:
            raise OSError(
                f"Clock faults are not available on this host: {python} bypasses the C library when it "
                "reads the time."
            )

    def clock(self, node: str) -> Clock:
        """Return the clocks of a node, which are true so far."""
        self._files.append(clock_file(self._library.parent, node))
        return Clock(self._files[-1], may_skip=self._may_skip)

    def _build_vdso(self) -> Mapping[str, str]:
        """Build the substitute vDSO; return what a process needs in its environment. Only x86-64 has one."""
        vdso, layout = self._library.with_name("clock-vdso.so"), self._library.with_name("clock-vdso.lds")
        self._files += [vdso, layout]
        with suppress(OSError):  # a Go server is then refused, because it is not seen to read its clock
            if platform.machine() == "x86_64":
                layout.write_text(VDSO_LAYOUT, encoding="ascii")
                kernel = f"-DKERNEL_CLOCK_GETTIME={_kernel_clock_gettime()}"
                _compile(vdso, VDSO, (*VDSO_FLAGS, kernel, "-T", str(layout)))
                return {"SPLITBRAIN_CLOCK_VDSO": str(vdso)}
        return {}

    def environment(self, clock: Clock) -> Mapping[str, str]:
        """Return what a process needs in its environment to have these clocks."""
        return {"LD_PRELOAD": str(self._library), "SPLITBRAIN_CLOCK": str(clock.path), **self._vdso}

    def remove(self) -> None:
        """Delete all files."""
        for path in self._files:
            path.unlink(missing_ok=True)


def _kernel_clock_gettime() -> int:
    """Return the offset of `clock_gettime` in the kernel's vDSO. Raises OSError if there is none."""
    function = ctypes.CDLL("linux-vdso.so.1", os.RTLD_NOLOAD)["__vdso_clock_gettime"]
    getauxval = ctypes.CDLL(None).getauxval
    getauxval.restype = ctypes.c_ulong
    return int((ctypes.cast(function, ctypes.c_void_p).value or 0) - getauxval(AT_SYSINFO_EHDR))


def _compile(library: Path, sources: Sequence[str], flags: Sequence[str] = ()) -> None:
    compiler = next(filter(None, map(shutil.which, COMPILERS)), None)
    if compiler is None:
        raise OSError(
            "Clock faults are not available on this host: they need a C compiler (cc), and none is installed."
        )
    done = subprocess.run(  # noqa: S603  a compiler, and our own source
        [compiler, *FLAGS, "-o", str(library), "-x", "c", "-", *flags],
        input=b"".join(pkgutil.get_data(__package__, each) or b"" for each in sources),
        capture_output=True,
        check=False,
    )
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise OSError(
            f"Clock faults are not available on this host: {compiler} failed to build the clock library: "
            f"{said}."
        )

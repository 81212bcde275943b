"""Clocks of single processes, which faults can set, and which skip idle time.

A node starts with a preloaded library (`shim.c`, `waits.c`) that `library.py` builds. It
maps a file that is written here, so clocks change while the process runs and survive its restart. Go reads
the time from the vDSO instead of the C library, and gets a substitute for that (`vdso.c`).
"""

from __future__ import annotations

import ctypes
import os
import struct
import subprocess
import sys
import time
from contextlib import suppress
from mmap import mmap
from pathlib import Path
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from .library import LIBRARY, VDSO, build, fitted_to_kernel

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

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
"""The most records of skipped time, by which the time stamps of files are corrected.

There is one for each tick of the kernel's clock in which time is skipped. Their file is sparse.
"""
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
"""A thread's announcement of a timed wait is ignored if it was not renewed for this long.

If all threads sleep, such a thread must be dead or stopped.
"""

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
        """Make a process record when it reads this fake clock. Return the environment for that."""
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
    """The controller's handle on a server's fake clock, by which it skips idle time (`sleepers.c`)."""

    def __init__(self, path: Path) -> None:
        self._clock = _words_of(path)
        self._evidence = _words_of(_evidence_file(path))

    def set_skipping(self, *, is_on: bool) -> None:
        """Tell the server's timed waits to check the clock often while time is being skipped, or rarely."""
        self._clock[MODE] = BEING_SKIPPED if is_on else SKIPPABLE

    def skip_to(self, skipped: int, stamped_from: int) -> None:
        """Move the clocks, and the times of the files that the kernel stamps from then on."""
        clock = self._clock
        used = self._clock[MARKS_USED]
        is_new = not used or clock[MARKS + 2 * (used - 1)] != stamped_from
        last = MARKS + 2 * (used if is_new else used - 1)
        clock[SKIPPED] = skipped
        clock[last] = stamped_from
        clock[last + 1] = skipped
        clock[MARKS_USED] = used + is_new

    @property
    def changes(self) -> int:
        """How many timed waits have begun or ended."""
        return self._evidence[CHANGES]

    @property
    def obstacle(self) -> str:
        """Why idle time can't be skipped for this server, as a phrase for the user, or "" if it can."""
        if self._clock[MARKS_USED] == MAX_MARKS:
            return "the times of files can follow no further skips"
        return OBSTACLES[self._evidence[OBSTACLE]]

    def room(self, true_now: int) -> int:
        """Return how many nanoseconds can be skipped before one of the server's timed waits has to end.

        This is 0 if a wait is already due.
        """
        now = true_now + self._clock[SKIPPED]
        room = sys.maxsize
        for _, due, slack, _, _ in self._slots(true_now):
            if due <= now:
                return 0
            room = min(room, due + slack - now)
        return room

    def sleepers(self, true_now: int) -> dict[int, str]:
        """Return the server's threads that are in a timed wait, each with any doubt about its clock."""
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
    """Sets the clock library up on a host, and creates each node's clock."""

    def __init__(
        self, folder: Path, python: str, *, may_skip: bool = False, uploaded: Mapping[str, str] | None = None
    ) -> None:
        """Compile the library into a folder, and check that it affects `python`, which the nodes run on.

        `uploaded` has the paths of its parts, by name, if the controller has compiled them.

        Raises:
            OSError: it can't be compiled, or has no effect.
        """
        if not uploaded and os.statvfs(folder).f_flag & getattr(os, "ST_NOEXEC", 0):
            raise OSError(
                f"Clock faults are not available on this host: {folder.parent} is mounted noexec, so the "
                "clock library can't be loaded from there. Choose another folder: a host's with folder=PATH, "
                "a local run's with --store."
            )
        self._may_skip = may_skip
        self._folder = folder
        self._files = [folder / LIBRARY, folder / VDSO]
        if uploaded:
            # A shell starts the Python that was brought along, and before glibc 2.34 it has no `dlsym`.
            self._preloaded = f"{uploaded[LIBRARY]} libdl.so.2"
        else:
            (folder / LIBRARY).write_bytes(build(LIBRARY))
            self._preloaded = str(folder / LIBRARY)
        self._vdso = self._prepare_vdso((uploaded or {}).get(VDSO))
        test_clock = self.clock("trial")
        test_clock.set(1.0, TEST_OFFSET_SECONDS, time.monotonic_ns())
        probe = subprocess.run(  # noqa: S603  the nodes' own Python
            [python, "-I", "-S", "-c", "import time; print(time.time())"],
            env={**os.environ, **self.environment(test_clock)},
            capture_output=True,
            text=True,
            check=False,
        ).stdout
        if not probe or float(probe) < time.time() + TEST_OFFSET_SECONDS / 2:
            raise OSError(
                f"Clock faults are not available on this host: {python} bypasses the C library when it "
                "reads the time."
            )

    def clock(self, node: str) -> Clock:
        """Create and return a fake clock for a node, which shows the true time until it is set."""
        self._files.append(clock_file(self._folder, node))
        return Clock(self._files[-1], may_skip=self._may_skip)

    def _prepare_vdso(self, uploaded: str | None) -> Mapping[str, str]:
        """Write the substitute vDSO, and return what a process needs in its environment."""
        vdso = Path(uploaded or self._folder / VDSO)
        with suppress(OSError):  # a Go server is then refused, because it is not seen to read its clock
            vdso.write_bytes(fitted_to_kernel(vdso.read_bytes() if uploaded else build(VDSO)))
            return {"SPLITBRAIN_CLOCK_VDSO": str(vdso)}
        return {}

    def environment(self, clock: Clock) -> Mapping[str, str]:
        """Return what a process needs in its environment to have these clocks."""
        return {"LD_PRELOAD": self._preloaded, "SPLITBRAIN_CLOCK": str(clock.path), **self._vdso}

    def remove(self) -> None:
        """Delete all files."""
        for path in self._files:
            path.unlink(missing_ok=True)

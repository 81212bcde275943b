"""Clocks of single processes: each node that is to have one starts with a small library before all others.

The library (`clock_shim.c`) is compiled on the host, by whatever C compiler that has. It reads a file of the
node's, which is written here, so that clocks change while the process runs, and stay as they are when it is
started again.

Programs that ask the kernel themselves for the time don't notice any of this: Go's do, and what is linked
statically. So it is tried, with the very program that is to have such clocks, before a run relies on it.
"""

from __future__ import annotations

import os
import pkgutil
import shutil
import struct
import subprocess
import time
from mmap import mmap
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

if TYPE_CHECKING:
    from collections.abc import Mapping
    from pathlib import Path

COMPILERS = ("cc", "gcc", "clang")
FLAGS = ("-O2", "-shared", "-fPIC", "-x", "c", "-", "-ldl", "-lpthread")

WHICH = struct.Struct("=Q")
SETTING = struct.Struct("=qqqd")
"""since, ahead, offset, rate: see `clock_shim.c`."""

FAR = 1e9
"""An offset, in seconds, that no clock has by accident."""


class Clock:
    """The clocks of one process, by the file that it reads them from. Times are steady nanoseconds."""

    def __init__(self, path: Path) -> None:
        self.path = path
        path.write_bytes(bytes(WHICH.size + 2 * SETTING.size))
        with path.open("r+b") as file:
            self._map = mmap(file.fileno(), 0)
        self._which = 0
        self.watched = False
        self._readings = path.with_name(f"{path.name}.read")
        self._setting = (0, 0, 0, 1.0)
        self._write()

    def set(self, rate: float, offset: float, now: int) -> None:
        """Let it go on from here at another rate, its wall clock so many seconds ahead."""
        since, ahead, _, former = self._setting
        self._setting = (now, ahead + round((former - 1) * (now - since)), round(offset * SECOND), rate)
        self._write()

    def watch(self) -> Mapping[str, str]:
        """Have a process record that it reads these clocks; return what its environment needs for that."""
        self.watched = True
        self._readings.write_bytes(WHICH.pack(0))
        self.set(1.0, 0.0, time.monotonic_ns())
        return {"SPLITBRAIN_CLOCK_READ": str(self._readings)}

    @property
    def was_read(self) -> bool:
        """Whether a watched process has read the time since the clocks were last set."""
        return self._readings.read_bytes() == WHICH.pack(self._setting[0])

    def _write(self) -> None:
        """Write the setting that is not in force, then put it in force."""
        self._which ^= 1
        SETTING.pack_into(self._map, WHICH.size + self._which * SETTING.size, *self._setting)
        WHICH.pack_into(self._map, 0, self._which)


class Clocks:
    """What a host has to do so that nodes have clocks of their own."""

    def __init__(self, folder: Path, python: str) -> None:
        """Compile the library into a folder, and see that `python`, which the nodes run on, obeys it.

        Raises:
            OSError: it can't be compiled, or has no effect; the text is a sentence.
        """
        self._files = [folder / "clocks.so"]
        self._library = self._files[0]
        _compile(self._library)
        trial = self.clock("trial")
        trial.set(1.0, FAR, time.monotonic_ns())
        told = subprocess.run(  # noqa: S603  the nodes' own Python
            [python, "-I", "-S", "-c", "import time; print(time.time())"],
            env={**os.environ, **self.environment(trial)},
            capture_output=True,
            text=True,
            check=False,
        ).stdout
        if not told or float(told) < time.time() + FAR / 2:
            raise OSError(f"Clocks can't be set here: {python} asks the kernel itself for the time.")

    def clock(self, node: str) -> Clock:
        """Return the clocks of a node, which are true so far."""
        self._files.append(self._library.with_name(f"clock-{node}"))
        return Clock(self._files[-1])

    def environment(self, clock: Clock) -> Mapping[str, str]:
        """Return what a process needs in its environment to have these clocks."""
        return {"LD_PRELOAD": str(self._library), "SPLITBRAIN_CLOCK": str(clock.path)}

    def remove(self) -> None:
        """Delete all files."""
        for path in self._files:
            path.unlink(missing_ok=True)


def _compile(library: Path) -> None:
    compiler = next(filter(None, map(shutil.which, COMPILERS)), None)
    if compiler is None:
        raise OSError("Clocks can't be set here: that needs a C compiler (cc), and this host has none.")
    done = subprocess.run(  # noqa: S603  a compiler, and our own source
        [compiler, *FLAGS, "-o", str(library)],
        input=pkgutil.get_data(__package__, "clock_shim.c"),
        capture_output=True,
        check=False,
    )
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise OSError(f"Clocks can't be set here: {compiler} can't make them: {said}.")

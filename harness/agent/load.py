"""Measures how busy a machine is.

Load averages don't tell: a server that is stuck may well spin. So the caller spins for a moment itself, and
sees what share of a core it gets. A node that was ready to work would have got about as much.
"""

from __future__ import annotations

import os
import re
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from . import process_tree

SPIN_SECONDS = 0.05


class Load(NamedTuple):
    """One sample. A pressure is the percentage of time in which all runnable processes had to wait."""

    share_of_core: float
    memory_pressure: float
    disk_pressure: float
    ready_threads: int = 0
    """How many threads of the machine wanted a core."""
    own_threads: int = 0
    """How many of them belonged to processes that the caller has started."""


def measure_load() -> Load:
    began = time.monotonic()
    worked = time.thread_time()
    while (passed := time.monotonic() - began) < SPIN_SECONDS:
        pass
    share = (time.thread_time() - worked) / passed
    return Load(
        share, _pressure("memory"), _pressure("io"), _ready_threads(), process_tree.ready_threads(os.getpid())
    )


def _ready_threads() -> int:
    with suppress(OSError):
        return int(Path("/proc/loadavg").read_bytes().split()[3].partition(b"/")[0])
    return 0


def _pressure(resource: str) -> float:
    """Return Linux's pressure stall information for the last ten seconds, or 0 if there is none."""
    with suppress(OSError):
        if found := re.search(r"full avg10=([\d.]+)", Path("/proc/pressure", resource).read_text("ascii")):
            return float(found[1])
    return 0.0

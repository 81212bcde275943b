"""Measures how busy a machine is.

Load averages don't tell: a server that is stuck may well spin. So the caller spins for a moment itself, and
sees what share of a core it gets. A node that was ready to work would have got about as much.
"""

from __future__ import annotations

import re
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

SPIN_SECONDS = 0.05


class Load(NamedTuple):
    """One sample. A pressure is the percentage of time in which all runnable processes had to wait."""

    share_of_core: float
    memory_pressure: float
    disk_pressure: float


def measure_load() -> Load:
    began = time.monotonic()
    worked = time.thread_time()
    while (passed := time.monotonic() - began) < SPIN_SECONDS:
        pass
    return Load((time.thread_time() - worked) / passed, _pressure("memory"), _pressure("io"))


def _pressure(resource: str) -> float:
    """Return Linux's pressure stall information for the last ten seconds, or 0 if there is none."""
    with suppress(OSError):
        if found := re.search(r"full avg10=([\d.]+)", Path("/proc/pressure", resource).read_text("ascii")):
            return float(found[1])
    return 0.0

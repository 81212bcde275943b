"""Finds out whether this machine is too busy for a silent system to be blamed.

Load averages don't tell: a server that is stuck may well spin. So the controller spins for a moment itself,
and sees what share of a core it gets. A node that was ready to work would have got about as much.
"""

from __future__ import annotations

import re
import time
from contextlib import suppress
from pathlib import Path
from statistics import median

from splitbrain.systems.contract import SECOND

INTERVAL = SECOND
SPIN_SECONDS = 0.05
MIN_SHARE = 0.1
"""With a tenth of a core, the wait for a recovery still has a second of work in it."""
MAX_STALL = 3 * SECOND
MAX_PRESSURE_PERCENT = 40.0
"""The share of time in which all runnable processes waited for memory, or for a disk."""


class Starvation:
    """Measures while a run waits for a system that doesn't serve. Times are nanoseconds."""

    def __init__(self) -> None:
        self._shares: list[float] = []
        self._pressures: dict[str, float] = {}
        self._measured = -INTERVAL

    def measure(self, now: int) -> None:
        """Take a sample, if one is due."""
        if now < self._measured + INTERVAL:
            return
        self._measured = now
        began, worked = time.monotonic(), time.thread_time()
        while (passed := time.monotonic() - began) < SPIN_SECONDS:
            pass
        self._shares.append((time.thread_time() - worked) / passed)
        for resource in ("memory", "io"):
            self._pressures[resource] = max(self._pressures.get(resource, 0.0), _pressure(resource))

    def reason(self, longest_stall: int = 0) -> str:
        """Return how the machine was starved, or "". `longest_stall` is that of the controller's loop."""
        if longest_stall > MAX_STALL:
            return f"splitbrain itself did not run for {longest_stall / SECOND:.0f} s"
        if self._shares and (share := median(self._shares)) < MIN_SHARE:
            return f"a process got only {share:.0%} of a core"
        for resource, percent in self._pressures.items():
            if percent > MAX_PRESSURE_PERCENT:
                waited_for = "a disk" if resource == "io" else resource
                return f"all processes waited for {waited_for} {percent:.0f}% of the time"
        return ""


def _pressure(resource: str) -> float:
    """Return Linux's pressure stall information for the last ten seconds, or 0 if there is none."""
    with suppress(OSError):
        if found := re.search(r"full avg10=([\d.]+)", Path("/proc/pressure", resource).read_text("ascii")):
            return float(found[1])
    return 0.0

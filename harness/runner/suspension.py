"""Notices that a run on a running system was suspended, as on a sleeping laptop.

Its heartbeat has then stood still, so `splitbrain clean` on another machine may have removed its data. The
system must not be blamed for that loss.
"""

from __future__ import annotations

import time

MAX_SECONDS = 60.0


class Suspension:
    """Measures the time between the turns of a run's loop."""

    def __init__(self) -> None:
        self._last_turn: float | None = None
        # This clock goes on while the machine sleeps. On macOS, the monotonic one does.
        self._clock = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)

    def turn(self) -> str:
        """Note a turn of the loop, and return why the run can't go on, or ""."""
        now = time.clock_gettime(self._clock)
        gap = now - (self._last_turn or now)
        self._last_turn = now
        if gap <= MAX_SECONDS:
            return ""
        return (
            f"splitbrain itself did not run for {gap:.0f} s, as if it had been suspended. Meanwhile, "
            "`splitbrain clean` may have removed the run's data."
        )

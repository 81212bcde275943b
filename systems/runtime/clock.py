"""A node's clocks, which faults may skew, and the true clock that timestamps its notes.

Where clock faults are possible, the agent starts the node with a library that intercepts clock reads and
provides one extra clock.
"""

from __future__ import annotations

import os
import time

from ..contract import Now

TRUE_STEADY = 4242
"""The clock ID under which the library that fakes clocks provides the host's real monotonic clock."""

_SET = "SPLITBRAIN_CLOCK" in os.environ


def read_clock() -> Now:
    """Return the steady and wall time as the node sees them."""
    return Now(time.monotonic_ns(), time.time_ns())


def date(now: Now) -> int:
    """Return the true monotonic time for a fresh reading of the node's clock, which faults may skew."""
    return time.clock_gettime_ns(TRUE_STEADY) if _SET else now.steady


def readings() -> dict[str, int]:
    """Return the node's steady and wall time, and the true time just before and after they were read."""
    before = date(read_clock())
    now = read_clock()
    return {"before": before, "steady": now.steady, "wall": now.wall, "after": date(read_clock())}

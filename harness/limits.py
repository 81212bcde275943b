"""The documented size limits of splitbrain, and the measurement of resident memory.

Each limit is far above real use. It turns a typo or a broken file into an error message instead of a hang
or memory exhaustion. `docs/limits.md` has the same table, and a test compares them. The module is in the
lowest package so that all others can import it.
"""

from __future__ import annotations

import os
import sys
from typing import NamedTuple

MEGABYTE = 1 << 20
_STATM = "/proc/self/statm"


class Limit(NamedTuple):
    """At most `most` of something. A `unit` of "MB" counts bytes, and is shown in megabytes."""

    what: str
    most: int
    unit: str = ""

    def show(self, amount: float) -> str:
        """Return an amount with its unit."""
        scaled = amount / MEGABYTE if self.unit == "MB" else amount
        return f"{scaled:,.0f} {self.unit}".rstrip() if scaled < 1e15 else f"over 10^15 {self.unit}".rstrip()

    def exceeded(self, found: float | None = None) -> str:
        """Return the message for exceeding the limit, with the amount found if it is known."""
        amount = (
            "" if found is None or self.show(found) == self.show(self.most) else f", not {self.show(found)}"
        )
        return f"the limit on {self.what} is {self.show(self.most)}{amount}"


NODES = Limit("nodes in a run", 1_000)
CLIENTS = Limit("clients in a run", 10_000)
DURATION = Limit("the duration of a run", 1_000_000, "s")
OPERATIONS = Limit("operations in a run", 100_000_000)
FAULTS = Limit("faults in a plan", 10_000)
TRIALS = Limit("trials in a plan", 10_000)
TESTS = Limit("tests in a campaign", 10_000)
JOBS = Limit("worker processes", 1_024)

NESTING = Limit("nesting", 100, "levels")
DIGITS = Limit("digits in a number", 4_000)
LINE = Limit("one line or entry of a history", 64 * MEGABYTE, "MB")
UNPACKED = Limit("the unpacked size of a packed history", 4_096 * MEGABYTE, "MB")
DOCUMENT = Limit("the size of a JSON document", 256 * MEGABYTE, "MB")
SETTINGS = Limit("the size of a campaign file or hosts file", MEGABYTE, "MB")


class Bounds(NamedTuple):
    """The numbers that an option takes: from 0, or above it if they have to be `positive`, up to `most`."""

    kind: type[int | float]
    positive: bool
    most: float | None = None
    is_duration: bool = False
    """Whether they are seconds, which may also be written as `5m` or `2h`."""


TIME = Bounds(float, positive=True, most=DURATION.most, is_duration=True)
"""A longer time is a typing error, and would overflow a poll's timeout."""


def resident_megabytes() -> float:
    """Return the resident memory of this process, or its peak where the current value is unavailable."""
    try:
        with open(_STATM, encoding="ascii") as statm:  # noqa: PTH123 - Path costs ten times as much in a hot loop
            return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / MEGABYTE
    except OSError:
        return _peak_megabytes()


def _peak_megabytes() -> float:
    try:
        import resource  # noqa: PLC0415  only Unix has it
    except ImportError:
        return 0.0  # so no limit on memory applies
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak / MEGABYTE if sys.platform == "darwin" else peak / 1024

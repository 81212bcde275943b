"""The documented size limits of splitbrain, and the measurement of memory.

Each limit is far above real use. It turns a typo or a broken file into an error message instead of a hang
or memory exhaustion. The module is in the lowest package so that all others can import it.
"""

from __future__ import annotations

import math
import os
import sys
import time
from contextlib import suppress
from functools import lru_cache
from typing import NamedTuple

from .cgroups import fields_of, memory_limits, text_of

MEGABYTE = 1 << 20
_STATM = "/proc/self/statm"
MEMORY_SHARE = 0.75
"""The share of the memory within its reach that a check takes by default. The rest is for its last step, for
writing the verdict, and for other processes."""
_READINGS_PER_SECOND = 10


class Limit(NamedTuple):
    """An upper limit on a size or a count. `what` names the quantity, and `most` is its largest value.

    If `unit` is "MB", amounts are given in bytes and shown in megabytes.
    """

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
"""The nodes of all roles count together. 1,000 work in simulation, and 50 on real processes.

More real nodes are refused only if this machine lacks the open files for them, or beyond the 253 addresses of
`--on netns`.
"""
CLIENTS = Limit("clients in a run", 10_000)
REAL_CLIENTS = Limit("clients in a run on real processes", 1_000)
"""Real clients are limited because each has its own connections, and with an adapter also a thread."""
DURATION = Limit("the duration of a run", 1_000_000, "s")
"""This holds for every option that takes seconds, and for the times in a plan."""
OPERATIONS = Limit("operations in a run", 100_000_000)
"""This is the duration times `--rate`, where a rate counts as at most 100,000 a second."""
FAULTS = Limit("faults in a plan", 50_000)
"""A random plan has up to 80 faults a minute, so every system can be run for ten hours."""
TRIALS = Limit("trials in a plan", 10_000)
TESTS = Limit("tests in a campaign", 10_000)
"""Each combination of the values in `[[tests]]` is a test."""
JOBS = Limit("worker processes", 1_024)

NESTING = Limit("nesting", 100, "levels")
"""This holds for an entry of a history, a plan and a campaign file."""
DIGITS = Limit("digits in a number", 4_000)
FIELDS = Limit("different fields in a log", 1_000)
"""An object whose members have over 100 different names counts as one field, and is read as one value."""
LINE = Limit("one line or entry of a history", 64 * MEGABYTE, "MB")
"""A JSON array or an EDN vector on one line may be longer."""
UNPACKED = Limit("the unpacked size of a packed history", 4_096 * MEGABYTE, "MB")
"""The size is estimated from the first 16 MB. A plain file has no limit, so unpack a larger one yourself."""
DOCUMENT = Limit("the size of a JSON document", 256 * MEGABYTE, "MB")
"""This holds for plans, replay files and `run.json`. A replay file covers at most 3,600 simulated seconds."""
SETTINGS = Limit("the size of a campaign file or hosts file", MEGABYTE, "MB")


class Bounds(NamedTuple):
    """The range of numbers that an option accepts.

    The range starts at 0, which is excluded if `positive` is true. It ends at `most`, unless that is None.
    """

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
        import resource
    except ImportError:
        return 0.0  # so no limit on memory applies
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak / MEGABYTE if sys.platform == "darwin" else peak / 1024


def default_memory_limit() -> float:
    """Return the megabytes that this process may hold if the user has set no limit.

    The limit falls when other processes grow, so several checks at once don't each count on the same memory.
    """
    return _memory_limit_at(int(time.monotonic() * _READINGS_PER_SECOND))


@lru_cache(maxsize=1)
def _memory_limit_at(_moment: int) -> float:
    limit = MEMORY_SHARE * (resident_megabytes() + available_megabytes())
    return limit if limit == math.inf else round(limit)


def available_megabytes(root: str = "") -> float:
    """Return how much more memory this process can get, or infinity if that is not known.

    That is the least of what the machine has available, what each cgroup above the process has left, and what
    `ulimit -v` leaves. `root` is the folder that has `proc` and `sys`.
    """
    amounts = [math.inf, *(memory.left for memory in memory_limits(root))]
    with suppress(OSError, ValueError, KeyError):
        amounts.append(int(fields_of(f"{root}/proc/meminfo")["MemAvailable:"]) * 1024)
    with suppress(OSError, ValueError, IndexError):  # the ValueError is that of "unlimited"
        most = text_of(f"{root}/proc/self/limits").partition("Max address space")[2].split()[0]
        amounts.append(int(most) - int(text_of(root + _STATM).split()[0]) * os.sysconf("SC_PAGE_SIZE"))
    return max(0, min(amounts)) / MEGABYTE

"""How much a search on real processes may do, and which run still fits into its time."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from math import inf
from statistics import median
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...judging.rules.thresholds import real_liveness_timeout

if TYPE_CHECKING:
    from splitbrain.systems.system import System

START_SECONDS = 3.0
"""Approximate overhead of a run beyond its plan."""
OVERTIME_FACTOR = 1.1
"""Runs that go on after this many times the search's time are cut off. They then need a moment to end."""
DEFAULT_OVERTIME = 150.0
"""A search takes up to this much longer rather than leave an outage open."""
OVERHEADS_KEPT = 100


@dataclass(frozen=True)
class Budget:
    """When a search ends, and how many clusters it runs at once. None is no limit; for `jobs`, by load."""

    seconds: float | None = None
    runs: int | None = None
    jobs: int | None = None
    overtime: float = 0.0
    """Further seconds that the search may take because it follows up outages."""
    cases: int | None = None
    """A limit like `runs`, towards which follow-ups don't count."""
    cuts_off: bool = True
    """Whether a run is ended when the time is over. A follow-up is always finished."""

    def end_of_new_cases(self, spent_on_follow_ups: float) -> float:
        """Return the seconds into the search by which they should end. Some overtime goes to them."""
        return inf if self.seconds is None else self.seconds + min(spent_on_follow_ups, self.overtime / 2)

    def warning(self, system: type[System]) -> str:
        """Say that the search may take longer than its time, if one run can. That run is then finished."""
        patience = real_liveness_timeout(system.recovery) / SECOND
        startup = getattr(system, "startup", START_SECONDS)
        if self.seconds is None or self.seconds >= startup + system.recovery + patience:
            return ""
        return (
            f"--time-limit {self.seconds:g} may be exceeded, because the search always finishes its first "
            f"run. In a run, {system.name} may take {startup:g} s to start, and {patience:g} s to recover "
            "from a fault."
        )


class Overhead:
    """The `seconds` that a run takes beyond its faults: a guess at first, and then as measured."""

    def __init__(self, system: type[System], *, is_dense: bool) -> None:
        self.seconds = START_SECONDS + min(system.recovery, START_SECONDS)
        self._least = 0.0 if is_dense else self.seconds  # a dense case doesn't wait for the recovery
        self._measured: deque[float] = deque(maxlen=OVERHEADS_KEPT)

    def add(self, seconds: float) -> None:
        """Take the overhead of a run that has ended."""
        self._measured.append(seconds)
        self.seconds = max(self._least, median(self._measured))

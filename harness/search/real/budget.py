"""The limits of a search on real processes, such as its time, and an estimate of each run's overhead."""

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
"""Runs that are still going at this multiple of the search's time limit are interrupted.

They then need a moment to end.
"""
DEFAULT_OVERTIME = 150.0
"""The seconds by which a search may exceed its time limit in order to prove or clear an outage."""
OVERHEADS_KEPT = 100


@dataclass(frozen=True)
class Budget:
    """When a search ends, and how many clusters it runs at once.

    None means no limit. For `jobs`, it means as many as the machine's load allows.
    """

    seconds: float | None = None
    runs: int | None = None
    jobs: int | None = None
    overtime: float = 0.0
    """Further seconds that the search may take to repeat runs with unproved outages."""
    cases: int | None = None
    """A limit on the number of runs. Unlike `runs`, it doesn't count repeats of unproved outages."""
    cuts_off: bool = True
    """Whether a run is ended when the time is over. A follow-up is always finished."""
    last_start: float = inf
    """No run of any kind begins after so many seconds."""
    enough: float = inf
    """The time limit for new runs once those so far make a pass."""
    most: int | None = None
    """A limit on the clusters at a time. Below it, the machine's load still decides."""

    @property
    def end(self) -> float:
        """The seconds after which the command's time is up. A campaign's goes on after this search's."""
        return self.last_start if self.last_start < inf else self.seconds or inf

    def end_of_new_cases(self, spent_on_follow_ups: float) -> float:
        """Return the time, in seconds from the start of the search, by which runs of new cases should end.

        That is the time limit plus the seconds that were spent on follow-ups, but at most half of `overtime`
        is added.
        """
        return inf if self.seconds is None else self.seconds + min(spent_on_follow_ups, self.overtime / 2)

    def warning(self, system: type[System]) -> str:
        """Return a warning if a single run may take longer than the search's time limit, or else ""."""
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
    """An estimate of how many `seconds` a real run takes in addition to its faults, such as to start up.

    It is a guess at first, and then follows the median of the latest runs.
    """

    def __init__(self, system: type[System], *, is_of_simulator: bool) -> None:
        self.seconds = START_SECONDS + min(system.recovery, START_SECONDS)
        self._least = 0.0 if is_of_simulator else self.seconds  # a simulator's case awaits no recovery
        self._measured: deque[float] = deque(maxlen=OVERHEADS_KEPT)

    def add(self, seconds: float) -> None:
        """Record the overhead of a run that has ended, and update the estimate."""
        self._measured.append(seconds)
        self.seconds = max(self._least, median(self._measured))

"""Which lines failing runs execute more than passing ones do (spectrum-based fault localisation).

Besides "the line ran", it counts "it ran in at least N steps" and "the function returned True, False or None
here", since in a distributed system most lines run in every run.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from .executed import LINE, HandledEvent, Visit

if TYPE_CHECKING:
    from collections.abc import Sequence
    from types import CodeType


STEP_THRESHOLDS = (1, 2, 3, 4, 6, 8, 16)
"""The thresholds N for "ran in at least N steps"."""


class Contrast(NamedTuple):
    """A line of code, and how many failing and passing runs executed it in at least `times` steps.

    If `result` is set, only executions that returned it are counted.
    """

    line: int
    result: str
    times: int
    failing: int
    passing: int
    excess: float
    """The share of the failing runs less that of the passing ones."""


class Spectrum:
    """Counts how many failing and passing runs execute each line that one failing run has executed."""

    def __init__(self, failure: Sequence[HandledEvent]) -> None:
        self._observed = _observations(failure)
        self._failing = Counter(self._observed)
        self._passing = Counter[tuple["Visit", int]]()
        self.failing = 1
        self.passing = 0

    def add(self, steps: Sequence[HandledEvent], *, failed: bool) -> None:
        """Count one more run."""
        (self._failing if failed else self._passing).update(_observations(steps))
        self.failing += failed
        self.passing += not failed

    def contrasts(self) -> dict[CodeType, Contrast]:
        """Return the most suspicious line of each function. Ties go to the line that ran first.

        A line that passing runs execute as often as failing ones is left out.
        """
        best: dict[CodeType, Contrast] = {}
        if self.passing:
            for visit, times in self._observed:
                failing = self._failing[visit, times]
                passing = self._passing[visit, times]
                excess = failing / self.failing - passing / self.passing
                if excess > (best[visit.code].excess if visit.code in best else 0):
                    best[visit.code] = Contrast(visit.line, visit.result, times, failing, passing, excess)
        return best


def _observations(steps: Sequence[HandledEvent]) -> list[tuple[Visit, int]]:
    """Return what a run executed, as pairs of a line or return value and a number of steps that had it.

    A line has a pair for each of `STEP_THRESHOLDS` that it reached. The order is that of first execution.
    """
    visits: Counter[Visit] = Counter()
    for path, taken in Counter(step.path for step in steps).items():
        visits.update({visit: taken for visit in path if visit.kind == LINE or visit.result})
    return [(visit, times) for visit, count in visits.items() for times in STEP_THRESHOLDS if times <= count]

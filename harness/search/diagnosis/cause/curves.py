"""Measures how the chance of a run's failure grows from step to step, and finds its lasting rises.

The chance at a step is the share of reruns that fail if they follow the run up to that step and are random
after it. It may fall again: a client that asks while a leader is cut off is at risk only until it is
answered. Only a lasting rise decides the run. So the measured shares are fitted by the nearest non-decreasing
curve (isotonic regression), which also smooths sampling noise, and its largest steps are reported.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

COARSE_INTERVALS = 16
"""Number of intervals into which a run is first divided."""
FUTURES_PER_BATCH = 4
"""How many reruns are made from one step at a time."""
MAX_FUTURES_PER_STEP = 4 * FUTURES_PER_BATCH
"""The most reruns from one step. That measures the share of failures to within about a fifth."""
MIN_RISE = 0.1
"""A smaller rise in the share of failing reruns is taken for noise."""


class Share(NamedTuple):
    """How many reruns followed a failing run up to `step` and then were random, and how many failed."""

    step: int
    failed: int
    tried: int

    @property
    def value(self) -> float:
        """The fraction of these reruns that failed."""
        return self.failed / self.tried


class Rise(NamedTuple):
    """Two steps of a failing run between which the chance of the failure rose, and stayed higher."""

    before: int
    after: int
    by: float


@dataclass
class Curve:
    """The chance that a run fails if it is repeated up to a step and is random after that, for each step.

    The steps go from 0 to `last`. The curve also chooses at which step to measure next.
    """

    last: int
    _failed: dict[int, int] = field(default_factory=dict)
    _tried: dict[int, int] = field(default_factory=dict)
    _asked: dict[int, int] = field(default_factory=dict)

    def add(self, step: int, *, fails: bool) -> None:
        """Record whether a rerun that was random after `step` failed."""
        self._tried[step] = self._tried.get(step, 0) + 1
        self._failed[step] = self._failed.get(step, 0) + fails

    def shares(self) -> list[Share]:
        """Return the counts of failed and tried reruns at each measured step, in the order of the steps."""
        return [Share(step, self._failed[step], self._tried[step]) for step in sorted(self._tried)]

    def rises(self) -> list[Rise]:
        """Return where the chance of the failure rises and stays higher, the largest rise first."""
        shares = self.shares()
        fitted = zip(shares, never_falling(shares), strict=True)
        found = [
            Rise(one.step, other.step, high - low)
            for (one, low), (other, high) in pairwise(fitted)
            if high - low >= MIN_RISE
        ]
        return sorted(found, key=lambda rise: (-rise.by, rise.before))

    def ask(self, rises: int) -> int | None:
        """Return the step from which to try the next batch of random reruns, or None if no more are needed.

        It samples the whole run coarsely. Then it narrows down where the chance of the failure rises most,
        for the `rises` largest rises: first at their middles, and then at their ends again.
        """
        for part in range(COARSE_INTERVALS + 1):
            step = round(part * self.last / COARSE_INTERVALS)
            if step not in self._asked:
                return self._note(step)
        for rise in self.rises()[:rises]:
            middle = (rise.before + rise.after) // 2
            if middle not in self._asked:
                return self._note(middle)
            for step in (rise.before, rise.after):
                if self._asked[step] < MAX_FUTURES_PER_STEP:
                    return self._note(step)
        return None

    def _note(self, step: int) -> int:
        self._asked[step] = self._asked.get(step, 0) + FUTURES_PER_BATCH
        return step


def never_falling(shares: Sequence[Share]) -> list[float]:
    """Fit a curve that never falls to the measured chances of failure, by pooling adjacent violators."""
    pools: list[tuple[int, int, int]] = []
    for share in shares:
        failed = share.failed
        tried = share.tried
        steps = 1
        while pools and pools[-1][0] * tried >= failed * pools[-1][1]:
            before = pools.pop()
            failed = failed + before[0]
            tried = tried + before[1]
            steps = steps + before[2]
        pools.append((failed, tried, steps))
    return [failed / tried for failed, tried, steps in pools for _ in range(steps)]

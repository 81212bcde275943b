"""The share of a run's futures that fail, by branching step, and the lasting rises of that curve.

A share may fall again: a client that asks while a leader is cut off is at risk only until it is answered.
Only a lasting rise decides the run. So the measured shares are fitted by the nearest non-decreasing curve
(isotonic regression), which also smooths sampling noise, and its largest steps are reported.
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
"""Futures from a step at a time."""
MAX_FUTURES_PER_STEP = 4 * FUTURES_PER_BATCH
"""Maximum futures from one step, which gives the share to within about a fifth."""
MIN_RISE = 0.1
"""A smaller rise is noise."""


class Share(NamedTuple):
    """How many futures were tried that differ after a step, and how many of them failed."""

    step: int
    failed: int
    tried: int

    @property
    def value(self) -> float:
        """The share."""
        return self.failed / self.tried


class Rise(NamedTuple):
    """A lasting rise of the share between two steps."""

    before: int
    after: int
    by: float


@dataclass
class Curve:
    """The shares measured so far, at steps from 0 to `last`; and where to measure next."""

    last: int
    _failed: dict[int, int] = field(default_factory=dict)
    _tried: dict[int, int] = field(default_factory=dict)
    _asked: dict[int, int] = field(default_factory=dict)

    def add(self, step: int, *, fails: bool) -> None:
        """Record the result of a future."""
        self._tried[step] = self._tried.get(step, 0) + 1
        self._failed[step] = self._failed.get(step, 0) + fails

    def shares(self) -> list[Share]:
        """Return what was measured, in the order of the steps."""
        return [Share(step, self._failed[step], self._tried[step]) for step in sorted(self._tried)]

    def rises(self) -> list[Rise]:
        """Return the rises that last, the largest first."""
        shares = self.shares()
        fitted = zip(shares, never_falling(shares), strict=True)
        found = [
            Rise(one.step, other.step, high - low)
            for (one, low), (other, high) in pairwise(fitted)
            if high - low >= MIN_RISE
        ]
        return sorted(found, key=lambda rise: (-rise.by, rise.before))

    def ask(self, rises: int) -> int | None:
        """Return the step to try another batch of futures from, or None once `rises` rises are located.

        It samples the whole run coarsely, then the middles of the largest rises, then their ends again.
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
    """Return the curve nearest to these shares that never falls, by pooling neighbours that violate it."""
    pools: list[tuple[int, int, int]] = []
    for each in shares:
        failed = each.failed
        tried = each.tried
        steps = 1
        while pools and pools[-1][0] * tried >= failed * pools[-1][1]:
            before = pools.pop()
            failed = failed + before[0]
            tried = tried + before[1]
            steps = steps + before[2]
        pools.append((failed, tried, steps))
    return [failed / tried for failed, tried, steps in pools for _ in range(steps)]

"""Decides whether enough replays of a real run have passed to conclude that its bug is gone.

A real run repeats its faults but not its timing, so a bug shows only in some of its replays. That the code
has changed says nothing, since in an active repository it always has. The only evidence is a series of passes
that is too long for the rate at which earlier replays showed the bug. If none has shown it, there is no rate,
and no number of passes is enough.

If nothing has changed, the failures are equally likely to be any of the replays. So after `k` failures in `n`
replays, the chance that the next `r` all pass is C(n, k) / C(n + r, k), whatever the true rate is. The bug is
gone when that is at most `CHANCE_OF_ERROR / (k * (k + 1))`. These shares add up to `CHANCE_OF_ERROR`, which
therefore holds for any number of nights. For example, it takes 10 passes after 5 failures in 5 replays, and
over 1,000 after one failure in 20.

That assumes that the nights are alike, but on one night an idle machine may make a race rare. So the passes
must also come from `CLEAN_NIGHTS` nights. Each campaign, and each `splitbrain findings replay`, is a night. A
new machine that makes a race rarer for good still looks like a fix.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .nights import Night

CHANCE_OF_ERROR = 0.01
"""An upper bound on the chance that a bug which is never fixed is ever reported as gone."""
CLEAN_NIGHTS = 3
"""A bug is gone only if all its replays have passed on so many nights in a row."""


class ReplayRate(NamedTuple):
    """Counts of the replays of a finding.

    Of the first `replays` replays, `shown` showed the bug. After them, `passes` more have passed in a row,
    on so many `nights`.
    """

    shown: int = 0
    replays: int = 0
    passes: int = 0
    nights: int = 0

    def after(self, *, shown: int, passed: int, has_failed: bool = False) -> ReplayRate:
        """Return these counts after one more night, on which `shown` replays failed and `passed` passed.

        The count of passes in a row starts again if a replay showed the bug, or another run did
        (`has_failed`).
        """
        if shown or has_failed:
            return ReplayRate(self.shown + shown, self.replays + self.passes + shown + passed)
        return self._replace(passes=self.passes + passed, nights=self.nights + bool(passed))

    def nights_lacking(self) -> int:
        """Return on how many more nights all replays must pass before the bug counts as gone."""
        return max(0, CLEAN_NIGHTS - self.nights)

    def passes_lacking(self) -> int | None:
        """Return how many more replays must pass in a row before the bug counts as gone.

        Returns None if no replay has ever shown the bug, since passes then prove nothing.
        """
        if not self.shown:
            return None
        allowed = CHANCE_OF_ERROR / (self.shown * (self.shown + 1))
        chance = 1.0
        for replays in count(self.replays + 1):
            chance *= (replays - self.shown) / replays
            if chance <= allowed:
                break
        return max(0, replays - self.replays - self.passes)


def rate_of(
    nights: Iterable[Night], plan: str, last_failure: str = "", shrunk: ReplayRate | None = None
) -> ReplayRate:
    """Return how often the replays of one stored run have shown a finding, and how many passed since.

    `plan` identifies that run. Only the `nights` after the finding was last recorded as gone are counted.
    Passes from before the time `last_failure` don't count as passes in a row. Earlier releases recorded no
    `plan`, so their replays are not counted. `shrunk` is the rate that `shrink` has measured for that run.
    """
    rate = shrunk or ReplayRate()
    for night in nights:
        if night.change == "gone":
            rate = ReplayRate()
        elif night.plan == plan:
            has_failed = night.is_failing or night.started < last_failure
            rate = rate.after(shown=night.shown, passed=night.passed, has_failed=has_failed)
        elif night.is_failing:
            rate = rate.after(shown=0, passed=0, has_failed=True)
    return rate

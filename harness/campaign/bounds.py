"""Sequential statistical tests of performance bounds, with a stated rate of false alarms.

One slow run proves little on a shared machine, and retrying until a run is fast proves nothing. So each run
bets against the hypothesis that the bound is kept. If the hypothesis holds the bets are fair, so the stake
grows by more than 1 / a in at most a share `a` of campaigns, however often it is inspected and whenever the
campaign ends (Ville 1939; Shafer 2021, "Testing by betting"). That multiple is the evidence.

For a fixed limit (`p99<=50ms`), the hypothesis is that at most one run in ten misses it. The stake is spread
evenly over all higher shares of misses.

For a share of the baseline (`throughput>=90%`), the hypothesis is that these runs are no worse than the
baseline scaled by that share. If so, the rank of each new run among all earlier ones, baseline included, is
uniformly random (Vovk, Gammerman & Shafer 2005), and the bets are on bad ranks. Runs that beat the baseline
only reduce the evidence. The only assumption about the distribution is that the runs that are compared are
exchangeable, so a machine that has become slower since the baseline looks like a regression.
"""

from __future__ import annotations

import re
from bisect import bisect_left, bisect_right, insort
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from ..errors import UsageError
from ..judging.measurements import parse_requirements

if TYPE_CHECKING:
    from collections.abc import Sequence
    from random import Random

SHARE = re.compile(r"^\s*([\w-]+)\s*(>=|<=)\s*(\d+(?:\.\d+)?)\s*%\s*$")
ALLOWED_MISS_SHARE = 0.1
"""A performance limit still counts as kept if at most this share of the runs misses it."""
GRID_POINTS = 50
"""The test of a limit bets on this many possible miss rates, spaced evenly above the allowed rate."""
MARKS = (0.0, 0.25, 0.5)
"""The quantiles of the baseline that a new run is compared with: its worst run, lower quartile and median.

For each, `evidence_of_change` bets that the new run is worse.
"""
SHARES_AT_RISK = (0.25, 0.5, 0.75, 0.95)
"""The shares of their stakes that the bets of `evidence_of_change` risk on each run.

With the highest, ten runs are enough to show a large loss of performance.
"""


class Bound(NamedTuple):
    """A performance bound of a campaign: a limit in the measurement's unit, or a share of the baseline."""

    text: str
    measurement: str
    """The key of the bounded value among the measurements of a run."""
    at_least: bool
    limit: float
    relative: bool


def read_bound(text: str) -> Bound:
    """Parse a performance bound, such as "p99<=50ms", or "throughput>=90%" of the baseline.

    Raises:
        UsageError: the text is not a valid bound.
    """
    if found := SHARE.match(text):
        name, comparison, share = found.groups()
        parse_requirements(f"{name}{comparison}1")  # validates the name of the measurement
        at_least = comparison == ">="
        limit = float(share) / 100
        if not limit:
            raise UsageError(f"The bound {text.strip()!r} is 0% of the baseline; give a larger percentage.")
        return Bound(text.strip(), name.replace("-", "_"), at_least, limit, relative=True)
    (asked,) = parse_requirements(text)
    name = asked.measurement.replace("-", "_")
    at_least = asked.comparison.startswith(">")
    return Bound(asked.text, name, at_least, asked.bound, relative=False)


def misses(bound: Bound, measured: Sequence[float | None]) -> list[bool]:
    """Return whether each run missed a limit. A missing measurement counts as a miss."""
    return [
        value is None or (value < bound.limit if bound.at_least else value > bound.limit)
        for value in measured
    ]


def evidence_of_misses(missed: Sequence[bool]) -> float:
    """Return how strong the statistical evidence is that more than one run in ten misses a limit.

    `missed` says for each run whether it missed the limit. This is a sequential test by betting: a stake of 1
    is bet on a miss in each run, and the result is the highest value that the stake reaches. If the limit is
    really kept, a result of 100 has a probability of at most 1%.
    """
    shares = [
        ALLOWED_MISS_SHARE + (1 - ALLOWED_MISS_SHARE) * (step + 0.5) / GRID_POINTS
        for step in range(GRID_POINTS)
    ]
    stakes = [1.0 / GRID_POINTS] * GRID_POINTS
    most = 1.0
    for miss in missed:
        stakes = [
            stake * (share / ALLOWED_MISS_SHARE if miss else (1 - share) / (1 - ALLOWED_MISS_SHARE))
            for stake, share in zip(stakes, shares, strict=True)
        ]
        most = max(most, sum(stakes))
    return most


def evidence_of_change(
    bound: Bound, baseline: Sequence[float], measured: Sequence[float | None], random: Random
) -> float:
    """Return how strong the statistical evidence is that `measured` is worse than the baseline allows.

    This is a sequential test by betting: a stake of 1 is bet on each run being worse than the earlier ones,
    and the result is the highest value that the stake reaches. If nothing got worse, a result of 100 has a
    probability of at most 1%. `random` breaks ties, since equal measurements would otherwise count as
    evidence.
    """
    worse = 1.0 if bound.at_least else -1.0
    earlier = sorted(worse * earlier_value * bound.limit for earlier_value in baseline)
    marks = [earlier[int(share * len(earlier))] for share in MARKS]
    bets = list(product(marks, SHARES_AT_RISK))
    stakes = [1.0 / len(bets)] * len(bets)
    most = 1.0
    for value in measured:
        new = float("-inf") if value is None else worse * value
        rank = random.randint(bisect_left(earlier, new), bisect_right(earlier, new))  # 0 is worse than all
        for number, (mark, at_risk) in enumerate(bets):
            winning_ranks = bisect_left(earlier, mark) + 1
            fair_odds = (len(earlier) + 1) / winning_ranks
            stakes[number] *= 1 - at_risk + at_risk * fair_odds * (rank < winning_ranks)
        most = max(most, sum(stakes))
        insort(earlier, new)
    return most

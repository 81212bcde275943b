"""The Bayesian model of bisection: the probability that each commit introduced a failure.

A failing run proves that its revision contains the culprit. A passing run is only evidence, whose strength
depends on the failure rate. That rate is unknown, so it is learnt from the same runs: all revisions with the
bug are assumed to share one rate, with a Beta prior. For each commit this gives

    P(observations | this commit is the culprit) = B(failed + 1/2, passed + 1/2)

where `passed` counts the runs of revisions that contain the commit, or 0 if a revision without it failed.
The history need not be linear, since only containment matters.
"""

from __future__ import annotations

from math import exp, lgamma, log
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

OLDER_BUG_PRIOR = 0.02
"""Prior probability that the good revision has the failure too."""
JEFFREYS_PRIOR = 0.5
"""Jeffreys' prior of a rate."""
OLDER_PASS_WEIGHT = 0.5
"""Weight of a passing run outside the bad revision, since the failure may be rarer in older code."""
MIN_INFORMATION = 0.001
"""Runs that tell less, in nats, can only clear commits that are already too unlikely to be reported."""


class Commit(NamedTuple):
    """A commit and its parents."""

    id: str
    parents: tuple[str, ...]


class Suspects:
    """The commits between a good and a bad revision, with the probability that each introduced the bug.

    A commit is identified by its index, called its place. Index 0 is the good revision, which represents all
    older commits.
    """

    def __init__(self, good: str, commits: Sequence[Commit]) -> None:
        """Set up the model for `commits`, which are those since `good`, listed with parents first."""
        self.ids = (good, *(commit.id for commit in commits))
        places = {commit_id: place for place, commit_id in enumerate(self.ids)}
        self._contains = [1]
        """By revision, the commits that it contains, as bits."""
        for place, commit in enumerate(commits, start=1):
            self._contains.append(1 | 1 << place)
            for parent in commit.parents:
                self._contains[place] |= self._contains[places.get(parent, 0)]
        self._prior = [OLDER_BUG_PRIOR, *((1 - OLDER_BUG_PRIOR) / len(commits) for _ in commits)]
        self._possible = (1 << len(self.ids)) - 1
        self._passed = [0.0] * len(self.ids)
        """By commit: the runs that passed of revisions that contain it."""
        self._failed = 0
        self.before = (0, *(places.get(commit.parents[0], 0) if commit.parents else 0 for commit in commits))
        """The place of the first parent of each."""

    def saw(self, place: int, *, fails: bool, by_chance: bool) -> None:
        """Record a run of a revision. Only randomly drawn runs inform the failure rate."""
        if fails:
            self._possible &= self._contains[place]
            self._failed += by_chance
        elif by_chance:
            for commit in _places(self._contains[place]):
                self._passed[commit] += 1.0 if place == len(self.ids) - 1 else OLDER_PASS_WEIGHT

    @property
    def rate(self) -> float:
        """The estimated failure rate in revisions that have the bug."""
        likely = sum(passed * chance for passed, chance in zip(self._passed, self.chances(), strict=True))
        return (self._failed + JEFFREYS_PRIOR) / (self._failed + likely + 2 * JEFFREYS_PRIOR)

    def chances(self) -> list[float]:
        """Return each commit's probability of being the culprit. They add up to 1.

        All are 0 if the observations are contradictory, which means that the failure was introduced twice.
        """
        logs = {
            place: lgamma(self._passed[place] + JEFFREYS_PRIOR)
            - lgamma(self._failed + self._passed[place] + 2 * JEFFREYS_PRIOR)
            for place in _places(self._possible)
        }
        most = max(logs.values(), default=0.0)
        weights = {place: self._prior[place] * exp(log_chance - most) for place, log_chance in logs.items()}
        total = sum(weights.values()) or 1.0
        return [weights.get(place, 0.0) / total for place in range(len(self.ids))]

    def telling(self, runs: int, without: Collection[int] = ()) -> int | None:
        """Return the revision for which `runs` runs are most informative, or None if none is.

        This maximises the mutual information between the culprit and the event that one of the runs fails.
        """
        shows = 1 - (1 - self.rate) ** runs
        chances = self.chances()
        has = [chances[0]]
        for place, parent in enumerate(self.before[1:], start=1):
            added = _places(self._contains[place] & ~self._contains[parent])
            has.append(min(1.0, has[parent] + sum(chances[commit] for commit in added)))
        gain = [_entropy(shows * chance) - chance * _entropy(shows) for chance in has]
        for place in without:
            gain[place] = 0.0
        best = gain.index(max(gain))
        return best if gain[best] > MIN_INFORMATION else None


def _places(bits: int) -> Iterator[int]:
    while bits:
        lowest = bits & -bits
        yield lowest.bit_length() - 1
        bits ^= lowest


def _entropy(share: float) -> float:
    return -sum(chance * log(chance) for chance in (share, 1 - share) if chance > 0)

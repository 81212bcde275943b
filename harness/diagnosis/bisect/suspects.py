"""Which commit brought a failure, by what runs of some revisions showed: Bayes' rule.

A run that fails is proof: the failure is in that revision, so one of the commits that it contains brought it.
A run that passes is a hint, and how strong a one depends on how often the failure shows where it is. Nobody
knows that rate, so it is learnt from the same runs: all revisions that have the failure are taken to share
it, whatever it is (a Beta prior), which leaves for each commit

    P(what was seen | this one brought it) = B(failed + 1/2, passed + 1/2)

where `passed` counts the runs of revisions that contain the commit; or 0, if one without it failed. Commits
need not lie in a line: what counts is which revision contains which.
"""

from __future__ import annotations

from math import exp, lgamma, log
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

OLDER = 0.02
"""How likely it is beforehand that the good revision has the failure as well, and nobody noticed."""
HALF = 0.5
"""Jeffreys' prior of a rate."""
DOUBT = 0.5
"""What a run that passes counts in another than the bad revision: the failure may be rarer in older code."""


class Commit(NamedTuple):
    """A commit and its parents."""

    id: str
    parents: tuple[str, ...]


class Suspects:
    """The commits between a good revision and a bad one. Revisions go by their place in the list.

    Place 0 is the good revision, which stands for all that is older.
    """

    def __init__(self, good: str, commits: Sequence[Commit]) -> None:
        """Take the commits since `good`, parents first."""
        self.ids = (good, *(each.id for each in commits))
        places = {each: place for place, each in enumerate(self.ids)}
        self._contains = [1]
        """By revision, the commits that it contains, as bits."""
        for place, each in enumerate(commits, start=1):
            self._contains.append(1 | 1 << place)
            for parent in each.parents:
                self._contains[place] |= self._contains[places.get(parent, 0)]
        self._prior = [OLDER, *((1 - OLDER) / len(commits) for _ in commits)]
        self._possible = (1 << len(self.ids)) - 1
        self._passed = [0.0] * len(self.ids)
        """By commit: the runs that passed of revisions that contain it."""
        self._failed = 0
        self.before = (0, *(places.get(each.parents[0], 0) if each.parents else 0 for each in commits))
        """The place of the first parent of each."""

    def saw(self, place: int, *, fails: bool, by_chance: bool) -> None:
        """Take in a run of a revision. Only one that was chosen by chance says something about the rate."""
        if fails:
            self._possible &= self._contains[place]
            self._failed += by_chance
        elif by_chance:
            for commit in _places(self._contains[place]):
                self._passed[commit] += 1.0 if place == len(self.ids) - 1 else DOUBT

    @property
    def rate(self) -> float:
        """How often runs fail where the failure is, as far as is known."""
        likely = sum(passed * chance for passed, chance in zip(self._passed, self.chances(), strict=True))
        return (self._failed + HALF) / (self._failed + likely + 2 * HALF)

    def chances(self) -> list[float]:
        """Return how likely each is to have brought the failure; they add up to 1.

        All are 0 if what was seen contradicts itself: it came more than once.
        """
        logs = {
            place: lgamma(self._passed[place] + HALF) - lgamma(self._failed + self._passed[place] + 2 * HALF)
            for place in _places(self._possible)
        }
        most = max(logs.values(), default=0.0)
        weights = {place: self._prior[place] * exp(each - most) for place, each in logs.items()}
        total = sum(weights.values()) or 1.0
        return [weights.get(place, 0.0) / total for place in range(len(self.ids))]

    def telling(self, runs: int, without: Collection[int] = ()) -> int | None:
        """Return the revision of which so many runs tell most; None if none tells anything.

        That is the information that "one of them fails" has about the commit, in expectation.
        """
        shows = 1 - (1 - self.rate) ** runs
        chances = self.chances()
        has = [chances[0]]
        for place, parent in enumerate(self.before[1:], start=1):
            added = _places(self._contains[place] & ~self._contains[parent])
            has.append(min(1.0, has[parent] + sum(chances[commit] for commit in added)))
        gain = [_entropy(shows * each) - each * _entropy(shows) for each in has]
        for place in without:
            gain[place] = 0.0
        best = gain.index(max(gain))
        return best if gain[best] > 1e-9 else None


def _places(bits: int) -> Iterator[int]:
    while bits:
        lowest = bits & -bits
        yield lowest.bit_length() - 1
        bits ^= lowest


def _entropy(share: float) -> float:
    return -sum(each * log(each) for each in (share, 1 - share) if each > 0)

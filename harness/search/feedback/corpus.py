"""The corpus of a guided search: points that runs have reached, and the choice of one to continue from.

As in AFL, each feature keeps the cheapest way to reach it. As in FairFuzz (Lemieux & Sen, ASE 2018), a point
is chosen by its rarest feature. Each choice lowers the point's weight, so that no point dominates the search.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...runner.spec import RunSpec
    from ..generate.distributions import Draws
    from .features import Sighting

CANDIDATES = 64
"""How many random points one is chosen from. Weighing all would take longer than a run."""

SUFFIX_STEPS = 500
"""Roughly the steps that a run takes after its point. They are added to each point's cost."""


class Point(NamedTuple):
    """A moment in the run of a case, in nanoseconds, when `node` took a step on a message of `sender`."""

    case: RunSpec
    time: int
    node: str
    sender: str


@dataclass(eq=False)
class _Entry:
    point: Point
    steps: int
    features: set[int] = field(default_factory=set)
    """The features that no cheaper point reaches."""
    chosen: int = 0


class Corpus:
    """For each feature, how many runs reached it, and the point that takes the fewest steps to reach."""

    def __init__(self) -> None:
        self._runs: Counter[int] = Counter()
        self._cheapest: dict[int, _Entry] = {}
        self._entries: list[_Entry] = []

    def add(self, case: RunSpec, sightings: Iterable[Sighting]) -> None:
        """Count the features of a run, and keep its points that are new or cheaper."""
        for each in sightings:
            self._runs.update(each.features)
            entry = _Entry(Point(case, each.time, each.node, each.sender), each.steps)
            for feature in each.features:
                former = self._cheapest.get(feature)
                if former is None or entry.steps < former.steps:
                    self._cheapest[feature] = entry
                    entry.features.add(feature)
                    if former is not None:
                        former.features.remove(feature)
            if entry.features:
                self._entries.append(entry)
        self._entries = [each for each in self._entries if each.features]

    def choose(self, draws: Draws) -> Point | None:
        """Return a point to continue from, or None if there is none."""
        if not self._entries:
            return None
        entry = draws.weighted(
            [(each, self._weight(each)) for each in draws.choices(self._entries, k=CANDIDATES)]
        )
        entry.chosen += 1
        return entry.point

    def _weight(self, entry: _Entry) -> float:
        runs = min(self._runs[each] for each in entry.features)
        novelty: float = len(entry.features) ** 0.5 / (runs + entry.chosen) ** 1.5
        return novelty / (entry.steps + SUFFIX_STEPS)

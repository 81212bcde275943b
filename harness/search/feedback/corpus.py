"""The corpus of a guided search: points that runs have reached, and the choice of one to continue from.

As in AFL, each feature keeps the cheapest way to reach it. As in FairFuzz (Lemieux & Sen, ASE 2018), a point
is chosen by its rarest feature. Each choice lowers the point's weight, so that no point dominates the search.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct

from ...spec.run_spec import RunSpec  # noqa: TC001  msgspec reads the annotation
from ...support.typed_json import Count, Positive

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..generate.distributions import Draws
    from .features import Sighting

CANDIDATES = 64
"""How many random points one is chosen from. Weighing all would take longer than a run."""

SUFFIX_STEPS = 500
"""Roughly the steps that a run takes after its point. They are added to each point's cost."""

MAX_FEATURES = 50_000
MAX_TRANSITIONS = 2_000
"""Further ones are ignored. A system whose message types contain IDs would have no end of them."""


class Point(NamedTuple):
    """A moment in the run of a case, in nanoseconds."""

    case: RunSpec
    time: Count


class Observation(NamedTuple):
    """The features and transitions of a run, after the prefix that it shares with another."""

    case: RunSpec
    sightings: Sequence[Sighting]
    transitions: Mapping[int, int]


class Entry(Struct, eq=False):
    """A point, the steps that it takes to get there, and the features that no cheaper point reaches."""

    point: Point
    steps: Count
    features: list[int]
    chosen: Count = 0

    @property
    def cost(self) -> tuple[int, int, int]:
        """Orders entries, whatever the order in which they were added."""
        return self.steps, self.point.time, self.point.case.seed


class Contents(Struct, frozen=True):
    """A corpus as plain data. `reached` counts the runs that had each feature."""

    runs: Count = 0
    transitions: dict[int, Positive] = {}
    reached: dict[int, Positive] = {}
    entries: list[Entry] = []


class Corpus:
    """For each feature, how many runs reached it, and the point that takes the fewest steps to reach."""

    def __init__(self, contents: Contents | None = None) -> None:
        contents = contents or Contents()
        self._runs = contents.runs
        self._transitions, self._reached = Counter(contents.transitions), Counter(contents.reached)
        self._entries = [each for each in contents.entries if each.features]
        self._cheapest = {feature: each for each in self._entries for feature in each.features}

    def contents(self) -> Contents:
        """Return the corpus, sorted, so that it does not depend on the order of its runs."""
        entries = [
            Entry(each.point, each.steps, sorted(each.features), each.chosen) for each in self._entries
        ]
        entries.sort(key=lambda each: each.features)
        transitions, reached = (dict(sorted(each.items())) for each in (self._transitions, self._reached))
        return Contents(self._runs, transitions, reached, entries)

    def frequencies(self) -> dict[int, float]:
        """Return how often a run makes each transition, on average."""
        return {each: count / max(1, self._runs) for each, count in self._transitions.items()}

    def add(self, run: Observation) -> None:
        """Count the features and transitions of a run, and keep its points that are new or cheaper."""
        self._runs += 1
        for transition, count in run.transitions.items():
            if transition in self._transitions or len(self._transitions) < MAX_TRANSITIONS:
                self._transitions[transition] += count
        emptied = False
        for each in run.sightings:
            entry = Entry(Point(run.case, each.time), each.steps, [])
            for feature in each.features:
                former = self._cheapest.get(feature)
                if former is None and len(self._cheapest) >= MAX_FEATURES:
                    continue
                self._reached[feature] += 1
                if former is None or entry.cost < former.cost:
                    self._cheapest[feature] = entry
                    entry.features.append(feature)
                    if former is not None:
                        former.features.remove(feature)
                        emptied = emptied or not former.features
            if entry.features:
                self._entries.append(entry)
        if emptied:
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

    def _weight(self, entry: Entry) -> float:
        runs = max(1, min(self._reached[each] for each in entry.features))
        novelty: float = len(entry.features) ** 0.5 / (runs + entry.chosen) ** 1.5
        return novelty / (entry.steps + SUFFIX_STEPS)

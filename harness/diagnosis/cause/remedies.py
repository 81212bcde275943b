"""Searches for alterations of the code under which a failure does not happen, and scores them.

About a quarter of all alterations avoid a failure, since it takes a whole chain of events. But a mistake that
survived until now shows only in a rare situation. So the alteration at the mistake seldom has anything to
change in an ordinary run, takes little away from the failing one, and cures other failing runs while the
system goes on working.

The weights were fitted on the seeded bugs (`benchmarks/lines.py`), and rounded. They know nothing of a
function but what it did: not its name, file, class or size.
"""

from __future__ import annotations

from collections import Counter
from math import log
from typing import TYPE_CHECKING, NamedTuple

from .alterations import Way
from .sites import Kind
from .trials import ALWAYS

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from types import CodeType

    from .trials import Subject, Trial

AVOIDS, CURES = 2.8, 2.5
"""For avoiding the failure; for curing all others without harm to ordinary runs."""
LOST, EVERYDAY = -0.8, -0.3
"""Per log of the effects that the failing run loses; of the steps of a calm run that it would change."""
UNUSUAL = 1.1
"""For sparing all steps before one that took a path through the code that no step of a calm run takes."""
SOURCE, DECIDES = 1.4, 0.8
"""For a result, since a wrong value is made before it is used; and more if that is True or False."""
DURABLE = 1.1
"""For writing to the disk or waiting for it, which avoids no failure by chance."""
AGAIN = -0.4
"""In the order of trials, for each earlier one in the same function."""
CONFIRMED = 5
"""Functions whose best remedies are tried on other runs."""
DECISIONS = (Way.TRUE, Way.FALSE)


class Remedy(NamedTuple):
    """An alteration that avoids the failure. It takes effect first in the step `first`."""

    trial: Trial
    first: int
    score: float
    cured: tuple[int, int] | None = None
    """How many other failing runs it cures, and of how many. None: it harms a run, or was not tried."""


class Background(NamedTuple):
    """What is known of a failure before any alteration is tried."""

    suspicion: Mapping[CodeType, float]
    """What else speaks against each function."""
    commonness: Sequence[float]
    """Of the path of each step up to the violation."""
    unusual: Sequence[bool]
    """For each of these steps, whether no step of a calm run takes its path."""
    everyday: Mapping[Trial, Sequence[int]]
    """The steps of a calm run that each alteration would change."""


class Others(NamedTuple):
    """Runs on which a remedy is tried."""

    ordinary: Sequence[Subject]
    failing: Sequence[Subject]


def candidates(possible: Mapping[Trial, Sequence[int]], known: Background) -> list[Remedy]:
    """Return what is worth trying, the most promising first, each with its score so far."""
    found = []
    for trial, steps in possible.items():
        score = known.suspicion.get(trial.code, 0) + _promise(trial)
        score += EVERYDAY * log(1 + len(known.everyday.get(trial, ())))
        found += [
            Remedy(each, first, score + UNUSUAL * (each.steps != ALWAYS and known.unusual[first - 1]))
            for each, first in _timings(trial, steps, known.commonness)
        ]

    def hope(each: Remedy) -> float:
        return each.score + CURES / 2 * (each.trial.steps == ALWAYS)

    earlier = Counter["CodeType"]()
    order = []
    for each in sorted(found, key=lambda each: (hope(each), each.first), reverse=True):
        order.append((hope(each) + AGAIN * earlier[each.trial.code], each))
        earlier[each.trial.code] += 1
    return [each for _, each in sorted(order, key=lambda each: -each[0])]


def attempt(candidate: Remedy, failure: Subject) -> Remedy | None:
    """Return a candidate with its new score if it avoids the failure."""
    seen = failure.altered(candidate.trial)
    if seen is None or seen.kinds:
        return None
    lost = (failure.usual.effects - seen.effects).total()
    return candidate._replace(score=candidate.score + AVOIDS + LOST * log(1 + lost))


def best_of(found: Sequence[Remedy], others: Others, is_late: Callable[[], bool]) -> dict[CodeType, Remedy]:
    """Return the best remedy in each function, after trying the promising ones on other runs."""
    best: dict[CodeType, Remedy] = {}

    def offer(remedy: Remedy) -> None:
        if remedy.trial.code not in best or remedy.score > best[remedy.trial.code].score:
            best[remedy.trial.code] = remedy

    for each in found:
        offer(each)
    for each in sorted(found, key=lambda each: -each.score):
        needed = sorted((other.score for other in best.values()), reverse=True)[CONFIRMED - 1 : CONFIRMED]
        if is_late() or any(each.score + CURES <= score for score in needed):
            break
        if each.trial.steps == ALWAYS and each.score + CURES > best[each.trial.code].score:
            offer(_confirmed(each, others))
    return best


def _confirmed(remedy: Remedy, others: Others) -> Remedy:
    if any(each.is_harmed_by(remedy.trial) for each in others.ordinary):
        return remedy
    cured, tried = sum(each.is_cured_by(remedy.trial) for each in others.failing), len(others.failing)
    return remedy._replace(score=remedy.score + CURES * (cured + 0.5) / (tried + 1), cured=(cured, tried))


def _promise(trial: Trial) -> float:
    way = trial.alteration.way
    if trial.site.kind is Kind.RESULT:
        return SOURCE + DECIDES * (way in DECISIONS)
    return DURABLE * (way in (Way.WAIT, Way.PERSIST))


def _timings(trial: Trial, steps: Sequence[int], commonness: Sequence[float]) -> Iterator[tuple[Trial, int]]:
    """Yield an alteration for all steps, and for the most unusual ones, each with its first step.

    A check that lets too much through can't always refuse, or nothing would work. Refusing once shows it.
    """
    before = [each for each in steps if 0 < each <= len(commonness)]
    if not before:
        return
    yield trial, before[0]
    way, result = trial.alteration.way, trial.site.kind is Kind.RESULT
    if len(steps) == 1 or way is Way.PARAMETER or not (result or way in (*DECISIONS, Way.SKIP)):
        return
    rarest = sorted(before, key=lambda each: (commonness[each - 1], -each))
    many = (4 if result else 2) if way in DECISIONS else 1
    for each in dict.fromkeys([*rarest[:many], before[-1]]):
        yield trial._replace(steps=range(each, each + 1)), each
    if way in DECISIONS and steps[0] < rarest[0] < steps[-1]:
        yield trial._replace(steps=ALWAYS[rarest[0] :]), rarest[0]

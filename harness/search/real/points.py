"""Tracks the crash points that a search has seen, and the maintenance and settings that lead to each.

A run reaches a rare crash point only once or twice, and may have no fault ready at that moment. So a later
run repeats the maintenance and the settings that led there, and its faults prefer the points that were never
hit.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping
    from random import Random

    from ...store.stored_verdict import SeenCrashPoint

MAX_ATTEMPTS = 2
"""How often a search aims at one crash point. Some never recur, such as those of a cluster's first start."""
MAX_PREFERRED = 12


@dataclass
class Point:
    """A crash point, with the maintenance `tasks` and `settings` that all runs which saw it had in common."""

    tasks: frozenset[str]
    settings: dict[str, Any]
    seen: int = 0
    hit: int = 0
    attempts: int = 0


class Aim(NamedTuple):
    """The crash points that a run should hit, and the maintenance and settings that lead to them.

    Each point is a disk call and the call before it.
    """

    points: list[list[str]]
    tasks: frozenset[str]
    settings: Mapping[str, Any]


class Points(dict[tuple[str, str], Point]):
    """The crash points that a search has seen, keyed by the disk call and the call before it."""

    def add(
        self, seen: Iterable[SeenCrashPoint], tasks: Collection[str], settings: Mapping[str, Any]
    ) -> None:
        """Count the crash points that a run saw and hit, as its verdict lists them."""
        for found in seen:
            key = found.effect, found.follows
            point = self.setdefault(key, Point(frozenset(tasks), dict(settings)))
            point.tasks &= frozenset(tasks)
            point.settings = {
                name: value for name, value in point.settings.items() if settings.get(name) == value
            }
            point.seen += found.seen
            point.hit += found.hit

    def aim(self, random: Random) -> Aim | None:
        """Choose a crash point that was never hit, and others that the same maintenance leads to.

        Rare points are favoured. Returns None if no point is left to try.
        """
        untried = {
            key: point for key, point in self.items() if not point.hit and point.attempts < MAX_ATTEMPTS
        }
        if not untried:
            return None
        weights = [(3 if point.tasks else 1) / point.seen**0.5 for point in untried.values()]
        chosen = random.choices(list(untried.values()), weights)[0]
        on_the_way = [key for key, point in untried.items() if point.tasks <= chosen.tasks]
        on_the_way.sort(key=lambda key: (self[key] is not chosen, -len(self[key].tasks), self[key].seen))
        for key in on_the_way[:MAX_PREFERRED]:
            self[key].attempts += 1
        return Aim([list(key) for key in on_the_way[:MAX_PREFERRED]], chosen.tasks, chosen.settings)

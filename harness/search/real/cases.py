"""A case of a search on real processes: a cluster, a load and a few episodes of faults.

An episode is one main fault and the faults that overlap it. A plan is a row of episodes, each of which
begins when clients are served again:

    main         AAAAAAAAAAAA              DDDD
    second              BBBBBBBBB
    maintenance   mmmmmmmmmmmmmmmm         mmmmm

Each fault has some time to itself, in which it can be seen to take effect.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from msgspec import structs

from ...faults.crash_points import as_series
from ...faults.plan import Plan, PlannedFault
from ...faults.random_plan import PACED_GAP, QUIET_START_SECONDS, SLACK_GAP
from ...faults.targets import split_aim
from ...runner.pacing import delayed
from ...spec.members import as_typed

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...runner.prepare import RunOptions
    from .space import Space

TAIL_SECONDS = 0.3
HEAVY_RATE_FACTOR, HEAVY_CLIENTS_FACTOR = 10, 3


@dataclass(frozen=True)
class Episode:
    """Faults that overlap, the main one first. Their times count from the start of the episode."""

    faults: tuple[PlannedFault, ...]
    length: str
    """The class of the main fault's length, such as "blink"."""
    is_last: bool = False
    """Whether it ends in a way that no other fault may disturb, such as a node that joins."""
    at_crash_points: bool = False
    """Whether the main fault strikes again and again at calls on the disk, instead of lasting."""
    points: tuple[list[str], ...] = ()
    """The crash points that it prefers."""

    @property
    def names(self) -> list[str]:
        """The kinds of its faults."""
        return list(dict.fromkeys(fault.fault for fault in self.faults))

    @property
    def seconds(self) -> float:
        """The time until its last fault ends."""
        return max(each.planned_end for each in self.faults)


@dataclass(frozen=True)
class Case:
    """The choices of a search for one run. `settings` are the variations that it uses."""

    seed: int
    workload: str
    nodes: str | None
    settings: Mapping[str, Any]
    is_heavy: bool
    episodes: tuple[Episode, ...] = ()

    def options(self, space: Space) -> RunOptions:
        """Return the options of its run, except for the plan."""
        settings = (*space.fixed.settings, *(as_typed({name: each}) for name, each in self.settings.items()))
        options = replace(
            space.fixed, seed=self.seed, workload=self.workload, nodes=self.nodes, settings=settings
        )
        if not self.is_heavy:
            return options
        usual = space.usual[self.workload].spec
        return replace(
            options, rate=HEAVY_RATE_FACTOR * usual.rate, concurrency=HEAVY_CLIENTS_FACTOR * usual.concurrency
        )

    def plan(self, space: Space) -> Plan:
        """Return the fault plan, with the episodes one after another."""
        system = space.usual[self.workload].resolved.system
        if not self.episodes:
            return Plan(self.seed, 2 * system.recovery, 0.0)
        faults: list[PlannedFault] = []
        cluster = space.rooms[self.nodes][0].cluster
        numbers: Counter[str] = Counter()
        start = end = QUIET_START_SECONDS
        for episode in self.episodes:
            for each in episode.faults:
                name = space.faults[each.fault].name
                numbers[name] += 1
                entry = structs.replace(delayed(each, start), id=f"{name}-{numbers[name]}")
                if episode.at_crash_points and each is episode.faults[0]:
                    until = round(entry.instant + each.lasts, 3)
                    entry = as_series(entry, space.faults[each.fault], cluster, until, episode.points)
                faults.append(structs.replace(entry, fault=split_aim(entry.fault)[0]))
            end = start + episode.seconds
            start = end + PACED_GAP
        if system.defaults.get("end_under_faults"):  # later operations could repair what only a retry should
            return Plan(self.seed, round(end, 3), 0.0, tuple(faults), paced=True)
        return Plan(
            self.seed, round(end + TAIL_SECONDS, 3), system.recovery + SLACK_GAP, tuple(faults), paced=True
        )

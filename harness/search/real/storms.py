"""Storms: a few kinds of fault come again and again, without waiting for each other.

    partition    PPPPP    PPPP     PPPPPP
    kill           KK    KKK    K     KKK
    maintenance  mmmmmmmmmmmmmmmmmmmmmmmm

A fault that waits for the previous recovery mostly meets a cluster at rest. In a storm, faults meet
elections, restarts and transfers of snapshots, and a run has several times as many failovers. The run waits
for a recovery only when no fault or maintenance is on.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import structs

from ...faults.kinds.process import Kill, PowerCut, ProcessFault
from ...faults.scenes.scene import Scene
from ..generate.distributions import draws
from .cases import DENSE, RealCase

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...faults.plan import PlannedFault
    from ..generate.distributions import Draws
    from .generate import CaseGenerator
    from .space import RealSpace

SECONDS = 20.0
MAX_RECOVERY_SECONDS = 5.0
"""Only systems that claim to recover within this time get freely overlapping faults (storms).

A slower one would not serve between the faults, so nothing would be tested.
"""
PACE_SECONDS = (1.5, 2.5)
"""The range of seconds for which a fault is on, and then off, when faults overlap freely (a storm).

The times are approximate, and hold if the storm has only one kind of fault. Elections mostly take less.
"""
MAX_KINDS = 3
WIDE_SHARE = 0.25
"""This share of the kills, pauses and the like hits a majority or all nodes."""


def has_storms(space: RealSpace) -> bool:
    """Return whether a search gets cases with freely overlapping faults.

    That needs a cluster that recovers quickly, and faults that can be repeated quickly.
    """
    return space.is_cluster and space.system.recovery <= MAX_RECOVERY_SECONDS and bool(_kinds(space))


def storm_case(generator: CaseGenerator, turn: int, seconds: float) -> RealCase:
    """Return a case of freely overlapping faults that lasts at most `seconds`.

    `turn` counts these cases, and chooses the first kind of fault.
    """
    case = generator.lightened(generator.blank(may_be_heavy=False))
    random = draws(case.seed, "storm")
    kinds = _kinds(generator.space)
    lasts = min(SECONDS, seconds)
    further = [random.choice(kinds) for _ in range(MAX_KINDS - 1) if random.sometimes(0.7)]
    chosen = dict.fromkeys((kinds[turn % len(kinds)], *further))
    pace = random.uniform(*PACE_SECONDS)
    faults = [
        fault
        for name in chosen
        for fault in _stream(generator, case, random, name, lasts, pace=pace, streams=len(chosen))
    ]
    faults += (generator.fault(case, task, 0.0, lasts) for task in generator.some_tasks())
    return replace(case, scenes=(Scene(tuple(sorted(faults, key=lambda fault: fault.instant)), DENSE),))


def _kinds(space: RealSpace) -> list[str]:
    return [
        name
        for name, fault in space.faults.items()
        if fault.makes_outage or (fault.cuts_power and fault.overlaps)
    ]


def _stream(
    generator: CaseGenerator,
    case: RealCase,
    random: Draws,
    name: str,
    end: float,
    *,
    pace: float,
    streams: int,
) -> Iterator[PlannedFault]:
    """Yield repeated faults of one kind. The more kinds (`streams`) a case has, the longer the gaps are."""
    space = generator.space
    may_be_wide = isinstance(space.faults[name], ProcessFault) and name in space.system.tolerated()
    at = random.uniform(0, min(pace * (streams - 1), end / 2))
    while at < end:
        # A short cut or pause is only a delay, but a short kill is a whole restart.
        lasts = pace * random.uniform(0.1 if isinstance(space.faults[name], Kill | PowerCut) else 0.6, 1.2)
        fault = generator.fault(case, name, at, lasts)
        if may_be_wide and random.sometimes(WIDE_SHARE):
            fault = structs.replace(fault, target=random.choice(["majority", "all"]))
        yield fault
        at += lasts + pace * streams * random.uniform(0.2, 0.8)

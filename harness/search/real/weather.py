"""Generates cases with lasting loss, delay or slow disks on all nodes, and short faults on top of that.

Under a partition, the replicas on each side still agree with each other. Under loss on all links, each write
can reach a different subset of the replicas, which exposes bugs such as a read that skips its write-back. No
system has to serve meanwhile, so the short faults don't wait for it to recover.

Otherwise such a case is like any other: it varies the workload and the settings, has maintenance, and goes on
with ordinary faults once the system has recovered. The first such case has failovers instead.
"""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any

from ...faults.kinds.connections import LostReply
from ...faults.plan import PlannedFault
from ...faults.scenes.scene import Scene
from ...faults.scenes.scripts import has_brief_leaders
from ..generate.distributions import draws
from .cases import DENSE, RealCase
from .first_case import seconds_with_recoveries, with_each_kind, with_failovers
from .quick_faults import quick_faults

if TYPE_CHECKING:
    from ..generate.distributions import Draws
    from .generate import CaseGenerator

TURNS = ("lossy", "slow", "lossy", "slow-disk")
"""The order in which cases take the faults that stay on all nodes. Loss finds the most, so it comes twice."""
SECONDS, RECOVERIES = 14.0, 3.0
"""A fault on all nodes lasts for `SECONDS`, or for `RECOVERIES` recovery times if that is longer."""
BEFORE_FAILOVERS_SECONDS = 15.0
"""In the first such case it lasts no longer than this, if brief leaders follow. They must fit a minute."""


def weather_case(generator: CaseGenerator, turn: int, seconds: float) -> RealCase:
    """Return a case of at most `seconds` with lasting loss, delay or slow disks on all nodes.

    `turn` counts these cases, and chooses which of the three it is.
    """
    space = generator.space
    case = generator.blank(may_be_heavy=False)
    random = draws(case.seed, "weather")
    kinds = [name for name in TURNS if name in space.weather]
    name = kinds[turn % len(kinds)]
    tasks = generator.some_tasks()
    lasts = round(min(seconds, max(SECONDS, RECOVERIES * space.system.recovery)), 3)
    has_failovers = turn == 0 and has_brief_leaders(space.planner(Random(0)))
    if has_failovers:
        lasts = min(lasts, BEFORE_FAILOVERS_SECONDS)
    weather = PlannedFault("", name, lasts, 0.0, target="all", parameters=_strength(name, random))
    # Other faults leave few operations to the weather, so it has the first half to itself.
    faults = [weather, *quick_faults(generator, case, random, lasts / 2, lasts)]
    faults += (generator.fault(case, task, lasts / 2, lasts / 2) for task in tasks)
    case = replace(case, scenes=(Scene(tuple(faults), DENSE),))
    if turn == 0:
        case = with_failovers(space, case, seconds)
        # In the first case, this fault comes last and often finds no time.
        retries = space.faults.keys() & {LostReply.name}
        case = with_each_kind(generator, case, seconds, retries, has_contest=False)
    has_time = seconds > max(2 * lasts, seconds_with_recoveries(case.scenes) + lasts / 2)
    return generator.with_scenes(case, tasks, seconds) if has_time and not has_failovers else case


def _strength(name: str, random: Draws) -> dict[str, Any]:
    """Draw a loss rate or a delay that disturbs most protocol rounds, but still lets TCP make progress."""
    if name == "lossy":
        return {"loss": round(random.uniform(0.1, 0.2), 2)}
    delay = round(random.spread(0.01, 0.06), 3)
    return {"delay": delay, "jitter": 3 * delay} if name == "slow" else {"delay": delay}

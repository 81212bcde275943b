"""Cases with lasting loss, delay or slow disks on all nodes, and quick faults meanwhile.

A partition leaves each side in agreement with itself. Under loss on all links, each single write can reach
another subset of the replicas, which is what a read that skips its write-back needs to go wrong. No system
has to serve meanwhile, so the faults don't wait for it to recover.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...faults.base import CONNECTION_FAULTS
from ...faults.plan import PlannedFault
from ..generate.distributions import draws
from .cases import DENSE, Episode, RealCase
from .generate import CaseGenerator

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..generate.distributions import Draws
    from .space import RealSpace

TURNS = ("lossy", "slow", "lossy", "slow-disk")
"""Loss finds the most, so it comes first and twice."""
SECONDS, RECOVERIES = 14.0, 3.0
"""The weather lasts this long, or for so many of the system's recovery times if that is longer."""
SHORTEST_SECONDS = 0.1


def weather_case(space: RealSpace, seed: int, turn: int, seconds: float) -> RealCase:
    """Return a case of at most some seconds. `turn` counts these cases, and chooses the kind of weather."""
    random, kinds = draws(seed, "weather"), [name for name in TURNS if name in space.weather]
    name = kinds[turn % len(kinds)]
    lasts = round(min(seconds, max(SECONDS, RECOVERIES * space.system.recovery)), 3)
    workload = space.workloads[turn // len(kinds) % len(space.workloads)]
    case = RealCase(seed, workload, next(iter(space.rooms)), {}, is_heavy=False)
    weather = PlannedFault("", name, lasts, 0.0, target="all", parameters=_strength(name, random))
    # Other faults leave few operations to the weather, so it has the first half to itself.
    faults = (weather, *_quick_faults(space, case, random, lasts / 2, lasts))
    return replace(case, episodes=(Episode(faults, DENSE),))


def _strength(name: str, random: Draws) -> dict[str, Any]:
    """Draw what disturbs most rounds, but still lets TCP get on."""
    if name == "lossy":
        return {"loss": round(random.uniform(0.1, 0.2), 2)}
    delay = round(random.spread(0.01, 0.06), 3)
    return {"delay": delay, "jitter": 3 * delay} if name == "slow" else {"delay": delay}


def _quick_faults(
    space: RealSpace, case: RealCase, random: Draws, at: float, end: float
) -> Iterator[PlannedFault]:
    generator, recovery = CaseGenerator(space, case.seed), space.system.recovery
    names = [
        name
        for name, fault in space.faults.items()
        if fault.overlaps and fault.needs is None and not (fault.is_maintenance or fault.is_slow_to_begin)
        if name not in space.weather and fault.name not in (*CONNECTION_FAULTS, "upgrade")
    ]
    while names and at + SHORTEST_SECONDS < end:
        name = random.choice(names)
        lasts = min(random.spread(SHORTEST_SECONDS, max(SHORTEST_SECONDS, recovery / 2)), end - at)
        yield generator.fault(case, name, at, lasts, may_be_wild=False)
        # A server that was stopped needs time to start.
        at += lasts + recovery * random.uniform(0.02, 0.2) * (3 if space.faults[name].stops_nodes else 1)

"""Plans a series of short faults that don't wait for a recovery, to accompany one long fault."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...faults.plan import PlannedFault
    from ..generate.distributions import Draws
    from .cases import RealCase
    from .generate import CaseGenerator

SHORTEST_SECONDS = 0.1


def quick_faults(
    generator: CaseGenerator, case: RealCase, random: Draws, at: float, end: float
) -> Iterator[PlannedFault]:
    """Yield short random faults, one after another, from the second `at` until the second `end`."""
    space = generator.space
    recovery = space.system.recovery
    names = [
        name
        for name, fault in space.faults.items()
        if fault.overlaps and fault.needs is None and not (fault.is_maintenance or fault.is_slow_to_begin)
        if name not in space.weather and not (fault.strikes_connections or fault.changes_version)
    ]
    while names and at + SHORTEST_SECONDS < end:
        name = random.choice(names)
        lasts = min(random.spread(SHORTEST_SECONDS, max(SHORTEST_SECONDS, recovery / 2)), end - at)
        yield generator.fault(case, name, at, lasts, may_be_wild=False)
        # A server that was stopped needs time to start.
        at += lasts + recovery * random.uniform(0.02, 0.2) * (3 if space.faults[name].stops_nodes else 1)

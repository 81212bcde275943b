"""Says which of the basic faults of a plan (`faults/scenes/basics.py`) a run still lacks.

Other faults are interchangeable within their kind: one kill with an effect is enough. But a kill of the
broker says nothing about the workers, so no other fault stands in for a basic one.

A basic fault that had no effect is repeated once. If it was in place on a working node and met nothing, as
the cut of a node that sends nothing does, there was nothing to test, and the pass names that role as not
tested.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...faults.plan import second_chance
from .hits import effective_faults, misses

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...faults.occurrence import FaultRecord
    from .facts import Facts

NO_TURN = "the run ended before its turn"


def basics_without_effect(facts: Facts) -> list[str]:
    """Return the ids of the basic faults that were not seen to act on a node at work."""
    effective = effective_faults(facts)
    return [name for name in facts.basics if not _tries_of(name, effective)]


def missed_basics(facts: Facts) -> dict[str, str]:
    """Return a reason, by id, for each basic fault that never came while its node was at work."""
    idle = misses(facts)
    missed = {}
    for name in facts.basics:
        tries = _tries_of(name, facts.faults)
        if not tries:
            missed[name] = NO_TURN
        elif all(fault.began is None or fault.id in idle for fault in tries):
            missed[name] = idle.get(tries[-1].id) or tries[-1].error or "it never began"
    return missed


def _tries_of(name: str, faults: Iterable[FaultRecord]) -> list[FaultRecord]:
    return [fault for fault in faults if (fault.series or fault.id) in (name, second_chance(name))]

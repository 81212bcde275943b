"""Runs that show what a system does when nothing rare happens, to hold a failure against.

A shrunk failure and its neighbours have one or two operations. They pass even with code that no longer elects
a leader, and every line that they run looks equally rare.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.sim.environment import EVEN
from ...simulation.edits import with_incidents, with_overrides

if TYPE_CHECKING:
    from ...runner.spec import RunSpec

OPERATIONS, CLIENTS, SECONDS = 20, 3, 1.0
"""About so many operations, by at least so many clients, in at least so many seconds."""


def busy(case: RunSpec) -> RunSpec:
    """Return a case with the same faults, and fresh operations of its workload in place of its own."""
    duration = max(SECONDS, case.plan.duration)
    return replace(
        case,
        operations=None,
        rate=OPERATIONS / duration,
        concurrency=max(CLIENTS, case.concurrency),
        patience=0.0,
        plan=replace(case.plan, duration=duration, recovery=0.0),
    )


def calm(case: RunSpec) -> RunSpec:
    """Return the busy case without any fault, on a quick network and true clocks."""
    return replace(with_overrides(with_incidents(busy(case), ()), ()), environment=EVEN)

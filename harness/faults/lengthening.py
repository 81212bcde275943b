"""Makes a plan long enough to test a bound on staleness.

A replica can lag for longer than its bound only if something keeps it behind for that long.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

if TYPE_CHECKING:
    from .plan import Plan, PlannedFault

BOUNDS_PER_FAULT = 2.0
"""The longest fault of each kind that holds a replica back lasts at least this many times the bound."""
BOUNDS_PER_RUN = 3.0
HOLDING_BACK = ("partition", "pause")


def outlasting(plan: Plan, bound: float) -> Plan:
    """Return a plan with time added wherever it is too short for a bound of that many seconds."""
    if not bound or plan.trials:
        return plan
    for kind in HOLDING_BACK:
        of_kind = (each for each in plan.faults if each.fault.startswith(kind) and each.at is not None)
        longest = max(of_kind, key=lambda each: each.lasts, default=None)
        if longest is not None and 0 < longest.lasts < BOUNDS_PER_FAULT * bound:
            plan = _with_more_time(plan, longest.planned_end, BOUNDS_PER_FAULT * bound - longest.lasts)
    return replace(plan, duration=max(plan.duration, BOUNDS_PER_RUN * bound))


def _with_more_time(plan: Plan, moment: float, seconds: float) -> Plan:
    """Insert time just before a moment: faults that are on then last longer, and later ones come later."""

    def moved(time: float) -> float:
        return round(time + seconds, 6) if time >= moment else time

    def later(fault: PlannedFault) -> PlannedFault:
        if fault.when is not None:
            until = UNSET if fault.when.until is UNSET else moved(fault.when.until)
            return replace(fault, when=replace(fault.when, after=moved(fault.when.after), until=until))
        at = moved(fault.instant)
        return replace(fault, at=at, lasts=round(moved(fault.planned_end) - at, 6))

    limit = UNSET if plan.limit is UNSET else plan.limit + seconds
    return replace(plan, faults=tuple(map(later, plan.faults)), duration=plan.duration + seconds, limit=limit)

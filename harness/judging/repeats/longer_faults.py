"""Makes faults last long enough to prove an outage under them, for a follow-up on any backend."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...faults.plan import delayed
from ..rules.facts import MEASURED

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from ...faults.plan import Plan
    from ..rules.facts import Timing

MAX_FOLLOW_UPS = 2
SLACK_SECONDS = 3.0
"""Extra seconds for a lengthened fault, which takes a moment to begin.

The last operations under it also take a moment to fail.
"""


def long_enough_for_a_proof(
    plan: Plan,
    groups: Iterable[Collection[str]],
    recovery: float,
    patience: float = 0.0,
    *,
    timing: Timing = MEASURED,
) -> Plan:
    """Return the plan with each group of faults on for so long that an outage under it is a violation.

    That is the system's `recovery` and its liveness timeout, or else `patience` seconds if those are more.
    """
    patience = max(timing.liveness_timeout(recovery) / SECOND, patience)
    for faults in groups:
        plan = lengthened(plan, faults, recovery + patience + SLACK_SECONDS)
    return plan


def lengthened(plan: Plan, ids: Collection[str], seconds: float) -> Plan:
    """Return the plan, stretched so that the faults with these `ids` are on together for `seconds`.

    No other fault begins or ends in that time.
    """
    chosen = [fault for fault in plan.faults if fault.id in ids and not (fault.when and fault.when.until)]
    if not chosen:
        return plan
    begun = max(fault.instant for fault in chosen)
    ends = min(fault.planned_end for fault in chosen)
    later = [fault for fault in plan.faults if fault.instant > begun]
    earlier = [fault for fault in plan.faults if fault not in later]
    lasting = [fault for fault in earlier if fault.planned_end >= ends]
    start = max([begun, *(fault.planned_end for fault in earlier if fault not in lasting)])
    extra = round(seconds - (min([ends, *(fault.instant for fault in later)]) - start), 2)
    if extra <= 0:
        return plan
    faults = [
        replace(fault, lasts=round(fault.lasts + extra, 3)) if fault in lasting else fault
        for fault in earlier
    ]
    faults += [delayed(fault, extra) for fault in later]
    limit = UNSET if plan.limit is UNSET else plan.limit + extra
    return replace(plan, faults=tuple(faults), duration=round(plan.duration + extra, 3), limit=limit)

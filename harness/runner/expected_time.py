"""Estimates how long a run takes from its first operation to its last, before it is made."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from msgspec import UNSET

from splitbrain.systems.contract import SECOND

from ..backends.capabilities import is_simulated
from ..judging.rules.facts import EXACT, MEASURED
from .key_rounds import SHARE_OF_LIMIT
from .pacing import groups_of

if TYPE_CHECKING:
    from .prepare import Prepared


class ExpectedTime(NamedTuple):
    """Seconds of a run, without the start of its nodes and the checking of its history."""

    usual: float
    """If the system serves soon after each fault."""
    longest: float
    """If it needs all of its `recovery` after each fault, and then fails to recover from the last one."""


def expected_time(prepared: Prepared) -> ExpectedTime:
    """Return how long a run usually takes, and how long it may take."""
    plan = prepared.spec.plan
    recovery = prepared.resolved.system.recovery
    last_changes = (SHARE_OF_LIMIT - 1) * plan.duration
    usual = plan.duration + max(plan.recovery, last_changes)
    # Only the basics are played past the limit. Without one, every group of faults is.
    needed = [
        group
        for group in (groups_of(plan.faults) if plan.paced else [])
        if plan.limit is UNSET or any(fault.basic for fault in group)
    ]
    delays = sum(recovery + max(fault.until_served or 0 for fault in group) for group in needed)
    needed_until = max((fault.planned_end for group in needed for fault in group), default=0.0)
    faults = max(plan.duration, needed_until + delays)
    timing = EXACT if is_simulated(prepared.spec.on) else MEASURED
    proof = timing.liveness_timeout(recovery) / SECOND
    return ExpectedTime(usual, faults + plan.recovery + proof + last_changes)

"""Names the longest outage of a run that passed, and why it did not count against the system.

Only outages of the whole system (`rules/outages.py`) in which several attempts failed are considered. If the
longest one exceeded the system's `recovery`, a reader will wonder about the pass. So this module finds the
faults that were on for most of it, and the part of the system's claim that they fell outside of. For example:
"The longest outage lasted 5.2 s, from 10.0 s on. It does not count, because too few nodes were up and
connected under kill-1."

An `Interval` is a period in which the same faults are on, and it `is_claimed` if the system claims to serve
under those. A `Reach` says which nodes are silent and which links impaired. Its `strained` links are slow or
lossy, but not cut.
"""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND
from splitbrain.systems.system import claims_service_during_faults

from ...backends.base import CLIENTS
from ..gather import SLOW_WORLD
from ..rules.healthy_spans import Serving
from ..rules.objections import seconds
from ..rules.outages import Outage, outages_of_system
from ..rules.thresholds import MIN_REFUSALS
from ..rules.timeline import Interval, absences, disturbed_by, timeline_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from ...spec.reach import Reach
    from ..rules.facts import Facts


def longest_outage(facts: Facts) -> dict[str, Any] | None:
    """Return the `seconds` of the longest outage and a `sentence` on it, if it was longer than `recovery`."""
    if not facts.had_faults:
        return None
    load = Interval(0, facts.ending.final or facts.now)
    attempts = facts.attempts.all.invoked_during(load.start, load.end)
    long_outages = outages_of_system(None, attempts, load, longer_than=facts.recovery, with_waits=True)
    outages = [
        outage
        for outage in long_outages
        if sum(not attempt.served for attempt in outage.failures) >= MIN_REFUSALS
    ]
    outage = max(outages, key=attrgetter("length"), default=None)
    if outage is None:
        return None
    length, sentence = _describe_outage(outage, _find_reason(facts, outage))
    return {"seconds": length, "sentence": sentence}


def _describe_outage(outage: Outage, reason: str) -> tuple[float, str]:
    length = outage.length
    when = f"{seconds(length)}, from {seconds(outage.start)} on"
    sentence = f"The longest outage lasted {when}. It does not count, because {reason}."
    return round(length / SECOND, 3), sentence


def _find_reason(facts: Facts, outage: Outage) -> str:
    """Say why the system did not have to serve in the greatest part of an outage."""
    if facts.is_safety_only:
        return "the run tested only safety, under a load or settings that the system need not keep up with"
    system = facts.system
    faults = [*facts.disturbances, *absences(facts)]  # an absence is a node that is down without a fault
    during = [
        interval
        for interval in timeline_of(facts)
        if interval.end > outage.start and interval.start < outage.end
    ]
    unclaimed = [interval for interval in during if not interval.is_claimed and interval.faults]
    if not unclaimed:
        if len(during) > 1:  # some fault began or ended during the outage
            return f"{system.name} has {system.recovery:g} s to recover each time that a fault begins or ends"
        return "its failed requests don't show that the whole system was down"
    longest = max(
        unclaimed, key=lambda interval: min(interval.end, outage.end) - max(interval.start, outage.start)
    )
    active = [fault for fault in faults if fault.id in longest.faults]
    if any(fault.fault == SLOW_WORLD for fault in active):
        return f"{system.name} need not serve while the simulated network or disks are slow or lossy"
    under = f"under {listed([fault.id for fault in active])}"
    return _why_unclaimed(system, facts.members, disturbed_by(active, longest.start), under)


def _why_unclaimed(system: type[System], members: Sequence[Member], reach: Reach, when: str) -> str:
    """Return a clause on why a system need not serve while the nodes and links in `reach` are faulty.

    `Serving.sets` returns the groups of connected nodes that are enough to serve. Each test below ignores one
    obstacle, such as the cut links to clients. If a group then appears, that obstacle is the reason.
    """
    between_nodes = reach._replace(impaired={link for link in reach.impaired if CLIENTS not in link})
    if not claims_service_during_faults(system, members):
        return f"{system.name} has no `serves`, so it doesn't claim to serve {when}"
    if reach.strained:
        return f"{system.name} need not serve while links are slow or lossy, as {when}"
    if Serving(members, system).sets(reach):
        return f"{system.name} doesn't claim to serve {when}"
    if Serving(members, system).sets(between_nodes):
        return f"clients could not reach the nodes that may have to answer them {when}"
    if Serving(members, system, with_any_outsiders=True).sets(reach):
        return (
            f"{system.name} doesn't claim to serve while a node is only partly cut off, as {when}, although "
            "enough others were connected (see its `tolerates_outsiders`)"
        )
    return f"too few nodes were up and connected {when}"

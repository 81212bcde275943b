"""Names the longest outage of a run that passed, and why it did not count against the system."""

from __future__ import annotations

from bisect import bisect_left
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed
from splitbrain.systems.contract import SECOND

from ...backends.base import CLIENTS
from ..rules.facts import Span
from ..rules.healthy_spans import Serving
from ..rules.objections import seconds
from ..rules.thresholds import MIN_REFUSALS
from ..rules.timeline import absences, disturbed_by, stretches

if TYPE_CHECKING:
    from ...faults.occurrence import FaultRecord
    from ..rules.facts import Facts


def excused_outage(facts: Facts) -> dict[str, Any] | None:
    """Return the `seconds` of the longest outage and a `sentence` on it, if it was longer than `recovery`."""
    outage = _longest_outage(facts) if facts.had_faults else None
    if outage is None:
        return None
    length = outage.end - outage.start
    return {
        "seconds": round(length / SECOND, 3),
        "sentence": f"The longest outage lasted {seconds(length)}, from {seconds(outage.start)} on. "
        f"It was excused because {_reason(facts, outage)}.",
    }


def _longest_outage(facts: Facts) -> Span | None:
    """Return the longest time without a success, from the first attempt that failed in it."""
    attempts = sorted(facts.attempts.all, key=lambda attempt: attempt.invoked)
    starts = [attempt.invoked for attempt in attempts]
    successes = sorted(attempt.ended for attempt in attempts if attempt.status == "ok")
    outages = []
    for start, end in pairwise([0, *successes, facts.now]):
        if end - start > facts.recovery:
            waiting = attempts[bisect_left(starts, start) : bisect_left(starts, end)]
            failed = [attempt for attempt in waiting if attempt.status != "ok"]
            if len(failed) >= MIN_REFUSALS:
                outages.append(Span(failed[0].invoked, min(end, max(attempt.ended for attempt in waiting))))
    long_ones = [outage for outage in outages if outage.end - outage.start > facts.recovery]
    return max(long_ones, key=lambda outage: outage.end - outage.start, default=None)


def _reason(facts: Facts, outage: Span) -> str:
    """Say what kept the system from owing service in the greatest part of an outage."""
    if facts.is_safety_only:
        return "the run tested only safety, under a load or settings that the system need not keep up with"
    system, faults = facts.system, [*facts.faults, *absences(facts)]
    during = [
        part for part in stretches(faults, outage.end, facts.members, system) if part.end > outage.start
    ]
    unclaimed = [part for part in during if not part.claimed and part.active]
    if not unclaimed:
        if len(during) > 1:
            return f"{system.name} has {system.recovery:g} s to recover each time that a fault begins or ends"
        return "it ended by itself, too soon to be a violation"
    longest = max(unclaimed, key=lambda part: part.end - max(part.start, outage.start))
    return _why_unclaimed(facts, [fault for fault in faults if fault.id in longest.active], longest.start)


def _why_unclaimed(facts: Facts, faults: list[FaultRecord], time: int) -> str:
    """Find the first condition without which the system would have had to serve under some faults."""
    system, reach = facts.system, disturbed_by(faults, time)
    under = f"under {listed([fault.id for fault in faults])}"
    between_nodes = reach._replace(impaired={link for link in reach.impaired if CLIENTS not in link})
    if reach.strained:
        return f"{system.name} need not serve while links are slow or lossy, as {under}"
    if Serving(facts.members, system).sets(reach):
        return f"{system.name} doesn't claim to serve {under}"
    if Serving(facts.members, system).sets(between_nodes):
        return f"clients could not reach the nodes that may have to answer them {under}"
    if Serving(facts.members, system, with_any_outsiders=True).sets(reach):
        return (
            f"{system.name} doesn't claim to serve while a node is only partly cut off, as {under}, although "
            "enough others were connected (see its `tolerates_outsiders`)"
        )
    return f"too few nodes were up and connected {under}"

"""Proves with a certificate that a system served nothing at all while it had to (`checkers/liveness.py`).

A certificate is a proof that other code can verify. Here it names a span in which enough nodes were up and
connected, and the operations that waited in it for longer than the liveness timeout: the time for which a
system may fail to serve.

The other rules of service compare a system with what it did before the faults. A certificate needs no such
baseline, so it also covers a system that never served, and a shrunk run with a few operations. But it needs
to know exactly when each node and link was healthy, so only simulated runs get one.

The checker first gets the healthy spans by the simulator's record of reachability (a list of `Reach`). If it
finds a stall, it is asked again with two more things left out:

- Faults under which the system doesn't claim to serve (`claimed_reach`). So a simulated system must serve
  only where it would have to on real processes.
- Requests that a fault may have lost.
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import pairwise
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.liveness import HealthySpan, check_liveness
from splitbrain.checkers.result import CheckResult

from ..spec.reach import Reach
from .rules.default_claims import stalls_with_default_named
from .rules.excuses import apply_excuses, may_refuse_by_design, unasked_leader
from .rules.healthy_spans import healthy_spans, membership_changes
from .rules.objections import Doubt
from .rules.service import is_awaited_in_silence, may_have_come_back
from .rules.timeline import claimed_reach
from .second_runs import ONLY_SLOW

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .checks import RecordedRun
    from .rules.facts import Facts


def check_total_stalls(facts: Facts, run: RecordedRun, waits: Sequence[str]) -> list[CheckResult]:
    """Check that a simulated system never stopped serving altogether while enough nodes were healthy.

    The list is empty unless the result has a certificate, or a stall has been excused or withdrawn. `waits`
    are sentences on what each node was waiting for.
    """
    if not (facts.timing.is_exact and facts.claims_to_serve):
        return []
    if not (spans := _healthy_spans(facts, run.lenient_reach)):
        return []
    result = check_liveness(spans, run.history, facts.liveness_timeout, waits)
    if result.valid is False:  # few runs have a stall, so only these pay for a closer look
        spans = _healthy_spans(facts, _combine(run.lenient_reach, claimed_reach(facts)))
        lost_requests = _lost(facts, run)
        result = check_liveness(spans, run.history, facts.liveness_timeout, waits, lost=lost_requests)
        # `waits` are of the run's last second, which says nothing about a stall that has ended.
        if result.violations and facts.attempts.all.first_served(result.violations[0].evidence["to"]):
            result = check_liveness(spans, run.history, facts.liveness_timeout, (), lost=lost_requests)
    if result.violations and _was_not_asked_in_the_end(facts, result.violations[0].evidence):
        return []  # the other rules report the outage as far as it is known
    if result.violations and facts.second_run.withdraws(result.checker):
        return [CheckResult(result.checker, valid=True, method=result.method, reason=ONLY_SLOW)]
    excuse = unasked_leader(facts) or may_refuse_by_design(facts) if result.violations else None
    for objection in apply_excuses(facts, result.violations, excuse):
        if isinstance(objection, Doubt):
            return [objection.as_result(result.checker, result.method)]
    return [] if result.certificate is None else [stalls_with_default_named(facts, result)]


def _was_not_asked_in_the_end(facts: Facts, stall: Mapping[str, Any]) -> bool:
    waiting = facts.attempts.all.invoked_during(stall["from"], stall["to"])
    failures = [attempt for attempt in waiting if not attempt.served]
    deadline = stall["from"] + facts.liveness_timeout
    return bool(failures) and may_have_come_back(facts, failures[-1], deadline)


def _healthy_spans(facts: Facts, reaches: Sequence[Reach]) -> list[HealthySpan]:
    """Return the spans in which enough nodes were up and connected, before the final operations.

    The final operations are left out, because they may ask only for what has never worked.
    """
    end = facts.now if facts.ending.final is None else facts.ending.final
    changes = membership_changes(facts.faults, end)
    earlier = [reach for reach in reaches if reach.time <= end]
    return healthy_spans(
        earlier, facts.members, facts.system, end, least=facts.liveness_timeout, membership=changes
    )


def _combine(*timelines: Sequence[Reach]) -> list[Reach]:
    """Merge timelines of reachability: a node or link is disturbed whenever it is in any of them."""
    combined = []
    for time in sorted({reach.time for timeline in timelines for reach in timeline}):
        # Take the last entry of each timeline up to this time, if it has one.
        places = (bisect_right(timeline, time, key=attrgetter("time")) for timeline in timelines)
        current = [timeline[place - 1] for timeline, place in zip(timelines, places, strict=True) if place]
        silent = {node for reach in current for node in reach.silent}
        impaired = {link for reach in current for link in reach.impaired}
        strained = {link for reach in current for link in reach.strained}
        combined.append(Reach(time, silent, impaired, strained))
    return combined


def _lost(facts: Facts, run: RecordedRun) -> set[int]:
    """Return the indexes of the operations whose timeout says nothing about whether the system serves."""
    positions = _lost_with_their_node(facts, run) | _lost_on_their_way(facts, run)
    return {index for index, position in enumerate(run.history.invoke) if position in positions}


def _lost_on_their_way(facts: Facts, run: RecordedRun) -> set[int]:
    """Return the positions of the requests that were sent once, near a fault, and then awaited for long.

    Another node may have crashed with such a request, or a node that was still recovering may have dropped
    it. Its client then waits through the whole `recovery`, however soon the system is back.
    """
    changes = [reach.time for reach in run.reach[1:]]
    return {
        attempt.position
        for attempt in facts.attempts.all
        if is_awaited_in_silence(facts, attempt)
        if bisect_right(changes, attempt.invoked - facts.recovery) < bisect_right(changes, attempt.ended)
    }


def _lost_with_their_node(facts: Facts, run: RecordedRun) -> set[int]:
    """Return the positions of the operations that timed out because their node went down meanwhile.

    A client is not allowed to resend such a request to another node, so its failure says nothing about
    whether the other nodes serve.
    """
    return {
        attempt.position
        for before, after in pairwise(run.reach)
        for node in ({*after.silent} - {*before.silent}) & facts.attempts.by_node.keys()
        for attempt in facts.attempts.by_node[node].invoked_during(0, after.time)
        if attempt.status == "info" and after.time <= attempt.ended <= facts.now
    }

"""Finds the nodes that refuse without any fault, where the system's design doesn't explain that.

A system with standbys has one active node in a group. If two serve at once, a third that refuses from the
start is more likely to be set up wrongly, unless the system lists it in `spares`. Likewise a limiter admits
most requests once the clients have slowed down, and a node that still refuses them has another problem.

No history shows what was meant, so either makes the run unknown.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ... import steps
from ...remarks import Caveat
from ...steps import Step
from ...verdict import Cause
from .attempts import FOREVER, commonest_errors
from .facts import Span
from .objections import Doubt
from .outages import has_lasted
from .roles import calm_spans, most_at_once, spares_of
from .shares import Share, chance_of_rise
from .thresholds import CLEAR_RISE, UNEXPLAINED_SHARE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.systems.contract import Member

    from .facts import Facts

SURE = 10_000
"""The size of a sample that stands for a known share."""


def judge_each_node(facts: Facts) -> Iterator[Doubt]:
    """Yield a doubt if a node never served beside several that did, or refuses even a light load."""
    if not facts.claims_to_serve:
        return
    idle = [member for member in _never_served(facts) if member.name not in spares_of(facts)]
    if names := [member.name for member in idle if _serving_peers(facts, member) > 1]:
        errors = (attempt.error for name in names for attempt in facts.attempts.by_node[name])
        error = next((text for text, _ in commonest_errors(errors)), "no answer")
        spares = repr(tuple(names)).replace("'", '"')
        yield Doubt(
            Cause.DID_NOT_SERVE,
            f"{listed(names)} served no request, not even without a fault, although several other nodes "
            f"served at the same time. The commonest error was: {error}.",
            Step(
                f"look for the cause in its log; only if it is a standby by design, set `spares = {spares}`"
            ),
        )
    yield from _judge_paced_requests(facts)


def _judge_paced_requests(facts: Facts) -> Iterator[Doubt]:
    """Yield a doubt for each node that went on refusing when the last reads stayed below its limit."""
    if not (facts.control and (limiter := facts.control.limiter)) or facts.ending.read_back is None:
        return
    # Nodes that all shed some requests at random do so by design, unless they shed most.
    allowed = 0.5 if limiter.is_on_all_nodes else UNEXPLAINED_SHARE
    for node, track in sorted(facts.attempts.by_node.items()):
        last = track.invoked_during(facts.ending.read_back, FOREVER)
        served = {attempt.kind for attempt in last if attempt.served}.difference(limiter.free_kinds)
        share = Share.among(attempt for attempt in last if attempt.kind in served)
        if share.rate > allowed and chance_of_rise(Share(round(allowed * SURE), SURE), share) < CLEAR_RISE:
            yield Doubt(
                Cause.DID_NOT_SERVE,
                f"{node} refuses requests also without a fault, and no rate limit explains that: it refused "
                f"{share.failed:,} of the last {share.total:,}, which were sent slowly.",
                steps.READ_THE_LOGS,
            )


def remarks_on_usual_refusals(facts: Facts) -> Iterator[str]:
    """Yield a remark for a pass on the refusals that were set aside."""
    if facts.control and (limiter := facts.control.limiter) and limiter.has_only_conflicts:
        yield Caveat(
            f"Requests fail with {limiter.errors[0]!r} also without any fault. If that is a conflict between "
            "clients, raise `Aborted` for it in place of `Failed`. That saves a run without faults."
        )
    elif facts.usual_refusals and (control := facts.control):
        designs = {"the keys of other nodes": control.shards, "a part of their load": control.limiter}
        what = listed([words for words, design in designs.items() if design])
        yield Caveat(
            f"{facts.usual_refusals:,} refused operations were not counted as failures, since the nodes "
            f"refuse {what} also without any fault."
        )


def _never_served(facts: Facts) -> list[Member]:
    """Return the running nodes that never served, although asked for a whole `recovery` or a control."""
    tracks = facts.attempts.by_node
    return [
        member
        for member in facts.members
        if member.name in tracks and member.name not in facts.gone() and not has_served(facts, member.name)
        if _stood_by_in_control(facts, member.name)
        or any(has_lasted(tracks[member.name].within(*span), facts.recovery) for span in facts.quiet)
    ]


def _stood_by_in_control(facts: Facts, node: str) -> bool:
    standbys = facts.control.standbys.values() if facts.control else ()
    return bool(standbys) and all(node in nodes for nodes in standbys)


def has_served(facts: Facts, node: str) -> bool:
    """Return whether a node served while no fault hit it. Under one, its peers may answer in its name."""
    hits = [
        Span(start, FOREVER if fault.cleared is None else fault.cleared + facts.recovery)
        for fault in facts.disturbances
        if node in fault.nodes and (start := facts.injection_of(fault)) is not None
    ]
    track = facts.attempts.by_node[node]
    if facts.after_faults and track.first_served(facts.after_faults.start):
        return True
    served = (attempt for attempt in track if attempt.served)
    return any(all(one.ended < hit.start or one.invoked > hit.end for hit in hits) for one in served)


def _serving_peers(facts: Facts, member: Member) -> int:
    """Return how many nodes of a member's role and group served at the same time."""
    tracks = facts.attempts.by_node
    peers = [peer.name for peer in facts.members if (peer.role, peer.group) == (member.role, member.group)]
    if facts.control and _stood_by_in_control(facts, member.name):
        serving = sum(not _stood_by_in_control(facts, peer) for peer in peers)
        return min(serving, max(facts.control.serving.values()))
    return most_at_once((tracks[peer] for peer in peers if peer in tracks), calm_spans(facts))

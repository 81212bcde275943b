"""Finds the nodes that served a kind of operation before the faults, and no longer do after them.

Each node is judged by itself, but the leadership may move. So the rule counts: as many nodes must serve a
kind of operation as have served it at the same time without a fault (`serving_at_once`). Where all of them
did, each must serve. Where only a leader did, any one will do, and a standby that never served need not.

At the end of each span without faults, `outages` sorts the nodes into those that serve and those that refuse,
and compares their numbers with that count. `objection_to` words the result, and looks for an excuse.

A history can't refute "eventually", and a silent node may be a slow one. So an outage is a violation only
when clients have asked, without a fault, for longer than `Facts.patience`. Until then it is an open doubt.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby
from typing import TYPE_CHECKING

from splitbrain.checkers.result import Violation
from splitbrain.checkers.values import listed
from splitbrain.systems.system import claims_service_with

from ...verdict import Cause
from .attempts import FOREVER, NEVER_REFUSED, READS, Attempt, Track, commonest_errors, errors_as_evidence
from .default_claims import with_default_named
from .excuses import excuse_for_errors, excuse_for_silence
from .facts import HEALTH, Facts, Span, once_for_facts
from .objections import Doubt, Excuse, Objection, seconds, unless
from .thresholds import MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ...spec.ending import Ending

NODES_IN_A_HANDOVER = 2
"""During a fault and just after it, an old leader may serve beside the new one."""


@dataclass(frozen=True)
class Outage:
    """Too few nodes serve a `kind` of operation. It `is_proved` once they have had all their time."""

    kind: str
    refusals: Mapping[str, Sequence[Attempt]]
    """By node, for those that are to blame."""
    is_total: bool
    is_proved: bool


def judge_service(facts: Facts) -> list[Objection]:
    """Return the first outage that was proved, or else that at the end of the run."""
    if not facts.ending.insisted:  # the run did not wait for service, so nobody has waited for a commit
        return _judge_service(facts, facts.ending)
    for view in facts.with_and_without_aborts:
        if objections := _judge_service(view, facts.ending):
            return objections
    return []


def _judge_service(facts: Facts, ending: Ending) -> list[Objection]:
    # The next fault may have cured it, as a restart cures a process that hangs.
    for span in facts.quiet[:-1]:
        if span.end - span.start >= facts.patience:
            found = outages(facts, span, span.start)
            if any(outage.is_proved for outage in found):
                return [objection_to(facts, span, found)]
    if ending.healed is None or facts.after_faults is None:
        return []
    found = outages(facts, facts.after_faults, ending.healed)
    if not ending.insisted:  # then a node may just not have had its time
        found = [
            outage
            for outage in found
            if any(has_lasted(refusals, facts.recovery) for refusals in outage.refusals.values())
        ]
    return [objection_to(facts, facts.after_faults, found)] if found else []


def outages(facts: Facts, quiet: Span, since: int, *, allows_hiccups: bool = True) -> list[Outage]:
    """Return what is not served at the end of a span without faults. Only service from `since` on counts.

    With `allows_hiccups`, a node still serves until it has refused for as long as a recovery may take.
    """
    if not must_serve(facts):
        return []
    found = (_find_outage(facts, kind, quiet, since, allows_hiccups=allows_hiccups) for kind in facts.tracks)
    return [outage for outage in found if outage is not None]


def must_serve(facts: Facts) -> bool:
    """Return whether the system claims to serve with the nodes that have not stopped for good."""
    gone = facts.gone()
    running = frozenset(member.name for member in facts.members) - gone
    return facts.claims_to_serve and (not gone or claims_service_with(facts.system, facts.members, running))


def running_tracks(facts: Facts, kind: str, until: int = FOREVER) -> dict[str, Track]:
    """Return the tracks of a kind, without those of nodes that were gone by then. `exits.py` judges exits."""
    gone = facts.gone(until).union(name for name, node in facts.nodes.items() if node.has_finished)
    return {node: track for node, track in facts.tracks[kind].items() if node not in gone}


def _split_nodes(
    facts: Facts, tracks: Mapping[str, Track], quiet: Span, since: int, *, allows_hiccups: bool
) -> tuple[set[str], dict[str, list[Attempt]]]:
    """Return the nodes that serve at the end of a span, and the last failures of each one that refuses."""
    serving = set()
    refusing = {}
    for node, track in sorted(tracks.items()):
        refusals = track.last_refusals(*quiet)
        last_success = track.last_served(quiet.end)
        is_hiccup = allows_hiccups and not has_lasted(refusals, facts.recovery)
        has_served_since = last_success is not None and last_success.invoked >= since
        if has_served_since and (is_hiccup or not refusals):
            serving.add(node)
        elif refusals:
            refusing[node] = refusals
    return serving, refusing


def _find_outage(facts: Facts, kind: str, quiet: Span, since: int, *, allows_hiccups: bool) -> Outage | None:
    tracks = running_tracks(facts, kind, quiet.end)
    if not any(track.last_served(quiet.end) for track in facts.tracks[kind].values()):
        return None  # an operation that never worked points to the adapter, not to a failed recovery
    serving, refusing = _split_nodes(facts, tracks, quiet, since, allows_hiccups=allows_hiccups)
    if not refusing:
        return None
    stopped = len(facts.tracks[kind]) - len(tracks)
    needed = max(1, serving_at_once(facts, kind) - stopped)
    standbys = _standbys(facts, kind)
    if len(serving) >= needed and len(refusing) <= len(standbys):
        return None

    def patience(node: str) -> int:
        if facts.has_load_command:
            return facts.patience_with(node)
        # A health check has the time that Docker would give it, even if it is the project's only one.
        return facts.patience_with(node) if serving or kind == HEALTH else facts.patience

    horizon = quiet.start + facts.skip_idle
    overdue = [node for node, refusals in refusing.items() if has_lasted(refusals, patience(node), horizon)]
    if overdue and not standbys and _all_have_served_at_once(facts, kind):
        needed = len(tracks)
    # Of a node that was never asked before the faults, nobody knows whether it is a standby.
    is_proved = len(tracks) - len(overdue) < needed
    blamed = {node: refusals for node, refusals in refusing.items() if node not in standbys and serving}
    blamed = blamed or {node: refusing[node] for node in able_to_serve(tracks, refusing, quiet.end)}
    return Outage(kind, blamed, is_total=not serving, is_proved=is_proved)


def able_to_serve(tracks: Mapping[str, Track], nodes: Collection[str], until: int) -> list[str]:
    """Leave out the nodes that have always refused. If all have, one of them should have taken over."""
    able = [node for node in nodes if node in tracks and tracks[node].last_served(until)]
    return able or list(nodes)


def has_lasted(refusals: Sequence[Attempt], duration: int, since: int = 0) -> bool:
    """Return whether clients kept asking in vain for that long, from some time on."""
    refusals = [attempt for attempt in refusals if attempt.invoked >= since]
    return len(refusals) >= MIN_REFUSALS and refusals[-1].ended - refusals[0].invoked >= duration


def calm_spans(facts: Facts) -> Iterator[Span]:
    """Yield the spans without a fault, but not their start: an old leader may serve beside the new one."""
    yield facts.before_faults
    recovery = facts.recovery
    yield from (Span(start + recovery, end) for start, end in facts.quiet[1:] if start + recovery <= end)


@once_for_facts
def serving_at_once(facts: Facts, kind: str) -> int:
    """Return how many nodes were seen to serve a kind of operation at the same time, without a fault."""
    return most_at_once(facts.tracks[kind].values(), calm_spans(facts))


def _all_have_served_at_once(facts: Facts, kind: str) -> bool:
    """Return whether all nodes ever served a kind of operation together, and no handover explains that.

    A slow workload may not ask each node between two faults. So this also counts service during faults.
    """
    tracks = facts.tracks[kind].values()
    return len(tracks) > NODES_IN_A_HANDOVER and most_at_once(tracks, [Span(0, facts.now)]) == len(tracks)


def most_at_once(tracks: Iterable[Track], spans: Iterable[Span]) -> int:
    """Return how many nodes were seen to serve at the same time, within one of some spans."""
    tracks = list(tracks)
    most = 0
    for span in spans:
        if most == len(tracks):
            break
        asked = [attempts for track in tracks if (attempts := track.within(*span))]
        if span.start == 0 and all(attempt.served for attempts in asked for attempt in attempts):
            most = len(asked)  # nobody refused, so there is no role that could have moved
            continue
        streaks = [streak for attempts in asked for streak in _streaks(attempts)]
        # Go through the starts and ends of all streaks in order, and count those that are open.
        changes = sorted([*((start, 1) for start, _ in streaks), *((end, -1) for _, end in streaks)])
        serving = 0
        for _, change in changes:
            serving += change
            most = max(most, serving)
    return most


def _streaks(attempts: Sequence[Attempt]) -> Iterator[Span]:
    """Yield the spans throughout which a node served: it did just before them, and just after."""
    for served, group in groupby(_without_conflicts(attempts), lambda attempt: attempt.served):
        streak = list(group)
        if served and streak[0].ended < streak[-1].invoked:
            yield Span(streak[0].ended, streak[-1].invoked)


def _without_conflicts(attempts: Sequence[Attempt]) -> Sequence[Attempt]:
    """Leave out the aborts of a node that also commits: they don't show that it lacks a role."""
    if not any(attempt.served for attempt in attempts):
        return attempts
    return [attempt for attempt in attempts if not attempt.is_abort]


def holders_of_a_role(facts: Facts) -> int | None:
    """Return how many nodes serve at a time, if the others stand by."""
    if not facts.tracks or not all(_standbys(facts, kind) for kind in facts.tracks):
        return None
    return max(1, *(serving_at_once(facts, kind) for kind in facts.tracks))


def _standbys(facts: Facts, kind: str) -> set[str]:
    """Return the nodes that were refusing a kind of operation when the faults began."""
    before = {
        node: _without_conflicts(track.within(*facts.before_faults))
        for node, track in facts.tracks[kind].items()
    }
    refusing = {node for node, attempts in before.items() if attempts and not attempts[-1].served}
    if not refusing:
        return set()
    return refusing | {node for node, attempts in before.items() if not attempts}


# From outages to a sentence.


def objection_to(facts: Facts, quiet: Span, found: Sequence[Outage]) -> Objection:
    """Return one objection for all the outages at the end of a span."""
    # Kinds that stopped together are proved some milliseconds apart, but belong in one sentence.
    worst = max(found, key=lambda outage: (outage.is_proved, outage.kind in NEVER_REFUSED, outage.is_total))
    nodes = sorted(worst.refusals)
    alike = [outage for outage in found if outage.refusals.keys() >= set(nodes)]
    kinds = sorted(outage.kind for outage in alike)
    refusals = [attempt for outage in alike for node in nodes for attempt in outage.refusals[node]]
    began = min(attempt.invoked for attempt in refusals)
    stopped = _last_success([facts.tracks[kind][node] for kind in kinds for node in nodes], quiet.end)
    last_of_any_kind = _last_success([facts.attempts.by_node[node] for node in nodes], quiet.end)
    is_silent = last_of_any_kind <= max(began, stopped)

    was_asked_for_all = facts.has_load_command or not set(kinds) <= READS or facts.tracks.keys() <= READS
    what = "operation" if is_silent and was_asked_for_all else listed(kinds, "or")
    headline = f"{_write_headline(facts, worst, what)} after {seconds(stopped)}."
    summary = _write_summary(facts, headline, refusals, quiet)
    if not worst.is_proved:
        return Doubt(
            Cause.DID_NOT_SERVE,
            f"{summary} That is too little evidence to call it a violation.",
            is_open=True,
        )

    errors = commonest_errors(attempt.error for attempt in refusals)
    failures = [facts.tracks[worst.kind][node].last_refusals(0, quiet.end) for node in nodes]
    evidence = {
        # The last success may have come before the fault that broke the next attempt.
        "time": max(stopped, min(at_node[0].ended for at_node in failures)),
        "nodes": nodes,
        "refused": [] if is_silent else kinds,
        **errors_as_evidence(errors),
    }
    single_nodes = () if worst.is_total else nodes
    excuse = excuse_for_errors(refusals) or excuse_for_silence(facts, stopped, single_nodes, refusals)
    may_refuse_rightly = not (is_silent or facts.has_load_command or worst.kind in NEVER_REFUSED)
    if excuse is None and may_refuse_rightly:
        excuse = Excuse(Cause.DID_NOT_SERVE, f"a healthy system may have reason to refuse {what}")
    return unless(excuse, Violation("UNHEALTHY" if worst.kind == HEALTH else "LIVE", summary, evidence))


def _write_headline(facts: Facts, outage: Outage, what: str) -> str:
    nodes = listed(sorted(outage.refusals))
    if outage.kind == HEALTH:
        return f"{nodes} passed no health check"
    if facts.has_load_command:
        return "The project did not recover: no run of the load passed"
    if outage.is_total:
        return f"The system did not recover: no {what} succeeded"
    return f"{nodes} did not recover, unlike other nodes: no {what} succeeded there"


def _write_summary(facts: Facts, headline: str, refusals: Sequence[Attempt], quiet: Span) -> str:
    waited = max(attempt.ended for attempt in refusals) - min(attempt.invoked for attempt in refusals)
    failed = f"{len(refusals):,} attempts failed over {seconds(waited)} in which no fault was active"
    claim = f", although the system claims to recover within {facts.system.recovery:g} s"
    summary = f"{headline} {failed}{'' if facts.has_load_command else claim}."
    dead = sorted(node for node, died in facts.dead.items() if died < quiet.end)
    if not dead:
        return summary
    living = [member.name for member in facts.members if member.name not in dead]
    return with_default_named(facts, f"{summary} {listed(dead)} had been killed for good.", living)


def _last_success(tracks: Iterable[Track], until: int) -> int:
    served = (track.last_served(until) for track in tracks)
    return max((attempt.ended for attempt in served if attempt is not None), default=0)

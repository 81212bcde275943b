"""Finds the nodes that served a kind of operation before the faults, and no longer do after them.

Each node is judged by itself, but the leadership may move. So the rule counts: as many nodes must serve a
kind of operation as have served it at the same time (`roles.py`). With three nodes:

    before the faults                after them                       result
    all serve                        n3 refuses                       an outage of n3
    n1 serves, n2 and n3 stand by    n2 serves, n1 and n3 refuse      none: the role has moved
    n1 serves, n2 and n3 stand by    all refuse                       an outage of the system
    n1 and n2 serve, n3 isn't asked  n3 refuses                       a doubt: n3 may be a standby

At the end of each span without faults, `outages` sorts the nodes into those that serve and those that refuse.
It then asks whether that is an outage, whether it is proved, and which nodes are to blame. `objection_to`
words the result, and looks for an excuse.

A history can't refute "eventually", and a silent node may be a slow one. So an outage is a violation only
when clients have asked, without a fault, for longer than `Facts.patience`. Until then it is an *open doubt*:
the run is unknown, but more time could settle it.

Two durations matter. `recovery` is what the system claims, say 2 s, and a node that has refused for less may
only have a *hiccup*. `patience` is longer: 6 s in simulation for that claim, and 12 s on real processes. A
*track* holds what one node was asked of one kind of operation, and a *refusal* is any attempt that was not
served, even a timeout.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from splitbrain.checkers.result import Violation
from splitbrain.checkers.values import listed
from splitbrain.systems.system import claims_service_with

from ...verdict import Cause
from .attempts import FOREVER, NEVER_REFUSED, READS, Attempt, Track, commonest_errors, errors_as_evidence
from .default_claims import with_default_named
from .excuses import excuse_for_errors, excuse_for_silence
from .facts import HEALTH, Facts, Span
from .objections import Doubt, Excuse, Objection, seconds, unless
from .roles import all_have_served_at_once, serving_at_once, standbys_of
from .thresholds import MIN_REFUSALS

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ...spec.ending import Ending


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
    # A run has `insisted` if its clients went on after the faults until they were served, and not just until
    # a fixed time. Only then is it also an outage if a node answers, but aborts every transaction.
    if not facts.ending.insisted:
        return _judge_service(facts, facts.ending)
    for view in facts.with_and_without_aborts:
        if objections := _judge_service(view, facts.ending):
            return objections
    return []


def _judge_service(facts: Facts, ending: Ending) -> list[Objection]:
    # Look at the spans between faults first. The next fault may have cured an outage there, as a restart
    # cures a process that hangs.
    for span in facts.quiet[:-1]:
        if span.end - span.start >= facts.patience:
            found = outages(facts, span, span.start)
            if any(outage.is_proved for outage in found):
                return [objection_to(facts, span, found)]
    if ending.healed is None or facts.after_faults is None:  # some fault did not end
        return []
    found = outages(facts, facts.after_faults, ending.healed)
    # A run that did not insist may have ended while a node is still allowed to be recovering.
    if not ending.insisted:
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
    """Return the outage of one kind of operation at the end of a span, by the table at the top, or None."""
    tracks = running_tracks(facts, kind, quiet.end)
    if not any(track.last_served(quiet.end) for track in facts.tracks[kind].values()):
        return None  # an operation that never worked points to the adapter, not to a failed recovery
    serving, refusing = _split_nodes(facts, tracks, quiet, since, allows_hiccups=allows_hiccups)
    if not refusing:
        return None
    standbys = standbys_of(facts, kind)
    # Roles may have moved, so only the number of standbys has to be as before, and not their names.
    are_refusing_as_standbys = len(refusing) <= len(standbys)
    if are_refusing_as_standbys and len(serving) >= _nodes_needed(facts, kind, tracks):
        return None

    counts_from = quiet.start + facts.skip_idle  # the time that `--skip-idle` grants uses up no patience
    overdue = [
        node
        for node, refusals in refusing.items()
        if has_lasted(refusals, _patience(facts, kind, node, others_serve=bool(serving)), counts_from)
    ]
    # While some nodes serve, those that stood by before are not to blame.
    blamed = [node for node in refusing if node not in standbys] if serving else []
    if not blamed:
        blamed = able_to_serve(tracks, refusing, quiet.end)
    return Outage(
        kind,
        {node: refusing[node] for node in blamed},
        is_total=not serving,
        is_proved=_is_proved(facts, kind, tracks, overdue),
    )


def _nodes_needed(facts: Facts, kind: str, running: Collection[str]) -> int:
    """Return how many nodes must serve: as many as did at once, less those that have stopped for good."""
    stopped = len(facts.tracks[kind]) - len(running)
    return max(1, serving_at_once(facts, kind) - stopped)


def _patience(facts: Facts, kind: str, node: str, *, others_serve: bool) -> int:
    """Return how long a node may refuse.

    The claim to recover covers only the system as a whole, so a single node gets as long as at its start.
    So does a container: Docker would wait that long for its health check, and a load may need each one.
    """
    if others_serve or kind == HEALTH or facts.has_load_command:
        return facts.patience_with(node)
    return facts.patience


def _is_proved(facts: Facts, kind: str, running: Collection[str], overdue: Collection[str]) -> bool:
    """Return whether too few nodes would serve even if each one did whose time is not yet up.

    `overdue` nodes have refused for longer than their patience. Of three nodes, one overdue node is a proof
    if all three used to serve. If only a leader did, all three must be overdue, since any could take over.

    Clients may have asked too few nodes between the faults to show that all serve. One overdue node is still
    a proof if no node stood by before the faults, and all were seen to serve at once at any time of the run.
    """
    if len(running) - len(overdue) < _nodes_needed(facts, kind, running):
        return True
    return bool(overdue) and not standbys_of(facts, kind) and all_have_served_at_once(facts, kind)


def able_to_serve(tracks: Mapping[str, Track], nodes: Collection[str], until: int) -> list[str]:
    """Leave out the nodes that have always refused. If all have, one of them should have taken over."""
    able = [node for node in nodes if node in tracks and tracks[node].last_served(until)]
    return able or list(nodes)


def has_lasted(refusals: Sequence[Attempt], duration: int, since: int = 0) -> bool:
    """Return whether clients kept asking in vain for that long, from some time on."""
    refusals = [attempt for attempt in refusals if attempt.invoked >= since]
    return len(refusals) >= MIN_REFUSALS and refusals[-1].ended - refusals[0].invoked >= duration


# From outages to an objection.


def objection_to(facts: Facts, quiet: Span, found: Sequence[Outage]) -> Objection:
    """Return one objection for all the outages at the end of a span."""
    # Kinds that stopped together are proved some milliseconds apart, but belong in one sentence.
    worst = max(found, key=lambda outage: (outage.is_proved, outage.kind in NEVER_REFUSED, outage.is_total))
    nodes = sorted(worst.refusals)
    alike = [outage for outage in found if outage.refusals.keys() >= set(nodes)]
    kinds = sorted(outage.kind for outage in alike)
    refusals = [attempt for outage in alike for node in nodes for attempt in outage.refusals[node]]
    began = min(attempt.invoked for attempt in refusals)
    # `began` is the first refusal, and `stopped` the last success of the refused kinds on these nodes.
    stopped = _last_success([facts.tracks[kind][node] for kind in kinds for node in nodes], quiet.end)
    last_of_any_kind = _last_success([facts.attempts.by_node[node] for node in nodes], quiet.end)
    # The nodes are silent if they have served no other kind of operation since, either.
    is_silent = last_of_any_kind <= max(began, stopped)

    # If only reads were refused, nobody may have tried a write. Then "no operation" would say too much.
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
    # A node that answers other requests may be right to refuse a lock, say, for ever.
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

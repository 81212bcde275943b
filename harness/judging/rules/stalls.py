"""Outages that are too short for a proof, because they ended by themselves or the run was cut off.

`service.py` and `rates.py` look at how a span ends. These rules make sure that a run which can't prove an
outage still tells of it, so that a search can take it up (`conclusion/suspicions.py`).

`judge_stalls` looks for long gaps between the successes of a kind of operation, during which clients kept
asking the node that had served last. `judge_cut_off` is for a run that was interrupted: it applies the other
rules, and turns whatever they find into doubts. A *doubt* makes a run unknown.

For example, a system claims to recover in 2 s, and no fault is on. n1 serves a write at 10 s, and the next
write succeeds at 14 s. In between, five writes through n1 failed, from 10.5 s to 13.5 s. That is a stall: the
gap is at least as long as a recovery (and as `SETTLE`, 2 s), n1 failed at least `MIN_REFUSALS` times, and the
failures cover more than half of the gap.

`tracks` hold the attempts of one kind of operation, by node.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise, starmap
from operator import attrgetter
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ...faults.claims import WEATHER
from ...verdict import Cause
from .attempts import READS, WRITES, Attempt, Track
from .facts import Facts, Span
from .keys import CHANGES, FINAL_READS, judge_keys
from .objections import Doubt, seconds
from .rates import judge_rates
from .service import able_to_serve, has_lasted, must_serve, outages
from .staying_up import judge_staying_up
from .thresholds import MIN_REFUSALS, SETTLE
from .timeline import spans_to_serve
from .workers import idle_workers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence


def judge_stalls(facts: Facts) -> Iterator[Doubt]:
    """Yield each time for which no node served reads, or none served writes, although they had to.

    It counts if it lasted as long as a recovery may, and clients were asking for most of it. The system
    must serve until the last final read.
    """
    # A sweep pauses between the faults that it tries, and `--skip-idle` makes gaps in which nobody waited.
    has_gaps_by_design = facts.strikes_messages or facts.skip_idle
    if not must_serve(facts) or has_gaps_by_design:
        return
    must_serve_in = [(Span(span.start, span.end), span.nodes) for span in spans_to_serve(facts)]
    for span, nodes in [(facts.before_faults, frozenset(facts.nodes)), *must_serve_in]:
        for kind in sorted(facts.tracks.keys() & (READS | WRITES)):
            yield from _find_stalls(facts, kind, span, nodes)
    yield from _find_final_stalls(facts)


def _find_stalls(facts: Facts, kind: str, span: Span, nodes: Collection[str]) -> Iterator[Doubt]:
    tracks = facts.tracks[kind]
    for gap in _long_gaps(facts, _success_times(tracks, span), span):
        able_nodes = sorted(tracks.keys() & able_to_serve(tracks, nodes, gap.start))
        failures = _failures(tracks, able_nodes, gap)
        if _has_serving_node_failed(tracks, gap) and _cover_most_of_gap(failures, gap):
            yield _describe_stall(kind, gap, failures, able_nodes)


def _find_final_stalls(facts: Facts) -> Iterator[Doubt]:
    """Yield the stalls of the final operations, which include kinds that the workload does not have.

    They come in rounds, such as all reads and then all writes. So a long gap between two writes may only be a
    round of reads, and a stall lasts just from the first failure in a gap to the last.
    """
    if facts.ending.final is None or facts.ending.healed is None or facts.after_faults is None:
        return
    recovered = facts.after_faults.start + facts.recovery if facts.had_faults else 0
    span = Span(max(facts.ending.final, recovered), facts.now)
    for kind in sorted(facts.attempts.by_kind.keys() & (READS | CHANGES | {*FINAL_READS})):
        tracks = facts.attempts.by_kind[kind]
        for gap in _long_gaps(facts, [span.start, *_success_times(tracks, span)], span):
            # If no node has served this kind yet, the one that last served any other should.
            node = _last_to_serve(tracks, gap.start) or _last_to_serve(facts.attempts.by_node, gap.start)
            failures = _failures_of_node(tracks, node, gap)
            if has_lasted(failures, max(facts.recovery, SETTLE)):
                stall = Span(failures[0].invoked, failures[-1].ended)
                at_all_nodes = _failures(tracks, tracks.keys(), stall)
                nodes = sorted({attempt.node for attempt in at_all_nodes})
                yield _describe_stall(kind, stall, at_all_nodes, nodes)


def _success_times(tracks: Mapping[str, Track], span: Span) -> list[int]:
    attempts = (attempt for track in tracks.values() for attempt in track.within(*span))
    return sorted(attempt.ended for attempt in attempts if attempt.served)


def _long_gaps(facts: Facts, times: Sequence[int], span: Span) -> list[Span]:
    """Return the gaps between some times, and from the last to the span's end, that may be stalls."""
    gaps = starmap(Span, pairwise([*times, span.end]))
    return [gap for gap in gaps if gap.end - gap.start >= max(facts.recovery, SETTLE)]


def _failures(tracks: Mapping[str, Track], nodes: Iterable[str], gap: Span) -> list[Attempt]:
    return [attempt for node in nodes for attempt in tracks[node].within(*gap) if not attempt.served]


def _cover_most_of_gap(failures: Sequence[Attempt], gap: Span) -> bool:
    """Return whether some failures are spread over most of a gap."""
    if len(failures) < MIN_REFUSALS:
        return False
    asked_for = max(attempt.ended for attempt in failures) - min(attempt.invoked for attempt in failures)
    return 2 * asked_for > gap.end - gap.start


def _describe_stall(kind: str, gap: Span, failures: Sequence[Attempt], nodes: Sequence[str]) -> Doubt:
    return Doubt(
        Cause.DID_NOT_SERVE,
        f"No {kind} succeeded from {seconds(gap.start)} to {seconds(gap.end)}, when the system should have "
        f"been available: {len(failures):,} failed at {listed(nodes)}. That is too little evidence to call "
        "it a violation.",
    )


def _last_to_serve(tracks: Mapping[str, Track], time: int) -> str | None:
    """Return the node with the latest success among the attempts that began by some time, if any."""
    served = [attempt for track in tracks.values() if (attempt := track.last_served(time))]
    return max(served, key=attrgetter("ended")).node if served else None


def _failures_of_node(tracks: Mapping[str, Track], node: str | None, gap: Span) -> list[Attempt]:
    """Return the failures of one node in a gap. There are none if the node has no track, or is None."""
    if node is None or node not in tracks:
        return []
    return _failures(tracks, [node], gap)


def _has_serving_node_failed(tracks: Mapping[str, Track], gap: Span) -> bool:
    """Return whether the node that served last failed repeatedly in a gap.

    Otherwise a rare kind of operation may just have gone to followers, and never to the leader.
    """
    node = _last_to_serve(tracks, gap.start)
    return len(_failures_of_node(tracks, node, gap)) >= MIN_REFUSALS


def judge_cut_off(facts: Facts) -> Iterator[Doubt]:
    """Yield the outages of a run that was interrupted. Nobody waited for their end, so none is proved."""
    if not must_serve(facts):
        return
    yield from _find_unfinished_outages(facts)
    objections = [*judge_rates(facts), *judge_keys(facts), *judge_stalls(facts)]
    quiet = facts.after_faults
    if quiet is not None and quiet.end - quiet.start > facts.recovery:
        objections += judge_staying_up(facts, 0)
        if idle := idle_workers(facts, quiet.start):
            yield Doubt(
                Cause.DID_NOT_SERVE, f"{listed(idle)} had finished no job since {seconds(quiet.start)}."
            )
    for objection in objections:
        yield objection if isinstance(objection, Doubt) else Doubt(Cause.DID_NOT_SERVE, objection.summary)


def _find_unfinished_outages(facts: Facts) -> Iterator[Doubt]:
    """Yield the outages that were going on at the end, and had outlasted a recovery while no fault was on."""
    # Loss, delay and slow disks (`WEATHER`) don't count as faults here. A system need not serve under them,
    # but nobody will see whether this one would have come back.
    harsh_faults = [fault for fault in facts.faults if fault.fault not in WEATHER]
    spans_without_faults = replace(facts, faults=harsh_faults).quiet
    whole_run = Span(0, facts.now)
    for view in facts.with_and_without_aborts:
        for outage in outages(view, whole_run, since=0):
            # The outage began when the last of its nodes stopped serving.
            began = max(refusals[0].invoked for refusals in outage.refusals.values())
            ended = max(refusals[-1].ended for refusals in outage.refusals.values())
            time_without_faults = sum(_overlap(span, Span(began, ended)) for span in spans_without_faults)
            if time_without_faults > facts.recovery:
                where = "" if outage.is_total else f" at {listed(sorted(outage.refusals))}"
                yield Doubt(
                    Cause.DID_NOT_SERVE, f"No {outage.kind} had succeeded{where} since {seconds(began)}."
                )


def _overlap(one: Span, other: Span) -> int:
    return max(0, min(one.end, other.end) - max(one.start, other.start))

"""Outages that are too short for a proof, because they ended by themselves or the run was cut off.

`service.py` and `rates.py` look at how a span ends. These rules make sure that a run which can't prove an
outage still tells of it, so that a search can take it up (`conclusion/suspicions.py`).
"""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ...faults.claims import WEATHER
from ...verdict import Cause
from .attempts import READS, WRITES
from .exits import judge_staying_up
from .facts import Facts, Span
from .keys import judge_keys
from .objections import Doubt, seconds
from .rates import judge_rates
from .service import able_to_serve, outages, owes_service
from .thresholds import MIN_REFUSALS, SETTLE
from .timeline import owed_spans
from .workers import idle_workers

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator


def judge_stalls(facts: Facts) -> Iterator[Doubt]:
    """Yield each time for which no node served reads, or none served writes, although service was owed.

    It counts if it lasted as long as a recovery may, and clients were asking for most of it.
    """
    if not facts.nodes or not owes_service(facts) or facts.strikes_messages or facts.skip_idle:
        return
    owed = [(Span(span.start, span.end), span.nodes) for span in owed_spans(facts)]
    for span, nodes in [(facts.before_faults, frozenset(facts.nodes)), *owed]:
        for kind in sorted(facts.tracks.keys() & (READS | WRITES)):
            yield from _stalls(facts, kind, span, nodes)


def _stalls(facts: Facts, kind: str, span: Span, nodes: Collection[str]) -> Iterator[Doubt]:
    tracks = facts.tracks[kind]
    least = max(facts.recovery, SETTLE)
    answers = sorted(each.ended for track in tracks.values() for each in track.within(*span) if each.served)
    for start, end in pairwise([*answers, span.end]):
        if end - start < least:
            continue
        witnesses = sorted(tracks.keys() & able_to_serve(tracks, nodes, start))
        failures = [each for node in witnesses for each in tracks[node].within(start, end) if not each.served]
        if len(failures) < MIN_REFUSALS or not _has_asked_a_server(facts, kind, Span(start, end)):
            continue
        if 2 * (max(each.ended for each in failures) - min(each.invoked for each in failures)) > end - start:
            yield Doubt(
                Cause.DID_NOT_SERVE,
                f"No {kind} succeeded from {seconds(start)} to {seconds(end)}, when the system should have "
                f"been available: {len(failures):,} failed at {listed(witnesses)}. That is too little "
                "evidence to call it a violation.",
            )


def _has_asked_a_server(facts: Facts, kind: str, gap: Span) -> bool:
    """Return whether the node that served last went on to fail. A rare kind may have missed the leader."""
    served = (track.last_served(gap.start) for track in facts.tracks[kind].values())
    last = max(filter(None, served), key=lambda attempt: attempt.ended)
    return sum(not attempt.served for attempt in facts.tracks[kind][last.node].within(*gap)) >= MIN_REFUSALS


def judge_cut_off(facts: Facts) -> Iterator[Doubt]:
    """Yield the outages of a run that was interrupted. Nobody waited for their end, so none is proved."""
    if not facts.nodes or not owes_service(facts):
        return
    # Under loss or delay a system need not serve, but nobody will see whether this one would have come back.
    calm = replace(facts, faults=[fault for fault in facts.faults if fault.fault not in WEATHER]).quiet
    for view in facts.with_and_without_aborts:
        for outage in outages(view, Span(0, facts.now), 0):
            began = max(refusals[0].invoked for refusals in outage.refusals.values())
            ended = max(refusals[-1].ended for refusals in outage.refusals.values())
            if sum(max(0, min(end, ended) - max(start, began)) for start, end in calm) > facts.recovery:
                where = "" if outage.is_total else f" at {listed(sorted(outage.refusals))}"
                yield Doubt(
                    Cause.DID_NOT_SERVE, f"No {outage.kind} had succeeded{where} since {seconds(began)}."
                )
    objections = [*judge_rates(facts), *judge_keys(facts), *judge_stalls(facts)]
    if (quiet := facts.after_faults) and quiet.end - quiet.start > facts.recovery:
        objections += judge_staying_up(facts, 0)
        if idle := idle_workers(facts, quiet.start):
            yield Doubt(
                Cause.DID_NOT_SERVE, f"{listed(idle)} had finished no job since {seconds(quiet.start)}."
            )
    for objection in objections:
        yield objection if isinstance(objection, Doubt) else Doubt(Cause.DID_NOT_SERVE, objection.summary)

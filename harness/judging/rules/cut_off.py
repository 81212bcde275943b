"""Reports the outages of an interrupted run, so that a search can repeat the run to examine them.

The run did not wait for these outages to end, so none is proved. The usual rules are applied, and whatever
they find makes the run UNKNOWN instead of INVALID (`conclusion/suspicions.py`).
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.values import listed

from ... import steps
from ...faults.claims import WEATHER
from ...verdict import Cause
from .excuses import apply_excuses
from .facts import Facts, Span
from .keys import judge_keys
from .missed_claims import judge_stalls
from .objections import Doubt, seconds
from .rates import judge_rates
from .service import outages
from .staying_up import judge_staying_up
from .timeline import must_serve
from .workers import idle_workers

if TYPE_CHECKING:
    from collections.abc import Iterator


def judge_cut_off(facts: Facts) -> Iterator[Doubt]:
    """Yield a `Doubt`, which makes the verdict UNKNOWN, for each outage of a run that was interrupted."""
    if not must_serve(facts):
        return
    yield from _find_unfinished_outages(facts)
    objections = [*judge_rates(facts), *judge_keys(facts), *judge_stalls(facts)]
    quiet = facts.after_faults
    if quiet is not None and quiet.end - quiet.start > facts.recovery:
        objections += judge_staying_up(facts, 0)
        if idle := idle_workers(facts, quiet.start):
            yield Doubt(
                Cause.DID_NOT_SERVE,
                f"{listed(idle)} had finished no job since {seconds(quiet.start)}.",
                steps.TO_ITS_END,
            )
    for objection in apply_excuses(facts, objections):
        yield (
            objection
            if isinstance(objection, Doubt)
            else Doubt(Cause.DID_NOT_SERVE, objection.summary, steps.TO_ITS_END)
        )


def _find_unfinished_outages(facts: Facts) -> Iterator[Doubt]:
    """Yield a `Doubt` (a reason for UNKNOWN) for each long outage during which a run was interrupted.

    An outage is long if more than the system's `recovery` of it passed while no fault was on.
    """
    # Loss, delay and slow disks (`WEATHER`) don't count as faults here. A system need not serve under them,
    # but nobody will see whether this one would have come back.
    harsh_faults = [fault for fault in facts.faults if fault.fault not in WEATHER]
    spans_without_faults = replace(facts, faults=harsh_faults).quiet
    whole_run = Span(0, facts.now)
    for view in facts.with_and_without_aborts:
        for outage in outages(view, whole_run, since=0):
            # The outage began when the last of its nodes stopped serving.
            began = max(of_node.start for of_node in outage.by_node.values())
            ended = max(of_node.end for of_node in outage.by_node.values())
            time_without_faults = sum(_overlap(span, Span(began, ended)) for span in spans_without_faults)
            if time_without_faults > facts.recovery:
                where = "" if outage.is_total else f" at {listed(sorted(outage.by_node))}"
                yield Doubt(
                    Cause.DID_NOT_SERVE,
                    f"No {outage.kind} had succeeded{where} since {seconds(began)}.",
                    steps.TO_ITS_END,
                )


def _overlap(one: Span, other: Span) -> int:
    return max(0, min(one.end, other.end) - max(one.start, other.start))

"""Judges whether a system served in the *closing* of a scenario (`runner/scenario_driver.py`).

During the test's steps the system need not serve, since a test may ask only nodes that have to refuse. In the
closing it must, by the rules of any other run. Those rules compare with what was served before the faults,
of which a scenario may show little. So two more cases are objected to here:

    nothing at all is served any more          a violation, once the system has had all its time
    no node answers the read of a used key     a doubt

A single node that refuses, and was never seen to serve beside the others, may be a standby. That is only
remarked.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Violation
from splitbrain.checkers.values import name_of_key

from ..faults.occurrence import FaultRecord
from ..verdict import Cause
from .rules.attempts import FOREVER, commonest_errors
from .rules.excuses import excuse_for_errors, starvation
from .rules.keys import FINAL_READS, judge_keys
from .rules.lapses import has_lasted
from .rules.objections import Doubt, Objection, seconds, unless
from .rules.service import judge_service
from .rules.timeline import must_serve

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .rules.attempts import Attempt
    from .rules.facts import Facts

CLOSING = "closing"
"""The name of the check."""


def as_closing(facts: Facts) -> Facts:
    """Return the facts with the claim to serve, and with all from the first fault on as a single one."""
    healed = facts.ending.healed or 0
    injections = (time for fault in facts.faults if (time := facts.injection_of(fault)) is not None)
    steps = FaultRecord("steps", "steps", began=min(injections, default=healed), ended=healed, cleared=healed)
    return replace(facts, is_safety_only=False, unplanned=[steps])


def check_closing(facts: Facts) -> list[CheckResult]:
    """Return the check of the closing, unless it has passed."""
    if facts.ending.final is None or not must_serve(facts := as_closing(facts)):
        return []
    objections = [*_by_usual_rules(facts, Violation), *_judge_silence(facts, facts.ending.final or 0)]
    if facts.ending.cut:
        objections.append(Doubt(Cause.DID_NOT_SERVE, f"The scenario did not end: {facts.ending.cut}."))
    if not objections:
        return []
    first = objections[0]
    if isinstance(first, Violation):
        return [CheckResult(CLOSING, False, "operations", first.summary, [first])]
    return [CheckResult(CLOSING, "unknown", "operations", first.sentence, cause=first.cause)]


def remarks_on_closing(facts: Facts) -> list[str]:
    """Return a sentence if some nodes refused in the closing, which may be their role."""
    if facts.ending.final is None:
        return []
    doubts = _by_usual_rules(as_closing(facts), Doubt)
    return [doubt.sentence for doubt in doubts if isinstance(doubt, Doubt)][:1]


def _by_usual_rules(facts: Facts, kind: type) -> list[Objection]:
    return [each for each in (*judge_service(facts), *judge_keys(facts)) if isinstance(each, kind)]


def _judge_silence(facts: Facts, began: int) -> Iterator[Objection]:
    """Object if nothing was served since the closing `began`, or some read of it by no node."""
    attempts = facts.attempts.all.invoked_during(began, FOREVER)
    earlier = [
        attempt for attempt in facts.attempts.all if attempt.invoked < began and attempt.status == "ok"
    ]
    if not (attempts and earlier):
        return  # a node may not take operations yet. The test is warned that none has succeeded
    if not any(attempt.served for attempt in attempts) and has_lasted(attempts, facts.patience):
        summary = (
            f"The system did not recover: no operation succeeded after {seconds(earlier[-1].ended)}. "
            f"{_describe(attempts)}"
        )
        evidence = {"time": attempts[0].ended, "to": attempts[-1].ended, "last_success": earlier[-1].ended}
        nodes = sorted({attempt.node for attempt in attempts})
        excuse = excuse_for_errors(attempts) or starvation(facts)
        yield unless(excuse, Violation("LIVE", summary, {**evidence, "nodes": nodes}))
    used_keys = {repr(attempt.key) for attempt in earlier}
    for tries in _reads(facts, attempts):
        if repr(tries[0].key) in used_keys and not any(attempt.status == "ok" for attempt in tries):
            what = f"{tries[0].node}" if facts.must_converge else f"The key {name_of_key(tries[0].key)}"
            yield Doubt(
                Cause.DID_NOT_SERVE, f"{what} could not be read after the scenario. {_describe(tries)}"
            )


def _reads(facts: Facts, attempts: Sequence[Attempt]) -> list[list[Attempt]]:
    """Group the reads of the closing by key, and by node too if each node has to answer for itself."""
    read_back = FOREVER if facts.ending.read_back is None else facts.ending.read_back
    groups: dict[tuple[str, str], list[Attempt]] = {}
    for attempt in attempts:
        if attempt.f in FINAL_READS or attempt.invoked >= read_back:
            node = attempt.node if attempt.node in facts.must_converge else ""
            groups.setdefault((repr(attempt.key), node), []).append(attempt)
    return list(groups.values())


def _describe(attempts: Sequence[Attempt]) -> str:
    error = next((text for text, _ in commonest_errors(attempt.error for attempt in attempts)), "no error")
    waited = seconds(attempts[-1].ended - attempts[0].invoked)
    return f"{len(attempts):,} attempts failed over {waited} in which no fault was active, with {error}."

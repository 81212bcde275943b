"""Tests whether an outage in a simulated run was only slowness, by repeating the run with longer timeouts.

An operation that timed out may have been about to succeed. A longer timeout from the start would give another
run, which may never get to the outage. So the case is repeated exactly until the outage is under way, and
only then do the clients get longer timeouts: they wait until the outage has lasted three times as long as the
system may take to recover. If they are served, the system was slow and not stuck.

For example, a system claims to recover in 2 s, so its liveness timeout is 6 s. An outage begins at 10 s:

    until 12 s   the run is the same as before
    from 12 s    new operations get a timeout of 6 s
    by 16 s      they must have succeeded

If nothing at all was served in the outage, one success is enough. If only some nodes, kinds of operation or
keys failed, all such operations that begin from 12.2 s to 14.2 s must succeed. If the repeat sends none then,
it shows nothing, and the outage is only a doubt, unless clients with longer timeouts fail too, later or
earlier.

Before a run is cleared, it is repeated once more, with longer timeouts from its first timed-out operation on.
All repeats are judged in full. If one has a wrong answer or a crash, it takes the place of the run. If one
has another outage, or the last has any doubt, the run can't pass (`second_runs.py`).
"""

from __future__ import annotations

import dataclasses
from enum import Enum, auto
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.systems.contract import SECOND

from ...spec.run_spec import LaterTimeout
from ...verdict import conclude
from ..gather import facts_of
from ..judge_run import judge_run
from ..outage_context import CHECKS_OF_SERVICE, SANITY_CHECKS_OF_SERVICE, first_trouble
from ..rules.attempts import FOREVER
from ..rules.excuses import apply_excuses
from ..rules.keys import judge_keys
from ..rules.objections import Doubt
from ..rules.service import judge_service
from ..rules.thresholds import PROGRESS_INTERVAL
from .requests import QUICK_TIMEOUT, Purpose, Request

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from splitbrain.checkers.result import Violation

    from ...spec.run_spec import RunSpec
    from ..finished_run import FinishedRun
    from ..rules.attempts import Attempt
    from ..rules.facts import Facts
    from ..rules.judgement import Judgement
    from ..second_runs import SecondRun
    from .requests import JudgedRun, Requests

CHECKS_OF_OUTAGES = (LIVENESS, *CHECKS_OF_SERVICE)


class Finding(Enum):
    """What a repeat of a run with longer client timeouts shows about an outage.

    `ONLY_SLOW`: the operations succeeded, so the system was slow and not stuck. `NOT_ASKED`: the repeat
    didn't send such operations, and so shows nothing. `STANDS`: the outage is real.
    """

    ONLY_SLOW = auto()
    NOT_ASKED = auto()
    STANDS = auto()


class Repeat(NamedTuple):
    """The result of repeating a run with longer timeouts. `second_run` is stored with the first run."""

    second_run: SecondRun
    failing_case: RunSpec | None = None
    """The case of a repeat that has a wrong answer or a crash."""


def consult_longer_timeouts(run: JudgedRun) -> Requests[Repeat | None]:
    """Ask for repeats of a run with longer timeouts, to see whether its outages were only slowness.

    Return None if there is nothing to repeat, or if the outages remain violations.
    """
    case, facts = run.made.case, run.assessment.facts
    checks = run.assessment.checks
    failed = [check for check in checks if check.checker in CHECKS_OF_OUTAGES and check.violations]
    # A longer timeout can't help clients that already waited that long.
    if not (failed and run.made.is_exact) or case.operation_timeout * SECOND >= facts.liveness_timeout:
        return None
    so_far = run.made.run.second_run
    repeats: dict[int, FinishedRun] = {}

    def repeat_since(since: int) -> Requests[FinishedRun]:
        if since not in repeats:
            patient = with_longer_timeouts(case, timeout=facts.liveness_timeout, since=since)
            made = yield Request(Purpose.LONGER_TIMEOUTS, patient)
            repeats[since] = dataclasses.replace(made.run, second_run=so_far)
        return repeats[since]

    withdrawn = []
    for check in failed:
        finding = yield from _examine(repeat_since, check.violations, run)
        if finding is not Finding.STANDS:
            withdrawn.append((check, finding))
    if not withdrawn:
        return None
    only_slow, not_asked = (
        tuple(check.checker for check, finding in withdrawn if finding is wanted)
        for wanted in (Finding.ONLY_SLOW, Finding.NOT_ASKED)
    )
    times = [_times_of(run, stall) for check, _ in withdrawn for stall in check.violations]
    # These repeats still have the timeouts with which each outage began, so a further one has none of them.
    earlier = [repeats[since] for since in sorted({under_way for _, under_way in times})]
    since = min(before for before, _ in times)
    if (trouble := first_trouble(facts)) is not None:
        since = min(since, max(0, trouble - PROGRESS_INTERVAL))
    second_run = replace(so_far, only_slow=only_slow, not_asked=not_asked)
    return _judge_repeats(earlier, (yield from repeat_since(since)), second_run)


def _times_of(run: JudgedRun, stall: Violation) -> tuple[int, int]:
    """Return a time before the first request of an outage was sent, and one at which it is under way."""
    facts = run.assessment.facts
    start = _start_of(facts, stall)
    timeout = round(run.made.case.operation_timeout * SECOND)
    return max(0, start - timeout - PROGRESS_INTERVAL), start + facts.recovery


def _judge_repeats(earlier: Sequence[FinishedRun], last: FinishedRun, second_run: SecondRun) -> Repeat:
    """Judge the repeats of a run, and add any wrong answer, crash or other outage to `second_run`.

    Only the `last` repeat has longer timeouts from before the first failure on.
    """
    for repeat in (*earlier, last):
        judgement = judge_run(repeat, timeout=QUICK_TIMEOUT)
        others = (check for check in judgement.checks if check.checker not in CHECKS_OF_OUTAGES)
        if (wrong := next((check for check in others if check.violations), None)) is not None:
            return Repeat(replace(second_run, other_failure=wrong.reason), repeat.spec)
        if not second_run.other_outage:
            objection = _first_objection(judgement, has_longer_timeouts_throughout=repeat is last)
            second_run = replace(second_run, other_outage=objection)
    return Repeat(second_run)


def with_longer_timeouts(case: RunSpec, *, timeout: int, since: int) -> RunSpec:
    """Return the case changed so that its clients wait up to `timeout` from the time `since` on.

    Both are in nanoseconds. Until `since`, the run is exactly the same as before.
    """
    if case.later_timeout:
        since = min(since, case.later_timeout.since)
    return replace(case, later_timeout=LaterTimeout(since, timeout))


def _start_of(facts: Facts, stall: Violation) -> int:
    """Return the time, in nanoseconds, from which the outage `stall` counts against the system.

    If the outage began during a fault, that may be the time at which the fault ended.
    """
    if "from" in stall.evidence:  # a certificate begins where the nodes were healthy
        return int(stall.evidence["from"])
    began = int(stall.evidence["time"])
    long_spans = (span for span in facts.quiet if span.end - max(span.start, began) >= facts.liveness_timeout)
    span = None if "during" in stall.evidence else next(long_spans, None)
    return began if span is None else max(began, span.start)


def _first_objection(judgement: Judgement, *, has_longer_timeouts_throughout: bool) -> str:
    """Return a sentence on why a run's repeat with longer client timeouts doesn't pass, or "" if it does.

    Violations always count. Inconclusive checks and failed sanity checks count only if the repeat had the
    longer timeouts throughout. Otherwise they could be about the time before the timeouts became longer.
    """
    checks = [check for check in judgement.checks if check.violations or has_longer_timeouts_throughout]
    sanity_checks = [
        sanity_check
        for sanity_check in judgement.gates
        if sanity_check.gate in SANITY_CHECKS_OF_SERVICE and has_longer_timeouts_throughout
    ]
    if not (
        all(check.valid is True for check in checks)
        and all(sanity_check.held for sanity_check in sanity_checks)
    ):
        return conclude(checks, gates=sanity_checks).reason
    objections = apply_excuses(
        judgement.facts, chain(judge_service(judgement.facts), judge_keys(judgement.facts))
    )
    return next((objection.sentence for objection in objections if isinstance(objection, Doubt)), "")


def _examine(
    repeat_since: Callable[[int], Requests[FinishedRun]], stalls: Sequence[Violation], run: JudgedRun
) -> Requests[Finding]:
    """Return whether all these outages of a run were only slowness, one is real, or one could not be tested.

    The run is repeated with longer client timeouts from when each is under way. If that repeat doesn't send
    the operations that had failed, a repeat with longer timeouts from before the outage is tried too.
    """
    result = Finding.ONLY_SLOW
    for stall in stalls:
        if stall.kind == "IDLE":  # no client waits for a worker
            return Finding.STANDS
        before, under_way = _times_of(run, stall)
        finding = _finding_of((yield from repeat_since(under_way)), stall.evidence, under_way)
        if finding is Finding.NOT_ASKED:
            # Clients that get longer timeouts earlier may avoid the outage, so they can only confirm it.
            result = finding
            finding = _finding_of((yield from repeat_since(before)), stall.evidence, before)
        if finding is Finding.STANDS:
            return finding
    return result


def _finding_of(repeat: FinishedRun, evidence: Mapping[str, Any], longer_from: int) -> Finding:
    """Return whether the operations that failed in an outage succeeded in a repeat with longer timeouts."""
    facts = facts_of(repeat)
    deadline = longer_from + facts.liveness_timeout - facts.recovery

    def is_answered(attempt: Attempt) -> bool:
        return attempt.status == "ok" and attempt.ended <= deadline

    if "from" in evidence:  # nothing at all was served, so one answer refutes that
        is_served = any(map(is_answered, facts.attempts.all.invoked_during(longer_from, FOREVER)))
        return Finding.ONLY_SLOW if is_served else Finding.STANDS
    # The timeout is set a few times a second, so the first of these clients may still have the short one.
    all_longer_from = longer_from + PROGRESS_INTERVAL
    tried = facts.attempts.all.invoked_during(all_longer_from, FOREVER)
    concerned = [attempt for attempt in tried if _is_concerned(attempt, evidence)]
    if in_time := [attempt for attempt in concerned if attempt.invoked <= all_longer_from + facts.recovery]:
        return Finding.ONLY_SLOW if all(map(is_answered, in_time)) else Finding.STANDS
    return Finding.STANDS if concerned and concerned[0].status != "ok" else Finding.NOT_ASKED


def _is_concerned(attempt: Attempt, evidence: Mapping[str, Any]) -> bool:
    """Return whether an operation has the key, or the node and kind, of those that failed in an outage."""
    if "key" in evidence:
        return bool(attempt.key == evidence["key"])
    if attempt.node not in evidence["nodes"]:
        return False
    refused_kinds = evidence["refused"]  # empty if the nodes served nothing at all
    return not refused_kinds or attempt.kind in refused_kinds

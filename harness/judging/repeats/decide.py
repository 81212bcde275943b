"""The one function that decides which run is made again, for every command and every backend.

Each row applies as far as the caller's budget allows. A run is exact if it can be repeated step by step.

    if the run                                    then it is made             and the verdict is that of
    depends on why nodes refuse or exit           without faults              the run, by what that shows
    is exact, and has timeouts that are a         with longer timeouts        the run, by what that shows
      violation
    failed otherwise with those timeouts          with them, in full          the repeat
    would have gone otherwise with its control    with that knowledge         the repeat
    has an outage that it could not prove         with time for a proof       either (`follow_up.py`)
    shows only known findings                     without the faults that     the repeat, if that has a new
                                                    they need                   finding or an outage

A repeat never takes the place of a run whose violation it lacks, unless that is a known finding.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from msgspec import structs

from splitbrain.checkers.result import CheckResult

from ...verdict import Cause
from ..assessment import Assessment
from ..judge_run import judge_run
from ..rules.missed_claims import missed_claims
from ..rules.staying_up import has_ended_on_a_wrong_guess
from .controls import consult_control, needs_control
from .follow_up import follow_up, is_explained, was_only_hit_at_the_end, with_other_clients
from .known_faults import milder_cases
from .longer_timeouts import consult_longer_timeouts
from .requests import JudgedRun, Purpose, Request

if TYPE_CHECKING:
    from ...spec.run_spec import RunSpec
    from ..second_runs import SecondRun
    from .requests import Budget, MadeRun, Requests

NOT_REPEATED = CheckResult(
    "control",
    "unknown",
    "operations",
    "Some nodes refuse by design, so this run may have ended too early. Only a repeat can tell.",
    cause=Cause.NOT_CHECKED,
)


def decide(made: MadeRun, budget: Budget) -> Requests[JudgedRun]:
    """Judge a run, yield each further run that its verdict needs, and return the run whose verdict counts."""
    run = yield from _with_follow_ups(made, budget)
    if not (run.assessment.kinds and budget.is_known(run)):
        return run
    for need, case in milder_cases(made.case, budget.needs(run)):
        other = yield from decide((yield Request(Purpose.WITHOUT_KNOWN_FAULTS, case)), budget)
        other = other._replace(without=(*need, *other.without))
        if other.assessment.kinds and not budget.is_known(other):
            return other
        if other.assessment.outage and not run.assessment.outage:
            run = other
    return run


def _with_follow_ups(made: MadeRun, budget: Budget) -> Requests[JudgedRun]:
    """Judge a run, and prove or clear its outage. `follow_up.py` has the table of which run counts."""
    first = last = yield from _with_repeats(made, budget)
    while Purpose.FOLLOW_UP in budget.purposes and (case := follow_up(last)):
        last = yield from _with_repeats((yield Request(Purpose.FOLLOW_UP, case)), budget, last.number + 1)
    if last is first:
        return first
    if last.assessment.has_any_outage or (last.assessment.kinds and not first.assessment.kinds):
        is_news = not first.assessment.kinds or (last.assessment.kinds and budget.is_known(first))
        return last if is_news else first
    has_a_reason = is_explained(first)
    if not has_a_reason and (case := with_other_clients(first)):
        patient = yield from _with_repeats((yield Request(Purpose.LONGER_TIMEOUTS, case)), budget)
        has_passed = not (patient.assessment.doubts or patient.assessment.kinds)
        has_a_reason = has_passed and _has_repeated(patient, first)
    if not has_a_reason and (first.assessment.facts.ending.stuck or not _has_repeated(last, first)):
        return first
    cleared = first.assessment.without_outage(is_explained=has_a_reason or was_only_hit_at_the_end(first))
    return first._replace(assessment=cleared)


def _has_repeated(again: JudgedRun, first: JudgedRun) -> bool:
    """Return whether a repeat ran to its end, and had each kind of fault that began in the `first` run."""
    struck, struck_at_first = (
        {record.fault for record in run.made.run.outcome.faults if record.began is not None}
        for run in (again, first)
    )
    return not again.made.run.outcome.interrupted and struck_at_first <= struck


def _with_repeats(made: MadeRun, budget: Budget, number: int = 0) -> Requests[JudgedRun]:
    """Judge a run by its control and by longer timeouts. If those show a better case, make and judge that."""

    def judged_by(second_run: SecondRun) -> JudgedRun:
        run = replace(made.run, second_run=second_run)
        for timeout in budget.timeouts:
            assessment = Assessment.of(run, judge_run(run, timeout=timeout))
            if assessment.kinds or all(check.cause != Cause.NOT_DECIDED for check in assessment.checks):
                break
        return JudgedRun(replace(made, run=run), assessment, number)

    first = judged_by(made.run.second_run)
    if not made.run.outcome.interrupted and needs_control(made.case, first.assessment.judgement):
        first = judged_by((yield from consult_control(made.case, first.assessment.facts)))
    repeat = yield from consult_longer_timeouts(first)
    if repeat:
        first = judged_by(repeat.second_run)

    if repeat and repeat.failing_case and not made.case.later_timeout:
        better, number = Request(Purpose.FAILING_REPEAT, repeat.failing_case), number + 1
    elif case := _with_its_control(first):
        better = Request(Purpose.WITH_ITS_CONTROL, case)
    else:
        return first
    if better.purpose not in budget.purposes:
        checks = [*first.assessment.checks, *[NOT_REPEATED] * (first.assessment.valid is True)]
        return first._replace(assessment=replace(first.assessment, checks=checks))
    again = yield from _with_repeats((yield better), budget, number)
    return again if {*first.assessment.kinds} <= {*again.assessment.kinds} else first


def _with_its_control(run: JudgedRun) -> RunSpec | None:
    """Return the case together with what its control has shown, if that can change the verdict.

    A run that takes usual refusals for failures stops too early, and its last reads are too fast. One that
    takes a broken node for a standby, or a crash loop for recycling, doesn't wait for a proof. But a run that
    is not exact may never show again what it has shown, so it is kept if it has an outage or a violation even
    by its control.
    """
    case, assessment = run.made.case, run.assessment
    second_run = run.made.run.second_run
    control = second_run.control
    if control is None or second_run.unsettled or case.closing or case.endpoints:
        return None
    passes = assessment.valid is True and all(gate.held for gate in assessment.judgement.gates)
    has_misjudged_refusals = control.changes_the_run if passes else control.has_usual_refusals
    if has_ended_on_a_wrong_guess(assessment.facts):
        is_due = assessment.valid is not True and not assessment.kinds
    elif run.made.is_exact:
        is_due = has_misjudged_refusals or bool(assessment.outage)
    else:
        is_due = has_misjudged_refusals and not assessment.kinds and not missed_claims(assessment.facts)
    return structs.replace(case, control=control) if is_due else None

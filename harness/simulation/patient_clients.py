"""Tests whether an outage in a simulated run was only slowness, by repeating the run with longer timeouts.

An operation that timed out may have been about to succeed. A longer timeout from the start would give another
run, which may never get to the outage. So the case is repeated exactly until the outage is under way, and
only then do the clients become *patient*: they wait until the outage has lasted three times as long as the
system may take to recover. If they are served, the system was slow and not stuck.

For example, a system claims to recover in 2 s, so its *patience* is 6 s. An outage begins at 10 s:

    until 12 s   the run is the same as before
    from 12 s    new operations get a timeout of 6 s
    by 16 s      they must have succeeded

If nothing at all was served in the outage, one success is enough. If only some nodes, kinds of operation or
keys failed, all such operations that begin from 12.2 s to 14.2 s must succeed.

A slow outage may hide a real one, such as that of a node which hangs later. So the repeat is judged to its
end. If it proves a crash or an outage, or ends with a node or a key that does not serve, the run can't pass
(`judging/second_runs.py`).
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.systems.contract import SECOND

from ..judging.gather import facts_of
from ..judging.judge_run import judge_run
from ..judging.outage_context import CHECKS_OF_SERVICE
from ..judging.rules.attempts import FOREVER
from ..judging.rules.judgement import CRASH_CHECK
from ..judging.rules.keys import judge_keys
from ..judging.rules.objections import Doubt
from ..judging.rules.service import judge_service
from ..judging.rules.thresholds import PATIENCE_FACTOR, simulated_patience
from ..judging.second_runs import SecondRun
from ..runner.loop import PROGRESS_INTERVAL
from .simulate import simulate

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ..faults.nemesis import Nemesis
    from ..judging.finished_run import FinishedRun
    from ..judging.rules.attempts import Attempt
    from ..runner.interpreter import Interpreter
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

CHECKS_OF_OUTAGES = (LIVENESS, *CHECKS_OF_SERVICE)
CHECK_TIMEOUT = 1.0
"""Seconds for the check of a repeat's history, of which nothing is used."""


def repeat_patiently(
    outcome: SimulatedOutcome, resolved: Resolved, checks: Sequence[CheckResult]
) -> SecondRun | None:
    """Return what patient clients show about a run's outages, or None if no check failed only by slowness."""
    slow_checks = only_slow(outcome, resolved, checks)
    if not slow_checks:
        return None
    stalls = [stall for check in checks if check.checker in slow_checks for stall in check.violations]
    repeat = _repeat_outage(outcome.case, resolved, began=min(map(_start_of, stalls)))
    return SecondRun(only_slow=slow_checks, other_outage=_find_outage(repeat))


def only_slow(
    outcome: SimulatedOutcome, resolved: Resolved, checks: Sequence[CheckResult]
) -> tuple[str, ...]:
    """Return the names of the checks that failed only because clients gave up too soon."""
    if not outcome.is_repeatable:
        return ()
    return tuple(
        check.checker
        for check in checks
        if check.checker in CHECKS_OF_OUTAGES and check.violations
        if all(_is_answered_late(outcome.case, resolved, stall) for stall in check.violations)
    )


def with_patient_clients(case: RunSpec, resolved: Resolved, *, timeout: int, since: int) -> SimulatedOutcome:
    """Repeat a case exactly until some time, and give its clients another timeout from then on."""

    def watch(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
        del phase, nemesis
        if now >= since:
            interpreter.timeout = timeout

    return simulate(case, resolved, watch=watch)


def _start_of(stall: Violation) -> int:
    """Return when an outage began. A total stall calls that `from`, and any other outage `time`."""
    began: int = stall.evidence.get("from", stall.evidence.get("time"))
    return began


def _repeat_outage(case: RunSpec, resolved: Resolved, began: int) -> FinishedRun:
    """Repeat a case with clients that become patient once an outage has lasted as long as a recovery may."""
    patience = simulated_patience(resolved.system.recovery)
    patient_from = began + patience // PATIENCE_FACTOR
    return with_patient_clients(case, resolved, timeout=patience, since=patient_from).as_finished(resolved)


def _find_outage(run: FinishedRun) -> str:
    """Return a sentence on a crash or an outage that a repeat proves or ends in, or "" if there is none."""
    judgement = judge_run(run, timeout=CHECK_TIMEOUT)
    for check in judgement.checks:
        if check.checker in (CRASH_CHECK, *CHECKS_OF_OUTAGES) and check.violations:
            return check.violations[0].summary
    # The rules on stalls and rates are left out. They would doubt the time before the clients became patient.
    objections = chain(judge_service(judgement.facts), judge_keys(judgement.facts))
    return next((objection.sentence for objection in objections if isinstance(objection, Doubt)), "")


def _is_answered_late(case: RunSpec, resolved: Resolved, stall: Violation) -> bool:
    """Return whether patient clients get the answers whose lack is the violation."""
    evidence = stall.evidence
    patience = simulated_patience(resolved.system.recovery)
    # A longer timeout can't help clients that were patient already, or a worker that ends no jobs (IDLE).
    if case.operation_timeout * SECOND >= patience or stall.kind == "IDLE":
        return False
    began = _start_of(stall)
    recovery = patience // PATIENCE_FACTOR
    patient_from = began + recovery

    def is_answered(attempt: Attempt) -> bool:
        return attempt.status == "ok" and attempt.ended <= began + patience

    attempts = facts_of(_repeat_outage(case, resolved, began)).attempts.all
    if "from" in evidence:  # nothing at all was served, so one answer refutes that
        return any(map(is_answered, attempts.invoked_during(patient_from, FOREVER)))
    # The watcher is called a few times a second, so the first of these clients may not be patient yet.
    all_patient_from = patient_from + PROGRESS_INTERVAL
    tried = attempts.invoked_during(all_patient_from, all_patient_from + recovery)
    concerned = [attempt for attempt in tried if _is_concerned(attempt, evidence)]
    return bool(concerned) and all(map(is_answered, concerned))


def _is_concerned(attempt: Attempt, evidence: Mapping[str, Any]) -> bool:
    """Return whether an attempt is like those that failed in an outage."""
    if "key" in evidence:
        return bool(attempt.key == evidence["key"])
    if attempt.node not in evidence["nodes"]:
        return False
    refused_kinds = evidence["refused"]  # empty if the nodes served nothing at all
    return not refused_kinds or attempt.kind in refused_kinds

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
has another outage, or the last has any doubt, the run can't pass (`judging/second_runs.py`).
"""

from __future__ import annotations

import dataclasses
from enum import Enum, auto
from functools import cache
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec.structs import replace

from splitbrain.checkers.liveness import CHECKER as LIVENESS
from splitbrain.systems.contract import SECOND

from ..judging.gather import facts_of
from ..judging.judge_run import judge_run
from ..judging.outage_context import CHECKS_OF_SERVICE, SANITY_CHECKS_OF_SERVICE, first_trouble
from ..judging.rules.attempts import FOREVER
from ..judging.rules.excuses import apply_excuses
from ..judging.rules.keys import judge_keys
from ..judging.rules.objections import Doubt
from ..judging.rules.service import judge_service
from ..judging.rules.thresholds import simulated_liveness_timeout
from ..runner.loop import PROGRESS_INTERVAL
from ..spec.run_spec import LaterTimeout
from ..verdict import conclude
from .simulate import simulate

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.checkers.result import CheckResult, Violation

    from ..judging.finished_run import FinishedRun
    from ..judging.rules.attempts import Attempt
    from ..judging.rules.facts import Facts
    from ..judging.rules.judgement import Judgement
    from ..judging.second_runs import SecondRun
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

CHECKS_OF_OUTAGES = (LIVENESS, *CHECKS_OF_SERVICE)
CHECK_TIMEOUT = 5.0
"""Time limit in seconds for checking a simulated run. Most take milliseconds, and runs are cheap."""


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


def repeat_with_longer_timeouts(
    outcome: SimulatedOutcome, resolved: Resolved, checks: Sequence[CheckResult], so_far: SecondRun
) -> Repeat | None:
    """Repeat a run with longer timeouts to see whether its outages were only slowness.

    `so_far` has what a control run has shown. Return None if there is nothing to repeat, or if the outages
    remain violations.
    """
    failed = [check for check in checks if check.checker in CHECKS_OF_OUTAGES and check.violations]
    liveness_timeout = simulated_liveness_timeout(resolved.system.recovery)
    # A longer timeout can't help clients that already waited that long.
    if not (failed and outcome.is_repeatable) or outcome.case.operation_timeout * SECOND >= liveness_timeout:
        return None
    facts = facts_of(dataclasses.replace(outcome.as_finished(resolved), second_run=so_far))

    @cache
    def repeat_since(since: int) -> FinishedRun:
        case = with_longer_timeouts(outcome.case, timeout=liveness_timeout, since=since)
        return dataclasses.replace(simulate(case, resolved).as_finished(resolved), second_run=so_far)

    def before_first_timeout(stall: Violation) -> int:
        timeout = round(outcome.case.operation_timeout * SECOND)
        return max(0, _start_of(facts, stall) - timeout - PROGRESS_INTERVAL)

    def findings_on(check: CheckResult) -> Iterator[Finding]:
        for stall in check.violations:
            since = _start_of(facts, stall) + facts.recovery
            yield _examine(repeat_since, stall, since, earlier=before_first_timeout(stall))

    withdrawn = [check for check in failed if Finding.STANDS not in findings_on(check)]
    if not withdrawn:
        return None
    not_asked = tuple(check.checker for check in withdrawn if Finding.NOT_ASKED in findings_on(check))
    only_slow = tuple(check.checker for check in withdrawn if check.checker not in not_asked)
    stalls = [stall for check in withdrawn for stall in check.violations]
    earlier_repeats = map(
        repeat_since, sorted({_start_of(facts, stall) + facts.recovery for stall in stalls})
    )
    # The earlier repeats still have the timeouts with which each outage began, so a further repeat has none
    # of them.
    since = min(map(before_first_timeout, stalls))
    if (trouble := first_trouble(facts)) is not None:
        since = min(since, max(0, trouble - PROGRESS_INTERVAL))
    second_run = replace(so_far, only_slow=only_slow, not_asked=not_asked)
    return _judge_repeats([*earlier_repeats], repeat_since(since), second_run)


def _judge_repeats(earlier: Sequence[FinishedRun], last: FinishedRun, second_run: SecondRun) -> Repeat:
    """Judge the repeats of a run, and add any wrong answer, crash or other outage to `second_run`.

    Only the `last` repeat has longer timeouts from before the first failure on.
    """
    for repeat in (*earlier, last):
        judgement = judge_run(repeat, timeout=CHECK_TIMEOUT)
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
    repeat_since: Callable[[int], FinishedRun], stall: Violation, since: int, *, earlier: int
) -> Finding:
    """Return whether the outage `stall` was only slowness, is real, or could not be tested.

    The run is repeated with longer client timeouts from the time `since` on. If that repeat doesn't send the
    operations that had failed, a repeat with longer timeouts from the time `earlier` on is tried too.
    """
    if stall.kind == "IDLE":  # no client waits for a worker
        return Finding.STANDS
    finding = _finding_of(repeat_since(since), stall.evidence, since)
    # Clients that get longer timeouts earlier may avoid the outage altogether, so they can only confirm it.
    if (
        finding is Finding.NOT_ASKED
        and _finding_of(repeat_since(earlier), stall.evidence, earlier) is Finding.STANDS
    ):
        return Finding.STANDS
    return finding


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

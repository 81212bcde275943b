"""Judges a simulated run while it is in memory, for searches and for the shrinker.

A case is the `RunSpec` of one simulated run. `assess` judges its outcome, and returns an `Assessment`: the
violations, and any outage that the run was too short to prove. `follow_up.py` repeats such a run for longer,
which is called its follow-up.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Valid, Violation, worst

from .. import sanity_checks
from ..judging.controls import needs_control
from ..judging.judge_run import judge_run
from ..judging.outage_context import has_outage, is_about_service
from ..store.findings.fingerprint import NOTHING, Fingerprint, fingerprint
from ..store.run_journals import OUTAGE_KINDS
from ..verdict import Cause, SanityCheck, conclude, ordered_violations
from .control_run import case_to_repeat, simulate_control
from .longer_timeouts import CHECK_TIMEOUT, repeat_with_longer_timeouts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..judging.rules.judgement import Judgement
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

POOLED_SANITY_CHECKS = ("operations-completed", "requests-answered")
"""The sanity checks that apply to all runs of a search together, since a tiny run may have no good write."""


@dataclass(frozen=True)
class Assessment:
    """The results of checking one simulated run.

    One short run does too little to pass the sanity checks on how much was tested. Those are therefore
    applied to all runs of a search together (`conclusion/doubts.py`). The sanity checks on whether the system
    served still apply to each run. If one of them has failed, `outage` describes the suspected outage.
    """

    checks: Sequence[CheckResult]
    judgement: Judgement | None = field(default=None, compare=False, repr=False)
    failed_sanity_checks: Sequence[SanityCheck] = ()
    """The failed sanity checks on service. Empty if the case lists its operations, which are then too few."""
    cleared: str = ""
    """A sentence on the outage that the run had, if a longer repeat has passed and so cleared it."""
    is_explained: bool = False
    """Whether the `cleared` outage came from the case itself, such as from its short timeouts."""
    failing_repeat: RunSpec | None = None
    """The case of the repeat with longer timeouts, if that had a wrong answer or a crash."""
    knowing_case: RunSpec | None = None
    """The case together with what its control run has shown, if it needed one."""

    @property
    def valid(self) -> Valid:
        """The worst result among the checks."""
        return worst([check.valid for check in self.checks])

    @cached_property
    def outage(self) -> str:
        """A sentence that describes an outage which the run suggests but does not prove.

        It is "" if there is no such outage. It is also "" if the run has a crash, a proved outage or
        malformed replies, any of which would explain the lack of service.
        """
        judgement = self.judgement
        has_its_violation = not OUTAGE_KINDS.union(["CRASH"]).isdisjoint(self.kinds)
        has_malformed_replies = any(check.cause == Cause.MALFORMED_REPLY for check in self.checks)
        if judgement is None or has_its_violation or has_malformed_replies:
            return ""
        checks = [check for check in self.checks if check.valid is not False]
        if not has_outage(
            replace(judgement, checks=checks, gates=[*self.failed_sanity_checks]), interrupted=False
        ):
            return ""
        return conclude(checks, gates=self.failed_sanity_checks).reason

    @property
    def doubts(self) -> dict[str, str]:
        """The reasons why the run is unknown, apart from its violations: a sentence for each `Cause`."""
        doubts = {str(Cause.DID_NOT_SERVE): self.outage} if self.outage else {}
        for check in self.checks:
            if check.valid == "unknown":
                doubts.setdefault(str(check.cause or Cause.NOT_CHECKED), check.reason)
        return doubts

    def without_outage(self, *, is_explained: bool) -> Assessment:
        """Return this assessment without its outage, after a longer repeat of the run has passed."""
        checks = [check for check in self.checks if not is_about_service(check)]
        return replace(
            self, checks=checks, failed_sanity_checks=(), cleared=self.outage, is_explained=is_explained
        )

    @property
    def violations(self) -> list[Violation]:
        """Every violation, beginning with the one that a verdict reports."""
        return ordered_violations(self.checks)

    @property
    def kinds(self) -> tuple[str, ...]:
        """The codes of the violations, each once, in the order of `violations`."""
        return tuple(dict.fromkeys(violation.kind for violation in self.violations))

    def finding(self, system: str) -> str:
        """Return the ID of the run's finding, by its fingerprint, or "" if there is no violation."""
        return self.fingerprint(system).id

    def fingerprint(self, system: str) -> Fingerprint:
        """Return what identifies the run's bug from run to run, or `NOTHING` if there is no violation."""
        violations = self.violations
        return fingerprint(system, violations) if violations else NOTHING


def assess(resolved: Resolved, outcome: SimulatedOutcome, timeout: float = CHECK_TIMEOUT) -> Assessment:
    """Check a simulated run, and return its violations and the reasons why it may be inconclusive.

    A run with an outage may be repeated without its faults, and with longer client timeouts. If that shows
    that the system refuses by design, or was only slow, the outage does not count as a violation.
    """
    run = outcome.as_finished(resolved)
    judgement = judge_run(run, timeout=timeout)
    if not outcome.cut_short and needs_control(outcome.case, judgement):
        run = replace(run, second_run=simulate_control(outcome, resolved))
        judgement = judge_run(run, timeout=timeout)
    if repeat := repeat_with_longer_timeouts(outcome, resolved, judgement.checks, run.second_run):
        judgement = judge_run(replace(run, second_run=repeat.second_run), timeout=timeout)
    aborted = [CheckResult("run", "unknown", "none", outcome.aborted)] if outcome.aborted else []
    failed_sanity_checks = [
        sanity_check
        for sanity_check in judgement.gates
        if not sanity_check.held
        and sanity_checks.is_about_service(sanity_check.gate)
        and sanity_check.gate not in POOLED_SANITY_CHECKS
    ]
    is_script = outcome.case.operations is not None
    return Assessment(
        [*aborted, *judgement.checks],
        judgement,
        () if is_script else failed_sanity_checks,
        failing_repeat=repeat.failing_case if repeat else None,
        knowing_case=case_to_repeat(outcome, run.second_run),
    )

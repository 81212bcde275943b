"""Hands a simulated run to the judge while it is in memory, as searches and the shrinker need it.

A *case* is the `RunSpec` of one simulated run. `assess` judges its outcome, and returns an `Assessment`: the
violations, and any outage that the run was too short to prove. `follow_up.py` repeats such a run for longer,
which is its *follow-up*. A *gate* is a sanity check, and a *doubt* is a reason why a run is unknown.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Valid, Violation, worst

from ..findings.fingerprint import NOTHING, Fingerprint, fingerprint
from ..judging.judge_run import judge_run
from ..judging.outage_context import has_outage, is_about_service
from ..store.run_journals import OUTAGE_KINDS
from ..verdict import SANITY_CHECK_CAUSES, Cause, SanityCheck, conclude, ordered_violations
from .longer_timeouts import CHECK_TIMEOUT, repeat_with_longer_timeouts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..judging.rules.judgement import Judgement
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

POOLED_SANITY_CHECKS = ("operations-completed", "requests-answered")
"""A tiny case may have no write that succeeds, so these are asked of all runs together."""


@dataclass(frozen=True)
class Assessment:
    """The checks of a simulated run.

    One short run can't meet the sanity checks, so those on how much was tested are pooled over all runs of a
    search (`conclusion/doubts.py`). A failed one on service counts as an unproved `outage`.
    """

    checks: Sequence[CheckResult]
    judgement: Judgement | None = field(default=None, compare=False, repr=False)
    failed_sanity_checks: Sequence[SanityCheck] = ()
    """The failed sanity checks on service. Empty for a case that lists its operations: those are too few."""
    cleared: str = ""
    """The `outage` that the run had before a follow-up passed."""
    is_explained: bool = False
    """Whether that outage came from the case itself, such as its short timeouts."""
    failing_repeat: RunSpec | None = None
    """The case of a repeat with patient clients, if that had a wrong answer or a crash."""

    @property
    def valid(self) -> Valid:
        """The worst of the verdicts."""
        return worst([check.valid for check in self.checks])

    @cached_property
    def outage(self) -> str:
        """A sentence on an outage that was not proved. "" if there is none, or another defect explains it."""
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
        """By cause, a sentence on why the run can't pass, apart from its violations."""
        doubts = {str(Cause.DID_NOT_SERVE): self.outage} if self.outage else {}
        for check in self.checks:
            if check.valid == "unknown":
                doubts.setdefault(str(check.cause or Cause.NOT_CHECKED), check.reason)
        return doubts

    def without_outage(self, *, is_explained: bool) -> Assessment:
        """Return what is left when a follow-up has cleared the outage."""
        checks = [check for check in self.checks if not is_about_service(check)]
        return replace(
            self, checks=checks, failed_sanity_checks=(), cleared=self.outage, is_explained=is_explained
        )

    @property
    def violations(self) -> list[Violation]:
        """Every violation, the leading one first."""
        return ordered_violations(self.checks)

    @property
    def kinds(self) -> tuple[str, ...]:
        """The kinds of the violations, each once, the leading one first."""
        return tuple(dict.fromkeys(violation.kind for violation in self.violations))

    def finding(self, system: str) -> str:
        """Return the ID of the run's finding, by its fingerprint, or "" if there is no violation."""
        return self.fingerprint(system).id

    def fingerprint(self, system: str) -> Fingerprint:
        """Return the fingerprint of the run, which is `NOTHING` if there is no violation."""
        violations = [violation.to_json() for violation in self.violations]
        return fingerprint(system, violations) if violations else NOTHING


def assess(resolved: Resolved, outcome: SimulatedOutcome) -> Assessment:
    """Judge a run. If it had an outage that clients with longer timeouts don't see, judge it without that."""
    run = outcome.as_finished(resolved)
    judgement = judge_run(run, timeout=CHECK_TIMEOUT)
    if repeat := repeat_with_longer_timeouts(outcome, resolved, judgement.checks):
        judgement = judge_run(replace(run, second_run=repeat.second_run), timeout=CHECK_TIMEOUT)
    aborted = [CheckResult("run", "unknown", "none", outcome.aborted)] if outcome.aborted else []
    # `SANITY_CHECK_CAUSES` lists the sanity checks that fail for other reasons than an outage.
    failed_sanity_checks = [
        sanity_check
        for sanity_check in judgement.gates
        if not sanity_check.held and sanity_check.gate not in (*SANITY_CHECK_CAUSES, *POOLED_SANITY_CHECKS)
    ]
    is_script = outcome.case.operations is not None
    return Assessment(
        [*aborted, *judgement.checks],
        judgement,
        () if is_script else failed_sanity_checks,
        failing_repeat=repeat.failing_case if repeat else None,
    )

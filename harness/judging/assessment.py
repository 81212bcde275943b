"""`Assessment`: what one run shows by itself, if it is only one of many or may yet be repeated.

That is its violations, and any outage that the run was too short to prove.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Valid, Violation, worst

from .. import sanity_checks
from ..store.findings.fingerprint import NOTHING, Fingerprint, fingerprint
from ..store.run_journals import OUTAGE_KINDS
from ..verdict import Cause, SanityCheck, conclude, ordered_violations
from .outage_context import has_outage, is_about_service

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .finished_run import FinishedRun
    from .rules.facts import Facts
    from .rules.judgement import Judgement

POOLED_SANITY_CHECKS = ("operations-completed", "requests-answered")
"""The sanity checks that apply to all runs of a search together, since a tiny run may have no good write."""


@dataclass(frozen=True)
class Assessment:
    """The results of checking one run.

    One short run does too little to pass the sanity checks on how much was tested. Those are therefore
    applied to all runs of a search together (`conclusion/doubts.py`). The sanity checks on whether the system
    served still apply to each run. If one of them has failed, `outage` describes the suspected outage.
    """

    checks: Sequence[CheckResult]
    judgement: Judgement = field(compare=False, repr=False)
    failed_sanity_checks: Sequence[SanityCheck] = ()
    """The failed sanity checks on service. Empty if the case lists its operations, which are then too few."""
    cleared: str = ""
    """A sentence on the outage that the run had, if a longer repeat has passed and so cleared it."""
    is_explained: bool = False
    """Whether the `cleared` outage came from the case itself, such as from its short timeouts."""

    @staticmethod
    def of(run: FinishedRun, judgement: Judgement) -> Assessment:
        """Return the assessment of a run that has been judged."""
        aborted = [CheckResult("run", "unknown", "none", run.outcome.lost)] if run.outcome.lost else []
        failed = [
            sanity_check
            for sanity_check in judgement.gates
            if not sanity_check.held
            and sanity_checks.is_about_service(sanity_check.gate)
            and sanity_check.gate not in POOLED_SANITY_CHECKS
        ]
        is_script = run.spec.operations is not None
        return Assessment([*aborted, *judgement.checks], judgement, () if is_script else failed)

    @property
    def facts(self) -> Facts:
        """The facts by which the run was judged."""
        return self.judgement.facts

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
        has_its_violation = not OUTAGE_KINDS.union(["CRASH"]).isdisjoint(self.kinds)
        has_malformed_replies = any(check.cause == Cause.MALFORMED_REPLY for check in self.checks)
        if has_its_violation or has_malformed_replies:
            return ""
        checks = [check for check in self.checks if check.valid is not False]
        if not has_outage(
            replace(self.judgement, checks=checks, gates=[*self.failed_sanity_checks]), interrupted=False
        ):
            return ""
        return conclude(checks, gates=self.failed_sanity_checks).reason

    @property
    def has_any_outage(self) -> bool:
        """Whether the run has an outage, proved or not."""
        return bool(self.outage) or not OUTAGE_KINDS.isdisjoint(self.kinds)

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

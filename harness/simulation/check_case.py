"""Checks a simulated run in memory, with the same checkers as a real run."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from splitbrain.checkers.result import CheckResult, Valid, Violation, worst
from splitbrain.histories import build_history

from ..backends.sim.environment import EPOCH
from ..findings.fingerprint import NOTHING, Fingerprint, fingerprint
from ..judging.checks import RecordedRun, check_run
from ..judging.second_runs import without_slow_answers
from .patient_clients import only_slow

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..spec.resolve import Resolved
    from .simulate import SimulatedOutcome

CHECK_TIMEOUT = 5.0
"""Time limit in seconds for checking a simulated run. Most take milliseconds, and runs are cheap."""


@dataclass(frozen=True)
class Assessment:
    """The checkers' results for a simulated run."""

    checks: Sequence[CheckResult]
    recorded: RecordedRun | None = field(default=None, compare=False, repr=False)
    """What they were given."""

    @property
    def valid(self) -> Valid:
        """The worst of the verdicts."""
        return worst([check.valid for check in self.checks])

    @property
    def violations(self) -> list[Violation]:
        """Every violation, in the order of the checks."""
        return [violation for check in self.checks for violation in check.violations]

    @property
    def kinds(self) -> tuple[str, ...]:
        """The kinds of the violations, each once, in the order of the checks."""
        return tuple(dict.fromkeys(violation.kind for violation in self.violations))

    def finding(self, system: str) -> str:
        """Return the ID of the run's finding, by its fingerprint, or "" if there is no violation."""
        return self.fingerprint(system).id

    def fingerprint(self, system: str) -> Fingerprint:
        """Return the fingerprint of the run, which is `NOTHING` if there is no violation."""
        violations = [violation.to_json() for violation in self.violations]
        return fingerprint(system, violations) if violations else NOTHING


def assess(resolved: Resolved, outcome: SimulatedOutcome) -> Assessment:
    """Check a run as a real one is checked, in memory."""
    recorded = RecordedRun(
        history=build_history(outcome.lines),
        members=outcome.members,
        notes=outcome.notes,
        records=outcome.records,
        exits=outcome.exits,
        ended=outcome.ended,
        reach=outcome.reach,
        certain=True,
        waits=outcome.waits,
        epoch=EPOCH,
        quick=outcome.quick,
        settled=outcome.settled,
        concurrency=outcome.concurrency,
    )
    aborted = [CheckResult("run", "unknown", "none", outcome.aborted)] if outcome.aborted else []
    checks = check_run(resolved, recorded, timeout=CHECK_TIMEOUT)
    checks = without_slow_answers(checks, only_slow(outcome.case, resolved, checks))
    return Assessment([*aborted, *checks], recorded)

"""The state of a search on real processes: its runs so far, and what they showed."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from msgspec import structs

from ...conclusion.tally import Tally, Undecided
from ...support.internal_errors import OptionalSteps
from ...verdict import Alarm, remarks_of
from .coverage import leader_changes
from .points import Points

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ...faults.plan import Plan
    from ...findings.fingerprint import Fingerprint
    from ...findings.known import Marks
    from ...store.run_journals import RunResult
    from .cases import RealCase
    from .coverage import Feature


@dataclass(frozen=True)
class CaseRun:
    """A case that was run. `result` is its line in the store's journal, and `run` its directory, if kept."""

    case: RealCase
    plan: Plan
    result: RunResult
    ended: float
    """The seconds into the search at which the run ended, or at which it began if it is still going."""
    finding: Fingerprint | None = None
    run: Path | None = None
    leader_changes: int = 0
    occurrences: Sequence[Mapping[str, Any]] = ()
    """The faults that were injected, as in the `context` of the run's verdict."""
    other_findings: Sequence[Fingerprint] = ()
    hit: Mapping[str, Sequence[str]] = field(default_factory=dict)
    not_tested: Mapping[str, Any] = field(default_factory=dict)
    """What the run left untested. This and `hit` are copied from the `coverage` of its verdict."""

    @property
    def findings(self) -> list[Fingerprint]:
        """The run's findings, one for each distinct violation. That of the main violation comes first."""
        if self.finding is None:
            return []
        return [self.finding, *self.other_findings]

    def with_verdict(self, verdict: Mapping[str, Any], ended: float, marks: Marks) -> CaseRun:
        """Return a copy of this record, completed with the result of the finished run.

        `verdict` is what `splitbrain run --json` printed. `ended` is when the run ended, in seconds from the
        start of the search.
        """
        begun = marks.with_outage_named(self.result)
        findings = marks.findings_in(
            begun.system, verdict.get("violations") or (), begun.faults, begun.settings
        )
        context = verdict.get("context") or {}
        coverage = verdict.get("coverage", {})
        occurrences = context.get("faults", ())
        is_slowed_by_machine = "busy" in context and not context.get("outage", {}).get("prompt")
        result = structs.replace(
            begun.with_verdict(verdict, *(finding.id for finding in findings)),
            seconds=round(ended - self.ended, 3),
            alarm=" ".join(remark for remark in remarks_of(verdict) if isinstance(remark, Alarm)),
            was_overloaded=is_slowed_by_machine or bool(self.plan.safety_only),
            tested=tuple(sorted({fault["fault"] for fault in occurrences if fault.get("took_effect", True)})),
        )
        return replace(
            self,
            result=result,
            ended=ended,
            finding=next(iter(findings), None),
            other_findings=findings[1:],
            leader_changes=leader_changes(verdict),
            hit=coverage.get("hit", {}),
            not_tested=coverage.get("not_tested", {}),
            occurrences=occurrences,
        )


@dataclass
class Progress:
    """The state of a search on real processes. `seen` counts the runs that showed each coverage feature."""

    case_runs: list[CaseRun] = field(default_factory=list)
    seen: Counter[Feature] = field(default_factory=Counter)
    points: Points = field(default_factory=Points)
    last_new: int = 0
    """The number of the last run that showed new coverage, such as a new kind of log line."""
    running: int = 0
    waiting_for: str = ""
    """What the search waits for once its time is up, such as "seed 3 to end"."""
    most_at_once: int = 0
    seconds: float = 0.0
    interrupted: bool = False
    cut_off: int = 0
    """How many runs don't count, because the time ran out before they had ended."""
    left_out: dict[str, str] = field(default_factory=dict)
    """The default faults that a host can't have, each with the reason."""
    optional: OptionalSteps = field(default_factory=OptionalSteps)
    stuck: str = ""
    """The error that ended the search early, if one did."""
    has_new_finding: bool = False
    """Whether a run has shown a finding that is not marked as known."""
    unsettled: Sequence[RunResult] = ()
    """The runs from earlier batches of this search whose outages are neither proved nor cleared."""

    @property
    def findings(self) -> dict[str, list[CaseRun]]:
        """The failed runs, by the id of their finding."""
        found: dict[str, list[CaseRun]] = {}
        for case_run in self.case_runs:
            for finding in case_run.findings:
                found.setdefault(finding.id, []).append(case_run)
        return found

    def former_ids(self, finding: str) -> list[str]:
        """Return the IDs that earlier releases gave to the failures of a finding."""
        failures = (
            found for case_run in self.case_runs for found in case_run.findings if found.id == finding
        )
        return [name for failure in failures for name in failure.former_ids]

    @property
    def tally(self) -> Tally:
        """A `Tally` of the results of all runs so far, from which the search's verdict is drawn."""
        tally = Tally.of(
            [*self.unsettled, *(case_run.result for case_run in self.case_runs)], interrupted=self.interrupted
        )
        tally.stuck = self.stuck
        return tally

    @property
    def undecided(self) -> dict[int, Undecided]:
        """Why each inconclusive run was inconclusive, by seed."""
        return self.tally.undecided

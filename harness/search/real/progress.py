"""The state of a search on real processes: its runs so far, and what they showed."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from msgspec import structs

from ...judging.conclusion.tally import Tally, Undecided
from ...store.stored_verdict import NotTested
from ...support.internal_errors import OptionalSteps
from .points import Points

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ...faults.plan import Plan
    from ...store.findings.fingerprint import Fingerprint
    from ...store.findings.known import Marks
    from ...store.run_journals import RunResult
    from ...store.stored_verdict import StoredFault, StoredVerdict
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
    occurrences: Sequence[StoredFault] = ()
    """The faults that were injected, as in the `context` of the run's verdict."""
    other_findings: Sequence[Fingerprint] = ()
    hit: Mapping[str, Sequence[str]] = field(default_factory=dict)
    not_tested: NotTested = field(default_factory=NotTested)
    """What the run left untested. This and `hit` are copied from the `coverage` of its verdict."""

    @property
    def findings(self) -> list[Fingerprint]:
        """The run's findings, one for each distinct violation. That of the main violation comes first."""
        if self.finding is None:
            return []
        return [self.finding, *self.other_findings]

    def with_verdict(self, verdict: StoredVerdict, ended: float, marks: Marks) -> CaseRun:
        """Return a copy of this record, completed with the result of the finished run.

        `ended` is when the run ended, in seconds from the start of the search.
        """
        begun = marks.with_outage_named(self.result)
        findings = marks.findings_in(begun.system, verdict.found, begun.faults, begun.settings)
        context = verdict.context
        occurrences = context.faults or ()
        is_slowed_by_machine = bool(context.busy) and not (context.outage and context.outage.prompt)
        result = structs.replace(
            begun.with_verdict(verdict, *(finding.id for finding in findings)),
            seconds=round(ended - self.ended, 3),
            alarm=" ".join(verdict.remarks[place] for place in verdict.alarms),
            was_overloaded=is_slowed_by_machine or bool(self.plan.safety_only),
            tested=tuple(sorted({fault.fault for fault in occurrences if fault.took_effect})),
        )
        return replace(
            self,
            result=result,
            ended=ended,
            finding=next(iter(findings), None),
            other_findings=findings[1:],
            leader_changes=verdict.coverage.leader_changes,
            hit=verdict.coverage.hit,
            not_tested=verdict.coverage.not_tested,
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

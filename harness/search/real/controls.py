"""Queues the repeats of real runs without the faults that a known bug needs (`repeats/known_faults.py`)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from msgspec import structs

from ...judging.repeats.known_faults import milder_cases
from .cases import RealCase
from .follow_up import PlannedRun, for_a_plan

if TYPE_CHECKING:
    from ...spec.run_spec import RunSpec
    from ...store.findings.known import Marks
    from ...store.findings.scope import Need
    from .progress import CaseRun

CASES_FOR_A_CONTROL = 2
"""So many new cases lie between two controls, so that a frequent bug takes at most a third of the runs."""


class MilderRun(NamedTuple):
    """A run that is to be made, `without` some groups of faults."""

    case: RealCase
    planned: PlannedRun
    without: Need

    def with_seed(self, seed: int) -> MilderRun:
        """Return it under a seed of its own, since a search tells its runs apart by their seeds."""
        planned = replace(self.planned, options=replace(self.planned.options, seed=seed))
        return MilderRun(replace(self.case, seed=seed), planned, self.without)


class MilderRuns:
    """The controls that wait for their turn. Each need of a known finding has one, of its latest run."""

    def __init__(self, marks: Marks) -> None:
        self._marks = marks
        self._waiting: dict[tuple[str, Need], MilderRun] = {}
        self._cases_since = CASES_FOR_A_CONTROL

    def add(self, case_run: CaseRun, planned: PlannedRun, usual: RunSpec) -> None:
        """Take note of a finished run. `usual` is any run of its system."""
        if case_run.result.without:
            return
        self._cases_since += 1
        case = case_run.case
        plain = RealCase(case.seed, case.workload, case.nodes, case.settings, case.is_heavy, load=case.load)
        for finding in case_run.findings:
            scope = self._marks.scope_of(finding.id)
            if scope is None or not self._marks.is_known(finding.id, finding.former_ids):
                continue
            for need, milder in milder_cases(structs.replace(usual, plan=planned.plan), scope.needs or ()):
                control = PlannedRun(for_a_plan(planned.options), milder.plan)
                self._waiting[finding.id, need] = MilderRun(plain, control, need)

    def take(self, seconds: float) -> MilderRun | None:
        """Return the control that should be the next run, if one is due whose faults fit into `seconds`."""
        fitting = [key for key, control in self._waiting.items() if control.planned.plan.duration <= seconds]
        if not fitting or self._cases_since < CASES_FOR_A_CONTROL:
            return None
        self._cases_since = 0
        return self._waiting.pop(fitting[0])

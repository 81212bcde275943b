"""Simulates a case without its faults, if its verdict depends on why nodes refuse (`judging/controls.py`)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..judging.controls import consult_control
from ..judging.gather import facts_of
from .simulate import simulate

if TYPE_CHECKING:
    from ..judging.rules.facts import Facts
    from ..judging.second_runs import SecondRun
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome


def simulate_control(outcome: SimulatedOutcome, resolved: Resolved) -> SecondRun:
    """Simulate the case of `outcome` without its faults, and return what that shows."""

    def perform(case: RunSpec) -> Facts:
        return facts_of(simulate(case, resolved).as_finished(resolved), is_control=True)

    return consult_control(outcome.case, facts_of(outcome.as_finished(resolved)), perform)


def case_to_repeat(outcome: SimulatedOutcome, second_run: SecondRun) -> RunSpec | None:
    """Return a case that knows what its control has shown, or None if the run can't be made again with it."""
    if (
        second_run.control is None
        or second_run.unsettled
        or outcome.case.closing
        or not outcome.is_repeatable
    ):
        return None
    return replace(outcome.case, control=second_run.control)

"""Runs a simulated case with tracing, so that its story can name the line of code behind each event."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ....simulation.check_case import assess
from ....simulation.repetition import check_case
from ....spec.resolve import resolve
from .executed import HandledEvent, execute

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....judging.assessment import Assessment
    from ....simulation.simulate import SimulatedOutcome
    from ....spec.run_spec import RunSpec


@dataclass(frozen=True)
class Located:
    """A run with its traced steps."""

    case: RunSpec
    outcome: SimulatedOutcome
    assessment: Assessment
    steps: Sequence[HandledEvent]


def trace_lines(case: RunSpec) -> Located:
    """Run a case once, and return where in the system's code each step ran.

    Raises:
        UsageError: the case can't be run.
        HarnessError: a node raised before it was first ready.
    """
    resolved = resolve(case)
    check_case(case, resolved)
    outcome, steps = execute(case, resolved, trace=True)
    return Located(case, outcome, assess(resolved, outcome), steps)

"""Fault localisation: ranks functions by the lines that distinguish failing from nearby passing runs."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import count, islice, starmap
from random import Random
from time import process_time
from typing import TYPE_CHECKING, NamedTuple

from ...errors import HarnessError, UsageError
from ...replay.neighbours import near
from ...replay.replay import check_case
from ...simulation.check_case import Assessment, assess
from ...simulation.edits import incidents, with_incidents, with_operations, with_overrides
from ...spec.resolve import Resolved, resolve
from .executed import HandledEvent, execute
from .search import completed_at, failing_case
from .spectrum import Contrast, Spectrum

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from types import CodeType

    from ...simulation.simulate import SimulatedOutcome
    from ...spec.run_spec import RunSpec

MAX_NEIGHBOURS = 100
SECONDS = 10.0
"""The default processor time. If it suffices for all neighbours, the ranking is repeatable."""
HORIZON_FACTOR, HORIZON_NANOSECONDS, HORIZON_STEPS = 1.3, 200_000_000, 50
"""When the variations of a failing run are stopped.

They get `HORIZON_FACTOR` times what the failure took, plus these nanoseconds or these steps, whichever ends
first.
"""


class Place(NamedTuple):
    """A suspicious function, with its most suspicious line."""

    code: CodeType
    contrast: Contrast


@dataclass(frozen=True)
class Located:
    """A failing run with its traced steps, and the functions most likely to blame, best first.

    `failing` and `passing` count the similar runs on which that ranking is based.
    """

    case: RunSpec
    outcome: SimulatedOutcome
    assessment: Assessment
    steps: Sequence[HandledEvent]
    places: Sequence[Place]
    failing: int
    passing: int


def trace_lines(case: RunSpec) -> Located:
    """Run a case once, and return the lines that each step executes, without ranking any functions.

    Raises:
        UsageError: the case can't be run.
        HarnessError: a node raised before it was first ready.
    """
    resolved = resolve(case)
    check_case(case, resolved)
    outcome, steps = execute(case, resolved, trace=True)
    return Located(case, outcome, assess(resolved, outcome), steps, (), 0, 0)


def locate(case: RunSpec, *, seconds: float = SECONDS) -> Located:
    """Rank the system's functions by suspicion, from a failing case and slight variations of it.

    Raises:
        UsageError: the case can't be run, or shows no violation.
        HarnessError: a node raised before it was first ready.
    """
    deadline = process_time() + seconds
    traced = trace_lines(case)
    spectrum = _Search(case, resolve(case)).spectrum(deadline)
    places = sorted(starmap(Place, spectrum.contrasts().items()), key=lambda place: -place.contrast.excess)
    return replace(traced, places=places, failing=spectrum.failing, passing=spectrum.passing)


class _Search:
    """Compares the lines that failing and passing runs execute, to find the code that is to blame.

    Runs are compared only up to their violation, since later steps are effects and not causes.
    """

    def __init__(self, case: RunSpec, resolved: Resolved) -> None:
        self._resolved = resolved
        self._case, outcome, assessment, self._kind = failing_case(case, None)
        steps = execute(self._case, resolved)[1]
        self._steps = self._up_to_violation(steps, outcome, assessment)
        self._until = self._horizon(steps)

    def spectrum(self, deadline: float) -> Spectrum:
        spectrum = Spectrum(self._steps)
        for other in islice(_neighbours(self._case), MAX_NEIGHBOURS):
            if process_time() >= deadline:
                break
            with suppress(UsageError, HarnessError):  # the variation is invalid for the cluster
                check_case(other, self._resolved)
                outcome, steps = execute(other, self._resolved, until=self._until)
                assessment = assess(self._resolved, outcome)
                if self._kind in assessment.kinds:
                    spectrum.add(self._up_to_violation(steps, outcome, assessment), failed=True)
                elif not assessment.kinds:
                    spectrum.add(steps, failed=False)
        return spectrum

    def _up_to_violation(
        self, steps: Sequence[HandledEvent], outcome: SimulatedOutcome, assessment: Assessment
    ) -> list[HandledEvent]:
        violation = next(violation for violation in assessment.violations if violation.kind == self._kind)
        end = None if self._kind == "LIVE" else completed_at(violation, outcome)  # a stall has no end
        return [step for step in steps if end is None or step.time <= end]

    def _horizon(self, steps: Sequence[HandledEvent]) -> int | None:
        """Return a virtual time soon after the violation at which the compared runs may be stopped.

        Return None if the violation doesn't show in a run that is stopped at that time.
        """
        if not 0 < len(self._steps) < len(steps):
            return None
        beyond = steps[round(HORIZON_FACTOR * len(self._steps)) + HORIZON_STEPS :]
        later = round(HORIZON_FACTOR * self._steps[-1].time) + HORIZON_NANOSECONDS
        until = min(later, beyond[0].time) if beyond else later
        outcome, _ = execute(self._case, self._resolved, until=until)
        return until if self._kind in assess(self._resolved, outcome).kinds else None


def _neighbours(case: RunSpec) -> Iterator[RunSpec]:
    """Yield cases to compare with a failing one, of two kinds in turn.

    One kind lacks a single fault, operation or message delay, and mostly passes. The other has other timing.
    """
    parts = ((with_incidents, incidents(case)), (with_overrides, case.overrides))
    removals = [
        (edit, items, at)
        for edit, items in (*parts, (with_operations, case.operations or ()))
        for at in range(len(items))
    ]
    Random(0).shuffle(removals)
    for number in count():
        if removals:
            edit, items, at = removals.pop()
            yield edit(case, (*items[:at], *items[at + 1 :]))
        yield near(case, number)

"""Judges a simulated run while it is in memory, and simulates the further runs that its verdict needs."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from ..judging.repeats.decide import decide
from ..judging.repeats.requests import OF_A_SEARCH, OF_THIS_RUN, MadeRun, carry_out
from ..spec.resolve import resolve
from .edits import as_played
from .simulate import simulate

if TYPE_CHECKING:
    from ..judging.assessment import Assessment
    from ..judging.repeats.requests import Budget, Request
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from ..store.findings.scope import Need
    from .simulate import SimulatedOutcome


@dataclass(frozen=True, kw_only=True)
class SimulatedRun(MadeRun):
    """A simulated run as `decide` takes it."""

    outcome: SimulatedOutcome

    @staticmethod
    def of(outcome: SimulatedOutcome, resolved: Resolved) -> SimulatedRun:
        return SimulatedRun(
            run=outcome.as_finished(resolved),
            case=outcome.case,
            is_exact=outcome.is_repeatable,
            as_played=as_played(outcome.case, outcome),
            outcome=outcome,
        )


class Settled(NamedTuple):
    """The run whose verdict counts for a case. `number` and `without` are as in `JudgedRun`."""

    outcome: SimulatedOutcome
    assessment: Assessment
    number: int
    without: Need


def settle(resolved: Resolved, outcome: SimulatedOutcome, budget: Budget = OF_A_SEARCH) -> Settled:
    """Judge a run, and return it or the repeat that takes its place. That has a trace if the run has one."""

    def make(request: Request) -> SimulatedRun:
        needed = with_faults_of(request.case, resolved)
        return SimulatedRun.of(simulate(request.case, needed, trace=outcome.trace is not None), needed)

    final = carry_out(decide(SimulatedRun.of(outcome, resolved), budget), make)
    assert isinstance(final.made, SimulatedRun)
    return Settled(final.made.outcome, final.assessment, final.number, final.without)


def assess(resolved: Resolved, outcome: SimulatedOutcome) -> Assessment:
    """Return what this very run shows. If only a repeat could pass in its place, that is among its doubts."""
    return settle(resolved, outcome, OF_THIS_RUN).assessment


def with_faults_of(case: RunSpec, resolved: Resolved) -> Resolved:
    """Return `resolved` with the class of each fault in the case's plan.

    A repeat of a run may have kills and power cuts that the first run lacked.
    """
    if all(fault.fault in resolved.faults for fault in case.plan.faults):
        return resolved
    return replace(resolved, faults={**resolve(case).faults, **resolved.faults})

"""The last pass of the shrinker: leaves out the single messages and timers that a violation doesn't need.

Heartbeats, and the answers of nodes that no majority needs, remain when all faults and operations are
minimal. A message that is left out is lost, and a timer that is left out is late (`backends/sim/steps.py`).
So this is fair only to a system that claims to survive losses, or pauses, which make timers late.

A message that a fault has stopped is never left out. The run would fail without it, but it shows the cause.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.external import External

from ...backends.capabilities import CONVERGES, can
from ...backends.sim import steps
from ...backends.sim.steps import MessageStep, TimerStep, steps_of, stopped_by_faults
from ...store.run_journals import OUTAGE_KINDS
from .delta_debugging import thin

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from .delta_debugging import Steps
    from .remove import Facts

Step = MessageStep | TimerStep

MAX_STEPS = 1_000
"""A run with more steps than this is not shrunk step by step.

Each step costs a few runs, and nobody reads a longer story in full.
"""


def applies(resolved: Resolved, kind: str) -> bool:
    """Return whether a violation still means something if single messages and timer firings are left out."""
    # Without its messages and timers, a correct system would stall too, and its nodes would never agree.
    needs_progress = kind in OUTAGE_KINDS or can(resolved.workload, CONVERGES)
    # The connections of a whole program send again what is lost.
    has_programs = any(issubclass(node, External) for node in resolved.classes.values())
    return not (needs_progress or has_programs)


def single_steps(case: RunSpec, facts: Facts, group: Callable[[Step], object] = lambda step: step) -> Steps:
    """Try to leave out ever more of a run's message deliveries and timer firings, singly or by `group`.

    The run in `facts` must have kept its trace.
    """
    assert facts.outcome.trace is not None
    entries = facts.outcome.trace.entries
    until = facts.evidence()[1]
    taken = dict(steps_of(entries, until)) | dict.fromkeys(stopped_by_faults(entries, until), True)
    tolerated = facts.outcome.system.tolerated()
    kinds = tuple(
        kind for kind, fault in ((MessageStep, "lossy"), (TimerStep, "pause")) if fault in tolerated
    )
    optional = [step for step, stays in taken.items() if isinstance(step, kinds) and not stays]

    def confined(groups: Sequence[object]) -> RunSpec:
        kept = set(groups)
        gone = {step for step in optional if group(step) not in kept}
        messages = tuple(step for step in taken if isinstance(step, MessageStep) and step not in gone)
        timers = tuple(step for step in taken if isinstance(step, TimerStep) and step not in gone)
        only = steps.Steps(messages if MessageStep in kinds else None, timers if TimerStep in kinds else None)
        return replace(case, steps=only)

    if len(optional) <= MAX_STEPS:
        yield from thin(list(dict.fromkeys(map(group, optional))), confined)


def by_lane(case: RunSpec, facts: Facts) -> Steps:
    """Try to leave out all messages of a type on a link, or all firings of a timer, at once.

    Leaving out a single one may not help, since the next can take its place.
    """
    return single_steps(case, facts, lambda step: step[1:])

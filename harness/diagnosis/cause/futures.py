"""Alternative futures of a run: identical up to a moment, with new randomness from there on.

The randomness is everything that the system does not decide: message and sync latencies, the nodes' random
numbers, the times of client requests, and whether and when faults strike. Values, keys and targets are kept,
so that a future has the same events in another order and is comparable. "Inevitable" can mean three things,
so there are three continuations:

    same      events that had not begun happen at other times, or not at all
    good      active faults end and no new one begins; operations happen at other times
    silence   as good, but only messages already in flight reach other nodes, so a failure is already decided
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, TypeAlias

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...search.generate.distributions import draws
from ...simulation.edits import with_faults, with_operations
from ...simulation.stored_run import USUAL

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...backends.sim.cluster import SimulatedCluster
    from ...backends.sim.environment import Environment
    from ...faults.plan import PlannedFault
    from ...runner.spec import RunSpec
    from ...search.generate.distributions import Draws
    from ...simulation.simulate import Outcome

Continuation: TypeAlias = Literal["same", "good", "silence"]
KINDS: tuple[Continuation, ...] = ("same", "good", "silence")

COMES = 0.5
"""Probability that an event that had not begun happens at all, in a "same" future."""
SHORTEST = 0.5
"""Minimum length of a future in seconds, enough for an election."""
LATER = 3
"""A crash point or trigger is postponed by fewer than this many matching effects."""


def future(case: RunSpec, outcome: Outcome, moment: int, continuation: Continuation, number: int) -> RunSpec:
    """Return the case with what begins at `moment` (nanoseconds) or later drawn anew, from `number`.

    `case` spells out its operations, and `outcome` is what it showed. A future is as long as the whole case,
    so that what comes is as likely soon after an early moment as after a late one.
    """
    these = draws(number, "future", continuation)
    left = max(case.plan.duration, SHORTEST)
    same = continuation == "same"

    def another_time() -> float:
        return moment / SECOND + these.uniform(0.0, left)

    def comes() -> bool:
        return same and these.sometimes(COMES)

    began = {
        each.id: each.began for each in outcome.records if each.began is not None and each.began < moment
    }
    faults = []
    for fault in case.plan.faults:
        since = began.get(fault.id)
        if since is None:
            if comes():
                faults.append(_moved(fault, these, another_time()))
        elif same:
            faults.append(fault)
        else:
            faults.append(replace(fault, lasts=min(fault.lasts, max(moment - since, 1_000) / SECOND)))
    operations = [
        each if each.at < moment else replace(each, at=round(another_time() * SECOND))
        for each in case.operations or ()
        if each.at < moment or not same or these.sometimes(COMES)
    ]
    points = []
    for point in case.crash_points:
        if outcome.struck.get(point, moment) < moment:
            points.append(point)
        elif comes():
            points.append(replace(point, ordinal=point.ordinal + these.randrange(LATER)))
    plan = replace(case.plan, duration=moment / SECOND + left + 0.001)
    changed = replace(case, plan=plan, crash_points=tuple(points))
    return with_operations(with_faults(changed, faults), operations)


def _moved(fault: PlannedFault, these: Draws, instant: float) -> PlannedFault:
    lasts = fault.lasts * these.uniform(0.5, 1.5)
    if fault.when is None:
        return replace(fault, at=instant, lasts=lasts)
    return replace(
        fault, when=replace(fault.when, skip=fault.when.skip + these.randrange(LATER)), lasts=lasts
    )


def another_chance(
    case: RunSpec, step: int, continuation: Continuation, number: int
) -> Callable[[SimulatedCluster], None]:
    """Return a `prepare` callback that switches a cluster to new randomness after `step` steps."""
    environment = natural(case.environment)

    def turn(world: SimulatedCluster) -> None:
        world.draw_anew(number, environment)
        if continuation == "silence":
            world.silence()

    return lambda world: world.processes.turn_after(step, lambda: turn(world))


def natural(environment: Environment) -> Environment:
    """Return the environment, with the usual network and disks if it has no jitter."""
    if environment.network.spread or environment.disk.spread:
        return environment
    return replace(environment, network=USUAL.network, disk=USUAL.disk)

"""Alternative futures of a run: identical up to a moment, with new randomness from there on.

The randomness is everything that the system does not decide: message and sync latencies, the nodes' random
numbers, the times of client requests, and whether and when faults strike. Values, keys and targets are kept,
so that a future has the same events at other times and is comparable. "Inevitable" can mean three things,
so there are three continuations:

    same      events that had not begun happen at other times, or not at all
    good      active faults end and no new one begins; operations happen at other times
    silence   as good, but only messages already in flight reach other nodes, so a failure is already decided
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Literal, TypeAlias

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ....backends.sim.environment import USUAL
from ....simulation.edits import with_incidents, with_operations
from ....spec.run_spec import with_faults
from ...replay.neighbours import ORDERING_GAP_NANOSECONDS, Neighbourhood

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ....backends.sim.cluster import SimulatedCluster
    from ....backends.sim.environment import Environment
    from ....simulation.simulate import SimulatedOutcome
    from ....spec.run_spec import RunSpec

Continuation: TypeAlias = Literal["same", "good", "silence"]
KINDS: tuple[Continuation, ...] = ("same", "good", "silence")

KEEP_PROBABILITY = 0.5
"""In a rerun whose faults continue ("same"), the probability that each event still to come is kept."""
MIN_FUTURE_SECONDS = 0.5
"""The least time for which a rerun goes on after it diverges. That is enough for an election."""
END_MARGIN_SECONDS = 0.001
"""The extra seconds of a rerun's plan.

A plan must last beyond the start of its last fault, even after nanoseconds are rounded to seconds.
"""


def future(
    case: RunSpec, outcome: SimulatedOutcome, moment: int, continuation: Continuation, number: int
) -> RunSpec:
    """Return a copy of a case that is identical up to `moment` (nanoseconds), and random after it.

    `number` seeds the changes. `case` must list its operations, and `outcome` is its run. The random part is
    as long as the whole case, so that an event is as likely soon after an early moment as after a late one.
    """
    random = Random(f"{continuation}/{number}")
    began = {
        record.id: record.began
        for record in outcome.records
        if record.began is not None and record.began < moment
    }

    def happens() -> bool:
        """Draw whether a fault or an operation that had not begun by `moment` is kept."""
        return continuation == "same" and random.random() < KEEP_PROBABILITY

    faults = [fault for fault in case.plan.faults if fault.id in began or happens()]
    points = [point for point in case.crash_points if outcome.struck.get(point, moment) < moment or happens()]
    operations = list(case.operations or ())
    if continuation == "same":
        operations = [operation for operation in operations if operation.at < moment or happens()]
    chosen = with_operations(with_incidents(case, [*faults, *points]), operations)
    length = round(max(case.plan.duration, MIN_FUTURE_SECONDS) * SECOND)
    retimed = _spread_out(chosen, moment, length, random)
    return retimed if continuation == "same" else _with_faults_ended(retimed, began, moment)


def _spread_out(case: RunSpec, moment: int, length: int, random: Random) -> RunSpec:
    """Give the events from `moment` on new times within `length` nanoseconds, and end the plan there."""
    around = Neighbourhood(case)
    retimed = around.case(around.retimed(moment, length, random))
    duration = (moment + length) / SECOND + END_MARGIN_SECONDS
    return replace(retimed, plan=replace(retimed.plan, duration=duration))


def _with_faults_ended(case: RunSpec, began: Mapping[str, int], moment: int) -> RunSpec:
    """Return `case` with each fault shortened to end by `moment`. `began` says when each one began."""
    so_far = {name: max(moment - since, ORDERING_GAP_NANOSECONDS) / SECOND for name, since in began.items()}
    shortened = [replace(fault, lasts=min(fault.lasts, so_far[fault.id])) for fault in case.plan.faults]
    return with_faults(case, shortened)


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
    """Return `environment`, with the usual network and disks in place of its own if it has no jitter."""
    if environment.network.spread or environment.disk.spread:
        return environment
    return replace(environment, network=USUAL.network, disk=USUAL.disk)

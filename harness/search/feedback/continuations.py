"""Makes a case that repeats a run up to a point, and then goes on differently.

    burst     a few faults in quick succession, aimed at the nodes of the point
    periodic  one of the generator's periodic plans, from the point on
    reseeded  the same faults and settings under other random draws, which shares no prefix

The result is an ordinary case, which can be stored, replayed and shrunk. It ends soon after its last fault,
and has only faults that the space allows.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...faults.plan import PlannedFault
from ...faults.targets import Cluster
from ...runner.spec import is_quick
from ..generate.faults import possible, room_of
from ..generate.periodic_plans import absences, changes, crashes, restarts

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...faults.plan import Target
    from ...runner.spec import RunSpec
    from ..generate.distributions import Draws
    from ..generate.space import Space
    from .corpus import Point

WAYS = (("burst", 6.0), ("periodic", 2.0), ("reseeded", 2.0))
MOVES = (("restart", 3.0), ("isolate", 3.0), ("split", 2.0), ("delay", 1.5), ("pause", 1.0), ("change", 2.0))
"""The faults of a burst, and how often each is drawn."""

MAX_SECONDS = 12.0
MIN_SUFFIX_SECONDS = 1.0


def last_point(space: Space, case: RunSpec) -> float:
    """Return the latest time, in seconds, from which the run of a case can be continued."""
    return min(case.plan.duration, _longest(space, case) - MIN_SUFFIX_SECONDS)


def _longest(space: Space, case: RunSpec) -> float:
    """Return how many seconds a continuation may last. Too many operations would take long to check."""
    return min(MAX_SECONDS, 2 * space.workloads[case.workload].most_operations / case.rate)


def continuation(space: Space, point: Point, draws: Draws, name: str) -> tuple[RunSpec, int]:
    """Return a case that continues from a point, and up to which nanosecond it repeats the point's run.

    `name` makes the IDs of the new faults unique.
    """
    case, at, way = point.case, point.time / SECOND + 1e-6, draws.weighted(WAYS)
    if way == "reseeded":
        plan = replace(case.plan, seed=draws.getrandbits(32))
        case = replace(case, seed=draws.getrandbits(31), plan=plan)
        return _ending(space, case, min(plan.duration, at + draws.uniform(1.5, 3.0))), 0
    cluster = Cluster(case.members_of(space.described), tuple(space.described.leaders))
    if draws.sometimes(0.3):
        at = max(0.0, at - draws.spread(0.001, 0.1))  # so that a fault races with the step
    if way == "burst":
        new = list(_burst(space, point, cluster, draws, at))
        end = new[-1].instant + draws.uniform(MIN_SUFFIX_SECONDS, 2.0)
    else:
        seconds, periodic = draws.uniform(2.0, 4.0), draws.choice([restarts, crashes, absences, absences])
        planned = [*periodic(space, draws, cluster, seconds), *changes(space, draws, cluster, seconds)]
        first = min((each.instant for each in planned), default=0.0)
        new, end = [_moved(each, at - first) for each in planned], at + seconds - first
    allowed = [
        replace(each, id=f"{each.fault}-{name}-{number}")
        for number, each in enumerate(new, 1)
        if each.fault in space.faults
        and space.faults[each.fault].minimum_nodes <= len(cluster.nodes)
        and possible(space.faults[each.fault], each, cluster)
    ]
    old = [each for each in case.plan.faults if each.instant < at]
    if draws.sometimes(0.5):
        # Once the system can make progress again, any damage from the rare state becomes visible.
        calm = at + draws.spread(0.001, 0.3)
        old = [
            each if each.when else replace(each, lasts=min(each.lasts, calm - each.instant)) for each in old
        ]
        case = _calm_from(case, round(calm * SECOND))
    case = replace(case, plan=replace(case.plan, faults=(*old, *allowed)))
    return _ending(space, case, end), round(at * SECOND)


def _burst(space: Space, point: Point, cluster: Cluster, draws: Draws, at: float) -> Iterator[PlannedFault]:
    nodes = cluster.nodes
    crashing = [each for each in ("kill", "power-cut", "power-cut") if each in space.faults] or ["kill"]
    changing = [name for name, fault in space.faults.items() if fault.needs is not None]
    for _ in range(draws.randint(1, 4)):
        sender = point.sender or draws.choice(nodes)
        node = draws.choice([point.node, point.node, sender, draws.choice(nodes)])
        targets: list[Target] = [(node,), (node,), *cluster.leaders]
        target = draws.choice(targets)
        move = draws.weighted([each for each in MOVES if each[0] != "change" or changing])
        fault, lasts, how = "partition", draws.spread(0.3, 2.0), dict[str, Any]()
        if move == "restart":
            fault, target = draws.choice(crashing), "all" if draws.sometimes(0.15) else target
            lasts = draws.spread(0.005, 0.1) if draws.sometimes(0.6) else lasts
        elif move == "isolate":
            how = {"shape": "one-node", "hold": draws.sometimes(0.4)}
        elif move == "split":
            others = draws.sample([each for each in nodes if each != node], len(nodes) - 1)
            size = draws.randint(len(others) // 2 - 1, len(others) // 2)
            target, how = None, {"groups": [[node, *others[:size]], others[size:]]}
        elif move == "delay":
            target, how = None, {"links": [draws.sample([point.node, sender], 2)], "hold": True}
        elif move == "pause":
            fault = "pause"
        else:
            fault = draws.choice(changing)
            drawn = space.faults[fault].draw(draws, room_of(cluster, draws, wild=False, clock_bound=0.0))
            target, how = drawn.target, dict(drawn.parameters)
        yield PlannedFault(fault, fault, round(lasts, 4), round(at, 6), None, target, how)
        at += draws.spread(0.001, 0.05) if draws.sometimes(0.4) else draws.uniform(0.05, 0.8)


def _moved(fault: PlannedFault, seconds: float) -> PlannedFault:
    instant = round(fault.instant + seconds, 6)
    if fault.when is None:
        return replace(fault, at=instant)
    return replace(fault, when=replace(fault.when, after=instant))


def _ending(space: Space, case: RunSpec, seconds: float) -> RunSpec:
    """Return the case with its faults, adversary and slow network ending at `seconds`."""
    duration = round(min(seconds, _longest(space, case)), 3)
    faults = tuple(each for each in case.plan.faults if each.instant < duration)
    case = replace(case, plan=replace(case.plan, duration=duration, faults=faults))
    return _calm_from(case, round(duration * SECOND))


def _calm_from(case: RunSpec, time: int) -> RunSpec:
    """Return the case with a quick network, quick disks and no adversary from this time on at the latest."""
    if is_quick(case):
        return case
    environment, network = case.environment, case.environment.network
    if network.adversary:
        network = replace(
            network, adversary=replace(network.adversary, until=min(time, network.adversary.until))
        )
    settles = min(time, environment.settles) if isinstance(environment.settles, int) else time
    return replace(case, environment=replace(environment, network=network, settles=settles))

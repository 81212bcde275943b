"""The cases that the runs of a guided search begin with. They get their faults as they run (`reactions.py`).

Operations take most of a run's processor time, and a steady stream of them finds little. So these cases have
a light load, to which the search adds bursts, and short timeouts, so that much happens in a few seconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.sim.environment import Disk, Environment, Network
from ...faults.plan import Plan
from ...spec.run_spec import RunSpec, is_quick, places
from ..generate.aimed import smallest_settings, stale_messages, with_adversary
from ..generate.cases import draw_rates, draw_settings, draw_workload_options
from ..generate.space import LARGE, Space

if TYPE_CHECKING:
    from ..generate.distributions import Draws
    from .corpus import Point

SIZES = {3: 4.0, 4: 1.0, 5: 2.0}
SIZES_WITH_MEMBERSHIP = {3: 3.0, 4: 3.0, 5: 2.0}
"""Weights of cluster sizes. Removing one of an even number of servers changes the size of a majority."""

DEFECTS = (("lossy", "loss", 0.3), ("duplicate", "duplicate", 0.5), ("reorder", "reorder", 0.6))
"""Faults that the network may have throughout a run, with their fields and the largest share of messages."""

DURATION_SECONDS = (3.0, 6.0)
SUFFIX_SECONDS = (1.2, 3.0)
LAST_POINT_SECONDS = 9.0
"""A run is not continued from a later point, since repeating it up to there takes too long."""


def fresh_case(space: Space, number: int, draws: Draws) -> RunSpec:
    """Return a case without planned faults."""
    system = space.described
    workload = draws.weighted([(each, 1 / rank) for rank, each in enumerate(space.workloads, 1)])
    weights = SIZES_WITH_MEMBERSHIP if "membership" in space.faults else SIZES
    counts = {
        role: draws.weighted([(size, weights.get(size, 0.1 * size)) for size in sizes])
        for role, sizes in space.sizes().items()
    }
    if space.growing() and draws.sometimes(0.15):
        counts[draws.choice(space.growing())] = LARGE
    members = system.members(counts)
    settings = draw_settings(system.variations, draws)
    settings |= smallest_settings(space, draws) if draws.sometimes(0.8) else {}
    crowded = draws.sometimes(0.4)
    latency = round(draws.spread(0.0005, 0.005) * SECOND)
    slow = draws.sometimes(0.25)
    sync = round((draws.spread(0.01, 0.05) if slow else draws.spread(0.0005, 0.005)) * SECOND)
    defects: dict[str, Any] = {
        field: round(draws.spread(0.02, most), 3)
        for fault, field, most in DEFECTS
        if fault in space.faults and draws.sometimes(0.2)
    }
    drifting = system.clock_bound > 0 and draws.sometimes(0.4)
    rates = draw_rates(draws, tuple(each.name for each in members), system.clock_bound) if drifting else {}
    options = draw_workload_options(space.workloads[workload].options, draws)
    options |= {"keys": 1} if "keys" in options and draws.sometimes(0.7) else {}
    duration, recovery = draws.uniform(*DURATION_SECONDS), draws.uniform(0.1, 0.2) * system.recovery
    case = RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(members),
        workload=workload,
        seed=number,
        plan=Plan(draws.getrandbits(32), round(duration, 3), round(recovery, 3)),
        probes=False,  # their timeouts depend on the length of a fault, which is not known when it begins
        settings={**settings, **space.settings},
        concurrency=draws.randint(6, 12) if crowded else draws.randint(2, 4),
        rate=round(
            draws.spread(0.012, 0.03 if crowded else 0.06) * space.workloads[workload].most_operations, 2
        ),
        operation_timeout=round(draws.spread(0.2, 0.6) if crowded else draws.spread(0.3, 2.5), 3),
        patience=3 * system.recovery,
        workload_options=options,
        environment=Environment(Network(latency, 2 * latency, **defects), Disk(sync // 2, 2 * sync), rates),
    )
    if space.vocabulary.messages and len(members) > 1 and draws.sometimes(0.35):
        rules = stale_messages(space, draws, copied=draws.sometimes(0.75), crashing=True)
        case = with_adversary(case, rules, draws)
    return _ending(case, duration)


def continued_case(point: Point, draws: Draws) -> RunSpec:
    """Return a case that repeats a run up to a point, and has no new faults from there on."""
    case, seconds = point.case, point.time / SECOND
    faults = tuple(each for each in case.plan.faults if each.instant < seconds)
    bursts = tuple(each for each in case.bursts or () if each.at < point.time)
    case = replace(case, plan=replace(case.plan, faults=faults), bursts=bursts or UNSET)
    return _ending(case, seconds + draws.uniform(*SUFFIX_SECONDS))


def _ending(case: RunSpec, seconds: float) -> RunSpec:
    """Return the case with its faults, adversary and slow disks ending at `seconds`."""
    case = replace(case, plan=replace(case.plan, duration=round(seconds, 3)))
    if is_quick(case):
        return case
    end, network = round(case.plan.duration * SECOND), case.environment.network
    if network.adversary:
        network = replace(network, adversary=replace(network.adversary, until=end))
    return replace(case, environment=replace(case.environment, network=network, settles=end))

"""Fault plans that repeat one kind of fault, slowly enough for the system to recover in between.

The network adversary acts on restarts, elections and view changes. Frequent random faults leave a system too
little time to get from one to the next. A plan may name faults that the system does not support, which the
caller drops.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...backends.base import CLIENTS
from ...faults.base import faults_like
from ...faults.plan import PlannedFault, Trigger
from .faults import room_of
from .outages import cut_off
from .scenarios import SETTLED

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...faults.plan import Target
    from ...faults.targets import Cluster
    from .distributions import Draws
    from .space import Space

ALWAYS = 15.0
"""The `search_weight` at which a fault that asks the system for a change would be in every plan."""


def restarts(space: Space, these: Draws, cluster: Cluster, duration: float) -> Iterator[PlannedFault]:
    """Restart nodes quickly, again and again."""
    whom = "all" if these.sometimes(0.15) else _victim(these, cluster)
    way = _crash(space, these)
    for number, (at, lasts) in enumerate(_times(these, duration, (0.005, 0.3), these.spread(0.2, 1.2)), 1):
        yield PlannedFault(f"{way}-{number}", way, lasts, at, target=whom)


def crashes(space: Space, these: Draws, cluster: Cluster, duration: float) -> Iterator[PlannedFault]:
    """Crash one or all nodes right after effects of one or two kinds, before their writes are durable."""
    del cluster
    options = [
        (candidate, candidate.runs**2 * candidate.most**-0.25) for candidate in space.vocabulary.effects
    ]
    if not options:
        return
    kinds = [these.weighted(options) for _ in range(these.randint(1, 2))]
    way = _crash(space, these)
    how = {"tear": True} if way == "power-cut" and these.sometimes(0.6) else {}
    everyone = these.choice([0.0, 0.3, 0.8])
    downtime = these.choice([(0.005, 0.1), (0.02, 0.5), (0.4, 1.5)])
    for number, (at, lasts) in enumerate(_times(these, duration, downtime, these.spread(0.1, 0.8)), 1):
        kind = these.choice(kinds)
        when = Trigger(kind.effect, {}, "any", after=at, skip=these.ordinal(min(kind.most, 4)))
        whom = "all" if these.sometimes(everyone) else "triggered"
        yield PlannedFault(f"{way}-{number}", way, lasts, None, when, whom, how)


def absences(space: Space, these: Draws, cluster: Cluster, duration: float) -> Iterator[PlannedFault]:
    """Yield partitions, pauses or kills that take out one node at a time.

    Each lasts about as long as the other nodes need to replace a leader.
    """
    ways = faults_like(space.faults, "partition", "partition", "pause", "kill")
    victims = [_victim(these, cluster) for _ in range(these.randint(1, 3))]
    way = these.choice(ways or ["kill"])
    for number, (at, lasts) in enumerate(_times(these, duration, (0.4, 2.0), these.spread(0.05, 0.5)), 1):
        how = cut_off(these) if way == "partition" else {}
        yield PlannedFault(f"{way}-{number}", way, lasts, at, target=these.choice(victims), parameters=how)


def changes(space: Space, these: Draws, cluster: Cluster, duration: float) -> Iterator[PlannedFault]:
    """Yield repeated faults that ask the system for a change which it supports, such as moving a shard."""
    for name, fault in space.faults.items():
        if fault.needs is None or not these.sometimes(fault.search_weight / ALWAYS):
            continue
        for number, (at, lasts) in enumerate(_times(these, duration, (0.2, 1.2), these.spread(0.1, 0.6)), 1):
            drawn = fault.draw(these, room_of(cluster, these, wild=False, clock_bound=0.0))
            yield PlannedFault(f"{name}-{number}", name, lasts, at, None, drawn.target, drawn.parameters)


def lost_answers(these: Draws, cluster: Cluster, faults: Sequence[PlannedFault]) -> Iterator[PlannedFault]:
    """Drop all replies to clients just before each fault, so that they retry after it."""
    links = [[node, CLIENTS] for node in cluster.nodes]
    lead = round(these.spread(0.1, 0.3), 4)
    for number, fault in enumerate(faults, 1):
        if fault.instant > lead:
            at = round(fault.instant - lead, 4)
            yield PlannedFault(
                f"unanswered-{number}", "partition", lead + 0.05, at, parameters={"links": links}
            )


def _victim(these: Draws, cluster: Cluster) -> Target:
    targets: list[Target] = ["one", "one", *cluster.leaders * 3, (these.choice(cluster.nodes),)]
    return these.choice(targets)


def _crash(space: Space, these: Draws) -> str:
    """Draw how nodes crash. A power cut does all that a kill does, and loses unsynced writes too."""
    ways = [name for name in ("kill", *["power-cut"] * 3) if name in space.faults]
    return these.choice(ways or ["kill"])


def _times(
    these: Draws, duration: float, lasting: tuple[float, float], rest: float
) -> Iterator[tuple[float, float]]:
    """Yield when each fault begins and how long it lasts, with about `rest` seconds between two."""
    at = these.uniform(0.1, 1.0)
    while at < 0.9 * duration:
        lasts = these.spread(*lasting)
        yield round(at, 4), round(lasts, 4)
        at += lasts + rest * these.uniform(0.5, 1.5)


def lasting_change(these: Draws, cluster: Cluster) -> tuple[list[PlannedFault], float]:
    """Plan to remove nodes for good, and then repeatedly restart a node and split the cluster.

    Returns the faults, and how many seconds they take. The removed nodes stay on one side of each split,
    where they agree on an outdated view of the membership.
    """
    nodes = these.sample(cluster.nodes, len(cluster.nodes))
    count = these.randint(1, min(3, len(nodes) - 1))
    gone, staying = nodes[:count], nodes[count:]
    rounds = these.randint(2, 4)
    period = these.uniform(1.2, 1.8)
    first = SETTLED + 0.3 * count + 0.5
    duration = first + rounds * period
    faults = [
        PlannedFault(f"membership-{number + 1}", "membership", round(duration - at, 4), at, target=(node,))
        for number, node in enumerate(gone)
        for at in (round(SETTLED + 0.3 * number, 4),)
    ]
    for number in range(rounds):
        at = round(first + number * period, 4)
        order = these.sample(staying, len(staying))
        ours = order[: these.randint(1, max(1, len(order) // 2))]
        groups = [[*gone, *ours], order[len(ours) :]] if len(order) > 1 else [gone, ours]
        restarted = ours[0] if these.sometimes(0.5) else these.choice(nodes)
        faults += [
            PlannedFault(f"kill-{number + 1}", "kill", 0.02, at, target=(restarted,)),
            PlannedFault(
                f"partition-{number + 1}",
                "partition",
                round(0.8 * period, 4),
                at,
                parameters={"groups": groups},
            ),
        ]
    return faults, duration

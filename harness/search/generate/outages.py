"""Outage patterns that are added to a case's other faults: leader churn, blackouts and handovers.

Recipes produce these only by chance: the leader fails repeatedly, all nodes lose power at once, or the nodes
that were down return just as the others fail.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...faults.kinds.partition import SHAPES
from ...faults.plan import PlannedFault
from .distributions import draws

if TYPE_CHECKING:
    from typing import Any

    from ...faults.plan import Target
    from .distributions import Draws, Seed
    from .space import Space

BLACKOUT = 0.2
"""How often the power fails for all nodes at once."""

CHURN = 0.6
"""Probability that the leader is taken out repeatedly."""

HANDOVER = 0.2
"""How often nodes come back as all others go down."""


def outages(space: Space, seed: Seed, nodes: tuple[str, ...], duration: float) -> list[PlannedFault]:
    """Draw all patterns; each takes part in some runs only."""
    return [
        *_churn(space, seed, nodes, duration),
        *_blackouts(space, seed, duration),
        *_handovers(space, seed, nodes, duration),
    ]


def _churn(space: Space, seed: Seed, nodes: tuple[str, ...], duration: float) -> list[PlannedFault]:
    """Take the leader out repeatedly, each time long enough for it to be replaced.

    Most replication bugs need this: a deposed leader that is unaware of it, a new leader that lacks some
    entries, and the old leader's return.
    """
    these = draws(seed, "churn")
    ways = [name for name in ("partition", "pause", "kill", "power-cut") if name in space.faults]
    if not space.described.leaders or not ways or len(nodes) < 2 or not these.sometimes(CHURN):
        return []
    leader = these.choice(sorted(space.described.leaders))
    usual, mixed, period = these.choice([*ways, *ways[:1] * 2]), these.sometimes(0.3), these.uniform(0.1, 1.0)
    at = these.uniform(0.4, 1.2)
    faults: list[PlannedFault] = []
    while at < 0.95 * duration:
        own = draws(seed, "churn", len(faults))
        way = own.choice(ways) if mixed else usual
        lasts = own.spread(0.3, 2.0)
        faults.append(
            PlannedFault(
                id=f"churn-{way}-{len(faults) + 1}",
                fault=way,
                lasts=round(lasts, 4),
                at=round(at, 4),
                target=leader,
                parameters=cut_off(own) if way == "partition" else {},
            )
        )
        at += lasts * own.uniform(0.3, 1.0) + own.uniform(0.0, 2.0) * period
    return faults


def has_blackouts(seed: Seed) -> bool:
    """Return whether the case of a seed cuts the power of all nodes at once."""
    return draws(seed, "blackout").sometimes(BLACKOUT)


def _blackouts(space: Space, seed: Seed, duration: float) -> list[PlannedFault]:
    """Cut the power of all or most nodes at once, up to four times.

    This loses any write that the nodes acknowledged to each other before syncing it.
    """
    these = draws(seed, "blackouts")
    ways = [name for name in ("power-cut", "kill") if name in space.faults]
    if not ways or not has_blackouts(seed):
        return []
    return [
        PlannedFault(
            id=f"blackout-{number}",
            fault=ways[0] if these.sometimes(0.8) else ways[-1],
            lasts=round(these.spread(0.005, 0.5), 4),
            at=round(these.uniform(0.3, 0.9 * duration), 4),
            target=these.choice(["all", "all", "majority"]),
        )
        for number in range(1, these.randint(1, 4) + 1)
    ]


def partly_connected(
    space: Space, seed: Seed, nodes: tuple[str, ...], duration: float, until: float
) -> list[PlannedFault]:
    """Keep the cluster partly connected for nearly the whole run, and briefly take out the leader.

    A node that can only send, or only receive, must not prevent the others from electing a leader. No node is
    taken out after `until`, which leaves time to check for progress.
    """
    these = draws(seed, "partial")
    if "partition" not in space.faults or len(nodes) < 2 or these.sometimes(0.1):
        return []
    shapes = [shape for shape in ("one-way", "bridge", "majorities-ring") if SHAPES[shape] <= len(nodes)]
    shape = these.weighted([(each, 4.0 if each == "one-way" else 1.0) for each in shapes])
    parameters = {
        "shape": shape,
        **({"direction": these.choice(["in", "out"])} if shape == "one-way" else {}),
    }
    at = round(these.uniform(0.0, 0.1) if these.sometimes(0.5) else these.uniform(0.0, 0.2 * duration), 4)
    odd = these.choice(nodes)
    target = (odd,) if shape == "one-way" else None
    faults = [
        PlannedFault("partial-1", "partition", round(0.99 * duration - at, 4), at, None, target, parameters)
    ]
    # Hit the leader, or all nodes but the odd one, so that no other is about to campaign on their return.
    rest = tuple(node for node in nodes if node != odd)
    victims: list[tuple[Target, float]] = [
        (rest, 4.0),
        *((leader, 5.0) for leader in space.described.leaders),
    ]
    ways = [name for name in ("kill", "pause") if name in space.faults]
    begins = at
    while ways:
        begins += these.uniform(0.2, 2.5)
        lasts = round(these.spread(0.2, 1.5), 4)
        if begins + lasts > until:
            break
        name, way, whom = f"partial-{len(faults) + 1}", these.choice(ways), these.weighted(victims)
        faults.append(PlannedFault(name, way, lasts, round(begins, 4), target=whom))
    return faults


def cut_off(own: Draws) -> dict[str, Any]:
    """Draw how a node is cut off from the others, its clients mostly staying with it."""
    parameters: dict[str, Any] = {"shape": "one-node"}
    if own.sometimes(0.2):
        parameters = {"shape": "one-way", "direction": own.choice(["in", "out"])}
    elif own.sometimes(0.1):
        parameters["clients"] = True
    if own.sometimes(0.3):
        parameters["hold"] = True
    return parameters


def _handovers(space: Space, seed: Seed, nodes: tuple[str, ...], duration: float) -> list[PlannedFault]:
    """Bring some nodes back just as all others go down, and then the reverse.

    Only the other nodes know what was decided meanwhile. A returning node must not act on its old state,
    because it was not among the last to fail (Skeen 1985).
    """
    these = draws(seed, "handover")
    ways = [name for name in ("kill", "power-cut") if name in space.faults]
    if not ways or len(nodes) < 2 or not these.sometimes(HANDOVER):
        return []
    gone = tuple(these.sample(nodes, these.randint(1, len(nodes) - 1)))
    at, faults = these.uniform(0.0, 1.0), list[PlannedFault]()
    while at < 0.95 * duration:
        lasts = these.spread(0.3, 3.0)
        name, way = f"handover-{len(faults) + 1}", these.choice(ways)
        faults.append(PlannedFault(name, way, round(lasts, 4), round(at, 4), target=gone))
        gone = tuple(node for node in nodes if node not in gone)
        at += lasts - min(these.spread(0.002, 0.6), lasts / 2)
    return faults

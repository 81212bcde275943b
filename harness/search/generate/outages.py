"""Outage patterns that are added to a case's other faults: leader churn, blackouts and handovers.

Random faults produce these only by chance: the leader fails repeatedly, all nodes lose power at once, or the
nodes that were down return just as the others fail.

Times are seconds, chosen for systems that elect a leader in about half a second. The numbers and the order of
the draws are part of what a seed means: after a change, each seed gives another case.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from ...faults.base import faults_like
from ...faults.kinds.partition import SHAPES
from ...faults.plan import PlannedFault
from .distributions import draws

if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

    from ...faults.plan import Target
    from .distributions import Draws, Seed
    from .space import Space

BLACKOUT_PROBABILITY = 0.2
"""The probability that a case cuts the power of all nodes at once."""

CHURN_PROBABILITY = 0.6
"""Probability that the leader is taken out repeatedly."""

HANDOVER_PROBABILITY = 0.2
"""The probability that a case brings some nodes back just as all others go down."""

LAST_START = 0.95
"""No fault begins after this share of a run, since it would hardly be on before all faults end."""
FIRST_LEADER_SECONDS = (0.4, 1.2)
"""The range of seconds at which the leader is first taken out. By then there is one."""
LEADER_ABSENT_SECONDS = (0.3, 2.0)
"""The range of seconds for which a leader is taken out: from about one election to several."""
BLACKOUT_SECONDS = (0.005, 0.5)
"""The range of seconds of a power cut on all nodes.

It is short, because the cut does its harm as it begins, and nothing is tested while it lasts.
"""
HANDOVER_OVERLAP_SECONDS = (0.002, 0.6)
"""When one group of nodes returns as the others fail, both are down for a time in this range.

The returning group therefore hears nothing from the other.
"""


def outages(space: Space, seed: Seed, nodes: tuple[str, ...], duration: float) -> list[PlannedFault]:
    """Draw the faults of three patterns that some cases get in addition to their random faults.

    The leader fails again and again, all nodes lose power at once, or some nodes return just as all others go
    down.
    """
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
    random = draws(seed, "churn")
    kinds = faults_like(space.faults, "partition", "pause", "kill", "power-cut")
    if not space.described.leaders or not kinds or len(nodes) < 2 or not random.sometimes(CHURN_PROBABILITY):
        return []
    leader = random.choice(sorted(space.described.leaders))
    # The first kind counts three times: a leader that is cut off goes on acting as one.
    usual_kind = random.choice([*kinds, kinds[0], kinds[0]])
    mixes_kinds = random.sometimes(0.3)
    mean_gap = random.uniform(0.1, 1.0)
    at = random.uniform(*FIRST_LEADER_SECONDS)
    faults: list[PlannedFault] = []
    while at < LAST_START * duration:
        turn = draws(seed, "churn", len(faults))
        kind = usual_kind
        if mixes_kinds:
            kind = turn.choice(kinds)
        lasts = turn.spread(*LEADER_ABSENT_SECONDS)
        parameters = {}
        if kind == "partition":
            parameters = cut_off(turn)
        name = f"churn-{kind}-{len(faults) + 1}"
        faults.append(
            PlannedFault(name, kind, round(lasts, 4), round(at, 4), target=leader, parameters=parameters)
        )
        # The next leader may be taken out before this one is back.
        at += lasts * turn.uniform(0.3, 1.0) + turn.uniform(0.0, 2.0) * mean_gap
    return faults


def has_blackouts(seed: Seed) -> bool:
    """Return whether the case of a seed cuts the power of all nodes at once."""
    return draws(seed, "blackout").sometimes(BLACKOUT_PROBABILITY)


def _blackouts(space: Space, seed: Seed, duration: float) -> list[PlannedFault]:
    """Cut the power of all or most nodes at once, up to four times.

    This loses any write that the nodes acknowledged to each other before syncing it.
    """
    random = draws(seed, "blackouts")
    kinds = [name for name in ("power-cut", "kill") if name in space.faults]
    if not kinds or not has_blackouts(seed):
        return []
    return [
        PlannedFault(
            id=f"blackout-{number}",
            fault=kinds[0] if random.sometimes(0.8) else kinds[-1],
            lasts=round(random.spread(*BLACKOUT_SECONDS), 4),
            at=round(random.uniform(0.3, 0.9 * duration), 4),
            target=random.choice(["all", "all", "majority"]),
        )
        for number in range(1, random.randint(1, 4) + 1)
    ]


def partly_connected(
    space: Space, seed: Seed, nodes: tuple[str, ...], duration: float, until: float
) -> list[PlannedFault]:
    """Keep the cluster partly connected for nearly the whole run, and briefly take out the leader.

    A node that can only send, or only receive, must not prevent the others from electing a leader. No node is
    taken out after `until`, which leaves time to check for progress.
    """
    random = draws(seed, "partial")
    if "partition" not in space.faults or len(nodes) < 2 or random.sometimes(0.1):
        return []
    weights = {"one-way": 4.0, "bridge": 1.0, "majorities-ring": 1.0}
    shape = random.weighted(
        [(shape, weight) for shape, weight in weights.items() if SHAPES[shape] <= len(nodes)]
    )
    parameters = {"shape": shape}
    if shape == "one-way":
        parameters["direction"] = random.choice(["in", "out"])
    # Half of these partitions are there before the first election.
    latest_start = 0.1 if random.sometimes(0.5) else 0.2 * duration
    at = round(random.uniform(0.0, latest_start), 4)
    odd_node = random.choice(nodes)
    target = (odd_node,) if shape == "one-way" else None
    lasts = round(0.99 * duration - at, 4)
    partition = PlannedFault("partial-1", "partition", lasts, at, target=target, parameters=parameters)
    others = tuple(node for node in nodes if node != odd_node)
    return [partition, *_forced_elections(space, random, others, at, until)]


def _forced_elections(
    space: Space, random: Draws, others: tuple[str, ...], at: float, until: float
) -> Iterator[PlannedFault]:
    """Yield kills or pauses that force elections, between the seconds `at` and `until`.

    Each fault hits the leader or all of `others`, which are all nodes except the one that is partly cut off.
    When `others` return together, none of them is in the middle of an election.
    """
    kinds = faults_like(space.faults, "kill", "pause")
    if not kinds:
        return
    victims: list[tuple[Target, float]] = [(others, 4.0)]
    victims += [(leader, 5.0) for leader in space.described.leaders]
    for number in count(2):
        at += random.uniform(0.2, 2.5)
        lasts = round(random.spread(0.2, 1.5), 4)
        if at + lasts > until:
            return
        kind = random.choice(kinds)
        yield PlannedFault(f"partial-{number}", kind, lasts, round(at, 4), target=random.weighted(victims))


def cut_off(random: Draws) -> dict[str, Any]:
    """Draw the parameters of a partition that cuts one node off. Its clients can mostly still reach it."""
    parameters: dict[str, Any] = {"shape": "one-node"}
    if random.sometimes(0.2):
        parameters = {"shape": "one-way", "direction": random.choice(["in", "out"])}
    elif random.sometimes(0.1):
        parameters["clients"] = True
    if random.sometimes(0.3):
        parameters["hold"] = True
    return parameters


def _handovers(space: Space, seed: Seed, nodes: tuple[str, ...], duration: float) -> list[PlannedFault]:
    """Bring some nodes back just as all others go down, and then the reverse.

    Only the other nodes know what was decided meanwhile. A returning node must not act on its old state,
    because it was not among the last to fail (Skeen 1985).
    """
    random = draws(seed, "handover")
    kinds = [name for name in ("kill", "power-cut") if name in space.faults]
    if not kinds or len(nodes) < 2 or not random.sometimes(HANDOVER_PROBABILITY):
        return []
    gone = tuple(random.sample(nodes, random.randint(1, len(nodes) - 1)))
    at = random.uniform(0.0, 1.0)
    faults: list[PlannedFault] = []
    while at < LAST_START * duration:
        lasts = random.spread(0.3, 3.0)
        name = f"handover-{len(faults) + 1}"
        kind = random.choice(kinds)
        faults.append(PlannedFault(name, kind, round(lasts, 4), round(at, 4), target=gone))
        gone = tuple(node for node in nodes if node not in gone)
        overlap = min(random.spread(*HANDOVER_OVERLAP_SECONDS), lasts / 2)
        at += lasts - overlap
    return faults

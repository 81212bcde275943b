"""Finds out which nodes a random fault may hit, and how many of them a system can do without."""

from __future__ import annotations

from bisect import bisect_left
from itertools import combinations, islice
from typing import TYPE_CHECKING

from splitbrain.systems.topology import Up

from .base import Room

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .targets import Cluster

MAX_NODES_IN_SETS = 10_000
"""`serves` is called for sets with this many nodes in all, at most, for each number of lost nodes."""


def rooms_of(cluster: Cluster, serves: Callable[[Up], bool], clock_bound: float) -> list[Room]:
    """Return a `Room` for each role: the nodes that a fault may hit, and how many the system can spare.

    A room's `aim` is the name of its role, or "" if the cluster has only one role.
    """
    roles = dict.fromkeys(member.role for member in cluster.members)
    rooms = []
    for role in roles:
        nodes = tuple(member.name for member in cluster.members if member.role == role)
        spare = _count_spare_nodes(cluster, nodes, serves)
        rooms.append(Room(cluster, role if len(roles) > 1 else "", nodes, spare, 0, clock_bound))
    return rooms


def _count_spare_nodes(cluster: Cluster, nodes: Sequence[str], serves: Callable[[Up], bool]) -> int:
    """Return how many of these nodes the system can do without, whichever they are."""
    everyone = frozenset(cluster.nodes)
    most_sets = max(1, MAX_NODES_IN_SETS // len(everyone))

    def is_too_many(count: int) -> bool:
        losses = islice(combinations(nodes, count), most_sets)
        return not all(serves(Up(cluster.members, everyone.difference(lost))) for lost in losses)

    # More nodes never make `serves` false, so a bisection will do.
    return bisect_left(range(1, len(nodes) + 1), True, key=is_too_many)

"""Finds out which nodes a random fault may hit, and how many of them a system can do without."""

from __future__ import annotations

from itertools import combinations, islice
from typing import TYPE_CHECKING

from splitbrain.systems.topology import Up

from .base import Room

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .targets import Cluster

MAX_LOSS_SETS = 1_000
"""The maximum number of sets of lost nodes, per set size, for which `serves` is called."""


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
    for count in range(1, len(nodes) + 1):
        losses = islice(combinations(nodes, count), MAX_LOSS_SETS)
        if not all(serves(Up(cluster.members, everyone.difference(lost))) for lost in losses):
            return count - 1
    return len(nodes)

"""The neighbour topologies that the broadcast workload offers to nodes."""

from __future__ import annotations

import math
from functools import partial
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence


def _line(node: int, _count: int) -> Iterable[int]:
    return node - 1, node + 1


def _grid(node: int, count: int) -> Iterable[int]:
    side = math.ceil(math.sqrt(count))
    same_row = [each for each in (node + 1, node - 1) if each // side == node // side]
    return node + side, node - side, *same_row


def _tree(branches: int, node: int, _count: int) -> Iterable[int]:
    return (node - 1) // branches, *range(node * branches + 1, (node + 1) * branches + 1)


def _total(node: int, count: int) -> Iterable[int]:
    return (each for each in range(count) if each != node)


TOPOLOGIES: Mapping[str, Callable[[int, int], Iterable[int]]] = {
    "grid": _grid,
    "line": _line,
    "total": _total,
    "tree": partial(_tree, 2),
    **{f"tree{branches}": partial(_tree, branches) for branches in (2, 3, 4)},
}
"""By name, a function from a node's index and the number of nodes to the indices of its neighbours.

It may give indices that are out of range, which the caller drops.
"""


def neighbours(topology: str, names: Sequence[str]) -> dict[str, list[str]]:
    """Return the neighbours of each node, in Maelstrom's order."""
    count = len(names)
    return {
        name: [names[each] for each in TOPOLOGIES[topology](node, count) if 0 <= each < count]
        for node, name in enumerate(names)
    }

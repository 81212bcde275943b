"""Reorders writes so that they satisfy the constraints in `choices`, moving as few as it can.

This is used for the writes whose order the reads leave open: blind writes to a register, and appends to a
list that nobody has read.
"""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from heapq import heappop, heappush
from itertools import pairwise
from typing import TYPE_CHECKING

from .choices import Choices, NoOrderError, Pair
from .evidence import either

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from splitbrain.histories.columns import Column

    from ..result import Violation

Reason = tuple[str, "Violation"] | None
"""The excluded combination of orders in words, and the violation that it would cause."""


def reorder(actions: Sequence[int], key: Column, choices: Choices[Reason]) -> list[int]:
    """Return the actions in an order that satisfies all constraints. `key` holds the key of each action.

    Raises:
        NoOrderError: there is no such order. Its reason is a violation.
        SolverMissingError: finding one needs the SAT solver.
    """
    while True:
        try:
            return _in_order(actions, key, choices.decide())
        except NoOrderError as error:
            raise NoOrderError([either([each for each in error.reasons if each])]) from None
        except CycleError as error:
            # The solver knows no transitivity. It learns it one cycle at a time, which keeps the clauses few.
            choices.exclude(set(pairwise(error.args[1])), None)


def _in_order(actions: Sequence[int], key: Column, pairs: Collection[Pair]) -> list[int]:
    """Return `actions` reordered so that a comes before b for each (a, b) in `pairs`.

    `key` has the key of each action. The actions of a key only swap places among themselves.
    """
    ordered = list(actions)
    before: dict[int, dict[int, set[int]]] = {int(key[first]): {} for first, _ in pairs}
    places: dict[int, list[int]] = {each: [] for each in before}
    for place, action in enumerate(actions):
        if key[action] in before:
            before[key[action]][action] = set()
            places[key[action]].append(place)
    for first, second in pairs:
        before[key[second]][second].add(first)
    for each, graph in before.items():
        for place, action in zip(places[each], stable_topological_order(graph), strict=True):
            ordered[place] = action
    return ordered


def stable_topological_order(graph: dict[int, set[int]]) -> list[int]:
    """Sort a graph of predecessors topologically, breaking ties by the order of its keys.

    Raises:
        CycleError: the graph has a cycle.
    """
    nodes = list(graph)
    ordered: list[int] = []
    ready: list[int] = []
    rank = {node: place for place, node in enumerate(nodes)}
    sorter = TopologicalSorter(graph)
    sorter.prepare()
    while sorter.is_active():
        for node in sorter.get_ready():
            heappush(ready, rank[node])
        ordered.append(nodes[heappop(ready)])
        sorter.done(ordered[-1])
    return ordered

"""Puts things that nothing orders into an order that makes none of the cycles found so far.

What is put in order are actions on registers or lists: the first writes of chains of versions, or appends
that nobody read. `choices` knows which combinations of orders are excluded.
"""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from heapq import heappop, heappush
from itertools import pairwise
from typing import TYPE_CHECKING

from .choices import NoOrderError
from .evidence import either

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from splitbrain.histories.columns import Column

    from ..result import Violation
    from .choices import Choices, Pair

Reason = tuple[str, "Violation"] | None
"""Which orders are excluded, in words, and the violation that they would make."""


def reorder(actions: Sequence[int], key: Column, choices: Choices[Reason]) -> list[int]:
    """Return actions in an order that nothing excludes so far; `key` tells what each one acts on.

    Raises:
        NoOrderError: there is none; its reason is a violation.
        SolverMissingError: it takes a solver to know that.
    """
    while True:
        try:
            return _in_order(actions, key, choices.decide())
        except NoOrderError as error:
            raise NoOrderError([either([each for each in error.reasons if each])]) from None
        except CycleError as error:
            choices.exclude(set(pairwise(error.args[1])), None)


def _in_order(actions: Sequence[int], key: Column, pairs: Collection[Pair]) -> list[int]:
    """Return the actions with some of them in another order."""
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
    """Sort topologically; what the graph leaves open stays in the order of its nodes.

    Raises:
        CycleError: that is impossible.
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

"""Prices on crashed calls, and the resulting costs of runs and paths.

See `lagrangian/pricing.py` for the theory. Prices are integers, so sums are exact and a certificate can
compare them.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from heapq import heappop, heappush
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from splitbrain.histories.columns import Column, column, filled
from splitbrain.kernels.runtime import checking, kernel

from ..transitions import IMPOSSIBLE

if TYPE_CHECKING:
    from ....budget import Budget
    from .relaxed_graph import Relaxation

Prices: TypeAlias = "Sequence[Sequence[int]]"
"""For each group and each i: the price of every use made before its (i+1)-th call is invoked."""
INFINITE_COST = 1 << 60
"""The cost of an impossible step or path."""
EDGES_PER_CONFIGURATION = 64
"""This many edges of a pass count as one configuration."""
Run: TypeAlias = "tuple[int, ...]"
"""The groups whose crashed calls take effect, one after the other."""


class Costs(NamedTuple):
    """The costs under one set of prices.

    `units` are the costs of one use, by group and by how many of its calls were invoked. `costs` and `runs`
    describe the cheapest run of each change. `worth` is the sum of each price times its limit.
    """

    units: Sequence[Sequence[int]]
    costs: Sequence[int]
    runs: Sequence[Run]
    worth: int


class Distances(NamedTuple):
    """The cheapest cost from the beginning to each node, and the edge on which it is reached."""

    costs: Sequence[int]
    edges: Sequence[int]


def costs_under(relaxed: Relaxation, prices: Prices) -> Costs:
    """Work out the cheapest run of each change."""
    units = [unit_costs(row) for row in prices]
    costs: list[int] = [0]
    runs: list[Run] = [()]
    epoch = -1
    cheapest = dict[int, Mapping[int, tuple[int, Run]]]()
    for change in relaxed.changes[1:]:
        if change.epoch != epoch:
            epoch = change.epoch
            cheapest = {}
        if change.start not in cheapest:
            cheapest[change.start] = _cheapest_runs(relaxed, units, epoch, change.start)
        cost, run = cheapest[change.start][change.goal]
        costs.append(cost)
        runs.append(run)
    worth = sum(price * (place + 1) for row in prices for place, price in enumerate(row))
    return Costs(units, costs, runs, worth)


def unit_costs(row: Sequence[int]) -> list[int]:
    """Return the cost of one use by how many calls of the group were invoked; earlier uses cost more."""
    later = list(accumulate(reversed(row)))
    later.reverse()
    return [INFINITE_COST, *later]


def _cheapest_runs(
    relaxed: Relaxation, units: Sequence[Sequence[int]], epoch: int, start: int
) -> Mapping[int, tuple[int, Run]]:
    """Return the cheapest run to each state (Dijkstra over states, with crashed calls for edges)."""
    step = relaxed.transitions.step
    calls = [
        (units[number][invoked], group.kind, number)
        for number, (group, invoked) in enumerate(zip(relaxed.groups, relaxed.epochs[epoch], strict=True))
        if invoked
    ]
    found: dict[int, tuple[int, Run]] = {}
    waiting: list[tuple[int, int, Run]] = [(0, start, ())]
    while waiting:
        cost, state, run = heappop(waiting)
        if state in found:
            continue
        found[state] = (cost, run)
        for unit, kind, number in calls:
            after = step(kind, state)
            if after != IMPOSSIBLE and after not in found:
                heappush(waiting, (cost + unit, after, (*run, number)))
    return found


class _Edges(NamedTuple):
    """The columns of a graph's edges, and the cost of each change."""

    sources: Column
    targets: Column
    changes: Column
    costs: Column


def distances(relaxed: Relaxation, rates: Costs, budget: Budget) -> Distances:
    """Return the cheapest way from the beginning to every node: one pass over the edges."""
    best = filled(len(relaxed.state_of), INFINITE_COST)
    edge_to = filled(len(relaxed.state_of), -1)
    best[0] = 0
    with checking(budget.check):
        _forwards(_charged_edges(relaxed, rates, budget), best, edge_to)
    return Distances(best, edge_to)


def costs_to_go(relaxed: Relaxation, rates: Costs, budget: Budget) -> Sequence[int]:
    """Return the cheapest cost from every node to the end: one pass over the edges, from the back."""
    best = filled(len(relaxed.state_of), INFINITE_COST)
    for node in relaxed.ends:
        best[node] = 0
    with checking(budget.check):
        _backwards(_charged_edges(relaxed, rates, budget), best)
    return best


def _charged_edges(relaxed: Relaxation, rates: Costs, budget: Budget) -> _Edges:
    """Return the graph's edges with their costs, and charge the `budget` for one pass over all of them."""
    budget.charge(len(relaxed.sources) // EDGES_PER_CONFIGURATION)
    return _Edges(relaxed.sources, relaxed.targets, relaxed.change_of, column(rates.costs))


@kernel
def _forwards(edges: _Edges, best: Column, edge_to: Column) -> None:
    for edge in range(len(edges.sources)):
        target = edges.targets[edge]
        cost = best[edges.sources[edge]] + edges.costs[edges.changes[edge]]
        if cost < best[target]:
            best[target] = cost
            edge_to[target] = edge


@kernel
def _backwards(edges: _Edges, best: Column) -> None:
    for edge in range(len(edges.sources) - 1, -1, -1):
        source = edges.sources[edge]
        best[source] = min(best[source], best[edges.targets[edge]] + edges.costs[edges.changes[edge]])


def cheapest_path(relaxed: Relaxation, found: Distances) -> tuple[int, list[int]]:
    """Return the cost of the cheapest path to the end, and its edges."""
    node = min(relaxed.ends, key=found.costs.__getitem__)
    cost = found.costs[node]
    path = []
    while found.edges[node] >= 0:
        path.append(found.edges[node])
        node = relaxed.sources[path[-1]]
    path.reverse()
    return cost, path


def violation(relaxed: Relaxation, path: Iterable[int], runs: Sequence[Run]) -> list[list[int]]:
    """Return by how much a path exceeds each limit. It is feasible if no excess is positive."""
    uses = [[0] * (len(group.calls) + 1) for group in relaxed.groups]
    for edge in path:
        change = relaxed.change_of[edge]
        invoked = relaxed.epochs[relaxed.changes[change].epoch]
        for number in runs[change]:
            uses[number][invoked[number]] += 1
    return [[used - place for place, used in enumerate(accumulate(row))][1:] for row in uses]


def write_out(relaxed: Relaxation, path: Iterable[tuple[int, Run]]) -> list[int]:
    """Return the linearization of a feasible path, given as edges and their runs.

    The i-th use of a kind is its i-th invoked call.
    """
    order: list[int] = []
    unused = [iter(group.calls) for group in relaxed.groups]
    steps = iter([*relaxed.steps[1:], None])
    step = relaxed.steps[0]
    following = next(steps)
    for edge, run in path:
        while following is not None and following.first <= edge:
            step, following = following, next(steps)
        order.extend(next(unused[number]) for number in run)
        bits = relaxed.bits[edge]
        order.extend(call for bit, call in step.opened.items() if bit & bits)
    return order

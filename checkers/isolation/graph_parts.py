"""Cuts out the part of a dependency graph in which cycles are looked for.

A search that goes through a million transactions for each of many beginnings would never end. But cycles lie
in strongly connected components, and those with an order in time among few transactions: if T was invoked
after R had returned, and a shortest path leads from T to R, then everybody between them was running when R
returned. For who had returned by then, or was invoked later, makes a shorter cycle with T or with R.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, largest, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import EVER, Graph, order

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import Order


class Part(NamedTuple):
    """Some nodes of a graph with the edges between them; `nodes` are their numbers there."""

    graph: Graph
    nodes: Column


def cyclic_part(graph: Graph, mask: int, ordered: Order | None = None) -> Part | None:
    """Return the nodes that lie on cycles, with the edges of a mask that do, or None if there are none.

    `ordered` is the graph's order by these edges, where somebody knows it already.
    """
    found = ordered or order(graph, mask)
    if found.acyclic:
        return None
    chosen = zeros(len(graph.invoke))
    _choose_cyclic(found.component, found.size, chosen)
    return part_of(graph, mask, chosen, found.component)


def part_of(graph: Graph, mask: int, chosen: Column, group: Column) -> Part:
    """Return some nodes with the edges of a mask that join two of one group."""
    number = filled(len(graph.invoke), -1)
    nodes, edges = _number_chosen(graph.first, graph.target, graph.label, mask, chosen, group, number)
    first, invoke, returned = (zeros(size) for size in (nodes + 1, nodes, nodes))
    target, label, members = (zeros(size) for size in (edges, edges, nodes))
    _copy_chosen(*graph, mask, group, number, first, target, label, invoke, returned, members)
    return Part(Graph(first, target, label, invoke, returned), members)


@kernel
def _choose_cyclic(component: Column, size: Column, chosen: Column) -> None:
    for node in range(len(component)):
        chosen[node] = size[component[node]] > 1


@kernel
def _number_chosen(
    first: Column, target: Column, label: Column, mask: int, chosen: Column, group: Column, number: Column
) -> tuple[int, int]:
    nodes = edges = 0
    for node in range(len(chosen)):
        if not chosen[node]:
            continue
        number[node] = nodes
        nodes += 1
        for edge in range(first[node], first[node + 1]):
            after = target[edge]
            if mask >> (label[edge] & 7) & 1 and chosen[after] and group[after] == group[node]:
                edges += 1
    return nodes, edges


@kernel
def _copy_chosen(
    first: Column,
    target: Column,
    label: Column,
    invoke: Column,
    returned: Column,
    mask: int,
    group: Column,
    number: Column,
    rows: Column,
    targets: Column,
    labels: Column,
    invokes: Column,
    returns: Column,
    members: Column,
) -> None:
    count = 0
    for node in range(len(group)):
        copy = number[node]
        if copy < 0:
            continue
        members[copy], invokes[copy], returns[copy] = node, invoke[node], returned[node]
        for edge in range(first[node], first[node + 1]):
            after = target[edge]
            if mask >> (label[edge] & 7) & 1 and number[after] >= 0 and group[after] == group[node]:
                targets[count], labels[count] = number[after], label[edge]
                count += 1
        rows[copy + 1] = count


def late_part(graph: Graph, mask: int, ordered: Order) -> Part | None:
    """Return who lies on cycles with one order in time, or None if there are none.

    They have an edge that is in the mask from each transaction but the last one, which had returned when the
    first one was invoked.
    """
    returns = zeros(largest(graph.invoke, 0) + 3)
    if not _mark_returns(ordered.component, ordered.latest, graph.invoke, graph.returned, returns):
        return None
    chosen = zeros(len(graph.invoke))
    _choose_running(
        graph.first, graph.target, graph.label, graph.invoke, graph.returned, mask, returns, chosen
    )
    return part_of(graph, mask, chosen, zeros(len(chosen)))


@kernel
def _mark_returns(
    component: Column, latest: Column, invoke: Column, returned: Column, returns: Column
) -> bool:
    """Mark the returns of those behind whom stands somebody who was invoked later."""
    found = False
    for node in range(len(component)):
        if invoke[latest[component[node]]] > returned[node]:
            returns[returned[node] + 1] = 1
            found = True
    return found


@kernel
def _choose_running(
    first: Column,
    target: Column,
    label: Column,
    invoke: Column,
    returned: Column,
    mask: int,
    returns: Column,
    chosen: Column,
) -> None:
    """Choose who was running at one of these returns, and from whom an edge leads there.

    That may pass a junction, all of which are behind the transactions.
    """
    for position in range(1, len(returns)):
        returns[position] += returns[position - 1]
    for node in range(len(chosen)):
        until = min(returned[node] + 1, len(returns) - 1)
        chosen[node] = invoke[node] != EVER and returns[until] > returns[invoke[node]]
    for node in range(len(chosen) - 1, -1, -1):
        for edge in range(first[node], first[node + 1]):
            if mask >> (label[edge] & 7) & 1 and chosen[target[edge]] == 1 and chosen[node] == 0:
                chosen[node] = 1 if invoke[node] == EVER else 2

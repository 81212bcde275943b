"""Extracts the subgraph of a dependency graph in which cycles are searched.

A search through a million transactions from each of many starts would take too long. Ordinary cycles lie
within strongly connected components. A cycle with a real-time edge lies among few transactions too: let T be
invoked after R returned, with a shortest path from T to R. Then every transaction inside the path was running
when R returned. One that had already returned, or was invoked later, would form a shorter cycle with T or
with R.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, largest, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import BEFORE_ALL, Graph, order

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import ComponentOrder


class Part(NamedTuple):
    """An induced subgraph. `nodes` holds each node's number in the whole graph."""

    graph: Graph
    nodes: Column


def cyclic_part(graph: Graph, mask: int, ordered: ComponentOrder | None = None) -> Part | None:
    """Return the subgraph of the nodes and masked edges that lie on cycles, or None if there are none.

    `ordered` is the result of `order(graph, mask)`, if the caller has it.
    """
    found = ordered or order(graph, mask)
    if found.acyclic:
        return None
    chosen = zeros(len(graph.invoke))
    _choose_cyclic(found.component, found.size, chosen)
    return part_of(graph, mask, chosen, found.component)


def part_of(graph: Graph, mask: int, chosen: Column, group: Column) -> Part:
    """Return the chosen nodes, with the masked edges that join two nodes of one group."""
    number = filled(len(graph.invoke), -1)
    nodes, edges = _number_chosen(graph, mask, chosen, group, number)
    found = Part(Graph(*map(zeros, (nodes + 1, edges, edges, nodes, nodes))), zeros(nodes))
    _copy_chosen(graph, mask, group, number, found.graph, found.nodes)
    return found


@kernel
def _choose_cyclic(component: Column, size: Column, chosen: Column) -> None:
    for node in range(len(component)):
        chosen[node] = size[component[node]] > 1


@kernel
def _number_chosen(graph: Graph, mask: int, chosen: Column, group: Column, number: Column) -> tuple[int, int]:
    first = graph.first
    target = graph.target
    label = graph.label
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
    graph: Graph, mask: int, group: Column, number: Column, copied: Graph, members: Column
) -> None:
    first = graph.first
    target = graph.target
    label = graph.label
    count = 0
    for node in range(len(group)):
        copy = number[node]
        if copy < 0:
            continue
        members[copy] = node
        copied.invoke[copy] = graph.invoke[node]
        copied.returned[copy] = graph.returned[node]
        for edge in range(first[node], first[node + 1]):
            after = target[edge]
            if mask >> (label[edge] & 7) & 1 and number[after] >= 0 and group[after] == group[node]:
                copied.target[count] = number[after]
                copied.label[count] = label[edge]
                count += 1
        copied.first[copy + 1] = count


def late_part(graph: Graph, mask: int, ordered: ComponentOrder) -> Part | None:
    """Return the subgraph that holds all shortest cycles with a real-time edge, or None if there are none."""
    returns = zeros(largest(graph.invoke, 0) + 3)
    if not _mark_returns(graph, ordered, returns):
        return None
    chosen = zeros(len(graph.invoke))
    _choose_running(graph, mask, returns, chosen)
    return part_of(graph, mask, chosen, zeros(len(chosen)))


@kernel
def _mark_returns(graph: Graph, ordered: ComponentOrder, returns: Column) -> bool:
    """Mark the return of each node that has an ancestor invoked after it."""
    found = False
    for node in range(len(graph.invoke)):
        if graph.invoke[ordered.latest[ordered.component[node]]] > graph.returned[node]:
            returns[graph.returned[node] + 1] = 1
            found = True
    return found


@kernel
def _choose_running(graph: Graph, mask: int, returns: Column, chosen: Column) -> None:
    """Choose the transactions that were running at a marked return, and those with an edge to one of them.

    That edge may pass a junction. Junctions have the highest numbers, so they are visited first.
    """
    first = graph.first
    target = graph.target
    label = graph.label
    invoke = graph.invoke
    for position in range(1, len(returns)):
        returns[position] += returns[position - 1]
    for node in range(len(chosen)):
        until = min(graph.returned[node] + 1, len(returns) - 1)
        chosen[node] = invoke[node] != BEFORE_ALL and returns[until] > returns[invoke[node]]
    for node in range(len(chosen) - 1, -1, -1):
        for edge in range(first[node], first[node + 1]):
            if mask >> (label[edge] & 7) & 1 and chosen[target[edge]] == 1 and chosen[node] == 0:
                chosen[node] = 1 if invoke[node] == BEFORE_ALL else 2

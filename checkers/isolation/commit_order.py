"""Finds a commit order of the transactions, and the snapshot that each one read.

*Serial orders.* Any topological order of an acyclic dependency graph will do, with real time where the level
needs it. Each transaction then saw all that committed before it.

*Snapshots* (Cerone & Gotsman 2016). Split each transaction into a start and a commit. The source of a ww or
wr edge commits before the target starts. The source of an rw edge starts before the target commits. Unfolding
the graph by the automaton `NOT_ADJACENT` gives two nodes for each transaction with exactly these constraints:
the first node is the start, and the transaction commits at the later of the two. The history has snapshot
isolation if the unfolded graph is acyclic.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, largest, picked, places_in_order, zeros
from splitbrain.kernels.runtime import kernel

from .cycles import NOT_ADJACENT
from .dependency_graph import DEPENDENCIES, FOREVER, PROCESS, RW, order, unfold

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import ComponentOrder, Graph

ON_SNAPSHOTS = tuple({**steps, PROCESS: 0} for steps in NOT_ADJACENT)


class CommitOrder(NamedTuple):
    """Transactions in commit order, and the length of the prefix that each one saw."""

    transactions: Column
    snapshots: Column | None
    """None if each transaction saw all before it."""


def serial_order(graph: Graph, mask: int, committed: Column, *, in_time: bool = True) -> CommitOrder | None:
    """Return an order in which the transactions can have run one after the other, or None."""
    found = order(graph, mask)
    places = _places(graph, found, in_time=in_time)
    if places is None:
        return None
    return CommitOrder(places[_commit(places, committed, 1) :], None)


def snapshot_order(graph: Graph, committed: Column, *, in_time: bool) -> CommitOrder | None:
    """Return an order in which the transactions can have run on snapshots, or None."""
    unfolded = unfold(graph, ON_SNAPSHOTS)
    places = _places(unfolded, order(unfolded, ~0), in_time=in_time)
    if places is None:
        return None
    transactions = places[_commit(places, committed, 2) :]
    snapshots = zeros(len(committed))
    _take_late_snapshots(graph, transactions, snapshots)
    return CommitOrder(transactions, picked(snapshots, transactions))


def likely_order(graph: Graph) -> Column:
    """Return the nodes in an order that respects all dependencies outside cycles, and real time if possible.

    For a nearly serial history this is close to the true commit order.
    """
    found = order(graph, DEPENDENCIES)
    places = places_in_order(found.component)[::-1]  # components are numbered from the last one
    points = picked(graph.invoke, picked(found.latest, picked(found.component, places)))
    return picked(places, places_in_order(points))


@kernel
def _commit(places: Column, committed: Column, states: int) -> int:
    """Move the committed transactions to the end of `places`, and return the index of the first.

    Each transaction has `states` nodes, and commits at the last of them. Junctions are dropped.
    """
    begin = len(places)
    done = zeros(len(committed))
    for at in range(len(places) - 1, -1, -1):
        transaction = places[at] // states
        if transaction < len(committed) and committed[transaction] and done[transaction] == 0:
            done[transaction] = 1
            begin -= 1
            places[begin] = transaction
    return begin


@kernel
def _take_late_snapshots(graph: Graph, transactions: Column, snapshots: Column) -> None:
    """Give each transaction the latest possible snapshot: up to the first overwriter of what it read.

    An earlier snapshot could miss a conflicting writer to which the graph has no edge.
    """
    first = graph.first
    target = graph.target
    label = graph.label
    place = filled(len(graph.invoke), FOREVER)
    for number in range(len(transactions)):
        place[transactions[number]] = number
    for node in range(len(snapshots), len(place)):  # a junction takes the earliest place of its targets
        for edge in range(first[node], first[node + 1]):
            place[node] = min(place[node], place[target[edge]])
    for node in range(len(snapshots)):
        snapshots[node] = place[node]
        for edge in range(first[node], first[node + 1]):
            if label[edge] & 7 == RW:
                snapshots[node] = min(snapshots[node], place[target[edge]])


def _places(graph: Graph, found: ComponentOrder, *, in_time: bool) -> Column | None:
    """Return the nodes in topological order, or None if no order exists."""
    if not found.acyclic:
        return None
    nodes = len(graph.invoke)
    places = zeros(nodes)
    serial = zeros(nodes)
    possible = _sort(graph, found, places, serial)
    if in_time:
        return serial if possible else None
    return places


@kernel
def _sort(graph: Graph, found: ComponentOrder, places: Column, serial: Column) -> bool:
    """Sort the nodes topologically into `places`, and by their points (see `dependency_graph`) into `serial`.

    Returns whether every point precedes its node's return, so that `serial` respects real time.
    """
    component = found.component
    latest = found.latest
    invoke = graph.invoke
    returned = graph.returned
    ends = zeros(largest(invoke, 0) + 3)
    nodes = len(component)
    possible = True
    for node in range(nodes):
        point = invoke[latest[component[node]]]
        possible = possible and point <= returned[node]
        places[nodes - 1 - component[node]] = node
        ends[point + 2] += 1
    for position in range(len(ends) - 1):
        ends[position + 1] += ends[position]
    for place in range(nodes):
        point = invoke[latest[component[places[place]]]]
        serial[ends[point + 1]] = places[place]
        ends[point + 1] += 1
    return possible

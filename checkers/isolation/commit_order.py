"""Finds the order in which transactions can have committed, and the snapshot that each of them read.

*One after the other.* Without cycles, and with real time where it counts, any order of the dependencies will
do: each transaction saw all that committed before.

*On snapshots* (Cerone & Gotsman 2016). Split each transaction into a start and a commit. Who wrote what it
read or wrote over committed before its start (ww, wr); whoever wrote over what it read committed after it
(rw). Two nodes for each transaction, by the state in which the automaton `NOT_ADJACENT` reaches it, say just
that: the first one is its start, and it commits when both have come. So the history has snapshot isolation if
these nodes have an order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, largest, picked, places_in_order, zeros
from splitbrain.kernels.runtime import kernel

from .cycles import NOT_ADJACENT
from .dependency_graph import DEPENDENCIES, FOREVER, PROCESS, RW, order, unfold

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import Graph, Order

ON_SNAPSHOTS = tuple({**steps, PROCESS: 0} for steps in NOT_ADJACENT)


class CommitOrder(NamedTuple):
    """Transactions in the order of their commits; each saw what the first so many had left."""

    transactions: Column
    snapshots: Column | None
    """None: everything before."""


def serial_order(graph: Graph, mask: int, committed: Column, *, in_time: bool = True) -> CommitOrder | None:
    """Return an order in which the transactions can have run one after the other, or None."""
    found = order(graph, mask)
    places = _places(graph, found, in_time=in_time)
    if places is None:
        return None
    return CommitOrder(places[_commit(places, committed, 1, zeros(len(committed))) :], None)


def snapshot_order(graph: Graph, committed: Column, *, in_time: bool) -> CommitOrder | None:
    """Return an order in which the transactions can have run on snapshots, or None."""
    unfolded = unfold(graph, ON_SNAPSHOTS)
    places = _places(unfolded, order(unfolded, ~0), in_time=in_time)
    if places is None:
        return None
    transactions = places[_commit(places, committed, 2, zeros(len(committed))) :]
    snapshots = zeros(len(committed))
    place = filled(len(graph.invoke), FOREVER)
    _take_late_snapshots(graph.first, graph.target, graph.label, transactions, place, snapshots)
    return CommitOrder(transactions, picked(snapshots, transactions))


def likely_order(graph: Graph) -> Column:
    """Return the nodes in an order that respects all dependencies but those in circles, and time if it can.

    Where a history is nearly serial, that is nearly how it went.
    """
    found = order(graph, DEPENDENCIES)
    places = places_in_order(found.component)[::-1]  # components are numbered from the last one
    points = picked(graph.invoke, picked(found.latest, picked(found.component, places)))
    return picked(places, places_in_order(points))


@kernel
def _commit(places: Column, committed: Column, states: int, done: Column) -> int:
    """Leave the committed transactions in the last `places`, and return where they begin.

    Each has so many nodes, and commits at the last one. Junctions are behind all transactions.
    """
    begin = len(places)
    for at in range(len(places) - 1, -1, -1):
        transaction = places[at] // states
        if transaction < len(committed) and committed[transaction] and done[transaction] == 0:
            done[transaction] = 1
            begin -= 1
            places[begin] = transaction
    return begin


@kernel
def _take_late_snapshots(
    first: Column, target: Column, label: Column, transactions: Column, place: Column, snapshots: Column
) -> None:
    """Let each transaction see all that committed before it, up to whoever wrote over what it read.

    So it misses as little as possible of what nobody knows to be in conflict with it.
    """
    for number in range(len(transactions)):
        place[transactions[number]] = number
    for node in range(len(snapshots), len(place)):  # a junction has the first place of those behind it
        for edge in range(first[node], first[node + 1]):
            place[node] = min(place[node], place[target[edge]])
    for node in range(len(snapshots)):
        snapshots[node] = place[node]
        for edge in range(first[node], first[node + 1]):
            if label[edge] & 7 == RW:
                snapshots[node] = min(snapshots[node], place[target[edge]])


def _places(graph: Graph, found: Order, *, in_time: bool) -> Column | None:
    """Return the nodes of a graph in order, or None if there is none."""
    if not found.acyclic:
        return None
    nodes = len(graph.invoke)
    places, serial = zeros(nodes), zeros(nodes)
    ends = zeros(largest(graph.invoke, 0) + 3)
    possible = _sort(found.component, found.latest, graph.invoke, graph.returned, places, ends, serial)
    if in_time:
        return serial if possible else None
    return places


@kernel
def _sort(
    component: Column,
    latest: Column,
    invoke: Column,
    returned: Column,
    places: Column,
    ends: Column,
    serial: Column,
) -> bool:
    """Order the nodes topologically in `places`, and in `serial` by their points first.

    Returns whether each point lies before the node's return, so that `serial` respects real time.
    """
    nodes, possible = len(component), True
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

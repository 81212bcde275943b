"""Finds the shortest cycle of each class of anomalies.

A class is a regular language of edges: a cycle begins with an edge of one kind, and an automaton reads the
others. So the graph is unfolded by that automaton, and one search serves all: breadth first from the head of
each such edge back to its tail. It looks for short cycles first and goes no deeper than the best one so far
allows, and it stays among nodes that lie on cycles at all.

With *real time* a shortest cycle has just one such edge. For if A returned before B was invoked, and C before
D, then A returned before D was invoked, or C before B: one of the two edges leaves out a part of the cycle,
and the other edge with it. So a path from a transaction to one that had returned by then is all that is
looked for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled, plain, zeros
from splitbrain.kernels.runtime import kernel

from . import levels
from .dependency_graph import (
    CONTINUED,
    DEPENDENCIES,
    EVER,
    KINDS,
    PROCESS,
    RW,
    UPDATE,
    WR,
    WW,
    only,
    order,
    unfold,
)
from .graph_parts import cyclic_part, late_part

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

    from splitbrain.histories.columns import Column

    from .dependency_graph import Graph
    from .graph_parts import Part

REALTIME = 5
"""The kind of an edge in a cycle: its source had returned when its target was invoked."""
IN_TIME = -1
"""As the goal of a search: any transaction that had returned when the first one was invoked."""


class Edge(NamedTuple):
    """An edge of a cycle, and the action that shows it (-1 for an order in time)."""

    source: int
    target: int
    kind: int
    action: int


class Cycle(NamedTuple):
    """An anomaly and its edges, each beginning where the one before ends."""

    anomaly: str
    edges: tuple[Edge, ...]
    beside: tuple[Edge, ...] = ()
    """Edges beside the cycle, without which some of its own would not hold."""


class Shape(NamedTuple):
    """What the cycles of a class look like: the kind of one edge, and what follows it from state 0 on."""

    begins: int
    steps: tuple[Mapping[int, int], ...]
    accepts: int


def _shapes(*ordered: int) -> dict[str, Shape]:
    """Return the classes, the worst first; edges of the kinds `ordered` count as if information flowed."""
    flows = (WW, WR, *ordered)
    snapshots = (*flows, UPDATE)
    apart = (
        dict.fromkeys(snapshots, 1),  # behind the first rw edge
        {**dict.fromkeys(snapshots, 1), RW: 2},
        dict.fromkeys(snapshots, 3),  # behind another one
        {**dict.fromkeys(snapshots, 3), RW: 2},
    )
    return {
        "G0": Shape(WW, (dict.fromkeys((WW, *ordered), 0),), 0),
        "G1c": Shape(WR, (dict.fromkeys(flows, 0),), 0),
        "G-single": Shape(RW, (dict.fromkeys(snapshots, 0),), 0),
        "G-nonadjacent": Shape(RW, apart, 3),
        "G2-item": Shape(RW, ({RW: 1}, dict.fromkeys((*flows, RW), 1)), 1),
    }


CLASSES = ((_shapes(), "", DEPENDENCIES), (_shapes(PROCESS), levels.PROCESS, DEPENDENCIES | only(PROCESS)))
NOT_ADJACENT = ({WW: 0, WR: 0, UPDATE: 0, RW: 1}, {WW: 0, WR: 0, UPDATE: 0})
"""The automaton of paths without two rw edges in a row: those that snapshot isolation must not close."""
_ONE_STATE = ({WW: 0, WR: 0, RW: 0},)


def find_cycles(
    graph: Graph, in_sessions: Callable[[], Graph], forbidden: Collection[str]
) -> Iterator[Cycle]:
    """Yield the shortest cycle of each class that is forbidden, the worst classes first.

    A class with sessions or real time is looked for only where the history doesn't show it without them, and
    not at all where nobody was invoked too late: the order of a session is one in time. `in_sessions` returns
    the graph with that order.
    """
    found: set[str] = set()
    ordered = order(graph, DEPENDENCIES)
    late = late_part(graph, DEPENDENCIES, ordered)
    part = cyclic_part(graph, DEPENDENCIES, ordered)
    for shapes, suffix, mask in CLASSES:
        if suffix:
            wanted = late is not None and any(each.endswith(suffix) for each in forbidden)
            part = cyclic_part(in_sessions(), mask) if wanted else None
        for anomaly, shape in shapes.items() if part else ():
            if part and anomaly not in found and anomaly + suffix in forbidden:
                edges = shortest_cycle(part, shape)
                if edges:
                    found.add(anomaly)
                    yield Cycle(anomaly + suffix, edges)
    if late is None or not any(each.endswith(levels.REALTIME) for each in forbidden):
        return
    for steps in (({WW: 0},), ({WW: 0, WR: 0},), NOT_ADJACENT, _ONE_STATE):
        edges = _shortest_in_time(late, steps)
        if edges:
            anomaly = classify(edges)
            if anomaly not in found and anomaly + levels.REALTIME in forbidden:
                yield Cycle(anomaly + levels.REALTIME, edges)
            return


def classify(edges: Sequence[Edge]) -> str:
    """Name the class of a cycle, whatever orders its transactions in time."""
    kinds = [edge.kind for edge in edges]
    antidependencies = kinds.count(RW) or int(UPDATE in kinds)
    if antidependencies == 0:
        return "G1c" if WR in kinds else "G0"
    if antidependencies == 1:
        return "G-single"
    adjacent = any(one == after == RW for one, after in zip(kinds, [*kinds[1:], kinds[0]], strict=True))
    return "G2-item" if adjacent else "G-nonadjacent"


def shortest_cycle(part: Part, shape: Shape) -> tuple[Edge, ...]:
    """Return the shortest cycle of a shape, or nothing."""
    graph, states = part.graph, len(shape.steps)
    closing, starts, goals = (zeros(len(graph.target)) for _ in range(3))
    count = _edges_of_kind(*graph[:3], shape.begins, states, shape.accepts, closing, starts, goals)
    found = _search(unfold(graph, shape.steps), states, starts[:count], goals[:count]) if count else None
    if found is None:
        return ()
    number, path = found
    edge = closing[number]
    edges = _joined([(goals[number] // states, graph.target[edge], graph.label[edge]), *path], part.nodes)
    # A walk that passes a transaction twice is two cycles, one of them of a worse class.
    return edges if len({each.source for each in edges}) == len(edges) else ()


def _shortest_in_time(part: Part, steps: Sequence[Mapping[int, int]]) -> tuple[Edge, ...]:
    """Return the shortest cycle of an edge in real time and a path that an automaton accepts, or nothing."""
    states = len(steps)
    unfolded = unfold(part.graph, steps)
    if late_part(unfolded, ~0, order(unfolded, ~0)) is None:
        return ()
    invoked = enumerate(plain(part.graph.invoke))
    starts = column([node * states for node, position in invoked if position != EVER])
    path = _search(unfolded, states, starts, filled(len(starts), IN_TIME))
    assert path is not None
    edges = _joined(path[1], part.nodes)
    return (*edges, Edge(edges[-1].target, edges[0].source, REALTIME, -1))


def _joined(path: Sequence[tuple[int, int, int]], nodes: Sequence[int]) -> tuple[Edge, ...]:
    """Return a path of sources, targets and labels as edges between transactions, without junctions."""
    edges: list[Edge] = []
    for source, target, label in path:
        kind, action = int(label % KINDS), int(label // KINDS)
        if kind == CONTINUED:
            edges[-1] = edges[-1]._replace(target=int(nodes[target]))
        else:
            edges.append(Edge(int(nodes[source]), int(nodes[target]), kind, action))
    return tuple(edges)


@kernel
def _edges_of_kind(
    first: Column,
    target: Column,
    label: Column,
    kind: int,
    states: int,
    accepts: int,
    closing: Column,
    starts: Column,
    goals: Column,
) -> int:
    """Collect the edges of a kind, and between which nodes of the unfolded graph a path would close each."""
    count = 0
    for node in range(len(first) - 1):
        for edge in range(first[node], first[node + 1]):
            if label[edge] & 7 == kind:
                closing[count] = edge
                starts[count], goals[count] = target[edge] * states, node * states + accepts
                count += 1
    return count


def _search(
    graph: Graph, states: int, starts: Column, goals: Column
) -> tuple[int, list[tuple[int, int, int]]] | None:
    """Return the shortest path from a start to its goal, in the folded graph, and the place of that start."""
    nodes = len(graph.invoke)
    shortest, limit = 0, 1
    while shortest < nodes:  # short paths first: a search that goes far from each start would take for ever
        scratch = [zeros(nodes) for _ in range(6)]
        number, length, more = _shortest_path(*graph, states, starts, goals, shortest, limit, *scratch)
        if length:
            *_, edges, sources = scratch
            steps = zip(plain(sources[:length]), plain(edges[:length]), strict=True)
            path = [
                (source // states, int(graph.target[edge]) // states, int(graph.label[edge]))
                for source, edge in steps
            ]
            return number, path[::-1]
        if not more:
            return None
        shortest, limit = limit, limit * 2
    return None


@kernel
def _shortest_path(
    first: Column,
    target: Column,
    label: Column,
    invoke: Column,
    returned: Column,
    states: int,
    starts: Column,
    goals: Column,
    shorter: int,
    limit: int,
    seen: Column,
    queue: Column,
    by: Column,
    came: Column,
    edges: Column,
    sources: Column,
) -> tuple[int, int, bool]:
    """Find the shortest path of at most `limit` edges, where it is known that none has `shorter` or fewer.

    Returns the place of its start, its length, and whether there are longer paths; `edges` and `sources` hold
    it from its end to its beginning. Who was invoked later than the start is on no shortest way back in time.
    Edges that continue others count nothing: they are followed before anything else of their level.
    """
    found, length, more = -1, 0, False
    for number in range(len(starts)):
        start, goal = starts[number], goals[number]
        closed = start - start % states  # a cycle comes to its first transaction only once, in whatever state
        for state in range(states):
            seen[closed + state] = number + 1
        queue[0], came[start] = start, -1
        begin, end, depth, reached = 0, 1, 0, -1
        while begin < end:
            place = begin
            while place < end:
                node = queue[place]
                place += 1
                if node == goal or (goal < 0 and returned[node] < invoke[start]):
                    reached = node
                    break
                for edge in range(first[node], first[node + 1]):
                    after = target[edge]
                    if label[edge] & 7 == 4 and seen[after] != number + 1:
                        seen[after], by[after], came[after] = number + 1, edge, node
                        queue[end] = after
                        end += 1
            if reached >= 0 or depth == limit:
                more = True
                break
            last = end
            for place in range(begin, end):
                node = queue[place]
                if goal >= 0 and node // states == goal // states:
                    continue  # it came to the last transaction in a state that closes no cycle
                for edge in range(first[node], first[node + 1]):
                    after = target[edge]
                    if goal < 0 and invoke[after - after % states] > invoke[start]:
                        continue
                    if label[edge] & 7 != 4 and seen[after] != number + 1:
                        seen[after], by[after], came[after] = number + 1, edge, node
                        queue[last] = after
                        last += 1
            begin, end, depth = end, last, depth + 1
        if reached < 0:
            continue
        found, length, node = number, 0, reached
        while came[node] >= 0:
            edges[length], sources[length] = by[node], came[node]
            length += 1
            node = came[node]
        if depth == shorter + 1:
            break
        limit = depth - 1
    return found, length, more

"""Finds the shortest cycle of each anomaly class in a dependency graph.

A class is a regular language of edge kinds: a cycle begins with an edge of one kind, and an automaton accepts
the rest. The graph is unfolded by that automaton, so one search serves all classes: breadth first, from the
head of each beginning edge back to its tail. The search deepens iteratively, is bounded by the best cycle so
far, and stays within strongly connected components.

A shortest cycle has at most one real-time edge. If A returned before B was invoked, and C before D, then A
returned before D was invoked or C before B. That edge is a shortcut past one of the two. So it is enough to
find a path from a transaction to one that had returned when it was invoked.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled, plain, zeros
from splitbrain.kernels.runtime import kernel

from . import levels
from .dependency_graph import (
    BEFORE_ALL,
    CONTINUED,
    DEPENDENCIES,
    KIND_COUNT,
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
"""An edge kind that occurs only in cycles: the source had returned when the target was invoked."""
IN_TIME = -1
"""As a search goal: any transaction that had returned when the start was invoked."""


class Edge(NamedTuple):
    """An edge of a cycle, and the action that causes it (-1 for session and real-time edges)."""

    source: int
    target: int
    kind: int
    action: int


class Cycle(NamedTuple):
    """An anomaly and its edges, each beginning where the one before ends."""

    anomaly: str
    edges: tuple[Edge, ...]
    beside: tuple[Edge, ...] = ()
    """Edges outside the cycle that justify some of its edges."""


class Shape(NamedTuple):
    """The cycles of a class: the kind of the first edge, and an automaton for the rest, from state 0."""

    begins: int
    steps: tuple[Mapping[int, int], ...]
    accepts: int


def _shapes(*ordered: int) -> dict[str, Shape]:
    """Return the classes, most severe first. Edges of the kinds `ordered` count like ww edges."""
    flows = (WW, WR, *ordered)
    snapshots = (*flows, UPDATE)
    apart = (
        dict.fromkeys(snapshots, 1),  # after the first rw edge
        {**dict.fromkeys(snapshots, 1), RW: 2},
        dict.fromkeys(snapshots, 3),  # after a second one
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
"""Accepts paths without two consecutive rw edges. Snapshot isolation forbids cycles of this form."""
_ONE_STATE = ({WW: 0, WR: 0, RW: 0},)


def find_cycles(
    graph: Graph, in_sessions: Callable[[], Graph], forbidden: Collection[str]
) -> Iterator[Cycle]:
    """Yield the shortest cycle of each forbidden class, most severe first.

    The session and real-time forms of a class are searched only if the plain form was not found, and only if
    some dependency contradicts real time, of which session order is a part. `in_sessions` returns the graph
    with session edges. A real-time cycle is also yielded after a longer session cycle of its class: a stale
    read takes two transactions to show by real time, and may take many by sessions.
    """
    found: set[str] = set()
    session_lengths: dict[str, int] = {}
    ordered = order(graph, DEPENDENCIES)
    late = late_part(graph, DEPENDENCIES, ordered)
    part = cyclic_part(graph, DEPENDENCIES, ordered)
    for shapes, suffix, mask in CLASSES:
        if suffix:
            wanted = late is not None and any(each.endswith(suffix) for each in forbidden)
            part = cyclic_part(in_sessions(), mask) if wanted else None
        if not part:
            continue
        for anomaly, shape in shapes.items():
            if anomaly not in found and anomaly + suffix in forbidden:
                edges = shortest_cycle(part, shape)
                if edges:
                    found.add(anomaly)
                    if suffix:
                        session_lengths[anomaly] = len(edges)
                    yield Cycle(anomaly + suffix, edges)
    if late is None or not any(each.endswith(levels.REALTIME) for each in forbidden):
        return
    for steps in (({WW: 0},), ({WW: 0, WR: 0},), NOT_ADJACENT, _ONE_STATE):
        edges = _shortest_in_time(late, steps)
        if edges:
            anomaly = classify(edges)
            is_new = anomaly not in found or len(edges) < session_lengths.get(anomaly, 0)
            if is_new and anomaly + levels.REALTIME in forbidden:
                yield Cycle(anomaly + levels.REALTIME, edges)
            return


def classify(edges: Sequence[Edge]) -> str:
    """Name the class of a cycle, without the suffix for session or real-time edges."""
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
    graph = part.graph
    states = len(shape.steps)
    closing, starts, goals = (zeros(len(graph.target)) for _ in range(3))
    count = _edges_of_kind(graph, shape.begins, states, shape.accepts, closing, starts, goals)
    found = _search(unfold(graph, shape.steps), states, starts[:count], goals[:count]) if count else None
    if found is None:
        return ()
    number, path = found
    edge = closing[number]
    edges = _joined([(goals[number] // states, graph.target[edge], graph.label[edge]), *path], part.nodes)
    # A walk that passes a transaction twice is two cycles, one of them of a worse class.
    return edges if len({each.source for each in edges}) == len(edges) else ()


def _shortest_in_time(part: Part, steps: Sequence[Mapping[int, int]]) -> tuple[Edge, ...]:
    """Return the shortest cycle of one real-time edge and a path that the automaton accepts, or nothing."""
    states = len(steps)
    unfolded = unfold(part.graph, steps)
    # This linear test spares a search from every start where there is no such cycle.
    if late_part(unfolded, ~0, order(unfolded, ~0)) is None:
        return ()
    invoked = enumerate(plain(part.graph.invoke))
    starts = column([node * states for node, position in invoked if position != BEFORE_ALL])
    path = _search(unfolded, states, starts, filled(len(starts), IN_TIME))
    assert path is not None
    edges = _joined(path[1], part.nodes)
    return (*edges, Edge(edges[-1].target, edges[0].source, REALTIME, -1))


def _joined(path: Sequence[tuple[int, int, int]], nodes: Sequence[int]) -> tuple[Edge, ...]:
    """Convert a path of (source, target, label) to edges between transactions, merging those at junctions."""
    edges: list[Edge] = []
    for source, target, label in path:
        kind = int(label % KIND_COUNT)
        action = int(label // KIND_COUNT)
        if kind == CONTINUED:
            edges[-1] = edges[-1]._replace(target=int(nodes[target]))
        else:
            edges.append(Edge(int(nodes[source]), int(nodes[target]), kind, action))
    return tuple(edges)


@kernel
def _edges_of_kind(
    graph: Graph, kind: int, states: int, accepts: int, closing: Column, starts: Column, goals: Column
) -> int:
    """Collect the edges of a kind, each with the start and goal of the unfolded path that would close it."""
    first = graph.first
    target = graph.target
    label = graph.label
    count = 0
    for node in range(len(first) - 1):
        for edge in range(first[node], first[node + 1]):
            if label[edge] & 7 == kind:
                closing[count] = edge
                starts[count] = target[edge] * states
                goals[count] = node * states + accepts
                count += 1
    return count


def _search(
    graph: Graph, states: int, starts: Column, goals: Column
) -> tuple[int, list[tuple[int, int, int]]] | None:
    """Return the index of the start with the shortest path to its goal, and that path in the folded graph."""
    nodes = len(graph.invoke)
    shortest = 0
    limit = 1
    while shortest < nodes:  # iterative deepening: an unbounded search from each start is quadratic
        edges = zeros(nodes)
        sources = zeros(nodes)
        number, length, more = _shortest_path(graph, states, starts, goals, shortest, limit, edges, sources)
        if length:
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
    graph: Graph,
    states: int,
    starts: Column,
    goals: Column,
    shorter: int,
    limit: int,
    edges: Column,
    sources: Column,
) -> tuple[int, int, bool]:
    """Find the shortest path of at most `limit` edges, given that none has `shorter` or fewer.

    Returns the index of its start, its length, and whether longer paths may exist. `edges` and `sources` hold
    the path in reverse. A search for a real-time cycle skips nodes invoked after the start, which lie on no
    shortest one. Edges out of junctions have length 0, so they are followed first within each level.
    """
    first = graph.first
    target = graph.target
    label = graph.label
    invoke = graph.invoke
    seen = zeros(len(invoke))
    queue = zeros(len(invoke))
    by = zeros(len(invoke))
    came = zeros(len(invoke))
    found = -1
    length = 0
    more = False
    for number in range(len(starts)):
        start = starts[number]
        goal = goals[number]
        closed = start - start % states  # a cycle does not revisit its first transaction in any state
        for state in range(states):
            seen[closed + state] = number + 1
        queue[0] = start
        came[start] = -1
        begin = 0
        end = 1
        depth = 0
        reached = -1
        while begin < end:
            place = begin
            while place < end:
                node = queue[place]
                place += 1
                if node == goal or (goal < 0 and graph.returned[node] < invoke[start]):
                    reached = node
                    break
                for edge in range(first[node], first[node + 1]):
                    after = target[edge]
                    if label[edge] & 7 == CONTINUED and seen[after] != number + 1:
                        seen[after] = number + 1
                        by[after] = edge
                        came[after] = node
                        queue[end] = after
                        end += 1
            if reached >= 0 or depth == limit:
                more = True
                break
            last = end
            for place in range(begin, end):
                node = queue[place]
                if goal >= 0 and node // states == goal // states:
                    continue  # it reached the last transaction in a state that is not accepting
                for edge in range(first[node], first[node + 1]):
                    after = target[edge]
                    if goal < 0 and invoke[after - after % states] > invoke[start]:
                        continue
                    if label[edge] & 7 != CONTINUED and seen[after] != number + 1:
                        seen[after] = number + 1
                        by[after] = edge
                        came[after] = node
                        queue[last] = after
                        last += 1
            begin, end, depth = end, last, depth + 1
        if reached < 0:
            continue
        found = number
        length = 0
        node = reached
        while came[node] >= 0:
            edges[length] = by[node]
            sources[length] = came[node]
            length += 1
            node = came[node]
        # Earlier rounds found nothing shorter, so no other start can do better.
        if depth == shorter + 1:
            break
        limit = depth - 1
    return found, length, more

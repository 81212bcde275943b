"""The dependency graph of transactions (Adya 1999, section 3.1), its components and its topological order.

    ww        the target wrote the version after the source's
    wr        the target read the source's version
    rw        the target wrote the version after the one that the source read (an antidependency)
    process   the same client ran the source before the target
    update    both wrote a key that the source had read, and the source did not see the target's write. An rw
              edge runs beside it. Under snapshot isolation the source must also have committed first

Edges are stored as compressed sparse rows: those of node v are `first[v]` to `first[v + 1]`. An edge's label
holds its kind and the action that causes it, from which an explanation is built later. Nodes numbered after
the transactions are *junctions*. Where m transactions precede n others, a junction needs m + n edges instead
of m * n. An edge out of a junction continues the edge that entered it, and has no kind of its own.

*Real time has no edges*, because their number would be quadratic. Define the *point* of a transaction as the
latest invocation among it and its ancestors. If a point lies after its transaction's return, some ancestor
was invoked after that return, and no order respects both dependencies and real time. Otherwise sorting by
points, and topologically among equal points, respects both: if A returned before B was invoked, A's point
lies before that return, and B's at or after that invocation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, joined, zeros
from splitbrain.kernels.runtime import kernel

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories.columns import Column

WW, WR, RW, PROCESS, CONTINUED = range(5)
"""The kinds of edges."""
SEEN, UPDATE = 6, 7
"""Two more edge kinds, from `visibility` and `list_dependencies`."""
KIND_COUNT = 8
"""An edge's label is `action * KIND_COUNT + kind`."""
BEFORE_ALL, FOREVER = -1, 1 << 62
"""The invocation of a junction, and the return of a junction or an unfinished transaction."""


def only(*kinds: int) -> int:
    """Return the mask that selects edges of these kinds, and their continuations out of junctions."""
    return sum(1 << kind for kind in {*kinds, CONTINUED})


DEPENDENCIES = only(WW, WR, RW, UPDATE)
ALL_EDGES = DEPENDENCIES | only(PROCESS)


class Edges(NamedTuple):
    """An unsorted edge list: the first `total` entries of columns that may be longer."""

    source: Column
    target: Column
    label: Column
    total: int


class Graph(NamedTuple):
    """Edges in compressed sparse rows, and the positions of each node's invocation and return."""

    first: Column
    target: Column
    label: Column
    invoke: Column
    returned: Column


class Order(NamedTuple):
    """The strongly connected components of a graph, numbered in reverse topological order.

    `component` is by node. By component, `size` counts its nodes, and `latest` is the last-invoked node among
    its own and its ancestors.
    """

    component: Column
    size: Column
    latest: Column
    total: int

    @property
    def acyclic(self) -> bool:
        """Whether each component is a single node."""
        return self.total == len(self.component)


def together(*some: Edges) -> Edges:
    """Concatenate edge lists."""
    if len(some) == 1:
        return some[0]
    return Edges(
        joined([each.source[: each.total] for each in some]),
        joined([each.target[: each.total] for each in some]),
        joined([each.label[: each.total] for each in some]),
        sum(each.total for each in some),
    )


def build(edges: Edges, invoke: Column, returned: Column) -> Graph:
    """Sort edges into rows by source, keeping their order within a row."""
    first = zeros(len(invoke) + 1)
    target, label = zeros(edges.total), zeros(edges.total)
    _sort_into_rows(edges.source, edges.target, edges.label, edges.total, first, target, label)
    return Graph(first, target, label, invoke, returned)


@kernel
def _sort_into_rows(
    source: Column, to: Column, labels: Column, count: int, first: Column, target: Column, label: Column
) -> None:
    for edge in range(count):
        first[source[edge]] += 1
    total = 0
    for node in range(len(first)):
        total += first[node]
        first[node] = total
    for edge in range(count - 1, -1, -1):  # `first` is where a row ends, until its first edge is placed
        place = first[source[edge]] - 1
        first[source[edge]] = place
        target[place] = to[edge]
        label[place] = labels[edge]


def order(graph: Graph, mask: int) -> Order:
    """Compute the components of the subgraph whose edge kinds are in a mask."""
    nodes = len(graph.invoke)
    component, size, reached, stack, path, edge_of = (zeros(nodes) for _ in range(6))
    latest = filled(nodes, -1)
    count = _components(
        graph.first, graph.target, graph.label, mask, component, size, reached, stack, path, edge_of
    )
    _points(
        graph.first,
        graph.target,
        graph.label,
        mask,
        graph.invoke,
        component,
        size,
        path,
        stack,
        latest,
        count,
    )
    return Order(component, size, latest, count)


@kernel
def _components(
    first: Column,
    target: Column,
    label: Column,
    mask: int,
    component: Column,
    size: Column,
    reached: Column,
    stack: Column,
    path: Column,
    edge_of: Column,
) -> int:
    """Number the strongly connected components by Tarjan's algorithm (1972), without recursion.

    `reached` is 0 for an unvisited node, then its lowlink, and -1 once its component is known. Until then
    `component` holds the node's visit number.
    """
    found = 0
    for root in range(len(component)):
        if reached[root] != 0:
            continue
        visits, waiting, depth = 1, 0, 1
        path[0], edge_of[root] = root, first[root]
        component[root] = reached[root] = 1
        while depth > 0:
            node = path[depth - 1]
            edge = edge_of[node]
            if edge < first[node + 1]:
                edge_of[node] = edge + 1
                if mask >> (label[edge] & 7) & 1 == 0:
                    continue
                after = target[edge]
                if reached[after] == 0:
                    visits += 1
                    component[after] = reached[after] = visits
                    edge_of[after] = first[after]
                    path[depth] = after
                    depth += 1
                elif reached[after] > 0:
                    reached[node] = min(reached[node], reached[after])
                continue
            depth -= 1
            visit = component[node]
            if reached[node] < visit:  # its component has a root further up the path
                reached[path[depth - 1]] = min(reached[path[depth - 1]], reached[node])
                stack[waiting] = node
                waiting += 1
                continue
            reached[node] = -1
            component[node] = found
            members = 1
            while waiting > 0 and component[stack[waiting - 1]] > visit:
                waiting -= 1
                reached[stack[waiting]] = -1
                component[stack[waiting]] = found
                members += 1
            size[found] = members
            found += 1
    return found


@kernel
def _points(
    first: Column,
    target: Column,
    label: Column,
    mask: int,
    invoke: Column,
    component: Column,
    size: Column,
    ends: Column,
    nodes: Column,
    latest: Column,
    count: int,
) -> None:
    """Compute `latest` for each component, in topological order."""
    total = 0
    for number in range(count):
        total += size[number]
        ends[number] = total
    for node in range(len(component)):  # sorts the nodes by component; `ends` then holds their starts
        ends[component[node]] -= 1
        nodes[ends[component[node]]] = node
    for number in range(count - 1, -1, -1):
        begin, end, last = ends[number], ends[number] + size[number], latest[number]
        for place in range(begin, end):
            if last < 0 or invoke[nodes[place]] > invoke[last]:
                last = nodes[place]
        latest[number] = last
        for place in range(begin, end):
            node = nodes[place]
            for edge in range(first[node], first[node + 1]):
                if mask >> (label[edge] & 7) & 1:
                    after = component[target[edge]]
                    if latest[after] < 0 or invoke[latest[after]] < invoke[last]:
                        latest[after] = last


def unfold(graph: Graph, steps: Sequence[Mapping[int, int]]) -> Graph:
    """Return the product of a graph and an automaton over edge kinds.

    `steps[s]` maps each edge kind that state s allows to the next state. Node v in state s has the number `v
    * len(steps) + s`. Real time leads to state 0, so nodes in other states have no invocation.
    """
    states = len(steps)
    table = filled(states * KIND_COUNT, -1)
    for state, after in enumerate(steps):
        table[state * KIND_COUNT + CONTINUED] = state
        for kind, to in after.items():
            table[state * KIND_COUNT + kind] = to
    nodes = len(graph.invoke) * states
    first, returned = zeros(nodes + 1), zeros(nodes)
    invoke = filled(nodes, BEFORE_ALL)
    _unfold_nodes(
        graph.first, graph.label, graph.invoke, graph.returned, table, states, first, invoke, returned
    )
    target, label = zeros(first[nodes]), zeros(first[nodes])
    _unfold_edges(graph.first, graph.target, graph.label, table, states, target, label)
    return Graph(first, target, label, invoke, returned)


@kernel
def _unfold_nodes(
    first: Column,
    label: Column,
    invoke: Column,
    returned: Column,
    table: Column,
    states: int,
    rows: Column,
    invokes: Column,
    returns: Column,
) -> None:
    for node in range(len(invoke)):
        invokes[node * states] = invoke[node]
        for state in range(states):
            number = node * states + state
            returns[number] = returned[node]
            rows[number + 1] = rows[number]
            for edge in range(first[node], first[node + 1]):
                if table[state * 8 + (label[edge] & 7)] >= 0:
                    rows[number + 1] += 1


@kernel
def _unfold_edges(
    first: Column,
    target: Column,
    label: Column,
    table: Column,
    states: int,
    targets: Column,
    labels: Column,
) -> None:
    count = 0
    for node in range(len(first) - 1):
        for state in range(states):
            for edge in range(first[node], first[node + 1]):
                after = table[state * 8 + (label[edge] & 7)]
                if after >= 0:
                    targets[count] = target[edge] * states + after
                    labels[count] = label[edge]
                    count += 1

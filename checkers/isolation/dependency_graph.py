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
from splitbrain.kernels.runtime import kernel, part

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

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


class ComponentOrder(NamedTuple):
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


def collect_edges(room: int, find: Callable[[Edges], int]) -> Edges:
    """Run a kernel that calls `add_edge` and returns the count; again with more room if that is needed."""
    while True:
        edges = Edges(zeros(room), zeros(room), zeros(room), 0)
        total = find(edges)
        if total <= room:
            return edges._replace(total=total)
        room = total


@part
def add_edge(edges: Edges, count: int, source: int, target: int, kind: int, action: int) -> int:
    """Store an edge behind `count` others if there is room, and return the new count."""
    if count < len(edges.source):
        edges.source[count] = source
        edges.target[count] = target
        edges.label[count] = action * KIND_COUNT + kind
    return count + 1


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
    graph = Graph(zeros(len(invoke) + 1), zeros(edges.total), zeros(edges.total), invoke, returned)
    _sort_into_rows(edges, graph)
    return graph


@kernel
def _sort_into_rows(edges: Edges, graph: Graph) -> None:
    first = graph.first
    source = edges.source
    count = edges.total
    for edge in range(count):
        first[source[edge]] += 1
    total = 0
    for node in range(len(first)):
        total += first[node]
        first[node] = total
    for edge in range(count - 1, -1, -1):  # `first` is where a row ends, until its first edge is placed
        place = first[source[edge]] - 1
        first[source[edge]] = place
        graph.target[place] = edges.target[edge]
        graph.label[place] = edges.label[edge]


def order(graph: Graph, mask: int) -> ComponentOrder:
    """Compute the components of the subgraph whose edge kinds are in a mask."""
    nodes = len(graph.invoke)
    component = zeros(nodes)
    size = zeros(nodes)
    found = ComponentOrder(component, size, filled(nodes, -1), _components(graph, mask, component, size))
    _points(graph, mask, found)
    return found


@kernel
def _components(graph: Graph, mask: int, component: Column, size: Column) -> int:
    """Number the strongly connected components by Tarjan's algorithm (1972), without recursion.

    `reached` is 0 for an unvisited node, then its lowlink, and -1 once its component is known. Until then
    `component` holds the node's visit number.
    """
    first = graph.first
    target = graph.target
    label = graph.label
    nodes = len(component)
    reached = zeros(nodes)
    stack = zeros(nodes)
    path = zeros(nodes)
    edge_of = zeros(nodes)
    found = 0
    for root in range(len(component)):
        if reached[root] != 0:
            continue
        visits = 1
        waiting = 0
        depth = 1
        path[0] = root
        edge_of[root] = first[root]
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
def _points(graph: Graph, mask: int, found: ComponentOrder) -> None:
    """Compute `latest` for each component, in topological order."""
    first = graph.first
    target = graph.target
    label = graph.label
    invoke = graph.invoke
    component = found.component
    size = found.size
    latest = found.latest
    count = found.total
    ends = zeros(count)
    nodes = zeros(len(component))
    total = 0
    for number in range(count):
        total += size[number]
        ends[number] = total
    for node in range(len(component)):  # sorts the nodes by component; `ends` then holds their starts
        ends[component[node]] -= 1
        nodes[ends[component[node]]] = node
    for number in range(count - 1, -1, -1):
        begin = ends[number]
        end = ends[number] + size[number]
        last = latest[number]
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
    unfolded = Graph(zeros(nodes + 1), zeros(0), zeros(0), filled(nodes, BEFORE_ALL), zeros(nodes))
    edges = _unfold(graph, table, states, unfolded)
    unfolded = unfolded._replace(target=zeros(edges), label=zeros(edges))
    _unfold(graph, table, states, unfolded)
    return unfolded


@kernel
def _unfold(graph: Graph, table: Column, states: int, unfolded: Graph) -> int:
    """Fill in the nodes, and the edges for which there is room. Return the number of all edges."""
    count = 0
    for node in range(len(graph.invoke)):
        unfolded.invoke[node * states] = graph.invoke[node]
        for state in range(states):
            for edge in range(graph.first[node], graph.first[node + 1]):
                label = graph.label[edge]
                after = table[state * KIND_COUNT + (label & 7)]
                if after >= 0 and count < len(unfolded.target):
                    unfolded.target[count] = graph.target[edge] * states + after
                    unfolded.label[count] = label
                count += after >= 0
            unfolded.returned[node * states + state] = graph.returned[node]
            unfolded.first[node * states + state + 1] = count
    return count

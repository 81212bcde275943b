"""The graph of dependencies between transactions (Adya 1999, section 3.1), and how it is ordered.

    ww       the target wrote the next version of what the source wrote wr       the target read what the
    source wrote rw       the target wrote the next version of what the source read (an antidependency)
    process  the same client ran the source before the target update   the target wrote, like the source, what
    the source had read: so it came later, or missed the source's
             write. Beside it there is an rw edge; under snapshot isolation this one says more

Edges lie in compressed rows: those of node v are `first[v]` to `first[v + 1]`. Each has a label, which holds
its kind and the action that shows it; from that its reason can be told later. Nodes behind the transactions
are *junctions*: where each of many must come before each of many others, a node between them saves the
product of the two. The edges that leave a junction continue those that enter it, so they count as nothing of
their own.

*Real time has no edges*, as there would be a quadratic number. Let the point of a transaction be the latest
invocation among it and all that must come before it. If it lies behind the transaction's own return,
something that had to come before was invoked after that return, and no order respects both. If no point does,
then to order by points, and topologically among equals, respects both: a transaction that had returned when
another was invoked has a point before its return, and the other one has a point at its invocation or later.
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
"""Two more: see `visibility`, and `list_dependencies`."""
KINDS = 8
"""A label is the action that shows an edge times `KINDS`, and the edge's kind."""
EVER, FOREVER = -1, 1 << 62
"""As the invocation of what was always there, and the return of what never returned."""


def only(*kinds: int) -> int:
    """Return the mask that selects edges of these kinds, and what continues them."""
    return sum(1 << kind for kind in {*kinds, CONTINUED})


DEPENDENCIES = only(WW, WR, RW, UPDATE)
ALL = DEPENDENCIES | only(PROCESS)


class Edges(NamedTuple):
    """Edges as they are found: the first `total` entries of columns that may be longer."""

    source: Column
    target: Column
    label: Column
    total: int


class Graph(NamedTuple):
    """Edges in compressed rows, and the positions between which each node took effect (junctions: ever)."""

    first: Column
    target: Column
    label: Column
    invoke: Column
    returned: Column


class Order(NamedTuple):
    """The strongly connected components of a graph, and in which order they can follow each other.

    `component` numbers them from the last to the first, `size` counts their nodes, and `latest` is the node
    that was invoked last among theirs and all that come before.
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
    """Return several sets of edges as one."""
    if len(some) == 1:
        return some[0]
    return Edges(
        joined([each.source[: each.total] for each in some]),
        joined([each.target[: each.total] for each in some]),
        joined([each.label[: each.total] for each in some]),
        sum(each.total for each in some),
    )


def build(edges: Edges, invoke: Column, returned: Column) -> Graph:
    """Sort edges into rows, each in the order in which they were found."""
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
    """Order a graph by the edges whose kinds are in a mask."""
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

    `reached` is 0 before a node is visited, then the least number of a visit that it is known to lead back
    to, and -1 once its component is known. Until then `component` holds the number of the node's own visit.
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
            if reached[node] < visit:  # it leads back, so its component began further up the path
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
    """Find the latest invocation before each component, from the first one on."""
    total = 0
    for number in range(count):
        total += size[number]
        ends[number] = total
    for node in range(len(component)):  # sorts the nodes by component; `ends` come to be where each begins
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
    """Return the graph whose paths are those that an automaton accepts.

    `steps` says for each state to which one an edge of a kind leads; kinds that it leaves out can't be taken.
    Node v in state s is `v * len(steps) + s`. Real time leads to state 0, so the other states begin with no
    invocation.
    """
    states = len(steps)
    table = filled(states * KINDS, -1)
    for state, after in enumerate(steps):
        table[state * KINDS + CONTINUED] = state
        for kind, to in after.items():
            table[state * KINDS + kind] = to
    nodes = len(graph.invoke) * states
    first, returned = zeros(nodes + 1), zeros(nodes)
    invoke = filled(nodes, EVER)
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

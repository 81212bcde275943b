"""Builds and draws the graph of all orders of a witness's operations, which shows where each order fails."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..text import printable

if TYPE_CHECKING:
    from collections.abc import Iterator

    import networkx as nx

    from ...store.evidence import StoredViolation


def orders_graph(violation: StoredViolation) -> nx.DiGraph[int]:
    """Return the graph of all attempted orders of a violation's operations, or an empty one if it has none.

    The checker records none for a witness that is too large. Node 0 is the start. A node's `label` is the
    model's state, and an edge's is an operation. An operation that the model refuses leads to a node of its
    own, which is marked as a `dead_end`.
    """
    import networkx as nx  # the page of a pass does without it

    orders = violation.evidence.orders
    graph: nx.DiGraph[int] = nx.DiGraph()
    for number, state in enumerate(orders.states):
        graph.add_node(number, label=printable(state), dead_end=False)
    for step in orders.steps:
        if (target := step.target) is None:
            graph.add_node(target := len(graph), label="impossible", dead_end=True)
        graph.add_edge(step.source, target, label=printable(step.operation))
    return graph


def draw_orders(graph: nx.DiGraph[int]) -> str:
    """Draw the graph of all attempted orders as a tree of text.

    If several orders reach the same node of the graph, what follows is drawn only once.
    """
    meetings = {node: number for number, node in enumerate((n for n in graph if graph.in_degree(n) > 1), 1)}
    seen: set[int] = set()

    def branches(source: int, indent: str) -> Iterator[str]:
        targets = list(graph.successors(source))
        for target in targets:
            branch, below = ("└─", "   ") if target == targets[-1] else ("├─", "│  ")
            node = graph.nodes[target]
            result = "✗ impossible in this state" if node["dead_end"] else f"leaves {node['label']}"
            if target in meetings:
                junction = f"junction {meetings[target]}"
                result += f", and goes on as at {junction}" if target in seen else f" ({junction})"
            yield f"{indent}{branch} {graph.edges[source, target]['label']}  {result}"
            if target not in seen:
                seen.add(target)
                yield from branches(target, indent + below)

    return "\n".join([f"The state is {graph.nodes[0]['label']}", *branches(0, "")]) if graph else ""

"""The graph of configurations of a witness, which shows where each order of its operations ends."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..text import printable

if TYPE_CHECKING:
    from collections.abc import Iterator

    import networkx as nx

    from ..documents.evidence import StoredViolation


def orders_graph(violation: StoredViolation) -> nx.DiGraph[int]:
    """Return the graph, which is empty if the witness was too large for one.

    Node 0 is the start. A node's `label` is its state, and an edge's is its operation. An operation that the
    model refuses leads to a node of its own, which is a `dead_end`.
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
    """Draw the graph as a tree of text. Where orders meet, only the first is followed further."""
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

"""A witness as GraphML, for Gephi, yEd, Cytoscape and networkx."""

from __future__ import annotations

from typing import TYPE_CHECKING

import networkx as nx

from .orders import orders_graph
from .view import witness_of

if TYPE_CHECKING:
    from ...store.stored_verdict import StoredVerdict


def render_graphml(verdict: StoredVerdict) -> str | None:
    """Return one graph of all violations that name operations; None if none does.

    Programs take each node for an operation, so configurations are added only for `--method graph`.
    """
    witnesses = (witness_of(each, verdict.context) for each in verdict.violations)
    whole: nx.DiGraph[str] = nx.DiGraph()
    for number, witness in enumerate(each for each in witnesses if each.operations):
        graph = witness.graph()
        for position in graph:
            event = graph.nodes[position]["event"]
            fields = {"label": event.label, "by": event.by, "place": event.place, "blamed": event.blamed}
            whole.add_node(f"v{number}_{position}", violation=witness.summary, **fields)
        for source, target, edge in graph.edges(data=True):
            whole.add_edge(f"v{number}_{source}", f"v{number}_{target}", **edge)
    for number, violation in enumerate(verdict.violations if verdict.method == "graph" else ()):
        orders = orders_graph(violation)
        prefix = f"orders{number}"
        for node, fields in orders.nodes(data=True):
            whole.add_node(f"{prefix}_{node}", **fields)
        for source, target, edge in orders.edges(data=True):
            whole.add_edge(f"{prefix}_{source}", f"{prefix}_{target}", **edge)
    return "\n".join([*nx.generate_graphml(whole), ""]) if whole else None

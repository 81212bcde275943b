"""A witness in Graphviz's language: operations, and which must come before which.

The text is written here and not by a graph library, so that any text of a history (quotes, backslashes,
line ends, escapes that mean something to Graphviz) is quoted in one place.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..text import printable, wrap
from .orders import orders_graph
from .view import WitnessView, witness_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...store.evidence import StoredViolation
    from ...store.stored_verdict import StoredVerdict


HEADING_CHARS = 90
BLAMED_STYLE = 'color="#b3261e", penwidth=2.5, fillcolor="#fbe3e1"'
UNFINISHED_STYLE = 'style="rounded,filled,dashed"'
ESCAPES = str.maketrans({"\\": "\\\\", '"': '\\"', "&": "&amp;"})
CYCLE_STYLE = 'color="#b3261e", fontcolor="#b3261e", penwidth=2.2'
EDGE_STYLES = {
    "real-time": 'color="#5f6368"',
    "reads": 'color="#1a73a8", style=dashed',
    "overwrites": 'color="#1a73a8"',
    "value": 'color="#8a5a00"',
}


def render_dot(verdict: StoredVerdict) -> str | None:
    """Return a directed graph of each violation that names operations; None if none does."""
    witnesses = (witness_of(each, verdict.context) for each in verdict.violations)
    shown = [each for each in witnesses if each.operations]
    if not shown:
        return None
    lines = [
        "digraph witness {",
        '  graph [charset="UTF-8", rankdir=LR, labelloc=t, labeljust=l, fontname="sans-serif"];',
        '  node [shape=box, style="rounded,filled", fillcolor="#f1f3f4", fontname="sans-serif"];',
        '  edge [fontname="sans-serif", fontsize=9];',
    ]
    for number, witness in enumerate(shown):
        heading = _quoted(*wrap(witness.summary, HEADING_CHARS), left=True)
        lines += [
            f"  subgraph cluster_{number} {{",
            f'    label={heading}; color="#dadce0";',
            *(f"    {line}" for line in _violation(f"v{number}", witness)),
            "  }",
        ]
    for number, violation in enumerate(verdict.violations):
        lines += _orders(f"orders{number}", violation)
    return "\n".join([*lines, "}", ""])


def _orders(prefix: str, violation: StoredViolation) -> Iterator[str]:
    if not (graph := orders_graph(violation)):
        return
    key = violation.evidence.key
    heading = "Every order, and where it ends" + ("" if key is None else f", on key {key}")
    yield f"  subgraph cluster_{prefix} {{"
    yield f'    label={_quoted(heading)}; color="#dadce0";'
    for number, node in graph.nodes(data=True):
        style = 'shape=plaintext, style="", fontcolor="#b3261e"' if node["dead_end"] else "shape=ellipse"
        yield f"    {prefix}_{number} [label={_quoted(node['label'])}, {style}];"
    for source, target, edge in graph.edges(data=True):
        yield f"    {prefix}_{source} -> {prefix}_{target} [label={_quoted(edge['label'])}];"
    yield "  }"


def _violation(prefix: str, witness: WitnessView) -> Iterator[str]:
    graph = witness.graph()
    for position in graph:
        operation = graph.nodes[position]["event"]
        crashed = operation.complete is None
        styles = [*([UNFINISHED_STYLE] if crashed else []), *([BLAMED_STYLE] if operation.blamed else [])]
        where = f"{operation.by}, {operation.place}"
        lines = [*wrap(operation.label, HEADING_CHARS), where, *([operation.node] if operation.node else [])]
        label = _quoted(*lines, *(["may not have happened"] if crashed else []))
        yield f"{prefix}_{operation.position} [{', '.join([f'label={label}', *styles])}];"
    for source, target, edge in graph.edges(data=True):
        why = edge["why"].replace("+", ", ")
        style = CYCLE_STYLE if edge["on_cycle"] else EDGE_STYLES.get(why, "")
        attributes = f"label={_quoted(why)}, tooltip={_quoted(edge['text'])}"
        yield f"{prefix}_{source} -> {prefix}_{target} [{attributes}{style and ', '}{style}];"


def _quoted(*lines: str, left: bool = False) -> str:
    r"""Return lines as one quoted string, with Graphviz's special characters escaped."""
    escaped = [printable(line).translate(ESCAPES) for line in lines]
    return '"' + ("".join(f"{line}\\l" for line in escaped) if left else "\\n".join(escaped)) + '"'

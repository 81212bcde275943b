"""Decides the levels that need no search for a version order: read uncommitted to causal.

A history has such a level if there is a commit order in which each read returns the newest version among the
transactions that are visible to the reader (Biswas & Enea 2019):

    monotonic atomic view    those that it has read from so far
    read atomic              all that it reads from
    causal                   those, the earlier ones of its session, and transitively what these saw

Visibility does not depend on the commit order, so the edges from `visibility` are all the constraints. The
level holds exactly if they form no cycle with the known dependencies. Weaker levels need no visibility.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from splitbrain.histories.columns import zeros
from splitbrain.kernels.runtime import kernel

from . import levels
from .cycles import Cycle, Edge, Shape, find_cycles, shortest_cycle
from .dependency_graph import PROCESS, RW, SEEN, WR, WW, only, order
from .graph_parts import cyclic_part
from .inference import graph_of, in_sessions
from .sources import session_edges, sessions
from .visibility import seen_by_cause, seen_by_reading

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import Graph
    from .inference import Inference
    from .sources import SessionChains

ORDERED_WEAK = levels.implied("strong-read-committed") - levels.implied("read-committed")
"""The strong-session and strong forms of read uncommitted and read committed."""
WEAK = levels.implied("causal") | ORDERED_WEAK
"""The levels that are decided here."""
_FLOWS = dict.fromkeys((WW, WR, PROCESS), 0)
_CYCLES = (
    ("G0", only(WW), Shape(WW, ({WW: 0},), 0)),
    ("G1c", only(WW, WR), Shape(WR, ({WW: 0, WR: 0},), 0)),
)
_BY_READING = (("monotonic-atomic-view", "G-monotonic", True), ("read-atomic", "fractured-read", False))
_BY_SESSIONS = Shape(PROCESS, (_FLOWS,), 0)
_BY_VISIBILITY = Shape(SEEN, ({**_FLOWS, SEEN: 0},), 0)
_MASK = only(*_FLOWS, SEEN)
_BY_MISSING = {
    "fractured-read": Shape(RW, ({WW: 0, WR: 1}, {}), 1),
    "causality": Shape(RW, ({WW: 0, WR: 1, PROCESS: 1}, {WR: 1, PROCESS: 1}), 1),
}
"""The same anomalies as cycles of ordinary edges, for lists: a read missed a visible write."""


def find_missed_cycle(graph: Graph, key: Column, anomaly: str) -> Cycle | None:
    """Return the anomaly as a shortest cycle without `SEEN` edges, which is easier to follow, or None."""
    shape = _BY_MISSING.get(anomaly)
    part = cyclic_part(graph, only(WW, WR, RW, PROCESS)) if shape else None
    edges = shortest_cycle(part, shape) if part and shape else ()
    # A ww edge makes nothing visible. It may only lead on to a later version of the key that was read.
    keys = {int(key[edge.action]) for edge in edges if edge.kind in (RW, WW)}
    return Cycle(anomaly, edges) if len(keys) == 1 else None


def find_weak_cycle(inference: Inference, level: str) -> Cycle | None:
    """Return a shortest cycle of the most severe anomaly that a level forbids, or None if the level holds."""
    wanted = levels.implied(level)
    known = graph_of(inference, inference.known)
    for anomaly, mask, shape in _CYCLES:
        part = cyclic_part(known, mask) if anomaly in levels.forbidden(level) else None
        edges = shortest_cycle(part, shape) if part else ()
        if edges:
            return _with_visibility_paths(inference, Cycle(anomaly, edges))
    if level in ORDERED_WEAK:
        cycles = find_cycles(known, partial(in_sessions, inference, inference.known), levels.forbidden(level))
        return next((_with_visibility_paths(inference, cycle) for cycle in cycles), None)
    for name, anomaly, earlier in _BY_READING:
        if name in wanted:
            seen = seen_by_reading(inference.reads, earlier=earlier)
            part = cyclic_part(graph_of(inference, inference.known, seen), _MASK)
            if part:
                return _with_visibility_paths(inference, Cycle(anomaly, shortest_cycle(part, _BY_VISIBILITY)))
    return _find_causal_cycle(inference) if "causal" in wanted else None


def _find_causal_cycle(inference: Inference) -> Cycle | None:
    transactions = inference.transactions
    clients = sessions(transactions)
    flows = (inference.known, session_edges(clients))
    graph = graph_of(inference, *flows)
    found = order(graph, _MASK)
    if found.acyclic:
        in_order = zeros(len(transactions))
        _sort(found.component, in_order)
        graph = graph_of(inference, *flows, seen_by_cause(inference.reads, clients, in_order))
    part = cyclic_part(graph, _MASK)
    if part is None:
        return None
    edges = shortest_cycle(part, _BY_VISIBILITY if found.acyclic else _BY_SESSIONS)
    return _with_visibility_paths(inference, Cycle("causality", edges), clients)


def _with_visibility_paths(inference: Inference, cycle: Cycle, clients: SessionChains | None = None) -> Cycle:
    """Add to a cycle the wr and session edges that justify its ww and `SEEN` edges."""
    source = inference.reads.source
    owner = inference.transactions.owner
    beside: list[Edge] = []
    for edge in cycle.edges:
        if edge.kind == WW:
            reads = [read for read in inference.reads_of_order(edge) if source[read] >= 0]
            beside += [Edge(int(source[read]), int(owner[read]), WR, read) for read in reads]
        if edge.kind != SEEN:
            continue
        reader = int(owner[edge.action])
        beside += _visibility_path(
            inference, edge.target if edge.source == reader else edge.source, reader, clients
        )
        if source[edge.action] >= 0:
            beside.append(Edge(int(source[edge.action]), reader, WR, edge.action))
    return cycle._replace(beside=tuple(dict.fromkeys(beside)))


def _visibility_path(
    inference: Inference, writer: int, reader: int, clients: SessionChains | None
) -> list[Edge]:
    """Return the shortest path from a writer to a reader, by wr edges and, if given, session edges."""
    reads = inference.reads
    came: dict[int, Edge] = {}
    waiting = [reader]
    for each in waiting:
        steps = [
            Edge(int(reads.source[action]), each, WR, action)
            for action in range(reads.first[each], reads.first[each + 1])
            if reads.source[action] >= 0
        ]
        if clients is not None and clients.before[each] >= 0:
            steps.append(Edge(int(clients.before[each]), each, PROCESS, -1))
        for step in steps:
            if step.source not in came:
                came[step.source] = step
                waiting.append(step.source)
        if writer in came:
            break
    way = [came[writer]]
    while way[-1].target != reader:
        way.append(came[way[-1].target])
    return way


@kernel
def _sort(component: Column, in_order: Column) -> None:
    """List the transactions in topological order, without junctions."""
    nodes = len(component)
    places = zeros(len(component))
    count = 0
    for node in range(nodes):
        places[nodes - 1 - component[node]] = node
    for place in range(nodes):
        if places[place] < len(in_order):
            in_order[count] = places[place]
            count += 1

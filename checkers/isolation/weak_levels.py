"""Decides the levels for which nobody has to know in which order versions were written.

A history satisfies such a level if its transactions can have committed in one order, in which each read finds
the newest version among the transactions that its own one *must see* (Biswas & Enea 2019):

    monotonic atomic view    those that it has read from before
    read atomic              those that it reads from at all
    causal                   those and the earlier ones of its session, and whom all these had to see

What follows for the order of versions (`visibility`) are all the conditions: the level holds if and only if
they make no cycle with who read from whom. Below these levels, nobody has to see anybody.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import zeros
from splitbrain.kernels.runtime import kernel

from . import levels
from .cycles import Cycle, Edge, Shape, find_cycles, shortest_cycle
from .dependency_graph import PROCESS, RW, SEEN, WR, WW, only, order
from .graph_parts import cyclic_part
from .inference import graph_of
from .sources import session_edges, sessions
from .visibility import seen_by_cause, seen_by_reading

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .dependency_graph import Graph
    from .inference import Inference
    from .sources import SessionChains

ORDERED_WEAK = levels.implied("strong-read-committed") - levels.implied("read-committed")
"""Read uncommitted and read committed with commits in the order of sessions, or of real time."""
WEAK = levels.implied("causal") | ORDERED_WEAK
"""The levels that are decided here."""
_FLOWS = dict.fromkeys((WW, WR, PROCESS), 0)
_CYCLES = (
    ("G0", only(WW), Shape(WW, ({WW: 0},), 0)),
    ("G1c", only(WW, WR), Shape(WR, ({WW: 0, WR: 0},), 0)),
)
_BY_READING = (("monotonic-atomic-view", "G-monotonic", True), ("read-atomic", "fractured-read", False))
_BY_SESSIONS = Shape(PROCESS, (_FLOWS,), 0)
_BY_SIGHT = Shape(SEEN, ({**_FLOWS, SEEN: 0},), 0)
_MASK = only(*_FLOWS, SEEN)
_BY_MISSING = {
    "fractured-read": Shape(RW, ({WW: 0, WR: 1}, {}), 1),
    "causality": Shape(RW, ({WW: 0, WR: 1, PROCESS: 1}, {WR: 1, PROCESS: 1}), 1),
}
"""The same anomalies where the order of versions is known: a read missed what the reader had to see."""


def find_missed_cycle(graph: Graph, key: Column, anomaly: str) -> Cycle | None:
    """Return the shortest cycle of an anomaly that needs no conclusion about versions, if there is one."""
    shape = _BY_MISSING.get(anomaly)
    part = cyclic_part(graph, only(WW, WR, RW, PROCESS)) if shape else None
    edges = shortest_cycle(part, shape) if part and shape else ()
    # A ww edge makes nothing visible. It may only lead on to a later version of the key that was read.
    keys = {int(key[edge.action]) for edge in edges if edge.kind in (RW, WW)}
    return Cycle(anomaly, edges) if len(keys) == 1 else None


def find_weak_cycle(inference: Inference, level: str) -> Cycle | None:
    """Return a shortest cycle of the worst anomaly that a level forbids, or None if the level holds."""
    wanted = levels.implied(level)
    known = graph_of(inference, inference.known)
    for anomaly, mask, shape in _CYCLES:
        part = cyclic_part(known, mask) if anomaly in levels.forbidden(level) else None
        edges = shortest_cycle(part, shape) if part else ()
        if edges:
            return _with_sights(inference, Cycle(anomaly, edges))
    if level in ORDERED_WEAK:
        history = inference.transactions
        in_sessions = session_edges(sessions(history.process, history.returned, history.status))
        cycles = find_cycles(
            known, lambda: graph_of(inference, inference.known, in_sessions), levels.forbidden(level)
        )
        return next((_with_sights(inference, cycle) for cycle in cycles), None)
    for name, anomaly, earlier in _BY_READING:
        if name in wanted:
            seen = seen_by_reading(inference.reads, earlier=earlier)
            part = cyclic_part(graph_of(inference, inference.known, seen), _MASK)
            if part:
                return _with_sights(inference, Cycle(anomaly, shortest_cycle(part, _BY_SIGHT)))
    return _find_causal_cycle(inference) if "causal" in wanted else None


def _find_causal_cycle(inference: Inference) -> Cycle | None:
    transactions = inference.transactions
    clients = sessions(transactions.process, transactions.returned, transactions.status)
    flows = (inference.known, session_edges(clients))
    graph = graph_of(inference, *flows)
    found = order(graph, _MASK)
    if found.acyclic:
        in_order = zeros(len(transactions))
        _sort(found.component, zeros(len(found.component)), in_order)
        graph = graph_of(inference, *flows, seen_by_cause(inference.reads, clients, in_order))
    part = cyclic_part(graph, _MASK)
    if part is None:
        return None
    edges = shortest_cycle(part, _BY_SIGHT if found.acyclic else _BY_SESSIONS)
    return _with_sights(inference, Cycle("causality", edges), clients)


def _with_sights(inference: Inference, cycle: Cycle, clients: SessionChains | None = None) -> Cycle:
    """Add to a cycle what shows that transactions had to see others."""
    source, owner = inference.reads.source, inference.transactions.owner
    beside: list[Edge] = []
    for edge in cycle.edges:
        if edge.kind == WW:
            reads = [read for read in inference.reads_of_order(edge) if source[read] >= 0]
            beside += [Edge(int(source[read]), int(owner[read]), WR, read) for read in reads]
        if edge.kind != SEEN:
            continue
        reader = int(owner[edge.action])
        beside += _sight(inference, edge.target if edge.source == reader else edge.source, reader, clients)
        if source[edge.action] >= 0:
            beside.append(Edge(int(source[edge.action]), reader, WR, edge.action))
    return cycle._replace(beside=tuple(dict.fromkeys(beside)))


def _sight(inference: Inference, writer: int, reader: int, clients: SessionChains | None) -> list[Edge]:
    """Return the shortest way from a writer to a reader, by reads and, if there are some, sessions."""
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
def _sort(component: Column, places: Column, in_order: Column) -> None:
    """Put the transactions in order, without junctions."""
    nodes, count = len(component), 0
    for node in range(nodes):
        places[nodes - 1 - component[node]] = node
    for place in range(nodes):
        if places[place] < len(in_order):
            in_order[count] = places[place]
            count += 1

"""Converts a witness to JSON-native evidence: its operations, ordering edges and explanation.

`witness_graph` turns that data into the networkx graph from which pictures, DOT and GraphML are made. It
imports networkx only when called, so that a plain check doesn't pay for the import.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections.abc import Mapping
from itertools import islice
from typing import TYPE_CHECKING, Any, Protocol

from splitbrain.histories.history import as_logged

from ...isolation.levels import REGISTERS
from ...result import Violation
from ...values import same, show
from ..calls import FOREVER, Calls, Kinds
from ..search import plain_graph
from ..search.transitions import Transitions
from .data_type import data_type_of
from .sentences import Explanation

if TYPE_CHECKING:
    from collections.abc import Sequence

    import networkx as nx

    from splitbrain.histories.history import History, Operation

    from ...models import Model
    from ..outcome import Cut
    from .forced_order import Edge
    from .witness import Witness


_UNEXPLAINED_FIRST = frozenset({"never-written", "read-from-the-future"})
"""The `Refutation.rule`s in which no order explains the first call of the `core`. Data types add more."""
MAX_SHOWN_CALLS = 60
"""Of a witness with more calls than this, only those at the violation and the latest others are listed."""
MAX_CONCURRENT_WRITES, MAX_SCANNED_CALLS = 3, 2_000
"""How many overlapping writes are added to a witness, and how far back they are looked for."""
_CITED = ("process", "f", "value", "result", "status", "invoke", "complete", "applied")
MAX_DRAWN_STEPS = 60
"""The graph of all ways to order a witness is stored for drawing only if it has at most this many edges."""
STATES_SHOWN = 20
"""The most states that the evidence lists for the point at which the search got stuck."""
ORDER_SHOWN = 200
"""The evidence lists this many calls from the end of the legal order that leads up to the violation."""


class WitnessEvidence:
    """Turns one witness into a summary and evidence."""

    def __init__(self, history: History, model: Model, witness: Witness, *, key_named: bool) -> None:
        self._data_type = data_type_of(model)
        self._shown = _shown(witness)
        self._explanation = Explanation(history, witness, self._shown, self._data_type, key_named=key_named)
        self._history = history
        self._witness = witness
        self._calls = witness.calls
        self._kinds = self._explanation.kinds
        self._operations = self._explanation.operations
        crashed = set(witness.crashed)
        self._crashed = {number for number, call in enumerate(witness.members) if call in crashed}
        self._key_named = key_named

    def summary(self) -> str:
        """Return one sentence that names the key and the operations."""
        where = f"Key {show(self._calls.key)} is" if self._key_named else "The history is"
        return f"{where} not linearizable{self._seen_by()}: {self._explanation.headline()}."

    def _seen_by(self) -> str:
        """Return a clause like ", judging by key x alone" if the witness covers only some keys, or ""."""
        keys = self._witness.keys
        return "" if keys is None else f", judging by key {', '.join(map(show, keys))} alone"

    def to_json(self) -> dict[str, Any]:
        """Return the witness as JSON-native data: operations, edges, explanation, cut.

        `start` is the position of the operation whose outcome is the initial state of the witness, if the
        past was cut off. `circle` holds the edges of a cycle, if there is one. `elements` are the elements of
        a set that the witness is restricted to: a read's result then shows only these, and `found` is its
        full size. An operation with the status "crashed" did complete, with the result `returned`, but the
        proof doesn't rely on that.
        """
        order = self._explanation.order
        start = self._explanation.start
        stuck = self._stuck()
        evidence: dict[str, Any] = {
            "key": self._calls.key,
            "start": None if start is None else self._operations[start].invoke,
            "stuck": None if stuck is None else self._operations[stuck].invoke,
            "operations": [self._operation(number) for number in self._shown],
            "edges": [self._edge(edge) for edge in order.edges],
            "circle": [self._edge(edge) for edge in order.cycle],
            "explanation": self._explanation.sentences(),
        }
        if self._witness.elements is not None:
            evidence["elements"] = list(self._witness.elements)
        if self._witness.refutation.cut is not None:
            evidence["cut"] = self._cut(self._witness.refutation.cut)
        if self._witness.furthest is not None:
            evidence["furthest"] = self._cut(self._witness.furthest)
        if (overwriter := self._explanation.overwriter) is not None:
            evidence["overwritten_by"] = overwriter.invoke
        if (stray := self._stray_write()) is not None:
            is_elsewhere = self._key_named and not same(stray.key, self._calls.key)
            evidence["value_from"] = "another-key" if is_elsewhere else "refused-write"
        if orders := self._orders():
            evidence["orders"] = orders
        return evidence

    def _orders(self) -> dict[str, Any]:
        """Return, for drawing, the graph of all the ways to order the witness's calls.

        Its nodes are `states` of the object, and its edges (`steps`) are calls. The result is empty if the
        graph is too large, or would not show the violation.
        """
        witness = self._witness
        names = self._explanation.names
        if witness.keys is not None or len(witness.members) > MAX_DRAWN_STEPS:
            return {}
        calls = self._calls.restricted(names.members)
        kinds = self._kinds
        transitions = Transitions(self._data_type.model, kinds, kinds.values[kinds.initial])
        steps = list(islice(plain_graph.steps(calls, transitions), MAX_DRAWN_STEPS + 1))
        reached = dict.fromkeys([plain_graph.START, *(step.target for step in steps if step.target)])
        # A data type's own proof may rest on more than the members, which then have an order.
        if len(steps) > MAX_DRAWN_STEPS or any(
            plain_graph.next_return(calls, end) == FOREVER for end in reached
        ):
            return {}
        numbers = {configuration: number for number, configuration in enumerate(reached)}
        states = [transitions.states[configuration.state] for configuration in reached]
        return {
            "states": [self._data_type.state(names, state) or show(state) for state in states],
            "steps": [
                {
                    "from": numbers[source],
                    "to": numbers[target] if target else None,
                    "operation": names.brief(call),
                }
                for source, call, target in steps
            ],
        }

    def _stray_write(self) -> Operation | None:
        return self._explanation.stray_write if self._data_type.model.name in REGISTERS else None

    def nearby_writes(self, calls: Calls, kinds: Kinds) -> list[dict[str, Any]]:
        """Return the writes that a reader will ask about and the proof doesn't need, from the whole key.

        These are the last write that completed before the unexplained call, and those that overlap it.
        A refused write of the value that it found is one too, as is the write of that value to another key.
        """
        stuck = self._stuck()
        if stuck is None or self._data_type.model.name not in REGISTERS:
            return []
        began = self._calls.invokes[stuck]
        ended = self._calls.returns[stuck]
        last = bisect_left(calls.invokes, min(ended, calls.invokes[-1] + 1))
        recent = range(last - 1, max(-1, last - MAX_SCANNED_CALLS), -1)
        writes = [call for call in recent if not kinds.observer[calls.kinds[call]]]
        earlier = [call for call in writes if calls.returns[call] < began]
        # A write that timed out long ago overlaps everything after it, so the latest come first.
        overlapping = [call for call in writes if calls.returns[call] > began][:MAX_CONCURRENT_WRITES]
        says = {
            call: "outcome unknown" if calls.returns[call] == FOREVER else "concurrent"
            for call in overlapping
        }
        says |= {max(earlier, key=calls.returns.__getitem__): "the latest write"} if earlier else {}
        wanted = self._history[self._calls.indices[stuck]].result
        for call in recent:
            operation = (
                self._history[calls.indices[call]] if calls.indices[call] in self._history.unapplied else None
            )
            if operation is not None and operation.f == "cas" and same(operation.value[-1], wanted):
                says[call] = "it would have written that value"
                break
        shown = {self._calls.invokes[number] for number in self._shown}
        cited = {calls.indices[call]: why for call, why in says.items() if calls.invokes[call] not in shown}
        if (stray := self._stray_write()) is not None:
            error = self._history.errors.get(stray.index)
            refusal = "it was refused" + ("" if error is None else f": {show(error)}")
            is_elsewhere = self._key_named and not same(stray.key, self._calls.key)
            cited.setdefault(stray.index, "that value, on another key" if is_elsewhere else refusal)
        return [
            {name: getattr(write, name) for name in _CITED}
            | {"position": write.invoke, "says": cited[write.index]}
            for write in (self._history[index] for index in sorted(cited))
        ]

    def _stuck(self) -> int | None:
        """Return the call that no order explains, where one can be named."""
        refutation = self._witness.refutation
        if refutation.cut is not None:
            return refutation.cut.stuck
        stale = self._explanation.order.stale
        if stale is not None:
            return stale.reader
        unexplained = _UNEXPLAINED_FIRST | self._data_type.unexplained_first
        return refutation.core[0] if refutation.rule in unexplained else None

    def _operation(self, number: int) -> dict[str, Any]:
        operation = as_logged(self._operations[number])
        crashed = number in self._crashed
        observed_fail = operation.status == "fail"
        result = operation.result
        few = {}
        if self._witness.elements is not None and operation.f == "read":
            few = {"found": len(result)}
            result = self._kinds.calls[self._calls.kinds[number]].result
        recorded = operation.moved_from or operation
        return few | {
            "position": operation.invoke,
            **({} if recorded.line in (None, recorded.invoke + 1) else {"line": recorded.line}),
            "process": operation.process,
            "f": operation.f,
            "value": operation.value,
            "result": None if crashed else result,
            "status": "crashed" if crashed else "ok" if observed_fail else operation.status,
            **({"returned": result} if crashed else {}),
            "invoke": operation.invoke,
            "complete": operation.complete,
            "applied": operation.applied and not observed_fail,
            **({} if self._key_named or operation.key is None else {"key": operation.key}),
        }

    def _edge(self, edge: Edge) -> dict[str, Any]:
        return {
            "from": self._operations[edge.earlier].invoke,
            "to": self._operations[edge.later].invoke,
            "why": edge.why,
            "text": edge.text,
        }

    def _cut(self, cut: Cut) -> dict[str, Any]:
        return {
            "stuck": self._operations[cut.stuck].invoke,
            "states": [_plain(state) for state in cut.states[:STATES_SHOWN]],
            "states_in_all": len(cut.states),
            "words": self._explanation.names.states(cut.states),
            "open": [self._operations[call].invoke for call in cut.open],
            "window": [self._operations[call].invoke for call in self._shown],
            "order": [self._operations[call].invoke for call in cut.order[-ORDER_SHOWN:]],
            "order_in_all": len(cut.order),
        }


def _shown(witness: Witness) -> list[int]:
    """Return the calls of a witness to list in a report, in the order of their invocations.

    If there are more than `MAX_SHOWN_CALLS`, only those at the violation itself and the latest others are
    listed.
    """
    invokes, returns = witness.calls.invokes, witness.calls.returns
    count = len(invokes)
    cut = witness.refutation.cut
    shown = set(range(count))
    prices = witness.refutation.prices
    if prices is not None and count > MAX_SHOWN_CALLS:
        # The proof lets the timeouts without a price take effect freely, so they explain nothing.
        shown = {number for number in shown if returns[number] != FOREVER or number in prices}

    def end(number: int) -> int:
        return invokes[number] if returns[number] == FOREVER else returns[number]

    if len(shown) > MAX_SHOWN_CALLS:
        near = set(witness.refutation.core[:MAX_SHOWN_CALLS]) if cut is None else {cut.stuck, *cut.open}
        latest = sorted(shown, key=end, reverse=True)
        shown = near | set(latest[: max(0, MAX_SHOWN_CALLS - len(near))])
    return sorted(shown, key=invokes.__getitem__)


def _plain(state: Any) -> Any:
    """Return a model's state if it is JSON, else its text."""
    try:
        json.dumps(state)
    except (TypeError, ValueError):
        return repr(state)
    return state


class HasViolations(Protocol):
    """A verdict, or the result of one check."""

    @property
    def violations(self) -> Sequence[Violation]:
        """The leading one is first."""


def witness_graph(evidence: HasViolations | Violation | Mapping[str, Any]) -> nx.DiGraph[int]:
    """Return the graph of a violation of linearizability or isolation.

    Pass a verdict to get the graph of its leading violation, which is empty if it has none. You can also pass
    one of its `violations`. networkx can write these graphs as GraphML, GEXF or GML: a field whose values are
    lists, or of several types, is JSON text in them. If you pass a violation's `evidence`, fields keep their
    types.

    Each node of the graph is an operation, named by its position in the history, and has that operation's
    fields, except those that are None. An edge says that one operation must come before another. The edge's
    `why` gives the reason in a word, such as "real-time", and joins several reasons with "+". Its `text`
    gives the reason as a sentence. Edges with `on_cycle` form a cycle, which proves that no order is
    possible. Some violations need no cycle, such as a read of a value that nobody wrote.
    """
    if isinstance(evidence, Mapping):
        return _graph_of(evidence)
    violations = [evidence] if isinstance(evidence, Violation) else evidence.violations
    graph = _graph_of(violations[0].evidence if violations else {})
    _make_writable([graph.graph])
    _make_writable([fields for _, fields in graph.nodes(data=True)])
    return graph


def _make_writable(records: Sequence[dict[str, Any]]) -> None:
    """Turn each field into JSON text unless it has one plain type in all records, as graph formats demand."""
    for name in {name for fields in records for name in fields}:
        holders = [fields for fields in records if name in fields]
        types = {type(fields[name]) for fields in holders}
        if len(types) > 1 or not types <= {bool, int, float, str}:
            for fields in holders:
                fields[name] = json.dumps(fields[name], default=repr)


def _without_none(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _graph_of(evidence: Mapping[str, Any]) -> nx.DiGraph[int]:
    import networkx as nx

    graph: nx.DiGraph[int] = nx.DiGraph(**_without_none({"key": evidence.get("key")}))
    for operation in evidence.get("operations", ()):
        graph.add_node(operation["position"], **_without_none(operation))
    cycle = evidence.get("circle", ())
    reasons: dict[tuple[int, int], dict[str, str]] = {}
    for edge in (*evidence.get("edges", ()), *cycle):
        reasons.setdefault((edge["from"], edge["to"]), {}).setdefault(edge["why"], edge["text"])
    on_cycle = {(edge["from"], edge["to"]) for edge in cycle}
    for ends, texts in reasons.items():
        graph.add_edge(*ends, why="+".join(texts), text="; ".join(texts.values()), on_cycle=ends in on_cycle)
    return graph

"""The view of a violation that every renderer draws: its events, the faults around them, and their order.

Checkers give evidence in several shapes: operations, notes of nodes, or plain fields such as a log. This is
the only module of the reports that reads them. All texts in the view are safe to print.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..text import as_json, clock, printable
from .labels import ADDS, OBSERVERS, label_of, step_text, steps_of, tokens_of
from .where import FaultWindow, faults_around, stall_in_words, where_and_when, with_mishaps

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    import networkx as nx

DEPENDENCIES = ("ww", "wr", "rw")
MAX_DETAIL_CHARS = 2_000
FAULT_LAG_SECONDS = 0.1
"""The last answer of a system may come this long before the fault that stops it."""
NOT_SHOWN = (
    "explanation",
    "signature",
    "cause",
    "refused",
    "cited_operations",
    "key",
    "holds",
    "commonest_error",
)
POSITIONS = "An operation's position is the index of its invocation in the history, counted from 0."


class TransactionStep(NamedTuple):
    """A read or write of a transaction."""

    reads: bool
    key: Any
    value: Any
    text: str


class WitnessEvent(NamedTuple):
    """An operation, or a node's note (which has no `position`). Times are seconds, None if unknown."""

    label: str
    node: str = ""
    time: float | None = None
    end_time: float | None = None
    process: Any = None
    position: int | None = None
    complete: int | None = None
    """The position at which it returned; None if its outcome is unknown."""
    blamed: bool = False
    """No order of the other events explains it."""
    says: str = ""
    """Why a checker cites it."""
    fields: str = ""
    line: int | None = None
    """The number of a note; of an operation, its line if messages name it by that."""
    steps: Sequence[TransactionStep] = ()
    client: str | None = None
    decimals: int = 3
    timed_out: bool = False

    @property
    def clock(self) -> str:
        """The time in seconds, or nothing if it is unknown."""
        return "" if self.time is None else clock(self.time, self.decimals)

    @property
    def by(self) -> str:
        """The client of an operation, as the checkers' sentences name it."""
        return f"process {self.process}" if self.client is None else f"client {self.client}"

    @property
    def place(self) -> str:
        """The place of an operation in its file, as the checkers' sentences name it."""
        return f"position {self.position}" if self.line is None else f"line {self.line}"

    @property
    def caption(self) -> str:
        """The time, node, client and line of an operation, as far as they are known."""
        return ", ".join(filter(None, [self.clock, self.node, self.by, self.place if self.line else ""]))


class Edge(NamedTuple):
    """The operation at position `source` must come before the one at `target`."""

    source: int
    target: int
    why: str
    text: str


class WitnessView(NamedTuple):
    """A violation, ready to be drawn."""

    kind: str
    summary: str
    where: str
    """One sentence: the node, the time and the faults. Empty if none of them is known."""
    moment: float | None
    """When the violation showed."""
    operations: Sequence[WitnessEvent]
    """Those that contradict each other, in the order of their invocations."""
    cited: Sequence[WitnessEvent]
    """The notes and operations that a property's checker cites."""
    faults: Sequence[FaultWindow]
    edges: Sequence[Edge]
    cycle: Sequence[Edge]
    story: Sequence[str]
    details: Sequence[tuple[str, str]]
    """Any other evidence, by name; the text may have several lines."""
    key: Any = None
    by_position: bool = True
    """Whether positions are shown. They mean nothing in a table, unless a sentence refers to them."""
    is_open: bool = False
    """Whether it cites only the start of what never ended, so that any later fault may be the cause."""
    quoted: Sequence[str] = ()
    """The operations as their file has them, if its reading was guessed or the lines say more."""

    def graph(self) -> nx.DiGraph[int]:
        """Return the graph from which the pictures, DOT and GraphML are made (see `witness_graph`).

        Each operation has its `event` and its `role`: stuck, cycle or plain. The graph's `cycle` has the
        edges that contradict each other, by their numbers in the list beside a picture.
        """
        from splitbrain.checkers.linearizability.explain.evidence import witness_graph

        operations = [{"position": each.position, "event": each} for each in self.operations]
        edges, cycle = (
            [{"from": each.source, "to": each.target, "why": each.why, "text": each.text} for each in some]
            for some in (self.edges, self.cycle)
        )
        graph = witness_graph({"operations": operations, "edges": edges, "circle": cycle})
        cycle_edges = [ends for ends in graph.edges if graph.edges[ends]["on_cycle"]]
        on_cycle = graph.edge_subgraph(cycle_edges)
        for position, node in graph.nodes.items():
            is_stuck = "event" in node and node["event"].blamed
            node["role"] = "stuck" if is_stuck else "cycle" if position in on_cycle else "plain"
        graph.remove_nodes_from([position for position in graph if "event" not in graph.nodes[position]])
        graph.graph["cycle"] = {
            number: edge for number, edge in enumerate(self.cycle, start=1) if graph.has_edge(*edge[:2])
        }
        return graph

    @property
    def blamed(self) -> WitnessEvent | None:
        """The operation that no order explains."""
        return next((each for each in self.operations if each.blamed), None)

    @property
    def closest_faults(self) -> list[FaultWindow]:
        """The faults by relevance: those on the witness's nodes first, and of these the latest."""
        nodes = {each.node for each in (*self.operations, *self.cited)}
        return sorted(self.faults, key=lambda each: (nodes.isdisjoint(each.nodes), -each.began))


def witness_of(violation: Mapping[str, Any], context: Mapping[str, Any] | None = None) -> WitnessView:
    """Return the view of a violation; `context` is that of its verdict (`judging/context.py`)."""
    evidence = violation.get("evidence") or {}
    context = context or {}
    summary = printable(str(violation.get("summary")))
    story = [printable(str(each)) for each in evidence.get("explanation", ())]
    edges, cycle = (
        [
            Edge(each["from"], each["to"], each["why"], printable(each["text"]))
            for each in evidence.get(name, ())
        ]
        for name in ("edges", "circle")
    )
    mentioned = tokens_of([summary, *story, *(edge.text for edge in edges)])
    placed = {each["position"]: each for each in context.get("operations", ())}
    stall = "waiting" in evidence and "bound" in evidence
    blamed = None if stall or any(edge.why in DEPENDENCIES for edge in cycle) else _blamed(evidence)
    added = [each.get("value") for each in evidence.get("operations", ()) if each.get("f") in ADDS]
    elements = evidence.get("elements", added)
    operations = [
        _operation(each, placed, mentioned, elements)
        for each in sorted(evidence.get("operations", ()), key=lambda each: each["position"])
    ]
    operations = [each._replace(blamed=each.position == blamed) for each in operations]
    cited = [
        *_notes(evidence, context),
        *(_operation(each, placed, mentioned) for each in evidence.get("cited_operations", ())),
    ]
    if "faults" not in context:
        operations, cited = _with_telling_times(operations, cited, is_exact="in_nanoseconds" in context)
    if all(each.time is not None for each in cited):
        cited.sort(key=lambda each: each.time or 0.0)
    events = [*operations, *cited] or _crash(evidence)
    faults = [FaultWindow.from_json(each) for each in context.get("faults", ())]
    known = faults if "faults" in context else None
    where, moment = (
        stall_in_words(evidence["from"] / 1e9, evidence["to"] / 1e9, events, known)
        if stall
        else where_and_when(events, edges, known)
    )
    if "refused" in evidence:
        moment = evidence["time"] / 1e9
        where, _ = stall_in_words(moment, moment + FAULT_LAG_SECONDS, [WitnessEvent("", time=moment)], known)
    if where and moment is not None and "mishaps" in context:
        where = with_mishaps(where, context["mishaps"], moment, {each.node for each in events})
    is_open = violation.get("kind") == "LOST" and "notes" in evidence and moment is not None
    later = [fault for fault in faults if is_open and fault.began > (moment or 0.0)]
    if later:
        where += f" The next fault was {later[0].text} at {clock(later[0].began)}."
    where = " ".join(
        filter(None, (where, *map(printable, [context.get("size", ""), *context.get("remarks", ())])))
    )
    plain = not operations and "notes" not in evidence
    quoted = [
        line for each in operations or cited for line in placed.get(each.position, {}).get("quoted", ())
    ]
    return WitnessView(
        kind=printable(str(violation.get("kind"))),
        summary=summary,
        where=where,
        moment=moment,
        is_open=is_open,
        operations=operations,
        cited=cited,
        faults=[*faults_around(events, [fault for fault in faults if fault not in later]), *later[:1]],
        edges=edges,
        cycle=cycle,
        story=story,
        details=list(_details(evidence, mentioned)) if plain else [],
        key=evidence.get("key"),
        quoted=list(dict.fromkeys(map(printable, quoted))),
        by_position=any(each.line is None for each in events)
        or bool(mentioned & {"position", "transaction"}),
    )


def _with_telling_times(
    operations: list[WitnessEvent], cited: list[WitnessEvent], *, is_exact: bool
) -> list[list[WitnessEvent]]:
    """Give the events of a file enough decimals to tell their times apart."""
    if not is_exact and all((each.end_time or each.time or 0.0) < 0.0005 for each in operations):
        # The file's time stamps are probably not nanoseconds.
        return [[each._replace(time=None, end_time=None) for each in some] for some in (operations, cited)]
    times = {each.time for each in (*operations, *cited) if each.time is not None}
    decimals = 3 if len({round(each, 3) for each in times}) == len(times) else 6
    return [[each._replace(decimals=decimals) for each in some] for some in (operations, cited)]


def _blamed(evidence: Mapping[str, Any]) -> int | None:
    """Return the operation that the checker names, or else the last one that observed something."""
    for named in (evidence, evidence.get("cut") or {}):
        if named.get("stuck") is not None:
            return int(named["stuck"])
    done = [each for each in evidence.get("operations", ()) if _completion(each) is not None]
    observers = [each for each in done if each.get("f") in OBSERVERS]
    last = max(observers or done, key=lambda each: int(each["complete"]), default=None)
    return None if last is None else int(last["position"])


def _completion(operation: Mapping[str, Any]) -> int | None:
    return operation.get("complete") if operation.get("status") == "ok" else None


def _operation(
    evidence: Mapping[str, Any],
    placed: Mapping[int, Mapping[str, Any]],
    mentioned: Collection[str],
    elements: Sequence[Any] = (),
) -> WitnessEvent:
    context = placed.get(evidence["position"], {})
    operation = {**context, **evidence}
    if "returned" in operation:  # the proof treats it as optional, but it did complete
        operation |= {"status": "ok", "result": operation["returned"]}
    return WitnessEvent(
        label=label_of(operation, mentioned, elements),
        node=printable(operation.get("node") or ""),
        time=operation.get("time"),
        end_time=operation.get("end_time"),
        process=operation.get("process"),
        position=operation["position"],
        complete=_completion(operation),
        timed_out=operation.get("status") == "info",
        says=printable(operation.get("says") or ""),
        line=context.get("line"),
        client=printable(context["client"]) if "client" in context else None,
        steps=[
            TransactionStep(f == "r", key, value, step_text((f, key, value), mentioned))
            for f, key, value in steps_of(operation)
        ],
    )


def _notes(evidence: Mapping[str, Any], context: Mapping[str, Any]) -> Iterator[WitnessEvent]:
    times = {(each["node"], each["line"]): each["time"] for each in context.get("notes", ())}
    for note in evidence.get("notes", ()):
        fields = (
            f"{name} {as_json(value, MAX_DETAIL_CHARS)}" for name, value in note.get("fields", {}).items()
        )
        yield WitnessEvent(
            label=printable(str(note.get("kind"))),
            node=printable(str(note.get("node"))),
            time=times.get((note.get("node"), note.get("line"))),
            says=printable(note.get("says") or ""),
            fields=printable(", ".join(fields)),
            line=note.get("line"),
        )


def _crash(evidence: Mapping[str, Any]) -> list[WitnessEvent]:
    """Return the end of a node's process as an event, if its time is known."""
    known = isinstance(evidence.get("node"), str) and isinstance(evidence.get("time"), int)
    return [WitnessEvent("", printable(evidence["node"]), evidence["time"] / 1e9)] if known else []


def _details(evidence: Mapping[str, Any], mentioned: Collection[str]) -> Iterator[tuple[str, str]]:
    for name, value in evidence.items():
        text = value if isinstance(value, str) else as_json(value, MAX_DETAIL_CHARS)
        repeats_summary = name in ("node", "status", "time") and (
            name == "time" or tokens_of([text]) <= set(mentioned)
        )
        if name not in NOT_SHOWN and text.strip() and not repeats_summary:
            yield printable(name), "\n".join(map(printable, text.rstrip("\n").expandtabs().split("\n")))

"""Groups the trace of a simulated run into messages, operations, notes and faults.

The trace (`splitbrain.backends.sim.trace`) has one entry per step. Stories and diagrams need whole things:
a message from its sending to its arrival, an operation from its invocation to its end, a fault from its start
to its heal. Times are nanoseconds. `order` is the index in the trace, which breaks ties in time.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from ...backends.sim.steps import StepFilter, Steps
from ...faults.kinds.process import CrashStop
from ...runner.interpreter import NEMESIS
from .connections import as_delivered
from .phrases import Words, words_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ...backends.sim.invariant_records import InvariantRecord
    from ...backends.sim.trace import TraceEntry
    from ...judging.assessment import Assessment
    from ...simulation.simulate import SimulatedOutcome
    from ...spec.run_spec import RunSpec

NODE_EVENTS = frozenset(
    {"start", "kill", "power-cut", "pause", "resume", "stop", "release", "raised", "clock", "disk"}
)
"""The kinds of trace entry that change a node's state."""
PROBE = "probe"
"""The message type with which the harness probes whether a link is cut. It belongs to no protocol."""


@dataclass(slots=True)
class Message:
    """One message of a simulated run.

    `arrivals` are the times at which its copies were received. `lost` says why a copy was lost, if one was.
    """

    number: int
    source: str
    destination: str
    sent: int
    body: Mapping[str, Any]
    order: int = 0
    arrivals: list[int] = field(default_factory=list)
    lost: str = ""
    ended: int = 0
    """The time of its last arrival, or of its loss."""
    ended_order: int = 0
    arrival_orders: dict[int, int] = field(default_factory=dict)
    """The place in the trace of each arrival, by its time."""

    @property
    def type(self) -> str:
        """The type of its body."""
        return str(self.body.get("type", "?"))


class ToldAttempt(NamedTuple):
    """One request of an operation and the first answer to it, if one came."""

    node: str
    request: Message
    answer: Message | None


@dataclass(frozen=True)
class ToldOperation:
    """One operation; `position` is the line of its invocation, by which evidence names it.

    `end` is None if it was still open when the run ended; then `status` is "open".
    """

    position: int
    client: str
    f: str
    key: Any
    value: Any
    status: str
    result: Any
    error: Any
    applied: bool
    begin: int
    end: int | None
    attempts: Sequence[ToldAttempt]
    cited: bool


class NodeEvent(NamedTuple):
    """An event such as a kill or restart of a node.

    `after` is the last thing that the node did at the same instant, such as sending a message, if any.
    """

    time: int
    kind: str
    node: str
    fields: Any
    after: TraceEntry | None
    order: int


class Noted(NamedTuple):
    """A note that a node recorded in a simulated run. `cited` is true if it is evidence for the violation."""

    time: int
    node: str
    kind: str
    fields: Mapping[str, Any]
    cited: bool
    order: int


class FaultSpan(NamedTuple):
    """A fault that was on from `begin` to `end`, which is None if it never ended.

    `actions` are the actions by which it was injected.
    """

    id: str
    fault: str
    nodes: tuple[str, ...]
    begin: int
    end: int | None
    actions: Sequence[Mapping[str, Any]]


@dataclass(frozen=True)
class RunEvents:
    """The messages, operations, notes and faults of a simulated run, each in time order.

    Stories and diagrams are made from these.
    """

    nodes: tuple[str, ...]
    clients: tuple[str, ...]
    messages: Sequence[Message]
    operations: Sequence[ToldOperation]
    node_events: Sequence[NodeEvent]
    notes: Sequence[Noted]
    spans: Sequence[FaultSpan]
    end: int
    words: Words
    """The system's phrases for its messages and notes."""
    writes: Sequence[NodeEvent] = ()
    """Records that nodes appended ("persist"), and logs that they replaced ("replace")."""
    broken_rules: Sequence[InvariantRecord] = ()
    """The rule that a node broke, if that is the leading violation."""

    @property
    def cited_times(self) -> list[int]:
        """The sorted times of all events that are evidence for the run's violation."""
        times = [each.time for each in self.notes if each.cited]
        for each in self.operations:
            if each.cited:
                times += [each.begin, *([] if each.end is None else [each.end])]
        times += [each.time for each in self.node_events if each.kind == "raised"]
        for rule in self.broken_rules:
            times += [rule.breach.said_at, rule.breach.time] if rule.breach else []
        return sorted(times)


def read_events(case: RunSpec, outcome: SimulatedOutcome, assessment: Assessment) -> RunEvents:
    """Group the trace of a run into events.

    Raises:
        ValueError: the run was made without a trace.
    """
    if outcome.trace is None:
        raise ValueError("A run can be described step by step only if it was made with `trace=True`.")
    entries = outcome.trace.entries
    cited_operations, cited_notes = _cited(assessment)
    shown = StepFilter(case.steps or Steps(), case.names)
    messages = [
        each
        for each in _messages(entries)
        if not shown.loses(each.sent, each.source, each.destination, each.type)
    ]
    operations = _operations(outcome.lines, messages, cited_operations)
    node_events, notes = _node_events_and_notes(entries, cited_notes)
    leading_rule = [violation.evidence.get("word") for violation in assessment.violations[:1]]
    asking = (each.source for each in messages if each.source not in case.names)
    return RunEvents(
        nodes=case.names,
        clients=tuple(dict.fromkeys([*(each.client for each in operations), *asking])),
        messages=messages,
        operations=operations,
        node_events=node_events,
        notes=notes,
        spans=_spans(outcome.faults),
        words=words_of(outcome.system),
        broken_rules=[word for word in outcome.words if word.breach and word.name in leading_rule],
        writes=[
            NodeEvent(each.time, each.kind, each.node, each.fields, None, order)
            for order, each in enumerate(entries)
            if each.kind in ("persist", "replace")
        ],
        end=max(outcome.ended, entries[-1].time if entries else 0),
    )


def _cited(assessment: Assessment) -> tuple[frozenset[int], frozenset[tuple[str, int]]]:
    """Return the operations (by position) and the notes (by node and line) that violations rest on."""
    operations: set[int] = set()
    notes: set[tuple[str, int]] = set()
    for violation in assessment.violations:
        operations.update(each["position"] for each in violation.evidence.get("operations", ()))
        notes.update((each["node"], each["line"]) for each in violation.evidence.get("notes", ()))
    return frozenset(operations), frozenset(notes)


def _messages(entries: Iterable[TraceEntry]) -> list[Message]:
    messages: dict[int, Message] = {}
    for order, each in enumerate(entries):
        if each.kind == "send" and each.fields.get("type") != PROBE:
            messages[each.message] = Message(
                each.message, each.node, each.peer, each.time, each.fields, order, ended=each.time
            )
            continue
        if each.kind == "answer" and each.message not in messages:
            # A service's client has read this result from the bytes that it got.
            messages[each.message] = Message(
                each.message, each.peer, each.node, each.time, each.fields, order
            )
        message = messages.get(each.message) if each.message else None
        if message is None:
            continue
        if each.kind in ("receive", "answer"):
            message.arrivals.append(each.time)
            message.arrival_orders.setdefault(each.time, order)
        elif each.kind == "lost":
            message.lost = str(each.fields)
        else:
            continue
        message.ended = each.time
        message.ended_order = order
    return as_delivered(messages.values())


def _operations(
    lines: Sequence[Mapping[str, Any]], messages: Sequence[Message], cited: frozenset[int]
) -> list[ToldOperation]:
    requests: dict[str, list[Message]] = {}
    answers: dict[tuple[str, str], list[Message]] = {}
    for message in sorted(messages, key=_sent):
        requests.setdefault(message.source, []).append(message)
        answers.setdefault((message.destination, message.source), []).append(message)
    operations = []
    ends: dict[int, Mapping[str, Any]] = {}
    for position, line in reversed([*enumerate(lines)]):
        if line["process"] == NEMESIS:
            continue
        if line["type"] != "invoke":
            ends[line["process"]] = line
            continue
        end = ends.pop(line["process"], {})
        client = f"c{line['process']}"
        operations.append(
            ToldOperation(
                position=position,
                client=client,
                f=line["f"],
                key=line.get("key"),
                value=line["value"],
                status=end.get("type", "open"),
                result=end.get("value"),
                error=end.get("error"),
                applied=end.get("applied") is not False,
                begin=line["time"],
                end=end.get("time"),
                attempts=_attempts(requests.get(client, ()), answers, line["time"], end.get("time")),
                cited=position in cited,
            )
        )
    return operations[::-1]


def _sent(message: Message) -> int:
    return message.sent


def _sent_between(messages: Sequence[Message], first: int, last: int | None) -> Sequence[Message]:
    """Return the messages from one time to another, both included. They must be sorted by `_sent`."""
    stop = None if last is None else bisect_right(messages, last, key=_sent)
    return messages[bisect_left(messages, first, key=_sent) : stop]


def _attempts(
    requests: Sequence[Message],
    answers: Mapping[tuple[str, str], Sequence[Message]],
    begin: int,
    end: int | None,
) -> list[ToldAttempt]:
    """Return the requests that a client sent for one operation, each with its first answer.

    The operation lasted from `begin` to `end`, and answers that arrived later are ignored. A request that was
    sent exactly at `end` belongs to the client's next operation.
    """
    attempts = []
    taken: set[int] = set()
    for request in _sent_between(requests, begin, None if end is None else max(end - 1, begin)):
        identity = request.body.get("msg_id")
        from_its_node = answers.get((request.source, request.destination), ())
        answer = next(
            (
                each
                for each in _sent_between(from_its_node, request.sent, end)
                if not request.lost
                and each.number not in taken
                and each.body.get("in_reply_to") == identity
                and each.arrivals
                and (end is None or each.arrivals[0] <= end)
            ),
            None,
        )
        if answer is not None:
            taken.add(answer.number)
        attempts.append(ToldAttempt(request.destination, request, answer))
    return attempts


def _node_events_and_notes(
    entries: Iterable[TraceEntry], cited: frozenset[tuple[str, int]]
) -> tuple[list[NodeEvent], list[Noted]]:
    node_events: list[NodeEvent] = []
    notes: list[Noted] = []
    lines: dict[str, int] = {}
    latest: dict[str, TraceEntry] = {}
    for order, each in enumerate(entries):
        node = each.node
        if each.kind in NODE_EVENTS:
            before = latest.get(node)
            after = before if before is not None and before.time == each.time else None
            node_events.append(NodeEvent(each.time, each.kind, node, each.fields, after, order))
        if each.kind == "note":
            line = lines.get(node, 0)
            lines[node] = line + 1
            fields = {name: value for name, value in each.fields.items() if name != "kind"}
            is_cited = (node, line) in cited
            notes.append(Noted(each.time, node, each.fields["kind"], fields, is_cited, order))
        if each.kind in ("send", "persist", "replace", "note", "synced"):
            latest[node] = each
    return node_events, notes


def _spans(journal: Iterable[Mapping[str, Any]]) -> list[FaultSpan]:
    begun: dict[str, Mapping[str, Any]] = {}
    ended: dict[str, int] = {}
    for entry in journal:
        if entry["phase"] == "begin":
            begun[entry["id"]] = entry
        elif entry["phase"] == "off" and entry["fault"] != CrashStop.name:  # its nodes don't come back
            ended.setdefault(entry["id"], entry["time"])
    return [
        FaultSpan(
            name, on["fault"], (*on.get("nodes", ()),), on["time"], ended.get(name), on.get("actions", ())
        )
        for name, on in begun.items()
    ]

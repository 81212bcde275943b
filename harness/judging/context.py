"""The context of a verdict: where and when the evidence was observed, and which faults were on.

Checkers know positions in the history and lines of notes. This module adds nodes and times, as the `context`
of a verdict's JSON. Times are seconds since the run began.

    faults        `id` (as in faults.jsonl; null for a simulated crash point), `fault`, `nodes`, `down` (the
                  nodes that it stopped), `effect` (in words), `began`, `ended` (null: never), and any
                  links that it `cut`, each as sender and receiver
    operations    those in the evidence: `position`, `node`, `time`, `end_time`, and any `error`; for a file
                  with a layout of its own also `client` and `line`
    strike        the last kill or power cut before the first violation, if any (`disk_faults.last_strike`)
    loss, stall   when a set's element was lost, or when the system stopped serving (`dating.py`)
    trial         the only trial with a fault, if the plan has trials (`trials/verdict.py`)
    notes         those in the evidence: `node`, `line`, `time`
    size          a sentence, if a search changed the number of nodes
    outage        if a real run leaves an outage unproved: `during`, the groups of faults under which it was
    excused       the longest outage of a run that passed: its `seconds`, a `sentence` on why it passed,
                  and the same in `brief`
    commonest_error      the `text` of the error that clients got most often, and how many `times`
    knows_who_answered   true if an operation's `node` is the one that answered it. A client library may
                  choose its own server, so there it is only the node to which the operation was sent
    busy          how the machine of a real run was too busy, if it was
    mishaps       in simulation, the messages that were lost, duplicated or late (`spec/mishaps.py`)
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections import defaultdict
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.isolation.evidence import described
from splitbrain.checkers.values import listed
from splitbrain.systems.shortening import beginning_of

from ..support.typed_json import to_json

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History
    from splitbrain.systems.properties import NodeNote

    from ..backends.sim.overrides import CrashPoint
    from ..faults.occurrence import FaultRecord
    from ..spec.mishaps import Mishaps

MAX_ERROR_CHARACTERS = 2_000


def context_of(
    violations: Sequence[Violation],
    history: History,
    *,
    notes: Mapping[str, Sequence[NodeNote]] | None = None,
    faults: Sequence[FaultRecord] = (),
    crashes: Iterable[tuple[CrashPoint, int]] = (),
    lines: Sequence[Mapping[str, Any]] | None = None,
    mishaps: Mishaps | None = None,
    size: str = "",
    knows_who_answered: bool = False,
) -> dict[str, Any]:
    """Return the nodes, times and faults around some violations, as the `context` of a verdict's JSON.

    `lines` are the entries of the history, if that has no file.
    """
    evidence = [violation.evidence for violation in violations]
    # A witness is the few operations that prove a violation. Other evidence only cites some by position.
    in_witness = {op["position"] for fields in evidence for op in fields.get("operations", ())}
    cited = {op["position"] for fields in evidence for op in fields.get("cited_operations", ())}
    began = injection_times(faults, history)
    fault_entries = [_describe_fault(fault, began[fault.id]) for fault in faults if fault.id in began]
    fault_entries += [_describe_crash(point, time) for point, time in crashes]
    context: dict[str, Any] = {}
    if violations and mishaps:
        context["mishaps"] = to_json(mishaps)
    if violations and size:
        context["size"] = size
    if violations and knows_who_answered:
        context["knows_who_answered"] = True
    context["faults"] = sorted(fault_entries, key=lambda fault: fault["began"])
    context["operations"] = list(_describe_operations(history, in_witness, cited, lines))
    context["notes"] = _describe_notes(evidence, notes or {})
    return context


def _describe_notes(
    evidence: Sequence[Mapping[str, Any]], notes: Mapping[str, Sequence[NodeNote]]
) -> list[dict[str, Any]]:
    """Return node, line and time of each note in the evidence."""
    places = {(note.get("node"), note.get("line")) for fields in evidence for note in fields.get("notes", ())}
    if not places:
        return []  # without reading the notes, of which a long run has millions
    return [
        {"node": note.node, "line": note.line, "time": _seconds(note.time)}
        for node_notes in notes.values()
        for note in node_notes
        if (note.node, note.line) in places
    ]


def first_seen(violation: Violation, context: Mapping[str, Any]) -> float | None:
    """Return the time of the latest operation or note in a violation's evidence, in seconds of the run.

    If there is none, return the time that the evidence itself states, or else None.
    """
    evidence = violation.evidence
    positions = {
        op["position"] for name in ("operations", "cited_operations") for op in evidence.get(name, ())
    }
    places = {(note.get("node"), note.get("line")) for note in evidence.get("notes", ())}
    times = [op["time"] for op in context.get("operations", ()) if op["position"] in positions]
    times += [note["time"] for note in context.get("notes", ()) if (note["node"], note["line"]) in places]
    return max(filter(None, times), default=_seconds(evidence.get("time")))


def injection_times(faults: Sequence[FaultRecord], history: History) -> dict[str, int]:
    """Return when the injection of each fault began, by id: the time of its `begin` line in faults.jsonl.

    A record's `began` is later, once the injection is complete. A node may have been down since before that.
    """
    begins = {
        value.get("id"): line.get("time")
        for line in history.nemesis
        if isinstance(value := line.get("value"), dict) and value.get("phase") == "begin"
    }
    return {fault.id: begins.get(fault.id) or fault.began for fault in faults if fault.began is not None}


def _seconds(nanoseconds: int | None) -> float | None:
    return None if nanoseconds is None else round(nanoseconds / 1e9, 6)


def _describe_operations(
    history: History, in_witness: set[int], cited: set[int], lines: Sequence[Mapping[str, Any]] | None
) -> Iterator[dict[str, Any]]:
    """Yield the node and the times of each operation that a violation's evidence names.

    `in_witness` and `cited` are positions in the history. The evidence has only the position of a `cited`
    operation, so the other fields of such an operation are added too.
    """
    indices = {position: bisect_left(history.invoke, position) for position in sorted(in_witness | cited)}
    operations = [
        history[index]
        for position, index in indices.items()
        if index < len(history) and history.invoke[index] == position
    ]
    completions = {operation.complete for operation in operations if operation.complete is not None}
    entries = entries_at(history, completions) if lines is None else {n: lines[n] for n in completions}
    for operation in operations:
        node = None if operation.complete is None else entries.get(operation.complete, {}).get("node")
        is_cited = operation.invoke in cited
        fields: dict[str, Any] = dict(described(operation)) if is_cited else {"position": operation.invoke}
        fields["node"] = node if isinstance(node, str) else None
        fields["time"] = _seconds(operation.time)
        fields["end_time"] = _seconds(operation.end_time)
        if operation.error is not None:
            fields["error"] = beginning_of(str(operation.error), MAX_ERROR_CHARACTERS)
        if operation.client is not None:
            fields["client"] = operation.client
        if operation.by_line:
            fields["line"] = operation.line
        yield fields


def entries_at(
    history: History, positions: Collection[int], only: Collection[str] = ()
) -> dict[int, Mapping[str, Any]]:
    """Read the entries at `positions` from a history's file, and return them by position.

    If `only` names some fields, the others are left out. The file has to be read again because a `History`
    doesn't keep the node that an entry names.
    """
    entries: dict[int, Mapping[str, Any]] = {}
    if not positions or history.lines is None or history.format != "jsonl":
        return entries
    position_by_line = {history.lines[position]: position for position in positions}
    path = Path(history.source)
    with suppress(OSError, ValueError, RecursionError):  # gone, compressed or in another encoding
        if not path.is_file():
            return entries
        with path.open("rb") as file:
            for number, line in enumerate(islice(file, max(position_by_line)), start=1):
                if number in position_by_line and isinstance(entry := json.loads(line), dict):
                    names = only or entry
                    entries[position_by_line[number]] = {name: entry[name] for name in names if name in entry}
    return entries


def _describe_fault(record: FaultRecord, began: int) -> dict[str, Any]:
    fields: dict[str, Any] = {
        "id": record.id,
        "fault": record.fault,
        "nodes": list(record.nodes),
        "down": list(record.silent),
        "effect": _nodes_in_words(record),
    }
    from ..faults.base import name_of_own_fault  # the check of a file has no use for the faults

    if name := name_of_own_fault(record.fault):
        fields["name"] = name
    cut_links = set(record.impaired) - set(record.strained)
    if cut_links and not record.silent:
        fields["effect"] = cut_in_words(cut_links)
        fields["cut"] = sorted(map(list, cut_links))
    fields["began"] = _seconds(began)
    fields["ended"] = None if record.dead else _seconds(record.cleared)  # dead nodes don't come back
    if not record.took_effect:
        fields["took_effect"] = False
    if record.between:
        fields["between"] = list(record.between)
    return fields


def _nodes_in_words(record: FaultRecord) -> str:
    """Name the nodes of a fault. One that only got a call may have been asked to act on another."""
    actions = [(each.get("action"), each.get("node")) for each in record.evidence]
    called = {node for action, node in actions if action == "Call"}
    only_called = called - {node for action, node in actions if action != "Call"}
    hit = ", ".join(node for node in record.nodes if node not in only_called)
    asked = [node for node in record.nodes if node in only_called]
    return ", ".join(filter(None, [hit, f"through {listed(asked)}" if asked else ""]))


def cut_in_words(links: Collection[tuple[str, str]]) -> str:
    """Describe cut links, such as "n1 cut off from n2 and n3" or "n1 can't send to n2"."""
    if all((target, source) in links for source, target in links):
        clauses = []
        mentioned = set[str]()  # all cuts go both ways, so name each from one side only
        for sources, targets in _by_targets(links):
            if left := [target for target in targets if target not in mentioned]:
                clauses.append(f"{listed(sources)} cut off from {listed(left)}")
            mentioned.update(sources)
        return "; ".join(clauses)
    return "; ".join(
        f"{listed(senders)} can't send to {listed(receivers)}" for senders, receivers in _by_targets(links)
    )


def _by_targets(links: Iterable[tuple[str, str]]) -> list[tuple[list[str], tuple[str, ...]]]:
    """Group the senders of some links by the set of their receivers, the largest sets first."""
    targets = defaultdict(list)
    for source, target in sorted(links):
        targets[source].append(target)
    groups = defaultdict(list)
    for source, receivers in targets.items():
        groups[tuple(receivers)].append(source)
    return sorted(
        ((sources, receivers) for receivers, sources in groups.items()), key=lambda group: -len(group[1])
    )


def _describe_crash(point: CrashPoint, time: int) -> dict[str, Any]:
    return {
        "id": None,
        "fault": "power-cut" if point.power else "kill",
        "nodes": [point.node],
        "down": [point.node],
        "effect": f"{point.node}, right after `{point.label}`",
        "began": _seconds(time),
        "ended": _seconds(time + point.lasts),
    }

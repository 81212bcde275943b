"""The lines of a story about faults, node crashes and restarts, notes, and broken rules."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ..text import as_json, plural, shorten
from .messages import CITED, INCIDENT, NOTE, Sentence, seconds
from .operations import LAST_ORDER
from .phrases import conjugate, say_note

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .events import FaultSpan, NodeEvent, Noted, RunEvents

MAX_NOTES_PER_KIND = 24
"""A kind of note that appears more often than this in a run is shown only where it is cited."""
STOPS = ("kill", "power-cut", "raised")
STARTED = "started"
"""The runtime's note at each start of a node, which duplicates the trace."""
NODE_ACTIONS = frozenset({"Kill", "PowerCut", "Pause", "SetClock", "SetDisk", "SpoilDisk"})
"""Fault actions that the trace already records on the affected node."""
AFTER_EFFECT = {
    "persist": "right after it wrote a record",
    "replace": "right after it replaced its log",
    "synced": "right after its disk had synced",
}


def incident_sentences(events: RunEvents) -> list[Sentence]:
    """Describe the faults and node events."""
    sentences = [_first_start(events)] if events.node_events else []
    held = {(each.time, each.node) for each in events.node_events if each.kind == "stop"}
    together: dict[tuple[int, str], list[NodeEvent]] = {}
    for node_event in notable(events.node_events):
        described = _with_cause(node_event, events.spans, held=(node_event.time, node_event.node) in held)
        together.setdefault((node_event.time, described), []).append(node_event)
    for (time, text), node_events in together.items():
        rank = CITED if node_events[0].kind == "raised" else INCIDENT
        names = ", ".join(node_event.node for node_event in node_events)
        told = f"{names} {conjugate(text, len(node_events))}"
        sentences.append(Sentence(time, rank, told, {"incident": len(node_events)}, node_events[0].order))
    for span in events.spans:
        does = fault_in_words(span, events.nodes)
        if does:
            sentences.append(Sentence(span.begin, INCIDENT, f"{span.id} begins: {does}", {"incident": 1}, -1))
            if span.end is not None:
                order = -2 if span.end > span.begin else -1  # before a fault that begins at that instant
                sentences.append(Sentence(span.end, INCIDENT, f"{span.id} ends", {"incident": 1}, order))
    return sentences


def notable(node_events: Sequence[NodeEvent]) -> list[NodeEvent]:
    """Return the node events that are worth showing in a story.

    Each node's first start is left out. So is the event that a trigger held a node, if the node was killed or
    crashed at the same instant.
    """
    stopped = {(each.time, each.node) for each in node_events if each.kind in STOPS}
    return [
        each
        for each in node_events
        if not (each.kind == "start" and each.fields["life"] == 1)
        and not (each.kind == "stop" and (each.time, each.node) in stopped)
    ]


def _first_start(events: RunEvents) -> Sentence:
    first = [each.node for each in events.node_events if each.kind == "start" and each.fields["life"] == 1]
    verb = conjugate("starts", len(first))
    return Sentence(
        events.node_events[0].time, INCIDENT, f"{', '.join(first)} {verb} with an empty disk", {}, -1
    )


def describe_node_event(node_event: NodeEvent, *, between: bool = True) -> str:
    """Describe a node event as a verb phrase, such as "is killed".

    With `between`, add what the node had just done, such as "right after it wrote a record".
    """
    kind, fields = node_event.kind, node_event.fields
    if kind == "start":
        torn = ", the last one torn and dropped" if fields["torn"] else ""
        return f"restarts with {plural(fields['records'], 'record')} on disk{torn}"
    if kind == "raised":
        return f"{shorten(str(fields), 160)}, and crashed"
    if kind == "clock":
        rate, offset = fields
        return f"has a clock that now runs at {rate:g} times the true rate, and {offset:g} s ahead"
    if kind == "disk":
        return f"has a disk that now {_disk(fields)}"
    words = {
        "kill": "is killed",
        "power-cut": "loses power",
        "pause": "is paused",
        "resume": "resumes",
        "stop": "is held",
        "release": "is released",
    }[kind]
    return f"{words}{_after(node_event) if between else ''}"


def _with_cause(node_event: NodeEvent, spans: Sequence[FaultSpan], *, held: bool) -> str:
    """Describe a node event, with the fault that caused it.

    A fault at a fixed time hits between two steps of the node. What the node did at that instant is then a
    coincidence, and is not mentioned.
    """
    hitting = (span for span in spans if node_event.node in span.nodes)
    fault = next((span.id for span in hitting if node_event.time in (span.begin, span.end)), None)
    between = fault is None or held or node_event.kind == "stop"
    cause = f" ({fault})" if fault and node_event.kind != "start" else ""
    return f"{describe_node_event(node_event, between=between)}{cause}"


def _after(node_event: NodeEvent) -> str:
    """Return a phrase such as " right after it wrote a record" if a node was hit in mid-step, or else ""."""
    did = node_event.after
    if did is None or node_event.kind not in ("kill", "power-cut", "stop"):
        return ""
    if did.kind == "send":
        return f" right after it sent {did.peer} {did.fields.get('type')}"
    if did.kind == "note":
        return f" right after it noted {did.fields['kind']}"
    return f" {AFTER_EFFECT[did.kind]}"


def _disk(fields: Any) -> str:
    if isinstance(fields, str):
        return {"wipe": "is empty", "replace": "is a new one", "bit-rot": "holds a corrupt record"}.get(
            fields, fields
        )
    lies, delay = fields
    told = [
        *(["ignores fsync"] if lies else []),
        *([f"takes {delay:g} s more to sync"] if delay else []),
    ]
    return ", ".join(told) or "works normally"


def fault_in_words(span: FaultSpan, nodes: Sequence[str]) -> str:
    """Describe the actions of a fault that are not shown as node events, or return ""."""
    actions = [each for each in span.actions if each.get("action") not in (*NODE_ACTIONS, "LinkCounters")]
    return "; ".join(_does(action, nodes) for action in actions)


def _does(action: Mapping[str, Any], nodes: Sequence[str]) -> str:
    kind = action.get("action")
    if kind == "Request":
        return f"asks {action.get('node')} {as_json(action.get('body'), 80)}"
    if kind == "FireTimer":
        return f"lets the timer {action.get('timer')} of {action.get('node')} run out"
    if kind == "Forge":
        body = as_json(action.get("body"), 80)
        return f"sends {action.get('dest')} {body} in the name of {action.get('node')}"
    if kind != "SetLinks":
        rest = {name: value for name, value in action.items() if name != "action"}
        return f"{kind} {as_json(rest, 80)}"
    links = [(link[0], link[1]) for link in action.get("links", ())]
    policies = action.get("policies", ())
    doing = " or ".join(dict.fromkeys(policy_in_words(policy) for policy in policies))
    return f"{doing} {links_in_words(links, nodes)}"


def policy_in_words(policy: Mapping[str, Any]) -> str:
    """Return a verb phrase, such as "cuts" or "holds back", for what a network fault does to a link."""
    if policy.get("cut"):
        return "cuts"
    if policy.get("hold"):
        return "holds back"
    if strikes := policy.get("strikes"):
        return "loses replies on" if strikes["replies_only"] else "resets connections on"
    told = ", ".join(f"{name} {value:g}" for name, value in policy.items() if value)
    return f"impairs ({told})"


def links_in_words(links: Sequence[tuple[str, str]], nodes: Sequence[str]) -> str:
    """Describe a set of links in words. If they form a partition, name the groups that it separates."""
    laid = set(links)
    inner = {link for link in laid if set(link) <= set(nodes)}
    groups = _groups(inner, nodes)
    across = {(one, other) for group in groups for one in group for other in nodes if other not in group}
    if len(groups) > 1 and inner == laid == across:
        return "the links between " + " and ".join(", ".join(group) for group in groups)
    if inner == laid and len(inner) == len(nodes) * (len(nodes) - 1) and len(nodes) > 1:
        return "all links between nodes"
    both_ways = all((other, one) in laid for one, other in laid)
    by_source: dict[str, list[str]] = {}
    for one, other in sorted(laid):
        if not both_ways or one < other:
            by_source.setdefault(one, []).append(other)
    word = "and" if both_ways else "to"
    told = "; ".join(f"{one} {word} {', '.join(others)}" for one, others in by_source.items())
    return shorten(f"the links between {told}" if both_ways else told, 120)


def _groups(links: set[tuple[str, str]], nodes: Sequence[str]) -> list[list[str]]:
    """Divide `nodes` into groups, so that none of `links` connects two nodes of the same group."""
    groups: list[list[str]] = []
    for node in nodes:
        for group in groups:
            if all((node, other) not in links and (other, node) not in links for other in group):
                group.append(node)
                break
        else:
            groups.append([node])
    return groups


def telling_notes(events: RunEvents) -> list[tuple[Noted, str]]:
    """Return the notes that are worth showing in a story, each with its text.

    These are the notes in the violation's evidence, and those of a rare kind that don't just repeat the
    node's previous note of that kind.
    """
    counts = Counter(each.kind for each in events.notes)
    said: dict[tuple[str, str], str] = {}
    telling = []
    for each in events.notes:
        is_noise = counts[each.kind] > MAX_NOTES_PER_KIND or each.kind in (*events.words.quiet, STARTED)
        if is_noise and not each.cited:
            continue
        text = say_note(events.words, each)
        if each.cited or said.get((each.node, each.kind)) != text:
            telling.append((each, text))
        said[each.node, each.kind] = text
    return telling


def note_sentences(events: RunEvents) -> list[Sentence]:
    """Describe the informative notes. Equal ones of several nodes at one displayed time share a line."""
    lines: list[tuple[Noted, str, list[str]]] = []
    open_lines: dict[tuple[str, str], list[str]] = {}
    for note, text in telling_notes(events):
        nodes = open_lines.get(key := (text, seconds(note.time)))
        if note.cited or not nodes or note.node in nodes:
            lines.append((note, text, nodes := []))
            open_lines[key] = [] if note.cited else nodes
        nodes.append(note.node)
    told = [(note, f"{', '.join(nodes)} {conjugate(text, len(nodes))}") for note, text, nodes in lines]
    return [
        Sentence(note.time, CITED if note.cited else NOTE, text, {"note": 1}, note.order)
        for note, text in told
    ]


def rule_sentences(events: RunEvents) -> list[Sentence]:
    """Return a story's lines on a broken invariant: when the node spoke, and when the breach showed."""
    sentences = []
    for rule in events.broken_rules:
        if (breach := rule.breach) is None:
            continue
        said = f"{breach.node} {breach.what}"
        broken = f"the rule {rule.name} is broken. {breach.explanation}".strip()
        if breach.time == breach.said_at:
            steps = [(breach.time, f"{said}, and {broken}")]
        else:
            steps = [
                (breach.said_at, said),
                (breach.time, f"after {breach.after}, {broken}" if breach.after else broken),
            ]
        sentences += [Sentence(time, CITED, text, {}, LAST_ORDER) for time, text in steps]
    return sentences

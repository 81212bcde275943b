"""Describes in words the events at which a simulated run's failure became much more likely."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from ..search.diagnosis.cause.search import STEPS, Cause
from .narrative.events import Message, RunEvents, ToldOperation, read_events
from .narrative.faults_and_notes import STARTED, describe_node_event, incident_sentences, telling_notes
from .narrative.operations import asked, name
from .narrative.phrases import say_sent
from .source_lines import in_words

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends.sim.trace import TraceEntry
    from ..search.diagnosis.cause.futures import Continuation

MAX_EVENTS_PER_POINT = 3
"""Maximum events described for one turning point."""
FAULT_END = re.compile(r" ends$| is released| resumes| restarts")
"""Matches the end of a fault. Such events are dropped first when there are too many."""


class Decision(NamedTuple):
    """A moment that decided a failure: its time, its events, and the share of failing reruns around it."""

    time: int
    text: str
    continuation: Continuation
    before: float
    after: float
    until: int
    """When `after` was measured.

    It is later than `time` if the search had no time to narrow the moment down.
    """
    handler: str = ""
    """The function that took the step, with its file and line; empty if it is not Python."""


def decisions(cause: Cause) -> list[Decision]:
    """Describe the moments after which many more reruns of a run fail, the largest rise first."""
    describer = _StepDescriber(cause)
    told = []
    for point in cause.turning_points:
        shares = {share.step: share.value for share in cause.curves[point.continuation].shares()}
        parts = describer.between(point.before, point.after)
        text = "; ".join(part for _, part in parts)
        origin = cause.steps[point.after - 1].handler if cause.steps else None
        handler = in_words(origin) if origin else ""
        before, after = shares[point.before], shares[point.after]
        told.append(
            Decision(parts[0][0], text, point.continuation, before, after, cause.times[point.after], handler)
        )
    return told


class _StepDescriber:
    """Describes in words what happened between two steps of a simulated run."""

    def __init__(self, cause: Cause) -> None:
        assert cause.outcome.trace is not None
        self._entries: Sequence[TraceEntry] = cause.outcome.trace.entries
        self._steps = [-1, *(at for at, each in enumerate(self._entries) if each.kind in STEPS)]
        self._events: RunEvents = read_events(cause.case, cause.outcome, cause.assessment)
        self._messages = {each.number: each for each in self._events.messages}
        self._requests: dict[int, ToldOperation] = {
            attempt.request.number: operation
            for operation in self._events.operations
            for attempt in operation.attempts
        }

    def between(self, before: int, after: int) -> list[tuple[int, str]]:
        """Return timed descriptions of the faults and requests between two steps, and of the later step."""
        first = self._steps[before] + 1
        last = self._steps[after]
        since = self._entries[max(0, first - 1)].time
        until = self._entries[last].time
        told = [
            (each.time, each.text)
            for each in incident_sentences(self._events)
            if (each.order >= first - 1 and each.order < last)
            or (each.order < 0 and since <= each.time <= until and since)
        ]
        told += [
            (each.begin, f"{name(each)} asks {each.attempts[0].node}: {asked(each)}")
            for each in self._events.operations
            if each.attempts and first <= each.attempts[0].request.order < last
        ]
        asks = self._requests.get(self._entries[last].message)
        if asks is None or not told or not told[-1][1].startswith(name(asks)):
            told.append((until, self._taken(self._entries[last])))
        if did := self._did(last):
            node = self._entries[last].node
            told[-1] = (told[-1][0], f"{told[-1][1]}; in that step {node} {' and '.join(did)}")
        while len(told) > MAX_EVENTS_PER_POINT:
            del told[next((at for at, each in enumerate(told[:-1]) if FAULT_END.search(each[1])), 0)]
        return sorted(told, key=lambda each: each[0])

    def _taken(self, entry: TraceEntry) -> str:
        """Describe the event that a node handled in a step."""
        node = entry.node
        if entry.kind == "receive":
            return self._received(node, self._messages[entry.message])
        if entry.kind == "timer":
            return f"the timer {entry.fields} of {node} fires"
        if entry.kind == "synced":
            return f"the disk of {node} has synced"
        node_event = next(
            each
            for each in self._events.node_events
            if each.kind == "start" and each.time == entry.time and each.node == node
        )
        return (
            f"{node} {describe_node_event(node_event)}" if node_event.fields["life"] > 1 else f"{node} starts"
        )

    def _received(self, node: str, message: Message) -> str:
        operation = self._requests.get(message.number)
        if operation is not None:
            return f"{node} gets {name(operation)}: {asked(operation)}"
        return (
            f"{node} receives the message in which {message.source} {say_sent(self._events.words, message)}"
        )

    def _did(self, at: int) -> list[str]:
        """Describe the notes and messages of the step that begins at a trace entry."""
        node = self._entries[at].node
        end = at + 1
        while (
            end < len(self._entries)
            and self._entries[end].node == node
            and self._entries[end].kind not in STEPS
        ):
            end += 1
        notes = [
            text
            for note, text in telling_notes(self._events)
            if note.node == node and at < note.order < end and note.kind != STARTED
        ]
        sent = [entry.message for entry in self._entries[at + 1 : end] if entry.kind == "send"]
        said = [
            say_sent(self._events.words, self._messages[number])
            for number in sent
            if number in self._messages
        ]
        return list(dict.fromkeys([*notes, *said]))[:2]

"""Selects the messages, operations and notes that a space-time diagram shows.

Repeated messages, such as heartbeats, are drawn once with their count. If that leaves too much, what is
furthest from the violation's evidence is left out, and counted.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple, TypeVar

from splitbrain.systems.contract import SECOND

from ..narrative.faults_and_notes import telling_notes
from ..narrative.messages import between_nodes, runs_of, seconds_to_nearest

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from ..narrative.events import FaultSpan, Message, NodeEvent, Noted, RunEvents, ToldOperation
    from ..narrative.phrases import Words

Item = TypeVar("Item")

MAX_MESSAGES = 320
MAX_OPERATIONS = 60
MAX_NOTES = 80
CLOSE_MESSAGES, CLOSE_OPERATIONS, CLOSE_NOTES = 36, 8, 12
"""The limits of a close-up, which has no operations but those that the violation rests on."""
SHOWN_AFTER_NS = SECOND // 50
"""Nanoseconds that are shown after the violation's last evidence."""


class Arrow(NamedTuple):
    """One message to draw in a diagram. It stands for `again` more like it, sent up to the time `until`."""

    message: Message
    again: int = 0
    until: int = 0


class Choice(NamedTuple):
    """The items to draw, each in time order, and counts of those left out."""

    arrows: Sequence[Arrow]
    operations: Sequence[ToldOperation]
    notes: Sequence[tuple[Noted, str]]
    node_events: Sequence[NodeEvent]
    spans: Sequence[FaultSpan]
    end: int
    left_out: dict[str, int]

    def times(self) -> list[int]:
        """Return every instant at which something is drawn."""
        times = [time for arrow in self.arrows for time in (arrow.message.sent, *arrow.message.arrivals)]
        times += [arrow.message.ended for arrow in self.arrows if arrow.message.lost]
        times += [each.begin for each in self.operations]
        times += [each.end for each in self.operations if each.end is not None]
        times += [each.time for each in self.node_events]
        times += [each.time for each, _ in self.notes]
        for span in self.spans:
            times += [span.begin, *([] if span.end is None else [span.end])]
        return [0, *(min(time, self.end) for time in times), self.end]


def choose(events: RunEvents, *, close: bool = False) -> Choice:
    """Choose what to draw; for a `close` view, only what is nearest to the violation."""
    cited = events.cited_times
    end = min(events.end, cited[-1] + SHOWN_AFTER_NS) if cited else events.end

    most_messages = MAX_MESSAGES
    most_operations = MAX_OPERATIONS
    most_notes = MAX_NOTES
    if close:
        most_messages = CLOSE_MESSAGES
        most_notes = CLOSE_NOTES
        most_operations = min(CLOSE_OPERATIONS, sum(operation.cited for operation in events.operations))
        cited = cited or [end]
    distance = partial(seconds_to_nearest, times=cited)
    operations = [each for each in events.operations if each.begin <= end]
    shown = _nearest(operations, most_operations, lambda each: -1.0 if each.cited else distance(each.begin))
    node_events = [each for each in events.node_events if each.time <= end]
    spans = [each for each in events.spans if each.begin <= end]
    notes = [each for each in telling_notes(events) if each[0].time <= end]
    told = _nearest(notes, most_notes, lambda each: -1.0 if each[0].cited else distance(each[0].time))
    arrows, drawn = _arrows(events, shown, end, distance, most=most_messages)
    among = [each for each in events.messages if each.sent <= end]
    left_out = {
        "message": len(among) - drawn,
        "operation": len(operations) - len(shown),
        "note": len(notes) - len(told),
    }
    return Choice(arrows, shown, told, node_events, spans, end, left_out)


def _arrows(
    events: RunEvents,
    operations: Iterable[ToldOperation],
    end: int,
    distance: Callable[[int], float],
    most: int,
) -> tuple[list[Arrow], int]:
    """Return the arrows to draw, and how many messages they represent."""
    incidents = sorted(
        {each.time for each in events.node_events}
        | {time for each in events.spans for time in (each.begin, each.end or 0)}
    )
    between = [each for each in between_nodes(events) if each.sent <= end]
    asked = [
        (message, operation.cited)
        for operation in operations
        for attempt in operation.attempts
        for message in filter(None, (attempt.request, attempt.answer))
    ]
    cited = {message.number for message, is_cited in asked if is_cited}
    kept = _nearest(
        [*_once(between, events.words, incidents), *(Arrow(message) for message, _ in asked)],
        most,
        lambda arrow: -1.0 if arrow.message.number in cited else distance(arrow.message.sent),
    )
    kept.sort(key=lambda arrow: arrow.message.order)
    return kept, len(kept) + sum(arrow.again for arrow in kept)


def _once(messages: Sequence[Message], words: Words, incidents: Sequence[int]) -> list[Arrow]:
    """Return one arrow for each destination of a series of repeated messages, such as heartbeats."""
    arrows = []
    for run in runs_of(messages, words, incidents):
        by_destination: dict[str, list[Message]] = {}
        for message in (message for broadcast in run for message in broadcast.messages):
            by_destination.setdefault(message.destination, []).append(message)
        arrows += [Arrow(first, len(again), run[-1].time) for first, *again in by_destination.values()]
    return arrows


def _nearest(items: Sequence[Item], most: int, distance: Callable[[Item], float]) -> list[Item]:
    """Return the `most` items with the smallest `distance`, in their original order."""
    order = sorted(range(len(items)), key=lambda at: (distance(items[at]), at))
    return [items[at] for at in sorted(order[:most])]

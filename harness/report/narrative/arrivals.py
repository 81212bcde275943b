"""The lines of a story for messages whose arrival matters.

- A message is *late* if it took much longer than most.
- A *duplicate* is any copy of a message after the first.
- A message is *stale* if its receiver has recorded a higher epoch than the message has, or if either end has
  restarted since it was sent. An *epoch* is a term, a ballot or the like.
"""

from __future__ import annotations

from collections import Counter
from statistics import median_high
from typing import TYPE_CHECKING, Any, NamedTuple

from ..text import plural
from .messages import MESSAGE, MILLISECOND, Sentence, between_nodes, seconds
from .phrases import say_sent
from .values import say_value

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .events import Message, RunEvents

LATE_NS = 50 * MILLISECOND
LATE_FACTOR = 5
"""A message is late if it takes longer than `LATE_NS`, and longer than so many times the median."""
MAX_MARKS = 2
"""A line for several messages shows only so many of their marks."""
EPOCHS = ("term", "ballot", "epoch", "view", "round")
"""Fields that protocols count up, so that a lower value belongs to the past."""


class Arrival(NamedTuple):
    """One copy of a message at its receiver; `mark` says why it is stale or a duplicate, if it is."""

    message: Message
    late: bool
    mark: str


def arrival_sentences(events: RunEvents) -> list[Sentence]:
    """Report the arrivals that are late, stale or duplicates; those of one node and instant share a line."""
    messages, marks = between_nodes(events), Marks(events)
    longest_usual = _longest_usual_delay(messages)
    together: dict[tuple[int, str], list[Arrival]] = {}
    for message in messages:
        for copy, time in enumerate(message.arrivals):
            arrival = Arrival(message, time - message.sent > longest_usual, marks.of(message, copy))
            if arrival.late or arrival.mark:
                together.setdefault((time, message.destination), []).append(arrival)
    return [
        Sentence(time, MESSAGE, _in_words(node, arrivals, events), {}, _order(arrivals[0].message, time))
        for (time, node), arrivals in together.items()
    ]


def _longest_usual_delay(messages: Sequence[Message]) -> int:
    delays = [each.arrivals[0] - each.sent for each in messages if each.arrivals]
    return max(LATE_NS, LATE_FACTOR * median_high(delays or [0]))


def _order(message: Message, time: int) -> int:
    """Return the place in the trace at which a message arrived at some time."""
    return message.arrival_orders.get(time, message.ended_order)


def _in_words(node: str, arrivals: Sequence[Arrival], events: RunEvents) -> str:
    receives = f"{'only now ' if any(each.late for each in arrivals) else ''}{node} receives"
    marked = [each.mark for each in arrivals if each.mark]
    sent = seconds(min(each.message.sent for each in arrivals))
    if len(arrivals) == 1:
        message = arrivals[0].message
        what = say_sent(events.words, message)
        mark = f" [{marked[0]}]" if marked else ""
        return f"{receives} what {message.source} sent at {sent}: {message.source} {what}{mark}"
    senders = Counter(each.message.source for each in arrivals)
    listed = ", ".join(f"{name} ({count})" for name, count in senders.items())
    mark = "".join(f" [{count} {text}]" for text, count in Counter(marked).most_common(MAX_MARKS))
    return f"{receives} {plural(len(arrivals), 'message')}, sent since {sent}: {listed}{mark}"


class _Epoch(NamedTuple):
    """One number that a node counts up. Paxos has a ballot for each key."""

    node: str
    field: str
    key: str

    @classmethod
    def of(cls, node: str, field: str, fields: Mapping[str, Any]) -> _Epoch:
        return cls(node, field, repr(fields.get("key")))


class _Rise(NamedTuple):
    """A value of an epoch that was higher than all before, and the place in the trace that recorded it."""

    order: int
    value: Any


class Marks:
    """Finds out whether a message is a duplicate, or stale when it arrives."""

    def __init__(self, events: RunEvents) -> None:
        starts = (each for each in events.node_events if each.kind == "start")
        self._restarts = [each for each in starts if each.fields["life"] > 1]
        self._rises = _rises_of(events)

    def of(self, message: Message, copy: int = 0) -> str:
        """Return the mark for one copy of a message, or nothing."""
        if copy:
            return "duplicate"
        arrived = _order(message, message.arrivals[0])
        return self._of_old_epoch(message, arrived) or self._of_restart(message, arrived)

    def _of_old_epoch(self, message: Message, arrived: int) -> str:
        node = message.destination
        for field in filter(message.body.__contains__, EPOCHS):
            rises = self._rises.get(_Epoch.of(node, field, message.body), ())
            rise = next((each for each in reversed(rises) if each.order < arrived), None)
            if rise is not None and _is_lower(message.body[field], rise.value):
                old, reached = say_value(message.body[field]), say_value(rise.value)
                if any(each.node == node and rise.order < each.order < arrived for each in self._restarts):
                    return f"stale: it has {field} {old}, but {node} had reached {reached} before its restart"
                return f"stale: it has {field} {old}, but {node} has reached {reached}"
        return ""

    def _of_restart(self, message: Message, arrived: int) -> str:
        for restart in self._restarts:
            is_an_end = restart.node in (message.source, message.destination)
            if is_an_end and message.order < restart.order < arrived:
                return f"stale: {restart.node} has restarted since"
        return ""


def _rises_of(events: RunEvents) -> dict[_Epoch, list[_Rise]]:
    """Return how each epoch rose, by the nodes' notes and records.

    The messages that a node sent don't count, since a pre-vote names a future term.
    """
    recorded = [(each.order, each.node, each.fields) for each in events.notes]
    recorded += [(each.order, each.node, each.fields) for each in events.writes if each.kind == "persist"]
    rises: dict[_Epoch, list[_Rise]] = {}
    for order, node, fields in sorted(recorded, key=lambda each: each[0]):
        for field in EPOCHS:
            if isinstance(fields, dict) and isinstance(fields.get(field), (int, list)):
                earlier = rises.setdefault(_Epoch.of(node, field, fields), [])
                if not earlier or _is_lower(earlier[-1].value, fields[field]):
                    earlier.append(_Rise(order, fields[field]))
    return rises


def _is_lower(one: Any, other: Any) -> bool:
    try:
        return bool(one < other)
    except TypeError:
        return False

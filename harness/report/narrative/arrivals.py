"""The lines of a story for messages whose arrival matters.

- A message is late if it took much longer than most.
- A duplicate is any copy of a message after the first.
- A message is stale if its receiver has recorded a higher epoch than the message has, or if either end has
  restarted since it was sent. An epoch is a term, a ballot or the like.

Stale messages are routine after each election, and most are ignored. One that made its receiver write a
record or a note gets a line of its own, since it may be the cause. Of the others that came in time, only the
first of each type is told.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ...simulation.mishaps import longest_usual_delay
from ..text import plural
from .messages import MESSAGE, NOTE, Sentence, between_nodes, seconds
from .phrases import say_sent
from .values import say_value

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .events import Message, RunEvents

MAX_MARKS = 2
"""The most labels, such as "duplicate", that a line about several messages shows."""
EPOCHS = ("term", "ballot", "epoch", "view", "round")
"""Fields that protocols count up, so that a lower value belongs to the past."""


class Arrival(NamedTuple):
    """The arrival of one copy of a message. `mark` says why it is stale or a duplicate, or is ""."""

    message: Message
    late: bool
    mark: str
    is_acted_on: bool
    """Whether the receiver wrote a record or a note for the message, although it was stale or a copy."""


def arrival_sentences(events: RunEvents) -> list[Sentence]:
    """Report the arrivals that are late, stale or duplicates; those of one node and instant share a line."""
    messages = between_nodes(events)
    marks = Marks(events)
    longest_usual = _longest_usual_delay(messages)
    reactions = _reactions(events)
    together: dict[tuple[int, str, int | None], list[Arrival]] = {}
    told_stale: set[str] = set()
    for message in messages:
        for copy, time in enumerate(message.arrivals):
            is_late = time - message.sent > longest_usual
            mark = marks.of(message, copy)
            is_acted_on = bool(mark) and (message.destination, _order(message, time)) in reactions
            if is_late or copy or is_acted_on or (mark and message.type not in told_stale):
                told_stale.update([message.type] if mark else [])
                place = (time, message.destination, message.number if is_acted_on else None)
                together.setdefault(place, []).append(Arrival(message, is_late, mark, is_acted_on))
    return [
        Sentence(
            time,
            NOTE if arrivals[0].is_acted_on else MESSAGE,
            _in_words(node, arrivals, events),
            {},
            _order(arrivals[0].message, time),
        )
        for (time, node, _), arrivals in together.items()
    ]


def _reactions(events: RunEvents) -> set[tuple[str, int]]:
    """Return the message arrivals to which the receiver reacted at once with a note or a write to its disk.

    Each is a pair of the node and the arrival's index in the trace.
    """
    arrivals: dict[tuple[str, int], list[int]] = {}
    for message in events.messages:
        for time, order in message.arrival_orders.items():
            arrivals.setdefault((message.destination, time), []).append(order)
    written = [(each.node, each.time, each.order) for each in events.notes]
    written += [(each.node, each.time, each.order) for each in events.writes]
    return {
        (node, max(earlier))
        for node, time, order in written
        if (earlier := [each for each in arrivals.get((node, time), ()) if each < order])
    }


def mishaps_in_words(events: RunEvents) -> list[str]:
    """Count the messages that were lost by chance, duplicated or late, such as "3 lost messages"."""
    usual = _longest_usual_delay(between_nodes(events))
    counts = {
        "lost": sum(each.lost == "loss" for each in events.messages),
        "duplicated": sum(len(each.arrivals) > 1 for each in events.messages),
        "late": sum(each.arrivals[0] - each.sent > usual for each in events.messages if each.arrivals),
    }
    return [plural(count, f"{word} message") for word, count in counts.items() if count]


def _longest_usual_delay(messages: Sequence[Message]) -> int:
    return longest_usual_delay([each.arrivals[0] - each.sent for each in messages if each.arrivals])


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
        acts = f"; {node} acts on it" if arrivals[0].is_acted_on else ""
        mark = f" [{marked[0]}{acts}]" if marked else ""
        return f"{receives} what {message.source} sent at {sent}: {message.source} {what}{mark}"
    senders = Counter(each.message.source for each in arrivals)
    listed = ", ".join(f"{name} ({count})" for name, count in senders.items())
    mark = "".join(f" [{count} {text}]" for text, count in Counter(marked).most_common(MAX_MARKS))
    return f"{receives} {plural(len(arrivals), 'message')}, sent since {sent}: {listed}{mark}"


class _Epoch(NamedTuple):
    """Identifies one counter of a node, such as its Raft term, or its Paxos ballot for one key."""

    node: str
    field: str
    key: str

    @classmethod
    def of(cls, node: str, field: str, fields: Mapping[str, Any]) -> _Epoch:
        return cls(node, field, repr(fields.get("key")))


class _Rise(NamedTuple):
    """A new highest value of a term or ballot. `order` is the index in the trace at which it was recorded."""

    order: int
    value: Any


class Marks:
    """Finds out whether a message is a duplicate, or stale when it arrives."""

    def __init__(self, events: RunEvents) -> None:
        starts = (each for each in events.node_events if each.kind == "start")
        self._restarts = [each for each in starts if each.fields["life"] > 1]
        self._rises = _rises_of(events)

    def of(self, message: Message, copy: int = 0) -> str:
        """Return a label such as "duplicate" or "stale: ..." for one copy of a message, or else ""."""
        arrived = _order(message, message.arrivals[copy])
        stale = self._of_old_epoch(message, arrived) or self._of_restart(message, arrived)
        return ", ".join(filter(None, ("duplicate" if copy else "", stale)))

    def _of_old_epoch(self, message: Message, arrived: int) -> str:
        node = message.destination
        for field in filter(message.body.__contains__, EPOCHS):
            rises = self._rises.get(_Epoch.of(node, field, message.body), ())
            rise = next((each for each in reversed(rises) if each.order < arrived), None)
            if rise is not None and _is_lower(message.body[field], rise.value):
                old = say_value(message.body[field])
                reached = say_value(rise.value)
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
    """Return the successive values of each node's term or ballot, read from its notes and disk records.

    The messages that a node sent don't count, since a pre-vote names a future term. So may a note of one.
    A note is therefore left out if its node sent a lower epoch in the same instant.
    """
    sent = defaultdict(list)
    for message in events.messages:
        sent[message.source, message.sent].append(message.body)
    recorded = [
        (note.order, note.node, note.fields)
        for note in events.notes
        if not any(_has_lower_epoch(body, note.fields) for body in sent.get((note.node, note.time), ()))
    ]
    recorded += [(each.order, each.node, each.fields) for each in events.writes if each.kind == "persist"]
    rises: dict[_Epoch, list[_Rise]] = {}
    for order, node, fields in sorted(recorded, key=lambda each: each[0]):
        for field in EPOCHS:
            if isinstance(fields, dict) and isinstance(fields.get(field), (int, list)):
                earlier = rises.setdefault(_Epoch.of(node, field, fields), [])
                if not earlier or _is_lower(earlier[-1].value, fields[field]):
                    earlier.append(_Rise(order, fields[field]))
    return rises


def _has_lower_epoch(body: Mapping[str, Any], noted: Mapping[str, Any]) -> bool:
    is_of_same_key = body.get("key") == noted.get("key")
    return is_of_same_key and any(_is_lower(body.get(field), noted.get(field)) for field in EPOCHS)


def _is_lower(one: Any, other: Any) -> bool:
    try:
        return bool(one < other)
    except TypeError:
        return False

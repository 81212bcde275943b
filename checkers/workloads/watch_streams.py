"""Sorts the polls of a history of watches into the streams of events that they delivered."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ..values import freeze, same, show
from .report import Subject, named

if TYPE_CHECKING:
    from collections.abc import Hashable

    from splitbrain.histories.history import Operation


WRITES = ("put", "delete")


class WatchEvent(NamedTuple):
    """A change at a revision. `source` is the write that was acknowledged, or the poll that delivered it."""

    revision: int
    key: Any
    value: Any
    source: Operation

    @property
    def change(self) -> Hashable:
        """The key and the value, for comparison."""
        return freeze(self.key), freeze(self.value)

    @property
    def slot(self) -> Hashable:
        """The revision and the key. A revision may change several keys, but each only once."""
        return self.revision, freeze(self.key)

    @property
    def text(self) -> str:
        """The change in words."""
        key = show(self.key)
        return f"the deletion of {key}" if self.value is None else f"the put of {key}={show(self.value)}"

    @property
    def shown(self) -> Operation:
        """The evidence to show for this change: its write, or its poll reduced to this one event."""
        if self.source.f in WRITES:
            return self.source
        return replace(self.source, result=[[self.revision, self.key, self.value]])


@dataclass
class Stream:
    """The events that one watch delivered. `ended` is the poll that reported a compaction.

    `opened` is None for the polls of a process that has no watch, or whose `watch` timed out. `after_loss`
    are the places in `events` that follow a poll which timed out, and may have taken events with it.
    """

    opened: Operation | None
    events: list[WatchEvent] = field(default_factory=list)
    after_loss: set[int] = field(default_factory=set)
    ended: Operation | None = None

    @property
    def start(self) -> int | None:
        """The revision from which the watch asked to start, or None if it started from the current one."""
        return (self.opened and self.opened.value) or None

    @property
    def reached(self) -> int:
        """The revision of the last event, or 0."""
        return self.events[-1].revision if self.events else 0

    @property
    def text(self) -> str:
        """The watch in words."""
        if self.opened is None:
            return f"the polls of {(self.ended or self.events[0].source).by}"
        return named(self.opened) + ("" if self.start is None else f", opened at revision {self.start},")

    def follows(self, key: Any) -> bool:
        """Return whether the watch asked for the changes of a key."""
        asked = None if self.opened is None else self.opened.key
        if isinstance(asked, str) and asked.endswith("/"):
            return isinstance(key, str) and key.startswith(asked)
        return asked is None or same(asked, key)

    def shown(self, *polls: Operation) -> list[Operation]:
        """Return the watch and some of its polls, as evidence."""
        return [operation for operation in (self.opened, *polls) if operation is not None]


def written(write: Operation) -> WatchEvent:
    """Return the change that a write asked for, at the revision that it got, if any."""
    return WatchEvent(write.result, write.key, write.value if write.f == "put" else None, write)


def read_streams(subject: Subject) -> list[Stream]:
    """Return the watches. Every poll that delivered something belongs to one of them."""
    streams: list[Stream] = []
    current: dict[int, Stream] = {}
    for operation in subject.operations:
        process = operation.process
        if operation.f in WRITES or operation.status == "fail":
            continue
        if operation.f == "watch":
            current.pop(process, None)
            if operation.status == "ok":
                streams.append(current.setdefault(process, Stream(operation)))
        elif operation.status == "info":
            if process in current:
                current[process].after_loss.add(len(current[process].events))
        elif operation.result:
            if process not in current:
                streams.append(current.setdefault(process, Stream(None)))
            if isinstance(operation.result, list):
                subject.budget.charge(len(operation.result))
                current[process].events += [
                    WatchEvent(at, key, new, operation) for at, key, new in operation.result
                ]
            else:
                current.pop(process).ended = operation
    return streams


def shown_together(previous: WatchEvent | None, event: WatchEvent) -> list[Operation]:
    """Return the one or two polls that delivered two consecutive events, with only these events."""
    if previous is not None and previous.source is event.source:
        return [replace(event.source, result=[*previous.shown.result, *event.shown.result])]
    return [one.shown for one in (previous, event) if one is not None]

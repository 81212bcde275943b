"""Orders the events of a history by time stamp instead of by line.

Lines are in time order if one writer logged events as they happened. They are not in concatenated client
logs, or in files of whole operations with two time stamps each.

Operations of different clients that meet at one time stamp overlap, since a coarse clock must not cause a
violation. A client's own order holds: if it completes one operation and invokes the next at one time stamp
(a *handoff*), the completion comes first.

No total order of events can express both rules for simultaneous handoffs of two clients: whichever comes
first orders two operations of different clients. Such an instant is a tie. All operations in it overlap,
unless the caller breaks it; `analysis/interpretations/ties.py` does so before a history is called valid.
"""

from __future__ import annotations

from array import array
from dataclasses import replace
from itertools import groupby
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

from .errors import TIED, HistoryError
from .history import INFO, LAST, NEVER, NO_TIME, History, Lines

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence


_NEMESIS = -1


class _Event(NamedTuple):
    """An invocation or completion. The field order is the sort order."""

    time: int
    ends: bool
    position: int
    """The event's position in the history before it was reordered."""
    operation: int
    """The index of the event's operation, or `_NEMESIS`."""


class Handoff(NamedTuple):
    """A client's completion of the operation with this index, and its next invocation in the same instant."""

    operation: int
    process: int


def by_time(history: History, tie_breaks: Mapping[int, Sequence[Handoff]] | None = None) -> History:
    """Return the history with its events in the order of their time stamps, and positions that say so.

    `tie_breaks` has an order of handoffs for some of the `ties`. Handoffs that it leaves out overlap.

    Raises:
        HistoryError: an event has no time stamp, an operation ends before it begins, or a process begins one
            before another of its own has ended.
    """
    ordered: list[_Event] = []
    notes = tuple(each for each in history.notes if each != TIED)
    is_tied = False
    for time, events in _instants(history):
        if len(events) == 1:
            ordered += events
            continue
        first, handoffs, last = _split(history, events)
        order = (tie_breaks or {}).get(time)
        if order is None and _is_tie(handoffs):
            is_tied = True
            ordered += events
        else:
            middle = [event for each in order or list(handoffs) for event in handoffs.pop(each)]
            rest = [event for each in handoffs.values() for event in each]
            ordered += [*first, *(each for each in rest if not each.ends), *middle]
            ordered += [*(each for each in rest if each.ends), *last]
    return replace(_placed(history, ordered), notes=(*notes, TIED) if is_tied else notes)


def ties(history: History) -> dict[int, list[Handoff]]:
    """Return the time stamps that leave the order of clients open, each with its `Handoff` objects.

    At such a time, clients both completed an operation and invoked their next one. Those of one client are
    listed in their order.
    """
    found = {time: _split(history, events)[1] for time, events in _instants(history) if len(events) > 3}
    return {time: list(handoffs) for time, handoffs in found.items() if _is_tie(handoffs)}


def _instants(history: History) -> Iterator[tuple[int, list[_Event]]]:
    """Yield the events of each time stamp, invocations first."""
    _refuse_impossible(history)
    events = [
        _Event(time, False, position, index)
        for index, (time, position) in enumerate(zip(history.time, history.invoke, strict=True))
    ]
    events += [
        _Event(time, True, position, index)
        for index, (time, position) in enumerate(zip(history.end_time, history.complete, strict=True))
        if position != NEVER
    ]
    latest = max((event.time for event in events), default=0)
    for entry in history.nemesis:
        time = entry.get("time")
        events.append(_Event(time if type(time) is int else latest, False, entry["position"], _NEMESIS))
    events.sort()
    for time, same in groupby(events, attrgetter("time")):
        yield time, list(same)


def _split(
    history: History, events: Sequence[_Event]
) -> tuple[list[_Event], dict[Handoff, list[_Event]], list[_Event]]:
    """Return the events of an instant that precede all handoffs, the handoffs, and the events after them."""
    by_process: dict[int | None, list[_Event]] = {}
    # Operations are numbered in each client's own order.
    for event in sorted(events, key=attrgetter("operation", "ends")):
        by_process.setdefault(
            None if event.operation == _NEMESIS else history.process[event.operation], []
        ).append(event)
    first: list[_Event] = []
    last: list[_Event] = []
    handoffs: dict[Handoff, list[_Event]] = {}
    for own in by_process.values():
        invoked = max((place for place, event in enumerate(own) if not event.ends), default=-1)
        part = first
        for event in own[: invoked + 1]:
            if event.ends and history.status[event.operation] != INFO:  # an unknown outcome precedes nothing
                part = handoffs[Handoff(event.operation, history.process[event.operation])] = []
            part.append(event)
        last += own[invoked + 1 :]
    return first, handoffs, last


def _is_tie(handoffs: Mapping[Handoff, object]) -> bool:
    return len({each.process for each in handoffs}) > 1


def _refuse_impossible(history: History) -> None:
    latest: dict[int, int] = {}
    columns = zip(history.process, history.time, history.complete, history.end_time, strict=True)
    for index, (process, time, complete, end_time) in enumerate(columns):
        if time == NO_TIME or (complete != NEVER and end_time == NO_TIME):
            raise _error(history, index, "has no time stamp, so it can't be ordered by time")
        if complete != NEVER and end_time < time:
            raise _error(history, index, f"ends at {end_time}, before it begins at {time}")
        before = latest.get(process)
        if (
            before is not None
            and history.complete[before] != NEVER
            and time < history.end_time[before] != LAST
        ):
            raise _error(
                history,
                index,
                f"begins at {time}, while the {_named(history, before)} of the same process lasts until "
                f"{history.end_time[before]}; a process does one operation at a time. If clients run "
                "operations concurrently, ignore the process field: --map process=",
            )
        latest[process] = index


def _error(history: History, index: int, what: str) -> HistoryError:
    lines = history.lines
    line = None if lines is None else lines[history.invoke[index]]
    return HistoryError(history.source, line, f"{history.functions[history.f[index]]} {what}")


def _named(history: History, index: int) -> str:
    lines = history.lines
    name = history.functions[history.f[index]]
    return name if lines is None else f"{name} of line {lines[history.invoke[index]]}"


def _placed(history: History, events: Sequence[_Event]) -> History:
    """Return the history with positions renumbered in the order of `events`."""
    order = [event.operation for event in events if not event.ends and event.operation != _NEMESIS]
    invoke = array("q", history.invoke)
    complete = array("q", history.complete)
    moved = {}
    for place, event in enumerate(events):
        if event.operation == _NEMESIS:
            moved[event.position] = place
        elif event.ends:
            complete[event.operation] = place
        else:
            invoke[event.operation] = place
    number = {index: place for place, index in enumerate(order)}

    def column(values: Sequence[int]) -> array[int]:
        return array("q", map(values.__getitem__, order))

    lines = history.lines
    return replace(
        history,
        process=column(history.process),
        f=column(history.f),
        key=column(history.key),
        status=column(history.status),
        invoke=column(invoke),
        complete=column(complete),
        time=column(history.time),
        end_time=column(history.end_time),
        values=[history.values[index] for index in order],
        results=[history.results[index] for index in order],
        unapplied=frozenset(number[index] for index in history.unapplied),
        final=frozenset(number[index] for index in history.final),
        versions={number[index]: told for index, told in history.versions.items()},
        errors={number[index]: error for index, error in history.errors.items()},
        unread={number[index]: fields for index, fields in history.unread.items()},
        written={number[index]: original for index, original in history.written.items()},
        nemesis=tuple({**entry, "position": moved[entry["position"]]} for entry in history.nemesis),
        actions=None,
        lines=None if lines is None else Lines.of(lines[event.position] for event in events),
    )

"""`Timeline`: the invocations and completions of a log, in the order in which they enter its history."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from math import isfinite
from types import NoneType
from typing import TYPE_CHECKING, Any

from ..builder import NEMESIS
from ..coded import Coded, combined, first_given
from ..columns import column, counting, filled, joined, picked, places_in_order
from ..history import LAST, NO_TIME
from ..integers import scale
from ..readers.times import UNITS, as_integers
from .calls import BEGINS, ENDS, INTERRUPTS, OTHER, Pairs
from .ends import Ends
from .guess_times import stamps_of

if TYPE_CHECKING:
    from array import array

    from .reading import Reading
    from .rows import Rows

GIVEN_UP = "without a completion"
"""The doubt about an operation whose client began another one without a word."""
TIME_ROLES = ("start", "end", "time")


@dataclass
class Timeline:
    """By position in the history: the row that an entry is made of, its kind and partner, and its time."""

    rows: Rows
    pairs: Pairs
    times: array[int]
    doubts: dict[int, str]
    """Why the outcome of a completion is unknown, whatever its fields say; "" if that needs no remark."""
    remarks: list[str]


def of_events(rows: Rows, reading: Reading, *, has_gaps: bool) -> Timeline:
    """Return the timeline of a log that has a row for each invocation and each completion.

    If it `has_gaps`, where unclear lines were skipped, a completion may be missing in the native format too.
    """
    begins = rows.outcome.classify(lambda outcome: outcome[0] == "invoke")
    kinds = combined(_kind, rows.process.classify(lambda process: process == NEMESIS), begins)
    times = as_integers(_stamps_of_events(rows, reading, begins), NO_TIME)
    pairs = Pairs.of(rows.process, kinds)
    interrupting = pairs.places_of(INTERRUPTS)
    is_native = reading.fields("client") == ["process"] and reading.fields("event") == ["type"]
    if not interrupting or (is_native and not has_gaps):
        return Timeline(rows, pairs, times, {}, [])
    # Such a row stands twice: first it ends the operation that was given up.
    places = joined([interrupting, counting(len(rows))])
    places = picked(places, places_in_order(places))
    given_up = column(place + before for before, place in enumerate(interrupting))
    ending = (given_up, Coded.same(ENDS, len(given_up)))
    kinds = Coded.merged(len(places), [(counting(len(places)), kinds.at(places)), ending])
    rows = rows.at(places)
    doubts = dict.fromkeys(given_up, GIVEN_UP)
    return Timeline(rows, Pairs.of(rows.process, kinds), picked(times, places), doubts, [])


def of_operations(rows: Rows, reading: Reading) -> Timeline:
    """Return the timeline of a log of whole operations, in the order of their starts. Each ends at once."""
    ends = Ends(rows, reading)
    size = _size(reading, "start" if reading.fields("start") else "end")
    end_size = _size(reading, "end") if reading.fields("end") else size
    timed = ends.in_order(end_size / size)
    stamps = _all_scaled(timed.starts, size)
    stamps.extend(_all_scaled(timed.ends, end_size))
    both = as_integers(Coded.apart(stamps), LAST)
    times = filled(len(both), 0)
    times[::2], times[1::2] = both[: len(rows)], both[len(rows) :]
    places = filled(2 * len(rows), 0)
    places[::2] = places[1::2] = timed.places
    rows = rows.at(places)
    kinds = filled(len(places), ENDS)
    kinds[::2] = filled(len(timed.places), BEGINS)
    doubts = {2 * place + 1: doubt for place, doubt in timed.doubts.items() if doubt is not None}
    return Timeline(
        rows, Pairs.of(rows.process, Coded(kinds, range(ENDS + 1))), times, doubts, [*ends.remarks()]
    )


def _kind(is_fault: bool, is_invocation: bool) -> int:  # noqa: FBT001 - they are cells
    return OTHER if is_fault else BEGINS if is_invocation else ENDS


def _stamps_of_events(rows: Rows, reading: Reading, begins: Coded[bool]) -> Coded[float | None]:
    """Return the time of each event. An invocation prefers the start to other times, a completion the end."""
    stamps = {}
    for role in filter(reading.fields, TIME_ROLES):
        found = stamps_of(rows.table, reading, role).at(rows.numbers)
        size = _size(reading, role)
        stamps[role] = found if size == 1 and found.kinds == {int} else found.map(partial(_usable, size))
    if len(stamps) <= 1:
        return first_given(stamps.values(), len(rows))
    parts = []
    for is_invocation, places in begins.groups():
        roles = ("start", "time", "end") if is_invocation else ("end", "time", "start")
        parts.append(
            (places, first_given((stamps[role].at(places) for role in roles if role in stamps), len(places)))
        )
    return Coded.merged(len(rows), parts)


def _size(reading: Reading, role: str) -> int:
    """Return how many nanoseconds one unit of a time field is, given its `role`, such as "start".

    Returns 1 if no time stamp of the log has a known unit.
    """
    stamps = [path for each in TIME_ROLES for path in reading.fields(each)]
    known = [reading.units[path] for path in stamps if path in reading.units]
    field_units = [reading.units.get(path) for path in reading.fields(role)]
    return UNITS[(field_units[0] if field_units else None) or known[0]] if known else 1


def _usable(size: int, stamp: Any) -> float | None:
    is_finite = type(stamp) is int or (type(stamp) is float and isfinite(stamp))
    return _scaled(stamp, size) if is_finite else None


def _scaled(stamp: float, size: int) -> float:
    """Convert a time stamp to nanoseconds. Whole seconds are set aside, since a float has too few digits."""
    if type(stamp) is int or size == 1:
        return stamp * size
    whole = int(stamp)
    return whole * size + round((stamp - whole) * size)


def _all_scaled(stamps: Coded[Any], size: int) -> Any:
    """Return some stamps in nanoseconds, as a new list or as `Integers`."""
    if float not in stamps.kinds:
        packed = stamps.packed()
        if packed.kinds_of_others <= {NoneType} and (size == 1 or scale(packed.numbers, size)):
            return packed
    if size == 1:
        return list(stamps)
    return [None if stamp is None else _scaled(stamp, size) for stamp in stamps]

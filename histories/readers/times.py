"""Converts the time stamps of one history, in any unit, to integers in the same order."""

from __future__ import annotations

from array import array
from dataclasses import replace
from math import inf
from typing import TYPE_CHECKING, Any

from ..history import LAST, NO_TIME, History
from .moments import Moments

if TYPE_CHECKING:
    from collections.abc import Iterable


UNITS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9}
"""In nanoseconds."""
SINCE_1970 = (10**9, 4 * 10**9)
"""The seconds of the years 2001 to 2096."""
MAX_TIMESTAMP = 1e100
"""Far beyond any clock, and small enough to compute with."""


class Times:
    """Reads stamps, and remembers them until their common scale is known."""

    def __init__(self) -> None:
        self._moments = Moments()
        self._stamps: list[float] = []

    def read(self, told: Any) -> Any:
        """Convert a string or object to a number, or raise `ValueError`. Other values pass through."""
        try:
            stamp = self._moments.read(told)
        except OverflowError:
            stamp = inf
        if type(stamp) in (int, float) and not abs(stamp) < MAX_TIMESTAMP:
            raise ValueError("which is too large for a time")
        return stamp

    def place(self, time: Any) -> int | None:
        """Store a stamp and return its index, which `in_order` later replaces."""
        if type(time) not in (int, float):
            return None
        self._stamps.append(time)
        return len(self._stamps) - 1

    def in_order(self, history: History) -> History:
        """Return the history with its stamps as whole numbers that keep their order, not their unit."""
        if not self._stamps:
            return history
        largest = max(map(abs, self._stamps))
        numbers = self._stamps
        if largest >= LAST or any(type(each) is float for each in numbers):
            # Up to nine decimals are kept, within the 17 digits that a float has.
            scale = 10.0 ** min(9, 17 - len(str(int(largest))))
            numbers = [round(each * scale) for each in numbers]
            if len(set(numbers)) < len(different := set(self._stamps)):  # rounding must make no two equal
                ranks = {stamp: rank for rank, stamp in enumerate(sorted(different))}
                numbers = [ranks[each] for each in self._stamps]

        def column(places: Iterable[int]) -> array[int]:
            return array("q", (each if each in (LAST, NO_TIME) else int(numbers[each]) for each in places))

        return replace(history, time=column(history.time), end_time=column(history.end_time))


def is_infinite(told: Any) -> bool:
    """Return whether an unparsable stamp means "never"."""
    if isinstance(told, str):
        return told.lower().lstrip("+") in ("inf", "infinity", "never")
    return type(told) in (int, float) and told >= MAX_TIMESTAMP


def unit_since_1970(first: float, later: float) -> str | None:
    """Return the unit in which two stamps of one test are dates of this century.

    Nanoseconds since the test or the machine began can be as large, but then they lie further apart.
    """
    least, most = SINCE_1970
    for unit, size in UNITS.items():
        is_date = least <= first * size / UNITS["s"] < most
        if is_date and (unit == "ns" or later - first < min(UNITS["s"], first / 1000)):
            return unit
    return None


def in_nanoseconds(history: History) -> History:
    """Return a native history in nanoseconds, if its stamps are seconds, ms or us since 1970."""
    stamps = [each for each in history.time if each != NO_TIME]
    size = UNITS[(unit_since_1970(min(stamps), max(stamps)) if stamps else None) or "ns"]
    if size == 1:
        return history

    def scaled(column: Iterable[int]) -> array[int]:
        return array("q", (each if each == NO_TIME else min(LAST, max(0, each * size)) for each in column))

    return replace(
        history, time=scaled(history.time), end_time=scaled(history.end_time), has_nanoseconds=True
    )

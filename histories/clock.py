"""What the time stamps of a history are: dates, nanoseconds since a test began, or of an unknown unit."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .history import History

SECOND = 10**9
DATES_FROM = 10**18
"""A time stamp above this is taken for a date. As nanoseconds since 1970, it is in the year 2001."""
MIN_NANOSECONDS = 10**6


def origin_of(history: History) -> int:
    """Return the time stamp that a report shows as time 0.

    If the stamps are dates, that is the first one, rounded down to a second. Otherwise it is 0.
    """
    first = history.time[0] if history else 0
    return first - first % SECOND if first > DATES_FROM else 0


def has_ticks(history: History) -> bool:
    """Return whether a foreign log's time stamps are in an unknown unit.

    That is assumed if the file states no unit, and the stamps span too small a range to be nanoseconds.
    """
    if not history or history.has_nanoseconds or history.log is None:
        return False
    return history.time[-1] - history.time[0] < MIN_NANOSECONDS and history.time[-1] < 2**53


def has_real_times(history: History) -> bool:
    """Return whether a history's time stamps are nanoseconds, as its file states or their range suggests."""
    if not history or history[0].time is None:
        return False
    return history.has_nanoseconds or history.time[-1] - history.time[0] >= MIN_NANOSECONDS

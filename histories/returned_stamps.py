"""The order of the time stamps that a database returns: numbers, their text, or dates as in ISO 8601."""

from __future__ import annotations

import re
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Iterable

_NUMBER = re.compile(r"-?\d+(\.\d+)?(e[+-]?\d{1,3})?")
_DATE = re.compile(r"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?)(?:[.,](\d+))? ?(Z|[+-]\d\d(?::?\d\d)?)?")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def ranks(stamps: Iterable[Any]) -> dict[str, int]:
    """Return the rank in time of each stamp, by its text. Stamps of one instant have one rank.

    Text doesn't sort like time: "10" comes before "9", and "09.1Z" before "09Z". So stamps are compared as
    text only if some of them are neither numbers nor dates.
    """
    instants = {text: _instant(text) for text in map(str, stamps)}
    places: dict[str, Any] = {text: text for text in instants} if None in instants.values() else instants
    rank = {place: number for number, place in enumerate(sorted(set(places.values())))}
    return {text: rank[place] for text, place in places.items()}


def _instant(stamp: str) -> Decimal | None:
    """Return a time stamp, which is a number or a date, as a number; None if it is neither.

    A date without a zone is in UTC. Its fraction is read apart, since `datetime` drops nanoseconds.
    """
    if _NUMBER.fullmatch(stamp):
        return Decimal(stamp)
    if not (date := _DATE.fullmatch(stamp)):
        return None
    try:
        moment = datetime.fromisoformat(date[1] + (date[3] or "Z"))
    except ValueError:
        return None
    return (moment - _EPOCH) // timedelta(seconds=1) + Decimal(f"0.{date[2] or 0}")

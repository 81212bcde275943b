"""Parses time stamps in common formats into comparable numbers.

1706745598.125                            a number, in any unit
2024-01-31T23:59:58.125Z                  a date with a time: nanoseconds since 1970
31.01.2024 23:59:58,125                   the same, in other orders and with other separators
Wed, 31 Jan 2024 23:59:58 GMT             with the month's English name, in any position
2024-01-31 23:59:58.1 +0000 UTC m=+0.1    as Go prints it
2024-01-31T23:59:58+01:00[Europe/Berlin]  as Java prints it
Jan 31 23:59:58                           as syslog writes it, without a year
23:59:58.125                              a time of day
1m2.5s, 268.7ms                           elapsed time
{"secs": 5, "nanos": 125}                 Rust's and Protobuf's
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import UTC, date, datetime, timedelta
from typing import Any

from .json_objects import whole_number

_NUMBER = re.compile(r"-?\d+([.,]\d+)?")
_BELOW_MICROSECONDS = re.compile(r":\d\d[.,]\d{6}(\d{1,3})")
_GO = re.compile(r"(.*\d) ([+-]\d{4}) [A-Z]{3,4}( m=[+-][\d.]+)?")
_ZONE_NAME = re.compile(r"(?:(?<=\dZ)|(?<=[+-]\d\d:\d\d))\[[\w/+:-]+\]$")
"""It only repeats the offset before it."""
_PASSED = re.compile(r"(\d+(?:\.\d+)?)(h|ms|m|s|us|µs|μs|ns)")
_OTHER = re.compile(
    r"(?:(?P<date>\d{1,4}[-/.]\d\d?[-/.]\d{1,4})[ :T,]+)?"
    r"(?P<hour>\d\d?):(?P<minute>\d\d)(?::(?P<second>\d\d)(?:[.,](?P<fraction>\d{1,9})\d*)?)?"
    r"(?: ?(?P<half>[AaPp])[Mm])?(?: ?(?:Z|UTC|GMT)?(?:(?P<zone>[+-]\d\d):?(?P<minutes>\d\d))?)?"
)
_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_MONTH = re.compile(
    rf"(?<![a-z])({'|'.join(_MONTHS)})(?:uary|ruary|ch|il|e|y|ust|t|tember|ober|ember)?(?![a-z])"
)
_CLOCK = re.compile(
    r"(?<!\d)\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AaPp][Mm])?(?: ?(?:Z|UTC|GMT))?(?: ?[+-]\d\d:?\d\d)?"
)
_FILLERS = re.compile(r"(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*|(?<=\d)(?:st|nd|rd|th)|\bat\b|[-/.,:]")
_SECOND, _DAY = 10**9, 86_400 * 10**9
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)
_NO_YEAR = 1972
"""Stands in for a missing year. It has a 29 February, and is earlier than any log."""
_AFTER_NO_YEAR = (_NO_YEAR + 2 - 1970) * 365 * _DAY
_UNITS = {"h": 3600 * _SECOND, "m": 60 * _SECOND, "s": _SECOND, "ms": 10**6, "us": 1000, "ns": 1}
_UNITS |= {"µs": 1000, "μs": 1000}
EXPECTED = "expected a number, or a date with a time such as 2024-01-31T23:59:58.125Z"


class Moments:
    """Parses the time stamps of one file. One stamp may resolve the ambiguity of another."""

    def __init__(self) -> None:
        self._month_first: bool | None = None
        self._open = set[str]()
        """Dates with ambiguous day and month that were seen before the order was known."""
        self._hours = set[int]()
        """Hours of times without a date."""
        self._months = set[int]()
        """Months of dates without a year."""
        self._has_years = False

    def read(self, stamp: Any) -> Any:
        """Convert a string or object to a number, or raise `ValueError`. Other values pass through."""
        if type(stamp) is not str and isinstance(stamp, Mapping):
            parts = {re.split("[_-]", name)[0].lower(): value for name, value in stamp.items()}
            seconds = parts.get("secs", parts.get("seconds"))
            nanoseconds = parts.get("nanos", 0)
            if not (str(seconds).isdecimal() and str(nanoseconds).isdecimal()):
                raise ValueError(EXPECTED)
            return int(str(seconds)) * _SECOND + int(nanoseconds)
        if not isinstance(stamp, str) or not stamp:
            return stamp
        if number := _NUMBER.fullmatch(stamp):
            return float(stamp.replace(",", ".")) if number[1] else whole_number(stamp)
        if " " in stamp and (go := _GO.fullmatch(stamp)):
            stamp = go[1] + go[2]
        elif stamp.endswith("]"):
            stamp = _ZONE_NAME.sub("", stamp)
        try:
            moment = _nanoseconds(datetime.fromisoformat(stamp), stamp)
        except ValueError:
            moment = self._otherwise(stamp.strip())
        self._has_years |= moment >= _AFTER_NO_YEAR
        if self._months and self._has_years:
            raise ValueError("and only some dates have a year: add it to all")
        return moment

    def _otherwise(self, stamp: str) -> int:
        passed = _PASSED.findall(stamp)
        if passed and "".join(map("".join, passed)) == stamp:
            return round(sum(float(count) * _UNITS[unit] for count, unit in passed))
        found = _OTHER.fullmatch(self._with_numbered_month(stamp))
        if found is None:
            raise ValueError(EXPECTED)
        hour = int(found["hour"])
        if found["half"]:
            hour = hour % 12 + 12 * (found["half"] in "Pp")
        seconds = (hour * 60 + int(found["minute"])) * 60 + int(found["second"] or 0)
        if found["zone"]:
            seconds -= int(found["zone"]) * 3600 + int(f"{found['zone'][0]}{found['minutes']}") * 60
        since = seconds * _SECOND + int((found["fraction"] or "0").ljust(9, "0"))
        if found["date"]:
            return since + self._day(found["date"]) * _DAY
        self._hours.add(hour)
        if max(self._hours) - min(self._hours) > 12:
            raise ValueError(
                "and other times differ from it by over 12 hours, so the log may cross midnight: add dates"
            )
        return since

    def _day(self, text: str) -> int:
        """Return the days since 1970, or raise `ValueError` for an invalid or ambiguous date."""
        first, second, last = re.split("[-/.]", text)
        if "/" in text and len(last) == 4 and self._is_month_first(text, int(first), int(second)):
            first, second = second, first
        year, month, day = (first, second, last) if len(first) == 4 else (last, second, first)
        return (date(int(year), int(month), int(day)) - date(1970, 1, 1)).days

    def _is_month_first(self, text: str, first: int, second: int) -> bool:
        """Return whether a date such as 1/31/2024 has the month first.

        Raises:
            ValueError: an ambiguous date occurs with other dates, so their order is uncertain.
        """
        if max(first, second) > 12:
            self._month_first = second > 12
        elif self._month_first is None:
            self._open.add(text)
        if len(self._open) + (self._month_first is not None) > 1:
            raise ValueError("and its day and month are ambiguous: write dates as 2024-01-31")
        return bool(self._month_first)

    def _with_numbered_month(self, stamp: str) -> str:
        """Rewrite a time stamp with a month name as 2024-01-31 plus the time. Others pass through."""
        clock = _CLOCK.search(re.sub(r"(?<=/\d{4}):", " ", stamp))  # web servers write 31/Jan/2024:23:59:58
        rest = (stamp if clock is None else f"{stamp[: clock.start()]} {stamp[clock.end() :]}").lower()
        name = _MONTH.search(rest)
        if clock is None or name is None:
            return stamp
        month = _MONTHS.index(name[1]) + 1
        numbers = _FILLERS.sub(" ", rest.replace(name[0], " ", 1)).split()
        if len(numbers) == 1:
            numbers.append(self._missing_year(month))
        if len(numbers) != 2 or not all(map(str.isdecimal, numbers)):
            return stamp
        year, day = numbers if len(numbers[0]) == 4 else reversed(numbers)
        return f"{'20' * (len(year) == 2)}{year}-{month}-{day} {clock[0]}"

    def _missing_year(self, month: int) -> str:
        """Return `_NO_YEAR`, or raise `ValueError` if the year decides how far apart the dates are."""
        self._months.add(month)
        if self._months >= {12, 1} or self._months >= {2, 3}:
            raise ValueError("and the log crosses the end of December or February, so add the year")
        return str(_NO_YEAR)


def _nanoseconds(moment: datetime, text: str) -> int:
    """Return the nanoseconds since 1970. The default zone is UTC."""
    moment = moment if moment.tzinfo else moment.replace(tzinfo=UTC)
    below = _BELOW_MICROSECONDS.search(text)  # Go writes nine digits, and the library reads six
    return (moment - _EPOCH) // _MICROSECOND * 1000 + int(below[1].ljust(3, "0") if below else 0)

"""Rows that hold a whole operation with two time stamps, as in a table or in Porcupine's `Operation`.

Each row becomes an invocation and a completion. What a cell means is decided from all rows together, so that
neither their order nor the unit and origin of their times matter.
"""

from __future__ import annotations

import re
from math import inf
from typing import TYPE_CHECKING, Any

from ..builder import FINAL_MARKS, show
from ..errors import Doubt
from ..history import LAST
from ..unread import UNKNOWN_ERROR
from .moments import EXPECTED
from .names import OF_OURS, OF_OUTCOMES, OF_TYPES, Names, first_word
from .rows import Row, counted
from .source import Entry

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .times import Times

NUMBER = (int, float)
NEVER_SPANS, SENTINEL_SPANS = 1_000_000, 1_000
"""An end stands for "never" if it lies this many times the span of all starts beyond the last of them.

The second bound is for a number that programs use for infinity: 999999, 10^9, 2^31 - 1.
"""
LARGEST_NUMBERS = (LAST, 2**63 - 1, 2**64 - 1)
ZERO_VALUES = (None, "", 0)
"""Go's zero values, the output of an operation that never returned. `False` equals 0."""


class WholeOperations:
    """Turns the rows of one file into entries."""

    def __init__(self, rows: Sequence[Row], names: Names, times: Times) -> None:
        for row in rows:
            if type(start := row.fields["start"]) not in NUMBER or start == inf:
                shown = "empty or not a number" if start in (None, "") else show(start)
                raise row.error(f"the start is {shown}, {EXPECTED}")
        self._rows, self._names, self._times = rows, names, times
        starts = [row.fields["start"] for row in rows]
        self._last_start, self._span = max(starts), max(starts) - min(starts)
        self._written = {word for row in rows if not row.is_read for word in _words(row.fields.get("value"))}
        results = [row.fields.get("result") for row in rows if row.fields.get("type") is None]
        self._has_values = any(each not in (None, "") and not self._is_outcome(each) for each in results)
        """Whether the column of results holds values, and not only outcomes."""
        self._has_outcomes = any(not row.is_read and self._tells_outcome(row) for row in rows)
        self._never: list[Row] = []
        self._unended: list[Row] = []
        self._failed_reads: list[Row] = []

    def entries(self) -> Iterator[Entry]:
        """Yield the entries of each row, with each client's rows in the order of time."""
        for row in sorted(self._rows, key=self._order):
            yield from self._entries(row)

    def remarks(self) -> Iterator[str]:
        """Count the rows that `entries` reinterpreted."""
        if self._never:
            yield (
                f"the end time of {counted(self._never, 'operation')} was taken to mean that no response came"
            )
        if self._unended:
            yield Doubt(
                f"{counted(self._unended, 'operation')} had a result, but an end before the start; log the "
                "real end time"
            )
        if self._failed_reads:
            remark = (
                f"the result of {counted(self._failed_reads, 'read')} was read as a failure, not as a value"
            )
            yield remark if self._has_outcomes else Doubt(f"{remark}; put outcomes in a column `status`")

    def _entries(self, row: Row) -> Iterator[Entry]:
        fields, error, end = row.fields, row.reported_error, self._end(row)
        outcome, answer = fields.get("type"), fields.get(row.answer_field)
        asked = None if row.is_read and row.answer_field == "value" else fields.get("value")
        if outcome is None and self._tells_outcome(row):
            outcome, answer, asked = answer, fields.get("value"), None if row.is_read else asked
            self._failed_reads += [row] if row.is_read and self._has_values else []
        common: dict[str, Any] = {name: fields[name] for name in ("process", "f", "key") if name in fields}
        marks = {name: fields[name] for name in FINAL_MARKS if name in fields}
        begin = self._times.place(fields["start"])
        yield Entry(
            row.line, row.translated({**common, "type": "invoke", "value": asked, "time": begin, **marks})
        )
        status = self._status(row, outcome)
        if end == inf:
            row.unread.pop(UNKNOWN_ERROR, None)  # no answer came, so the error is none
            status = self._without_end(row, status, outcome, answer)
        elif end < fields["start"]:
            raise row.error(f"the operation ends at {end}, before it begins at {fields['start']}")
        result = {"value": answer} if status == "ok" else {"error": error}
        result.update({name: fields[name] for name in OF_OURS if name in fields})
        time = LAST if end == inf else self._times.place(end)
        yield Entry(row.line, row.translated({**common, "type": status, **result, "time": time}))

    def _status(self, row: Row, outcome: Any) -> str:
        status = "ok"
        if outcome not in (None, ""):
            status = row.status(outcome, self._names, OF_OUTCOMES)
        # These two words don't say whether the store refused, or never answered.
        is_vague = first_word(str(self._names.word(outcome))) in ("false", "error")
        if row.reported_error is not None and (status == "ok" or is_vague):
            return row.status_of_error(row.reported_error, self._names)
        if is_vague and outcome is False and row.function == "cas":
            return row.status_of_error(outcome, self._names)
        return "ok" if status == "invoke" else status

    def _order(self, row: Row) -> tuple[float, float]:
        """Sort by start, an unfinished operation first so that no row with the same start precedes it."""
        end = self._end(row)
        return row.fields["start"], -inf if end == inf else end

    def _end(self, row: Row) -> float:
        """Return when an operation ended; infinity if its end is missing, or stands for "never"."""
        end: Any = row.fields.get("end")
        if type(end) not in NUMBER or (end <= 0 and end < row.fields["start"]):
            return inf
        beyond = end - self._last_start
        if not self._span:  # nothing gives a scale
            return inf if end in LARGEST_NUMBERS else end
        is_far = beyond > SENTINEL_SPANS * self._span
        return inf if is_far and (beyond > NEVER_SPANS * self._span or _is_sentinel(end)) else end

    def _without_end(self, row: Row, status: str, outcome: Any, answer: Any) -> str:
        """Return the status of an operation without an end. What it observed is never dropped."""
        if status != "ok":
            return "info"
        end = row.fields.get("end")
        if type(end) not in NUMBER:
            if "end" in row.fields and (
                outcome not in (None, "") or (row.is_read and answer not in (None, ""))
            ):
                raise row.error(
                    f"the operation was answered, but its end is empty or not a number, {EXPECTED}"
                )
            return "info"
        if row.is_read and answer not in ZERO_VALUES:
            self._unended += [row] if end < row.fields["start"] else []
            return "ok"
        self._never.append(row)
        return "info"

    def _is_outcome(self, result: Any) -> bool:
        return isinstance(result, str) and first_word(result) in OF_TYPES and result not in self._written

    def _tells_outcome(self, row: Row) -> bool:
        """Return whether a row's result is a status rather than a return value."""
        result = row.fields.get("result")
        if not isinstance(result, str) or first_word(result) not in OF_TYPES:
            return False
        if not row.is_read:
            return bool(result != row.fields.get("value"))
        if row.fields.get("value") not in (None, ""):  # what it read is in that column
            return not self._has_values
        is_success = OF_TYPES[first_word(result)] in ("ok", "invoke")
        return self._is_outcome(result) and not (is_success and self._has_values)


def _words(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        for each in value:
            yield from _words(each)


def _is_sentinel(end: float) -> bool:
    if end == inf:
        return True
    number = int(end)
    return re.fullmatch("9+|10+", str(number)) is not None or 1 in (
        number.bit_count(),
        (number + 1).bit_count(),
    )

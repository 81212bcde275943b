"""Tells the user about results in a log that were recognised, but that the model doesn't get to check.

It compares each record with the completion that was made of it, so it notices a result that any rule of the
translation has dropped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..builder import show
from ..conventions import is_acknowledgement
from ..errors import Caveat
from . import vocabulary
from .records import is_empty, token, word_of
from .replaced import ANSWERS_OF

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..readers.rows import Row
    from .reading import Reading
    from .records import Table


class UncheckedAnswers:
    """Collects remarks on results that the model doesn't check, one for each kind of operation and field."""

    def __init__(self, table: Table, reading: Reading) -> None:
        self._table = table
        self._reading = reading
        self._remarks: dict[tuple[str, str], str] = {}

    def note(
        self, row: Row, fields: Mapping[str, Sequence[str]], meaning: str, completion: Mapping[str, Any]
    ) -> None:
        """Add a remark if a log's row has a result that is missing from the `completion` made of it.

        `fields` maps each role, such as "result", to the fields that have it in this kind of operation.
        """
        record = self._table.records[row.number]
        name = vocabulary.with_article(row.function or "operation")
        is_used = row.is_read or ANSWERS_OF in completion or completion.get("applied") is False
        if meaning == "absent" and not is_used:
            said = f"that {name} found no value, as at line {record.line}, was not checked"
            self._remarks.setdefault((row.function, ""), said)
        for path in self._dropped(row, fields, completion):
            example = f"{show(record.fields[path])} at line {record.line}"
            said = f"the field {self._table.short_name(path)} of {name}, such as {example}, was not checked"
            self._remarks.setdefault((row.function, path), said)

    def _dropped(
        self, row: Row, fields: Mapping[str, Sequence[str]], completion: Mapping[str, Any]
    ) -> Iterator[str]:
        """Yield the result fields of a row whose values the model doesn't get.

        A value that only tells the outcome, or repeats the request, doesn't count.
        """
        paths = [*fields["previous"], *fields["total"], *fields["result"]]
        is_passed_on = completion.get("value") is not None and not fields["version"]
        if is_passed_on and len(paths) == 1:
            return
        given = self._table.records[row.number].fields
        # The first field with a value is the one from which the row has its result.
        filled = [path for path in paths if given.get(path) is not None]
        taken = filled[:1] if is_passed_on or (row.is_read and fields["version"]) else []
        known = [given.get(path) for path in (*taken, *fields["argument"])]
        for path in filled:
            value = given[path]
            is_outcome = is_acknowledgement(value) or self._reading.meaning(
                path, word_of(value), row.function
            )
            if not is_empty(value) and not is_outcome and token(value) not in map(token, known):
                yield path

    def remarks(self) -> list[str]:
        return [Caveat(remark) for remark in self._remarks.values()]

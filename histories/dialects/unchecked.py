"""Tells the user about results in a log that were recognised, but that the model doesn't get to check.

It compares each row with the completion that was made of it, so it notices a result that any rule of the
translation has dropped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..builder import show
from ..coded import combined, is_given
from ..conventions import is_acknowledgement
from ..errors import Caveat
from . import vocabulary
from .records import is_empty, token, word_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..coded import Coded
    from .reading import Reading
    from .records import Table
    from .rows import Rows


class UncheckedAnswers:
    """Collects remarks on results that the model doesn't check, one for each kind of operation and field."""

    def __init__(self, table: Table, reading: Reading) -> None:
        self._table = table
        self._reading = reading
        self._remarks: list[tuple[int, tuple[str, str], str]] = []
        """Each with its position, and its function and field."""

    def note(
        self,
        rows: Rows,
        positions: Sequence[int],
        fields: Mapping[str, Sequence[str]],
        values: Coded[Any],
        *,
        is_missed: bool,
    ) -> None:
        """Add a remark if rows of one function have a result that is not among their completions' `values`.

        `fields` maps each role, such as "result", to the fields that have it in this kind of operation.
        `is_missed` says that they found no value, and that the completions don't tell.
        """
        function = rows.function[0]
        name = vocabulary.with_article(function or "operation")
        if is_missed and vocabulary.kind_of(function) != "read":
            said = f"that {name} found no value, as at line {rows.line(0)}, was not checked"
            self._remarks.append((positions[0], (function, ""), said))
        dropped = self._dropped(rows, fields, values)
        for place, paths in zip(dropped.firsts(), dropped.distinct(), strict=True):
            for path in paths:
                example = f"{show(self._table.column(path)[rows.numbers[place]])} at line {rows.line(place)}"
                said = (
                    f"the field {self._table.short_name(path)} of {name}, such as {example}, was not checked"
                )
                self._remarks.append((positions[place], (function, path), said))

    def _dropped(
        self, rows: Rows, fields: Mapping[str, Sequence[str]], values: Coded[Any]
    ) -> Coded[tuple[str, ...]]:
        """Return for each row the result fields whose values the model doesn't get.

        A value that only tells the outcome, or repeats the request, doesn't count.
        """
        function = rows.function[0]
        paths = [*fields["previous"], *fields["total"], *fields["result"]]
        if not paths or (len(paths) == 1 and values is rows.result and not fields["version"]):
            return rows.same(())
        takes_first = vocabulary.kind_of(function) == "read" and bool(fields["version"])

        def dropped(has_value: bool, *cells: Any) -> tuple[str, ...]:  # noqa: FBT001 - a cell
            # The first field with a value is the one from which the row has its result.
            filled = [(path, cell) for path, cell in zip(paths, cells, strict=False) if cell is not None]
            taken = filled[:1] if takes_first or (has_value and not fields["version"]) else []
            known = [*(cell for _, cell in taken), *cells[len(paths) :]]
            return tuple(
                path
                for path, cell in filled[len(taken) :]
                if not (is_empty(cell) or is_acknowledgement(cell) or token(cell) in map(token, known))
                if not self._reading.meaning(path, word_of(cell), function)
            )

        cells = map(rows.field, (*paths, *fields["argument"]))
        return combined(dropped, values.classify(is_given), *cells).unified()

    def remarks(self) -> list[str]:
        first: dict[tuple[str, str], str] = {}
        for _, subject, remark in sorted(self._remarks, key=lambda each: each[0]):
            first.setdefault(subject, remark)
        return [Caveat(remark) for remark in first.values()]

"""Tells the rows of a table from its other lines.

Titles above the header, comments, repeated headers and rows of totals are skipped, and counted. Empty rows
and rulers are skipped silently. A line that may be an operation is never skipped: it is a row, or an error.
"""

from __future__ import annotations

import csv
import re
from collections import Counter
from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from ..errors import HistoryError
from .aligned import Aligned
from .cells import NUMBER

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .source import Source

RULER = re.compile(r"[-+:=| ]*|```\w*")
"""A horizontal rule, or a Markdown fence."""
ROW_COUNT = re.compile(r"\(?\d+ rows?\b")
"""What a database prints below a table."""
COMMENT = re.compile(r"#|//|-- ")
NUMBERED = re.compile(r"#[0-9]+")
"""A client's name, although it begins like a comment."""
CLOCK = re.compile(r"[0-9]:[0-9][0-9]")
TOTAL = re.compile(r"(?i)(?:grand |sub-?)?(?:total|sum)s?:?")
BEGINS_TOTAL = frozenset("tTsSgG")


class Header(NamedTuple):
    """The header of a table: its 1-based line number, its separator, and its text if it is aligned."""

    line: int
    separator: str
    aligned: str = ""

    def separated(self, lines: list[str]) -> list[str]:
        """Return lines with the separator between their cells."""
        return list(map(Aligned(self.aligned).with_tabs, lines)) if self.aligned else lines


class Rows:
    """The rows below the header, each as its line, its cells, and which of those are quoted, if any is."""

    def __init__(self, source: Source, header: Header) -> None:
        self._source = source
        self._header = header
        self._with_quotes: dict[int, str] = {}
        self._above: dict[int, list[str]] = {}
        self._has_rows = False
        self._ends_with_separator = False
        self.names: list[str] = []
        self.skipped = 0

    def __iter__(self) -> Iterator[tuple[int, list[str], list[bool] | None]]:
        separator = self._header.separator
        rows = csv.reader(chain.from_iterable(self._blocks()), delimiter=separator, strict=True)
        with_quotes = self._with_quotes
        line = 0
        try:
            for row in rows:
                first = line + 1
                line = rows.line_num
                if not (self._is_usual(row) or self._is_row(row, first)):
                    continue
                if first in with_quotes:  # a line without quotes in the middle of a row is inside a cell
                    text = "".join(with_quotes.pop(number, "") for number in range(first, line + 1))
                    yield first, row, _quoted(text, separator)
                else:
                    yield first, row, None
        except csv.Error as error:
            raise HistoryError(self._source.name, line + 1, f"not a row of a table: {error}") from error

    def _is_usual(self, row: list[str]) -> bool:
        """Return whether some cells are a row at first sight."""
        if not self._has_rows or len(row) != len(self.names) or (self._ends_with_separator and row[-1]):
            return False
        cell = row[0]
        if not cell[:1].isalnum() or (cell[0] in BEGINS_TOTAL and TOTAL.match(cell)):
            return False
        return cell.rstrip() not in self.names

    def _is_row(self, row: list[str], line: int) -> bool:
        """Return whether some cells are a row. Those of the header are kept as the names."""
        cells = [each.strip() for each in row]
        if all(map(RULER.fullmatch, cells)):
            return False
        if line < self._header.line:
            self._above[line] = cells
            return False
        if not self.names:
            self._take_header(cells, line)
            return False
        if len(cells) == 1 and ROW_COUNT.match(cells[0]):
            return False
        if self._is_no_operation(cells, line):
            self.skipped += 1
            return False
        if not self._has_rows:
            self._match_last_separator(cells)
            self._has_rows = True
        if len(cells) != len(self.names) or (self._ends_with_separator and cells[-1]):
            raise HistoryError(self._source.name, line, self._misfit(cells))
        return True

    def _take_header(self, cells: list[str], line: int) -> None:
        if doubled := [name for name, count in Counter(cells).items() if name and count > 1]:
            two = f"two columns are called {doubled[0]}; rename or remove one"
            raise HistoryError(self._source.name, line, two)
        self.names = cells
        for number, title in self._above.items():
            if self._may_be_operation(title):
                above = f"this looks like a row, but the header is in line {line}; move the header to the top"
                raise HistoryError(self._source.name, number, above)
        self.skipped += len(self._above)

    def _may_be_operation(self, cells: list[str]) -> bool:
        """Return whether some cells are about as many as a row's, are mostly filled, and hold a time."""
        is_filled = len(cells) >= len(self.names) - 1 and 2 * sum(map(bool, cells)) > len(self.names)
        return is_filled and any(NUMBER.fullmatch(cell) or CLOCK.search(cell) for cell in cells)

    def _is_no_operation(self, cells: list[str], line: int) -> bool:
        """Return whether some cells are a comment, a row of totals, or the header once more."""
        label, *others = filled = [*filter(None, cells)]
        named = [*filter(None, self.names)]
        if sorted(filled) == sorted(named):
            if filled != named:
                other = f"this header has its columns in another order than line {self._header.line}"
                raise HistoryError(self._source.name, line, f"{other}; give both tables the same order")
            return True
        if TOTAL.fullmatch(label):
            return len(filled) < len(named) and all(map(NUMBER.fullmatch, others))
        if COMMENT.match(cells[0]):
            if not self._may_be_operation(cells):
                return True
            if not NUMBERED.fullmatch(cells[0]):
                both = "this is a comment, but looks like a row; remove its mark if it happened"
                raise HistoryError(self._source.name, line, f"{both}, or else delete the line")
        return self._header.separator == "|" and len(cells) == 1

    def _match_last_separator(self, first_row: list[str]) -> None:
        """Allow for a separator at the end of each row but not of the header, or the other way round."""
        if len(first_row) == len(self.names) + 1 and not first_row[-1]:
            self.names.append("")
            self._ends_with_separator = True
        elif len(first_row) == len(self.names) - 1 and not self.names[-1]:
            self.names.pop()

    def _misfit(self, cells: list[str]) -> str:
        if self._ends_with_separator:
            return f"expected {len(self.names) - 1} cells and a last separator, as the first row has"
        misfit = f"there are {len(cells)} cells, expected {len(self.names)} as in line {self._header.line}"
        return misfit + "; spaces don't show where its cells end, so use commas" * bool(self._header.aligned)

    def _blocks(self) -> Iterator[list[str]]:
        """Yield the lines of each block, and keep those with quotes, which the csv module discards."""
        for block in self._source.blocks():
            try:
                text = block.text.decode()
            except UnicodeDecodeError as error:
                number = block.first + block.text.count(b"\n", 0, error.start)
                raise HistoryError(self._source.name, number, "not UTF-8") from error
            lines = [f"{line}\n" for line in self._header.separated(text.removesuffix("\n").split("\n"))]
            if '"' in text:
                self._with_quotes.update(each for each in enumerate(lines, block.first) if '"' in each[1])
            yield lines


def _quoted(text: str, separator: str) -> list[bool]:
    """Return for each cell of a row whether it is quoted."""
    cells = re.findall(rf'[{separator}]("(?:[^"]++|"")*+"|[^{separator}]*)', separator + text)
    return [each.startswith('"') for each in cells]

"""Tells the rows of a table from its other lines.

Empty rows and rulers hold nothing. Titles above the header, comments, repeated headers and rows of totals go
to `left_out.py`. If such a line has a cell for each column, it is unclear, unless those cells show that it is
no operation: most are empty, or they lack a function or a time. A line with too few or too many cells is
unclear too, unless it is a mere sentence. Any other line is a row.
"""

from __future__ import annotations

import csv
import re
from collections import Counter
from itertools import chain, compress
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from ..dialects.vocabulary import CLIENT, END, EVENT, FUNCTION, START, TIME, function_in, is_status
from ..errors import HistoryError, TornHistoryError
from .aligned import Aligned
from .cells import NULLS, NUMBER
from .left_out import MARKED_AS_COMMENT

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ..dialects.vocabulary import Hint
    from .source import Block, Source

    Row = tuple[int, list[str], list[bool] | None]

RULER = re.compile(r"[-+:=| ]*|```\w*")
"""A horizontal rule, or a Markdown fence."""
ROW_COUNT = re.compile(r"\(?\d+ rows?\b")
"""What a database prints below a table."""
COMMENT = re.compile(r"(?:#|;|//|--(?: |$)|/\*|<!--)+ *")
NUMBERED = re.compile(r"#[0-9]+")
"""A name, although it begins like a comment, unless other rows begin with a bare number."""
CLOCK = re.compile(r"[0-9]:[0-9][0-9]")
TOTAL = re.compile(r"(?i)(?:grand |sub-?)?(?:total|sum)s?:?")
UNUSUAL = re.compile(r"(?i)\n(?:[\W_]|(?:grand |sub-?)?(?:total|sum))")
"""The beginning of a line that may be a comment or a row of totals."""
MARKED_AS_TOTAL = "is labelled like a row of totals, but may be an operation"


class Header(NamedTuple):
    """The header of a table: its 1-based line number, its separator, and its text if it is aligned."""

    line: int
    separator: str
    aligned: str = ""

    def separated(self, lines: list[str]) -> list[str]:
        """Return lines with the separator between their cells."""
        return list(map(Aligned(self.aligned).with_tabs, lines)) if self.aligned else lines


class Batch(NamedTuple):
    """Some rows: the line of each, its cells, and which of those are quoted. `quotes` is empty if none is."""

    lines: Sequence[int]
    rows: Sequence[list[str]]
    quotes: Sequence[list[bool] | None]


class Rows:
    """The rows below the header."""

    def __init__(self, source: Source, header: Header) -> None:
        self._source = source
        self._header = header
        self._with_quotes: dict[int, str] = {}
        self._above: dict[int, list[str]] = {}
        self._left_out = source.left_out
        self._has_rows = False
        self._ends_with_separator = False
        self.names: list[str] = []
        self._names_as_cells = UNUSUAL
        self._last_line = 0
        first_cell = rf"(?m)^ *[0-9]+[ {header.separator}]"
        self._has_bare_numbers = re.search(first_cell.encode(), source.head) is not None

    def __iter__(self) -> Iterator[Batch]:
        """Yield the rows of each block."""
        blocks = self._source.blocks()
        for block in blocks:
            lines = self._lines(block)
            if not self._with_quotes:  # then each line is a row
                yield from self._unquoted(block.first, self._parsed(lines))
                continue
            taken: list[Row] = []
            try:
                taken.extend(self._quoted_rows(block.first, lines, blocks))
            finally:  # the caller may tolerate a torn last line
                if taken:
                    yield Batch(*zip(*taken, strict=True))

    def _parsed(self, lines: Iterable[str]) -> Any:
        return csv.reader(lines, delimiter=self._header.separator, strict=True)

    def _unquoted(self, first: int, reader: Any) -> Iterator[Batch]:
        """Yield the rows among lines without quotes. Only the unusual ones are looked at one by one."""
        try:
            rows: list[list[str]] = list(reader)
        except csv.Error as error:
            raise self._malformed(error, first + reader.line_num - 1) from error
        numbers: Sequence[int] = range(first, first + len(rows))
        begin = 0
        while begin < len(rows) and not self._has_rows:
            begin += not self._is_row(rows[begin], numbers[begin], is_quoted=False)
        rows, numbers = rows[begin:], numbers[begin:]
        are_alike = set(map(len, rows)) == {len(self.names)} and not self._ends_with_separator
        if not (are_alike and self._begin_usually(set(map(itemgetter(0), rows)))):
            are_rows = [
                self._is_usual(row) or self._is_row(row, line, is_quoted=False)
                for row, line in zip(rows, numbers, strict=True)
            ]
            rows, numbers = list(compress(rows, are_rows)), list(compress(numbers, are_rows))
        if rows:
            yield Batch(numbers, rows, ())

    def _quoted_rows(self, first: int, lines: list[str], more: Iterator[Block]) -> Iterator[Row]:
        """Yield the rows of a block's lines, and of further blocks for as long as a row goes on in them."""
        reader = self._parsed(chain(lines, chain.from_iterable(map(self._lines, more))))
        with_quotes = self._with_quotes
        last = before = first - 1
        try:
            for row in reader:
                first, last = last + 1, before + reader.line_num
                quoted = None
                if first in with_quotes:  # a line without quotes in the middle of a row is inside a cell
                    text = "".join(with_quotes.pop(number, "") for number in range(first, last + 1))
                    quoted = _quoted(text, self._header.separator)
                if self._is_usual(row) or self._is_row(row, first, is_quoted=bool(quoted and quoted[0])):
                    yield first, row, quoted
                if last == self._last_line:
                    return
        except csv.Error as error:
            is_torn = "end of data" in str(error) and before + reader.line_num == last + 1
            raise self._malformed(error, last + 1, is_torn=is_torn) from error

    def _malformed(self, error: csv.Error, line: int, *, is_torn: bool = False) -> HistoryError:
        kind = TornHistoryError if is_torn else HistoryError
        return kind(self._source.name, line, f"not a row of a table: {error}")

    def _begin_usually(self, first_cells: Collection[str]) -> bool:
        """Return whether rows with these first cells are neither comments nor totals nor headers."""
        joined = "\n".join(["", *first_cells, ""])
        return not UNUSUAL.search(joined) and self._names_as_cells.search(joined) is None

    def _is_usual(self, row: list[str]) -> bool:
        """Return whether some cells are a row at first sight."""
        if not self._has_rows or len(row) != len(self.names) or (self._ends_with_separator and row[-1]):
            return False
        return self._begin_usually(row[:1])

    def _is_row(self, row: list[str], line: int, *, is_quoted: bool) -> bool:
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
        if self._is_left_out(cells, line, is_quoted=is_quoted):
            return False
        if not self._has_rows:
            self._match_last_separator(cells)
        if len(cells) != len(self.names) or (self._ends_with_separator and cells[-1]):
            doubt = "" if self._is_sentence(cells) else f"is no row: {self._misfit(cells)}"
            self._left_out.add(self._source.name, line, self._header.separator.join(row), doubt)
            return False
        self._has_rows = True
        return True

    def _is_sentence(self, cells: list[str]) -> bool:
        """Return whether a line is a message between the rows: words without a separator or a function."""
        words = re.findall(r"[^\W\d]{2,}", cells[0])
        is_plain = len(cells) == 1 and not re.search(r'["\n\t;|]|,\S', cells[0])
        return is_plain and " " in cells[0] and len(words) > 1 and not any(map(self._names_function, words))

    def _names_function(self, word: str) -> bool:
        return function_in(word) is not None or word in self._left_out.given

    def _is_left_out(self, cells: list[str], line: int, *, is_quoted: bool) -> bool:
        """Return whether a line below the header is not read as a row."""
        if len(cells) == 1 and ROW_COUNT.match(cells[0]):
            return True
        if self._is_header(cells, line):
            self._left_out.add(self._source.name, line, "the header")
            return True
        doubt = self._mark_of(cells, is_quoted=is_quoted)
        if doubt and self._fits(cells) and self._may_be_operation(cells):
            return not self._left_out.admits(self._source.name, line, doubt)
        if doubt or (self._header.separator == "|" and len(cells) == 1):
            self._leave_out(cells, line, doubt)
            return True
        return False

    def _take_header(self, cells: list[str], line: int) -> None:
        if doubled := [name for name, count in Counter(cells).items() if name and count > 1]:
            two = f"two columns are called {doubled[0]}; rename or remove one"
            raise HistoryError(self._source.name, line, two)
        self.names = cells
        self._names_as_cells = re.compile(rf"\n(?:{'|'.join(map(re.escape, cells))})\s*\n")
        self._left_out.know_names(filter(None, cells))
        for number, title in self._above.items():
            self._leave_out(title, number, f"looks like a row, but stands above the header in line {line}")

    def _is_header(self, cells: list[str], line: int) -> bool:
        """Return whether some cells repeat the header, perhaps as a comment."""
        filled, named = ([*filter(None, _unmarked(each))] for each in (cells, self.names))
        if sorted(filled) == sorted(named) and filled != named:
            other = f"this header has its columns in another order than line {self._header.line}"
            raise HistoryError(self._source.name, line, f"{other}; give both tables the same order")
        return filled == named

    def _mark_of(self, cells: list[str], *, is_quoted: bool) -> str:
        """Return what some cells are marked as, if they are a comment or a row of totals."""
        label, *others = filter(None, cells)
        if label in self._left_out.given and self._fits(cells):
            return ""
        if TOTAL.fullmatch(label) and all(map(NUMBER.fullmatch, others)):
            return MARKED_AS_TOTAL
        if NUMBERED.fullmatch(cells[0]) and not self._has_bare_numbers:
            return ""
        is_literal = is_quoted and self._fits(cells) and self._may_be_operation(cells)
        return MARKED_AS_COMMENT if COMMENT.match(cells[0]) and not is_literal else ""

    def _fits(self, cells: list[str]) -> bool:
        """Return whether there is a cell for each column. The first row may differ by a last separator."""
        if self._has_rows or len(cells) == len(self.names):
            return len(cells) == len(self.names)
        return abs(len(cells) - len(self.names)) == 1 and not max(cells, self.names, key=len)[-1]

    def _may_be_operation(self, cells: list[str]) -> bool:
        """Return whether some cells that stand below their names have what each operation needs."""

        def below(*hints: Hint) -> list[str]:
            named = zip(self.names, cells, strict=False)
            return [cell for name, cell in named if any(hint.exactly(name) for hint in hints)]

        functions, clients = below(FUNCTION, EVENT), below(CLIENT)
        times = [cell for cell in below(START, END, TIME) if cell not in NULLS]
        is_label = all(TOTAL.fullmatch(cell) for cell in functions if cell) and not any(clients)
        names_function = any(map(self._names_function, cells))
        lacks_function = bool(functions) and (not any(functions) or (bool(clients) and is_label))
        needs_time = bool(times) or all(map(below, (START, END)))
        lacks_time = needs_time and not re.search("[0-9]", "".join(times))
        is_filled = names_function or 2 * sum(map(bool, cells)) > len(cells) or any(map(is_status, functions))
        return is_filled and any(cells[1:]) and (names_function or not lacks_function) and not lacks_time

    def _leave_out(self, cells: list[str], line: int, doubt: str) -> None:
        """Note a line that is not read as a row. The `doubt` holds only if it has most of what a row has."""
        text = self._header.separator.join(cells)
        bare = _unmarked(cells)
        bare = bare[1:] if self._header.aligned and not bare[0] else bare
        if "\n" in text:
            doubt = "opens a quotation that takes in the lines after it"
        elif len(bare) == len(self.names):
            doubt = doubt if self._may_be_operation(bare) else ""
        else:
            is_filled = len(bare) >= len(self.names) - 1 and 2 * sum(map(bool, bare)) > len(self.names)
            has_time = any(NUMBER.fullmatch(cell) or CLOCK.search(cell) for cell in bare)
            # Any sentence has many cells in an aligned table, so it takes both signs there.
            signs = has_time + any(map(function_in, bare))
            doubt = doubt if is_filled and signs > bool(self._header.aligned) else ""
        self._left_out.add(self._source.name, line, text, doubt)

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

    def _lines(self, block: Block) -> list[str]:
        """Return the lines of a block, and keep those with quotes, which the csv module discards."""
        text = block.text.decode()
        lines = self._header.separated(text.removesuffix("\n").split("\n"))
        self._last_line = block.first + len(lines) - 1
        if '"' in text or self._with_quotes:  # a cell may go on in the next line
            lines = [f"{line}\n" for line in lines]
            self._with_quotes.update(each for each in enumerate(lines, block.first) if '"' in each[1])
        return lines


def _unmarked(cells: list[str]) -> list[str]:
    mark = COMMENT.match(cells[0])
    return [cells[0][mark.end() :], *cells[1:]] if mark else cells


def _quoted(text: str, separator: str) -> list[bool]:
    """Return for each cell of a row whether it is quoted."""
    cells = re.findall(rf'[{separator}]("(?:[^"]++|"")*+"|[^{separator}]*)', separator + text)
    return [each.startswith('"') for each in cells]

"""Decides, for all formats, whether a line that a reader has not used may be left out.

Nothing is left out unless it can't be part of an operation. A line is *unclear* if

- its reader could take it for an operation, but it is marked as a comment or as a total;
- it names one of the log's own fields, as in `key=x`, `"key": "x"` or `:key "x"`;
- it is the beginning or the end of a line with an operation, apart from its digits; or
- it has null bytes, which a crash leaves in the place of what was written.

An unclear line is a question, which `--unclear-lines` answers. Any other is skipped, and a remark gives its
number. All is decided after the last line of the last file, when the log's fields are known. So it doesn't
matter where a line stands, or how the log was cut into files.
"""

from __future__ import annotations

import re
from array import array
from collections import defaultdict
from functools import partial
from itertools import chain, groupby, islice
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.decoding import as_text

from ..errors import Caveat, HistoryError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from .names import Unclear

NAMED = r"""(?<![\w.-])([\w.-]++)(?:=|\\?["'] *+:)|(?<![\w:]):([\w.-]++)[ \t]"""
COMMENT = r"#|;|//|--\s|/\*|<!--"
TAG = r"#[\w-]++[./][\w./-]++\s*+$"
MARKED = rf"^\s*+(?!{TAG})(?:{COMMENT})|\s(?:#_?|;;?|//)\s*+$|^[^{{}}]*+\}}"
"""Matches what stands before an entry, if that has a comment's mark or the end of another entry."""
SAMPLE_LINES, SAMPLE_BYTES = 200, 200
"""Of so many lines with an operation in each file, so much of the beginning and of the end is kept."""
MAX_LISTED = 8
"""A message gives so many numbers of lines, or ranges of them."""
SKIP_OPTION = "--unclear-lines skip"
MARKED_AS_COMMENT = "is marked like a comment, but may be an operation"
TORN = "looks like a piece of an operation"


class _Kind(NamedTuple):
    """What some unused lines have in common."""

    file: str
    shape: str
    depth: int
    """How many braces are open at the line's lowest point, among the unused lines that stand together."""
    doubt: str
    is_readable: bool
    is_quiet: bool


class LeftOut:
    """The lines of a history's files that were not used. `answer` is the user's `--unclear-lines`."""

    def __init__(self, answer: Unclear | None = None, *, has_several_files: bool = False) -> None:
        self.answer = answer
        self._has_several_files = has_several_files
        self._names: set[str] = set()
        self._beginnings: set[str] = set()
        self._ends: set[str] = set()
        self._sampled: dict[str, int] = defaultdict(int)
        self._lines: dict[_Kind, array[int]] = defaultdict(partial(array, "q"))
        self._next = ("", 0)
        self._open = 0

    @property
    def has_lines(self) -> bool:
        return bool(self._lines)

    def know_names(self, names: Iterable[object]) -> None:
        """Note some of the log's own fields."""
        self._names.update(map(str, names))

    def know_lines(self, file: str, lines: Iterable[bytes]) -> None:
        """Note what the lines with operations look like."""
        for line in islice(lines, SAMPLE_LINES - self._sampled[file]):
            self._sampled[file] += 1
            self._beginnings.add(_shape(as_text(line[:SAMPLE_BYTES])))
            self._ends.add(_shape(as_text(line[-SAMPLE_BYTES:])))

    def add(self, file: str, number: int, text: str, doubt: str = "", *, is_quiet: bool = False) -> None:
        """Note a line that can't be read as an operation. `doubt` says why it may still be a part of one.

        If it `is_quiet`, its format has a place for it, so it gets no remark unless it is unclear.
        """
        if shape := _shape(text):
            before = self._open if self._next == (file, number) else 0
            self._open = before + shape.count("{") - shape.count("}")
            self._next = (file, number + 1)
            depth = -1 if self._open < 0 else min(before, 1)
            self._open = max(self._open, 0)
            self._lines[_Kind(file, shape, depth, doubt, is_readable=False, is_quiet=is_quiet)].append(number)

    def admits(self, file: str, number: int, doubt: str, names: Iterable[str] = ()) -> bool:
        """Return whether to read a line that could be read, but may be no operation.

        If the `names` of its fields are given, it is unclear only if the log's operations have one of them.
        """
        if self.answer != "read":
            shape = _shape(" ".join(f"{name}=" for name in names))
            self._lines[_Kind(file, shape, 0, doubt, is_readable=True, is_quiet=False)].append(number)
        return self.answer == "read"

    def remarks(self) -> list[str]:
        """Return the remarks on all that was skipped, or raise `HistoryError` to ask about unclear lines."""
        if not self._lines:
            return []
        own = _OwnLines(
            {_shape(name) for name in self._names},
            "".join(f"\n{each}" for each in self._beginnings),
            "".join(f"{each}\n" for each in self._ends),
        )
        doubts = {kind: doubt for kind in self._lines if (doubt := own.doubt_about(kind))}
        if doubts and self.answer != "skip":
            raise self._question(doubts)
        others = [kind for kind in self._lines if kind not in doubts and not kind.is_quiet]
        remarks = []
        for kinds, why in ((others, "which are no operations"), ([*doubts], f"as {SKIP_OPTION} says")):
            for file, of_file in groupby(kinds, lambda kind: kind.file):
                numbers = self._numbers(of_file)
                whose = f"the lines of {file}" if self._has_several_files else "the file's lines"
                remarks.append(f"skipped {len(numbers):,} of {whose}, {why}: {listed_lines(numbers)}")
        return list(map(Caveat, remarks))

    def _numbers(self, kinds: Iterable[_Kind]) -> list[int]:
        return sorted(set(chain.from_iterable(map(self._lines.__getitem__, kinds))))

    def _question(self, doubts: dict[_Kind, str]) -> HistoryError:
        first = next(iter(doubts))
        numbers = self._numbers(kind for kind in doubts if kind.file == first.file)
        is_readable = all(kind.is_readable for kind in doubts)
        asked = question(doubts[first], numbers, is_readable=is_readable)
        elsewhere = {kind.file for kind in doubts} - {first.file}
        more = f". That also applies to {', '.join(sorted(elsewhere)[:MAX_LISTED])}" if elsewhere else ""
        return HistoryError(first.file, self._lines[first][0], asked + more)


class _OwnLines(NamedTuple):
    """What is known of the lines with operations. Beginnings and ends are joined, to be searched at once."""

    names: set[str]
    beginnings: str
    ends: str

    def doubt_about(self, line: _Kind) -> str:
        """Return why an unused line may be part of an operation, or "" if it can't."""
        if line.is_readable and line.shape and self.names:
            return "" if self.names.isdisjoint(names_in(line.shape)) else line.doubt
        if line.doubt:
            return line.doubt
        if "\0" in line.shape:
            return "has null bytes, which may have replaced an operation"
        if not self.names.isdisjoint(names_in(line.shape)):
            is_comment = re.match(COMMENT, line.shape)
            return (
                MARKED_AS_COMMENT
                if is_comment
                else "names a field of the operations, but can't be read as one"
            )
        torn_name, sign, _ = line.shape.partition("=")
        is_end = (line.depth < 0 and "}\n" in self.ends) or (
            sign and "=" in self.ends and any(name.endswith(torn_name) for name in self.names)
        )
        is_piece = line.depth <= 0 and (
            f"\n{line.shape}" in self.beginnings or f"{line.shape}\n" in self.ends
        )
        return TORN if is_end or is_piece else ""


def question(doubt: str, numbers: Sequence[int], *, is_readable: bool = False) -> str:
    """Return the question about the unclear lines of a file. `doubt` is that about the first of them."""
    they, are, them = ("they", "are", "them") if numbers[1:] else ("it", "is", "it")
    others = f" The unclear lines are {listed_lines(numbers)}." if numbers[1:] else ""
    cure = "use --unclear-lines read" if is_readable else f"repair {them}"
    return (
        f"this line {doubt}.{others} If {they} {are} part of the history, {cure}. If not, use {SKIP_OPTION}"
    )


def listed_lines(numbers: Sequence[int]) -> str:
    """Return sorted numbers of lines as in "1, 5-8 and 20"."""
    ranges = []
    shown = 0
    for _, places in islice(groupby(range(len(numbers)), lambda at: numbers[at] - at), MAX_LISTED):
        run = [numbers[at] for at in places]
        ranges.append(f"{run[0]}-{run[-1]}" if run[1:] else str(run[0]))
        shown += len(run)
    *first, last = [*ranges, f"{len(numbers) - shown:,} more"] if shown < len(numbers) else ranges
    return f"{', '.join(first)} and {last}" if first else last


def names_in(text: str) -> list[str]:
    """Return the words that a text uses as the names of fields."""
    return [name or keyword for name, keyword in re.findall(NAMED, text)]


def _shape(text: str) -> str:
    """Return a text with 0 for each number. A log's lines have few shapes."""
    return re.sub(r"[0-9]+", "0", text.strip())

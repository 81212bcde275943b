"""Columns of dates. A date hardly ever repeats, but its second does.

So their texts are stored end to end, in a third of the memory, and are parsed without their fractions.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Sequence
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.kernels.runtime import kernel, part

from ..coded import Coded
from ..columns import Buffer, Column, Text, filled

if TYPE_CHECKING:
    from collections.abc import Iterator

_CLOCK = re.compile(r"[0-9]:[0-9][0-9]:[0-9][0-9]")
MAX_DATE_CHARS = 64
NEWLINE, COLON, POINT, COMMA, PLUS, ZERO = b"\n:.,+0"
_SECOND = 10**9
_PER_BATCH = 4000


def is_date(value: Any) -> bool:
    """Return whether a value looks like a date. That decides how its column is stored, and nothing else."""
    return type(value) is str and len(value) <= MAX_DATE_CHARS and _CLOCK.search(value) is not None


class Dates(Sequence[Any]):
    """A list for values most of which are short lines of ASCII."""

    def __init__(self) -> None:
        self.text = bytearray()
        """A line for each value. It is empty for one that is not such a text."""
        self._starts = array("q", [0])
        self._others: dict[int, Any] = {}

    def extend(self, values: Sequence[Any]) -> None:
        places = range(len(self), len(self) + len(values))
        try:
            joined = "\n".join([*values, ""])
        except TypeError:
            joined = ""
        if not (joined.isascii() and joined.count("\n") == len(values) and all(values)):
            texts = [each if type(each) is str and _is_line(each) else "" for each in values]
            self._others |= {
                at: each for at, each, text in zip(places, values, texts, strict=True) if not text
            }
            joined = "\n".join([*texts, ""])
        ends = filled(len(values), 0)
        _find_ends(lines := joined.encode(), len(self.text), ends)
        self.text += lines
        self._starts += ends

    @property
    def kinds(self) -> set[type]:
        return {*map(type, self._others.values()), *[str] * (len(self._others) < len(self))}

    def __len__(self) -> int:
        return len(self._starts) - 1

    def __getitem__(self, place: Any) -> Any:
        return self.text[self._starts[place] : self._starts[place + 1] - 1].decode() or self._others[place]

    def __iter__(self) -> Iterator[Any]:
        every = range(len(self))
        return chain.from_iterable(self._batch(every[at : at + _PER_BATCH]) for at in every[::_PER_BATCH])

    def _batch(self, places: range) -> list[Any]:
        texts = self.text[self._starts[places.start] : self._starts[places.stop]].decode().split("\n")[:-1]
        if all(texts):
            return texts
        return [text or self._others[place] for place, text in zip(places, texts, strict=True)]


@kernel
def _find_ends(text: Text, offset: int, ends: Column) -> None:
    line = 0
    for at in range(len(text)):
        if text[at] == NEWLINE:
            ends[line] = offset + at + 1
            line += 1


def _is_line(text: str) -> bool:
    return text.isascii() and "\n" not in text


class Parts(NamedTuple):
    """Some dates, each as its text without the fraction of its second, and that fraction."""

    seconds: Coded[str]
    nanoseconds: Column


def without_fractions(values: Sequence[Any]) -> Parts | None:
    """Take some dates apart, unless one is too odd for that.

    A text without a fraction stays whole, and any other value gives an empty text.
    """
    dates = values
    if not isinstance(dates, Dates):
        dates = Dates()
        dates.extend(values)
    text = dates.text
    seconds = bytearray(len(text))
    codes = filled(len(dates), 0)
    nanoseconds = filled(len(dates), 0)
    size = _take_apart(text, seconds, codes, nanoseconds)
    if size < 0:
        return None
    return Parts(Coded(codes, seconds[: size - 1].decode().split("\n"), is_compact=True), nanoseconds)


@kernel
def _take_apart(text: Text, seconds: Buffer, codes: Column, nanoseconds: Column) -> int:
    """Write the line of each second that differs from the one before; return their size, or -1."""
    at = 0
    previous = 0
    size = 0
    code = -1
    for line in range(len(codes)):
        end = size
        may_follow = True
        while text[at] != NEWLINE:
            if may_follow and end - size > 6 and _begins_fraction(text, at):
                at = _read_fraction(text, at + 1, nanoseconds, line)
                may_follow = False
                if text[at] in (POINT, COMMA):
                    return -1
            else:
                may_follow = may_follow and text[at] != PLUS  # an offset may have seconds too
                seconds[end] = text[at]
                end += 1
                at += 1
        seconds[end] = NEWLINE
        at += 1
        same = 0
        while size + same <= end and seconds[previous + same] == seconds[size + same]:
            same += 1
        if line == 0 or size + same <= end:
            code += 1
            previous = size
            size = end + 1
        codes[line] = code
    return size


@part
def _begins_fraction(text: Text, at: int) -> bool:
    """Return whether a place has the mark in `:59:58.1`."""
    is_mark = text[at] in (POINT, COMMA)
    is_clock = is_mark and text[at - 3] == COLON and text[at - 6] == COLON
    return is_clock and _is_digit(text[at - 1]) and _is_digit(text[at + 1])


@part
def _read_fraction(text: Text, at: int, nanoseconds: Column, line: int) -> int:
    worth = _SECOND
    while _is_digit(text[at]):
        worth //= 10
        nanoseconds[line] += worth * (text[at] - ZERO)
        at += 1
    return at


@part
def _is_digit(byte: int) -> bool:
    return ZERO <= byte <= ZERO + 9

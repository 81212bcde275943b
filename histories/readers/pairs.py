"""Parses lines of `name=value` pairs.

The lines of a log name much the same fields in the same order. So a block is matched against one pattern with
the names of the block before it, and is parsed line by line only if an entry doesn't fit that.
"""

from __future__ import annotations

import json
import re
from itertools import chain, compress
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from ..coded import Coded, combined
from ..dialects.opening import Fields
from ..dialects.vocabulary import means_something
from ..errors import HistoryError
from .cells import FLAGS, parsed
from .spellings import spelled

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .source import Block

VALUE = r""""(?:[^"\\\n]|\\.)*"|[\[{].*?[\]}](?=\s|$)|\S*"""
PAIR = re.compile(rf"([A-Za-z_][\w.-]*)=({VALUE})")
MAY_BE_JSON = re.compile(r'["\[{]|(?:-?[0-9][0-9.]*(?:[eE][+-]?[0-9]+)?|true|false|null|NaN|-?Infinity)$')
QUOTED = re.compile(r"'[^']*'")
MIN_PAIRS = 3
"""A line with fewer pairs is an entry only if their names mean something."""
MAX_NAMES = 60
"""A block with more different names gets no pattern."""


def names_operation(line: bytes) -> bool:
    return sum(means_something(name) for name, _ in PAIR.findall(line.decode(errors="replace"))) > 2


def texts_in(line: bytes, source: str, number: int) -> dict[str, Any] | None:
    """Return the text of each value in a line by its name, or None if the line is no entry."""
    pairs = PAIR.findall(line.decode(errors="replace"))
    if len(pairs) < MIN_PAIRS and sum(means_something(field) for field, _ in pairs) < 2:
        return None
    pairs = _without_commas(pairs) if b"," in line else pairs
    texts = dict(pairs)
    if len(texts) == len(pairs):
        return texts
    for field, text in pairs:
        if texts[field] != text and means_something(field):
            raise HistoryError(source, number, f"{field} appears twice, as {text} and as {texts[field]}")
    return texts


def with_values(texts: Fields) -> Fields:
    return Fields(texts.layouts, {name: parsed(cells, _cell) for name, cells in texts.columns.items()})


class UsualNames:
    """A pattern for lines with some of the names of these layouts, in their order, between spaces."""

    def __init__(self, layouts: Sequence[tuple[str, ...]]) -> None:
        self._names: list[str] = []
        if len(set(chain.from_iterable(layouts))) > MAX_NAMES:
            layouts = ()
        for layout in layouts:
            place = 0
            for name in layout:
                if name not in self._names:
                    self._names.insert(place, name)
                place = self._names.index(name) + 1
        # A group has the equals sign too, which tells an empty value from a missing one.
        pairs = (rf"(?:{re.escape(name)}(=(?>{VALUE}))(?<!,)(?:[ \t\r]++|$))?+" for name in self._names)
        self._pattern = re.compile(rf"(?m)^(?:(?:[^=\n]*[ \t])?+{''.join(pairs)}[^=\n]*+|.*)\n")

    def texts_in(self, block: Block, source: str) -> tuple[list[int], Fields] | None:
        """Return the lines of a block that are entries, and their texts; None if one doesn't fit."""
        if block.torn or len(self._names) < MIN_PAIRS:
            return None
        groups = zip(*self._pattern.findall(block.text.decode(errors="replace")), strict=True)
        columns = [Coded.by_keys(cells, cells) for cells in groups]
        having = (
            cells.classify(bool) if "" in cells.values else Coded.same(value=True, length=len(cells))
            for cells in columns
        )
        layouts = combined(lambda *has: tuple(compress(self._names, has)), *having)
        if others := layouts.where(lambda names: len(names) < MIN_PAIRS):
            lines = block.lines
            if any(texts_in(lines[place], source, block.first + place) for place in others):
                return None
        places = layouts.where(lambda names: len(names) >= MIN_PAIRS)
        named = set(chain.from_iterable(layouts.at(places).distinct()))
        texts = {
            name: _without_signs(cells.at(places) if others else cells)
            for name, cells in zip(self._names, columns, strict=True)
            if name in named
        }
        return list(map(block.first.__add__, places)), Fields(layouts.at(places), texts)


def _without_signs(cells: Coded[str]) -> Coded[Any]:
    if all(cells.distinct()):
        return cells.map(itemgetter(slice(1, None)))
    return cells.map(lambda text: text[1:] if text else None)


def _without_commas(pairs: list[tuple[str, str]]) -> list[tuple[str, str]]:
    """Strip what Java's `toString` puts around values, as in `Event{client='c1', op=READ, key=a}`."""
    if 2 * sum(text.endswith(",") for _, text in pairs) < len(pairs):
        return pairs
    *first, (field, last) = pairs
    is_closed = any(
        last.endswith(end) and last.count(end) > last.count(start) for start, end in ("{}", "()", "[]")
    )
    bare = [
        *((name, text.removesuffix(",")) for name, text in first),
        (field, last[:-1] if is_closed else last),
    ]
    return [(name, json.dumps(text[1:-1]) if QUOTED.fullmatch(text) else text) for name, text in bare]


def _cell(text: str | None) -> Any:
    return None if text is None else spelled(_value(text), text)


def _value(text: str) -> Any:
    if not MAY_BE_JSON.match(text):  # most values, and JSON fails slowly
        return None if text in ("", "<nil>") else FLAGS.get(text, text)
    try:
        return int(text) if text.isdecimal() and text[0] != "0" and text.isascii() else json.loads(text)
    except ValueError:
        return FLAGS.get(text, text)

"""Parses lines of `name=value` pairs.

    client=3 op=put value="order paid" cell=(3, 1) start=2024-01-31 23:59:58 error=connection reset

A value ends at a space, unless that is inside quotes, brackets or a date. A message or an error takes all the
words up to the next pair. After any other value, such *loose words* may be a part of it or the logger's own
text. Either guess could reverse a verdict, so they are a question, which `--unclear-words` answers.

The lines of a log name much the same fields in the same order. So a block is matched against one pattern with
the names of the block before it, and is parsed line by line only if an entry doesn't fit that. If its lines
are all alike and plain, they are merely split at their spaces.
"""

from __future__ import annotations

import json
import re
from itertools import chain, compress
from operator import itemgetter
from typing import TYPE_CHECKING, Any

from ..coded import Coded, combined
from ..dialects.opening import Fields
from ..dialects.vocabulary import ERROR, MESSAGE, function_in, is_no_error, means_something
from ..errors import MalformedEntryError
from .cells import FLAGS, NULLS, coded_texts, from_json, parsed
from .dates import is_date
from .left_out import COMMENT
from .moments import Moments
from .spellings import spelled

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Sequence

    from .left_out import LeftOut
    from .source import Block

# Groups repeat as `(?>(?:...)*)`, since Python before 3.11.5 matches `(?:...)*+` wrongly.
STRING = r'"(?>(?:[^"\\\n]++|\\.)*)"'
MAX_BRACKETS = 6
"""Spaces are seen to be inside so many levels of brackets. The bound keeps an unclosed bracket cheap."""


def _bracketed(levels: int) -> str:
    inner = f"|{_bracketed(levels - 1)}" if levels > 1 else ""
    return rf'[\[{{(](?>(?:[^\[\]{{}}()"\\\n]++|\\.|{STRING}{inner})*)[\]}})]'


VALUE = (
    r"""[^\s"'\[{(]*+(?=\s(?![0-9]))"""  # most values, for which the rest would say the same
    rf"|{STRING}(?=[,;)\]}}])"
    rf"|(?>(?:{STRING}|'[^'\n]*+'(?![^\s,;)\]}}])|[0-9]++[-/.][0-9]++[-/.][0-9]++ (?=[0-9][0-9]?:[0-9]))?)"
    rf"(?>(?:[^\s\[{{(]++|{_bracketed(MAX_BRACKETS)}|\S)*)"
)
PAIR = re.compile(rf"(?<![\w.-])-*+([^\W\d][\w.-]*+)=({VALUE})")
SEPARATOR = re.compile(r"(?>(?:[\s|,;()\[\]{}@]|[-=]>|\s-\s)*)")
MAY_BE_JSON = re.compile(r'["\[{]|(?:-?[0-9][0-9.]*+(?:[eE][+-]?[0-9]+)?|true|false|null)$')
INTEGER = re.compile(r"[1-9][0-9]{0,98}")
SPECIAL = {
    **dict.fromkeys(NULLS),
    "Infinity": float("inf"),
    "-Infinity": -float("inf"),
    **FLAGS,
}
QUOTED = re.compile(r"'[^']*'")
BRACKETS = {"{": "}", "(": ")", "[": "]"}
NOT_PLAIN = "\"'[{(,\t\r\v\f\x1c\x1d\x1e\x1f"
"""With these, a value may not end at the next space."""
MIN_PAIRS = 3
"""A line with fewer pairs is an entry only if their names mean something, or one of them is a message."""
MAX_NAMES = 60
"""A block with more different names gets no pattern."""


def names_operation(line: str) -> bool:
    return sum(means_something(name) for name, _ in PAIR.findall(line)) > 2


def names_function(line: str) -> bool:
    return any(function_in(value) for _, value in PAIR.findall(line))


def _are_of_entry(names: Sequence[str], given: Container[str]) -> bool:
    if len(names) >= MIN_PAIRS:
        return True
    is_message = len(names) > 1 and any(map(MESSAGE.fits, names))
    return is_message or sum(means_something(name) or name in given for name in names) > 1


def is_entry(left_out: LeftOut, line: str) -> bool:
    return _are_of_entry([name for name, _ in PAIR.findall(line)], left_out.given)


def _may_be_operation(names: Sequence[str], values: Sequence[str], given: Container[str]) -> bool:
    known = sum(means_something(name) or name in given for name in names)
    return known > 2 or any(function_in(value) or value in given for value in values)


def entry_in(left_out: LeftOut, line: str, source: str, number: int) -> tuple[str, dict[str, Any]] | None:
    """Return what stands before the pairs of a line, and the text of each value; None if it is no entry."""
    prefix, *parts = PAIR.split(line)
    names, values, gaps = parts[::3], parts[1::3], parts[2::3]
    if not _are_of_entry(names, left_out.given):
        return None
    loose_words = left_out.options.unclear_words
    for place, gap in enumerate(gaps):
        if gap != " " and not SEPARATOR.fullmatch(gap):
            whole = (values[place] + gap).rstrip("| \t\r").lstrip()
            is_clear = _takes_words(names[place], values[place], whole)
            if is_clear or loose_words == "read":
                values[place] = whole
            elif loose_words is None and _may_be_operation(names, values, left_out.given):
                left_out.add_loose_words(source, number, _about_loose_words(names[place], values[place], gap))
            elif loose_words is None:
                values[place] = whole
    values = _without_punctuation(prefix, values)
    texts = dict(zip(names, values, strict=True))
    return prefix, texts if len(texts) == len(names) else _with_repeated(names, values, source, number)


def _takes_words(name: str, value: str, whole: str) -> bool:
    """Return whether the words after a value can only belong to it."""
    if is_date(whole) and _is_moment(whole.removesuffix(",")):
        return True
    if value.startswith('"'):
        return False
    return not is_no_error(value) if ERROR.fits(name) else MESSAGE.fits(name)


def _is_moment(text: str) -> bool:
    try:
        Moments().read(text)
    except ValueError:
        return False
    return True


def _about_loose_words(name: str, value: str, words: str) -> str:
    return (
        f"{words.strip()[:40]!r} stands after {name}={value[:40]}, and has no name. If such words belong "
        "to the value before them, use --unclear-words read. If they say nothing, use --unclear-words skip"
    )


def _with_repeated(names: Sequence[str], values: Sequence[str], source: str, number: int) -> dict[str, Any]:
    """Return the texts of a line that repeats a name. A field such as `tag` gets all of its values."""
    texts: dict[str, list[str]] = {}
    for name, text in zip(names, values, strict=True):
        earlier = texts.setdefault(name, [])
        if not (earlier and means_something(name)):
            earlier.append(text)
        elif earlier != [text]:
            raise MalformedEntryError(source, number, f"{name} appears twice, as {earlier[0]} and as {text}")
    return {name: ",".join(own) if len(set(own)) > 1 else own[0] for name, own in texts.items()}


def with_values(texts: Fields, source: str, lines: Sequence[int]) -> Fields:
    columns = {name: parsed(cells, _cell, source, lines) for name, cells in texts.columns.items()}
    return Fields(texts.layouts, columns)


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
        pairs = (rf"(?>(?:{re.escape(name)}(=(?>{VALUE}))(?<!,)(?:[ \t\r]++|$))?)" for name in self._names)
        unmarked_prefix = rf"(?![^\S\n]*+(?:{COMMENT}))(?>(?:[^=\n#;}}]*[ \t](?<!// ))?)"
        self._pattern = rf"(?m)^(?:{unmarked_prefix}{''.join(pairs)}|.*)\n"

    def texts_in(self, block: Block, is_entry: Callable[[str], bool]) -> tuple[Sequence[int], Fields] | None:
        """Return the lines of a block that are entries, and their texts; None if one doesn't fit."""
        if block.torn or len(self._names) < MIN_PAIRS:
            return None
        text = block.text.decode()
        if split := _split_at_spaces(text, self._names):
            return range(block.first, block.first + len(split.layouts)), split
        groups = zip(*re.findall(self._pattern, text), strict=True)
        columns = list(map(coded_texts, groups))
        having = (
            cells.classify(bool) if "" in cells.values else Coded.same(value=True, length=len(cells))
            for cells in columns
        )
        layouts = combined(lambda *has: tuple(compress(self._names, has)), *having)
        if others := layouts.where(lambda names: len(names) < MIN_PAIRS):
            lines = text.split("\n")
            if any(is_entry(lines[place]) for place in others):
                return None
        places = layouts.where(lambda names: len(names) >= MIN_PAIRS)
        named = set(chain.from_iterable(layouts.at(places).distinct()))
        texts = {
            name: _without_signs(cells.at(places) if others else cells)
            for name, cells in zip(self._names, columns, strict=True)
            if name in named
        }
        return list(map(block.first.__add__, places)), Fields(layouts.at(places), texts)


def _split_at_spaces(text: str, known: Container[str]) -> Fields | None:
    """Return the texts of lines that all have as many words, and end with the same plain pairs."""
    width = text.count(" ", 0, text.index("\n")) + 2
    words = text.replace("\n", " \n ").split(" ")
    ends = words[width - 1 :: width]
    names = [word.partition("=")[0] for word in words[: width - 1] if "=" in word]
    first = width - 1 - len(names)
    if len(set(names)) < max(len(names), MIN_PAIRS) or not all(name in known for name in names):
        return None
    if (
        not text.isascii()
        or len(words) != width * len(ends) + 1
        or not ends.count("\n") == len(ends) == text.count("\n")
    ):
        return None
    if any(re.search(r"[=#;}]|//|--|/\*", " ".join(words[place::width])) for place in range(first)):
        return None
    columns = {}
    for place, name in enumerate(names, first):
        pairs = coded_texts(words[place:-1:width])
        joined = "\n".join(["", *pairs.values])
        values = joined.split(f"\n{name}=")[1:]
        if len(values) < len(pairs.values) or any(mark in joined for mark in NOT_PLAIN):
            return None
        columns[name] = Coded(pairs.codes, values, is_compact=True)
    return Fields(Coded.same(tuple(names), len(ends)), columns)


def _without_signs(cells: Coded[str]) -> Coded[Any]:
    if all(cells.distinct()):
        return cells.map(itemgetter(slice(1, None)))
    return cells.map(lambda text: text[1:] if text else None)


def _without_punctuation(prefix: str, values: list[str]) -> list[str]:
    """Strip what Java's `toString` puts around values, as in `Event{client='c1', op=READ, key=a}`."""
    *first, last = values
    has_commas = 2 * sum(text.endswith(",") for text in values) >= len(values)
    if not (has_commas or prefix[-1:] in BRACKETS):
        return values
    is_closed = any(
        last[-1:] == end and last.count(end) > last.count(start) for start, end in BRACKETS.items()
    )
    bare = [*(text.removesuffix("," * has_commas) for text in first), last[:-1] if is_closed else last]
    return [json.dumps(text[1:-1]) if has_commas and QUOTED.fullmatch(text) else text for text in bare]


def _cell(text: str | None) -> Any:
    if text is None:
        return None
    if INTEGER.fullmatch(text):
        return int(text)
    # Most other values are words, on which JSON fails slowly.
    return spelled(from_json(text) if MAY_BE_JSON.match(text) else SPECIAL.get(text, text), text)

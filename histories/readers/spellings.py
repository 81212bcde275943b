"""Cells that read as one value in two spellings: `1.1` and `1.10`, `1` and `"1"`, `true` and `True`.

Tables and `name=value` logs have no types. Two spellings may be one value that two programs formatted, or two
strings. Merging two strings would hide a stale read, and splitting one value would invent one. So:

- two spellings among the keys, among the clients, or among the written values are different strings;
- a written word such as `N/A` is a string if reads also spell null in another way;
- otherwise they are one value. A remark says so, and is a `Doubt` if reads or writes use both spellings.

`7` and `7.0` are different only if both are written and both are read.
"""

from __future__ import annotations

import json
from collections import defaultdict
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from ..dialects.vocabulary import plain
from ..errors import Doubt

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from .rows import Row

QUANTITIES = frozenset({"add", "increment", "incr", "inc", "incrby", "transfer"})
"""Functions whose values are numbers however they are spelled, unless the data type is a set."""


class Spelled(dict[str, Any]):
    """The fields of an entry, with the text of each number, flag or null that JSON spells differently."""

    def __init__(self, cells: Iterable[tuple[str, Any, str]]) -> None:
        """Take the name, value and text of each cell."""
        self.spellings: dict[str, str] = {}
        for name, value, text in cells:
            self[name] = value
            if is_unusual(value, text):
                self.spellings[name] = text


def is_unusual(value: Any, text: str) -> bool:
    """Return whether a cell is a number, a flag or null that JSON spells differently."""
    return type(value) is not str and _is_scalar(value) and text != _usual(value)


def _is_scalar(value: Any) -> bool:
    return value is None or type(value) in (int, float, bool)


def _usual(value: Any) -> str:
    return "" if value is None else json.dumps(value) if type(value) is bool else str(value)


def _distinct(value: Any) -> Any:
    """Return a value in a form that can be a dictionary key without True being confused with 1."""
    return _usual(value) if type(value) is bool else value


def settle_spellings(rows: Sequence[Row]) -> Iterator[str]:
    """Turn the cells that are strings into strings, and yield a remark for each kind of decision."""
    if not any(map(attrgetter("spellings"), rows)):
        return
    for field, plural in (("key", "keys"), ("process", "clients")):
        several = {value: texts for value, texts in _by_value(rows, field).items() if texts[1:]}
        if several:
            _as_strings(rows, (field,), {value: set(texts) for value, texts in several.items()})
            yield f"{_example(several)} were read as different {plural}"
    functions = {plain(row.function) for row in rows}
    if functions & QUANTITIES and not functions & {"contains", "remove"}:
        return
    yield from _settle_values(rows)


def _settle_values(rows: Sequence[Row]) -> Iterator[str]:
    written = _by_value((row for row in rows if not row.is_read), "value")
    read = _by_value((row for row in rows if row.is_read and row.is_answer), "result")
    strings: dict[Any, set[str]] = {}
    different, merged, doubtful = (dict[Any, list[str]]() for _ in range(3))
    for value, texts in written.items():
        found = read.get(value, [])
        both = list(dict.fromkeys([*texts, *found]))
        if value is None:  # an empty cell is also what operations without an argument have
            if (words := set(texts) - {""}) and set(found) - words:
                strings[value] = words
                different[value] = both
        elif both[1:]:
            is_float_form = type(value) is int and not any('"' in text for text in both)
            if texts[1:] and (not is_float_form or set(texts) <= set(found)):
                strings[value] = set(both)
                different[value] = both
            else:
                (doubtful if texts[1:] or found[1:] else merged)[value] = both
    _as_strings(rows, ("value", "expected", "result"), strings)
    if different:
        yield f"{_example(different)} were read as different values"
    if merged:
        yield f"{_example(merged)} were read as the same value"
    if doubtful:
        yield Doubt(
            f"{_example(doubtful)} were read as the same value; if that is right, write them the same way"
        )


def _by_value(rows: Iterable[Row], field: str) -> dict[Any, list[str]]:
    """Return the spellings of each number and flag, and of null, in a field."""
    found: dict[Any, dict[str, None]] = defaultdict(dict)
    for row in rows:
        if field in row.fields and _is_scalar(value := row.fields[field]):
            found[_distinct(value)][row.spellings.get(field, _usual(value))] = None
    return {value: list(texts) for value, texts in found.items()}


def _as_strings(rows: Sequence[Row], fields: Sequence[str], strings: dict[Any, set[str]]) -> None:
    """Turn numbers and booleans back into the text of their cells, for the spellings listed in `strings`.

    The usual spelling stays a number, and so differs from them too. Quotes are dropped, unless two spellings
    would then be equal: `1.10` and `"1.10"` must stay apart.
    """
    for row in rows:
        for name in fields:
            text = row.spellings.get(name)
            value = _distinct(row.fields.get(name))
            if text is not None and text in strings.get(value, ()):
                bare = text.strip('"')
                row.fields[name] = bare if bare == _usual(value) or bare not in strings[value] else text


def _example(spellings: dict[Any, list[str]]) -> str:
    first = " and ".join(text or json.dumps(None) for text in next(iter(spellings.values()))[:2])
    return first if len(spellings) == 1 else f"{first}, and {len(spellings) - 1:,} more such pairs,"

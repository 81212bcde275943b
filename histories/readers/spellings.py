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
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from ..coded import combined, is_given, is_none, together
from ..dialects.vocabulary import kind_of, plain
from ..errors import Doubt

if TYPE_CHECKING:
    from array import array
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ..coded import Coded

QUANTITIES = frozenset({"add", "increment", "incr", "inc", "incrby", "transfer"})
"""Functions whose values are numbers however they are spelled, unless the data type is a set."""


class Spelled(NamedTuple):
    """A cell that is a number, a flag or null, and that JSON spells differently."""

    value: Any
    text: str

    @property
    def is_shared(self) -> bool:
        """Equal cells of this class get one code (`keys_of`)."""
        return True


class Group(NamedTuple):
    """The rows at some places, which have one function. `is_answer` if they are successful completions."""

    places: array[int]
    function: str
    is_answer: bool
    cells: dict[str, tuple[Coded[Any], Coded[str | None]]]
    """Any of process, key, value, expected and result: its values, and the texts of `Spelled` ones."""


def spelled(value: Any, text: str) -> Any:
    """Return the value of a cell, with its text if that is unusual."""
    is_unusual = type(value) is not str and _is_scalar(value) and text != _usual(value)
    return Spelled(value, text) if is_unusual else value


def _is_scalar(value: Any) -> bool:
    return value is None or type(value) in (int, float, bool)


def _usual(value: Any) -> str:
    return "" if value is None else json.dumps(value) if type(value) is bool else str(value)


def _distinct(value: Any) -> Any:
    """Return a value in a form that can be a dictionary key without True being confused with 1."""
    return _usual(value) if type(value) is bool else value


def settle_spellings(groups: Sequence[Group]) -> Iterator[str]:
    """Turn the cells that are strings into strings, and yield a remark for each kind of decision."""
    if not any(str in texts.kinds for group in groups for _, texts in group.cells.values()):
        return
    for field, plural in (("key", "keys"), ("process", "clients")):
        spellings = _by_value(groups, field, _doubtful(groups, [field]))
        several = {value: texts for value, texts in spellings.items() if texts[1:]}
        if several:
            _as_strings(groups, (field,), {value: set(texts) for value, texts in several.items()})
            yield f"{_example(several)} were read as different {plural}"
    functions = {plain(group.function) for group in groups}
    if functions & QUANTITIES and not functions & {"contains", "remove"}:
        return
    yield from _settle_values(groups)


def _settle_values(groups: Sequence[Group]) -> Iterator[str]:
    values = _doubtful(groups, ["value", "result"])
    written = _by_value((each for each in groups if kind_of(each.function) != "read"), "value", values)
    read = _by_value(
        (each for each in groups if kind_of(each.function) == "read" and each.is_answer), "result", values
    )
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
    if different:
        _as_strings(groups, ("value", "expected", "result"), strings)
        yield f"{_example(different)} were read as different values"
    if merged:
        yield f"{_example(merged)} were read as the same value"
    if doubtful:
        yield Doubt(
            f"{_example(doubtful)} were read as the same value; if that is right, write them the same way"
        )


def _doubtful(groups: Iterable[Group], fields: Sequence[str]) -> set[Any]:
    """Return the values that may have two spellings: those with an unusual one, and floats such as 1.0."""
    found = set[Any]()
    for values, texts in (group.cells[field] for group in groups for field in fields if field in group.cells):
        found.update(map(_distinct, values.at(texts.where(is_given)).distinct()))
        if float in values.kinds:
            found.update(value for value in values.distinct() if type(value) is float)
    return found


def _is_among(wanted: Collection[Any], value: Any) -> bool:
    return _is_scalar(value) and _distinct(value) in wanted


def _by_value(groups: Iterable[Group], field: str, wanted: Collection[Any]) -> dict[Any, list[str]]:
    """Return the spellings of some numbers, flags or null in a field, in the order of the rows."""
    first_uses: list[tuple[int, tuple[Any, ...]]] = []
    for group in groups:
        if wanted and field in group.cells:
            values, texts = group.cells[field]
            places = values.where(is_none if {*wanted} == {None} else partial(_is_among, wanted))
            cells = together(values.at(places), texts.at(places))
            first_uses += zip(
                (group.places[places[at]] for at in cells.firsts()), cells.distinct(), strict=True
            )
    found: dict[Any, dict[str, None]] = defaultdict(dict)
    for _, (value, text) in sorted(first_uses):
        found[_distinct(value)][_usual(value) if text is None else text] = None
    return {value: list(texts) for value, texts in found.items()}


def _as_strings(groups: Sequence[Group], fields: Sequence[str], strings: dict[Any, set[str]]) -> None:
    """Turn numbers and booleans back into the text of their cells, for the spellings listed in `strings`.

    The usual spelling stays a number, and so differs from them too. Quotes are dropped, unless two spellings
    would then be equal: `1.10` and `"1.10"` must stay apart.
    """

    def settled(cell: Any, text: str | None) -> Any:
        value = _distinct(cell)
        if text is None or text not in strings.get(value, ()):
            return cell
        bare = text.strip('"')
        return bare if bare == _usual(value) or bare not in strings[value] else text

    for group in groups:
        for name in group.cells.keys() & fields:
            values, texts = group.cells[name]
            group.cells[name] = (combined(settled, values, texts), texts)


def _example(spellings: dict[Any, list[str]]) -> str:
    first = " and ".join(text or json.dumps(None) for text in next(iter(spellings.values()))[:2])
    return first if len(spellings) == 1 else f"{first}, and {len(spellings) - 1:,} more such pairs,"

"""`Coded`: a column of any values, in which each cell is the number of its value in a table.

    cells    get  put  get  get
    codes     0    1    0    0       values: get, put

Most fields of a log have few different values. So a rule about cells is written for one value, and `map` or
`combined` runs it once for each that occurs. Only kernels go through all the cells.

Two codes may stand for equal values, and cells with one code share one object. Nothing changes a column or
its values once it is made.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import cached_property, partial
from itertools import accumulate, compress, count, repeat
from operator import eq, is_, is_not, truth
from types import NoneType
from typing import TYPE_CHECKING, Any, TypeVar, overload

from splitbrain.kernels.runtime import kernel

from .columns import (
    Column,
    column,
    counting,
    filled,
    number_rows,
    picked,
    places_in_order,
    put,
    run_starts,
    zeros,
)
from .integers import Integers

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Hashable, Iterable, Iterator

Value = TypeVar("Value")
Made = TypeVar("Made")
NOWHERE = -1
"""In place of the number of a cell: there is none."""
MIN_UNIQUE = 300
NEVER_EQUAL = frozenset({str, int, NoneType})
"""Types whose values are equal only if they are the same, unlike 1, 1.0 and True."""


class Coded(Sequence[Value]):
    """A column. It `is_compact` if each value is in use, and they stand in the order of their first use."""

    def __init__(self, codes: Column, values: Sequence[Value], *, is_compact: bool = False) -> None:
        self.codes = codes
        self.values = values
        self.is_compact = is_compact

    @staticmethod
    def of(cells: Sequence[Made], kinds: set[type] | None = None) -> Coded[Made]:
        """Return any cells, with one code for equal texts, integers or flags. `kinds` are their types."""
        kinds = kinds or set(map(type, cells))
        if int in kinds and kinds <= {int, NoneType} and (integers := Integers.exactly(cells, kinds)):
            if hardly_repeat(cells):
                return Coded.apart(integers)
            codes, firsts = number_rows(integers.numbers)
            return Coded(codes, integers.at(firsts), is_compact=True)
        keys = keys_of(cells, kinds)
        return Coded.apart(cells) if isinstance(keys, range) else Coded.by_keys(cells, keys)

    @staticmethod
    def by_keys(cells: Sequence[Made], keys: Sequence[Any]) -> Coded[Made]:
        """Return some cells with one code for those whose keys are equal."""
        codes: dict[Any, int] = defaultdict(count().__next__)
        found = list(map(codes.__getitem__, keys))
        if len(codes) == len(cells):
            return Coded.apart(cells)
        values = codes if keys is cells else dict(zip(keys, cells, strict=True)).values()
        numbers = column(found) if len(codes) > 1 else zeros(len(cells))
        return Coded(numbers, list(values), is_compact=True)

    @staticmethod
    def apart(cells: Sequence[Made]) -> Coded[Made]:
        """Return some cells with a code for each."""
        return Coded(counting(len(cells)), cells, is_compact=True)

    @staticmethod
    def same(value: Made, length: int) -> Coded[Made]:
        return Coded(zeros(length), [value] if length else [], is_compact=True)

    @staticmethod
    def merged(length: int, parts: Iterable[tuple[Column, Coded[Any]]], blank: Any = None) -> Coded[Any]:
        """Return a column with the cells of each part at its places, and `blank` at all others."""
        codes = zeros(length)
        values = [blank]
        for places, part in parts:
            cells = part.compact()
            put(codes, places, cells.codes, len(values))
            values += cells.values
        return Coded(codes, values)

    def __len__(self) -> int:
        return len(self.codes)

    def __iter__(self) -> Iterator[Value]:
        if isinstance(self.values, Integers):
            return iter(self.values.at(self.codes))
        return map(self.values.__getitem__, self.codes)

    @overload
    def __getitem__(self, place: int) -> Value: ...
    @overload
    def __getitem__(self, place: slice) -> list[Value]: ...
    def __getitem__(self, place: int | slice) -> Value | list[Value]:
        if isinstance(place, slice):
            return list(map(self.values.__getitem__, self.codes[place]))
        return self.values[self.codes[place]]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Coded) and len(self) == len(other) and all(map(eq, self, other))

    __hash__ = None  # type: ignore[assignment]  # like a list

    def __reduce__(self) -> tuple[Any, ...]:
        return Coded, (column(self.codes), self.values)  # a view of memory can't be pickled

    def compact(self) -> Coded[Value]:
        if self.is_compact:
            return self
        codes, firsts = number_rows(self.codes)
        used = Coded(picked(self.codes, firsts), self.values)
        values = self.values.at(used.codes) if isinstance(self.values, Integers) else list(used)
        return Coded(codes, values, is_compact=True)

    def distinct(self) -> Sequence[Value]:
        """Return the value of each code that is in use, in the order of the cells."""
        return self.compact().values

    def firsts(self) -> array[int]:
        """Return the place of the first cell with each of the `distinct` values."""
        return number_rows(self.codes)[1]

    @cached_property
    def kinds(self) -> set[type]:
        """The types of the cells."""
        is_part = isinstance(self.values, Integers) and not self.is_compact
        values = self.packed() if is_part else self.distinct()
        return kinds_of(values)

    def at(self, places: Column) -> Coded[Value]:
        if len(self.values) == 1:
            return Coded.same(self.values[0], len(places))
        are_all = len(places) == len(self) > 0 and places[0] == 0 and len(run_starts(places)) == 1
        return self if are_all else Coded(picked(self.codes, places), self.values)

    def at_or_none(self, places: Column) -> Coded[Any]:
        """Return the cells at some places, and None for each place that is `NOWHERE`."""
        known = places_from(places, 0)
        if len(known) == len(places):
            return self.at(places)
        return Coded.merged(len(places), [(known, self.at(picked(places, known)))])

    def replaced(self, places: Column, value: Any) -> Coded[Any]:
        """Return the column with one value at some places."""
        if not places:
            return self
        values: Any = Integers() if isinstance(self.values, Integers) else []
        values.extend(self.values)
        values.extend([value])
        codes = column(self.codes)
        put(codes, places, zeros(len(places)), len(self.values))
        return Coded(codes, values)

    def map(self, rule: Callable[[Value], Made]) -> Coded[Made]:
        cells = self.compact()
        return Coded(cells.codes, list(map(rule, cells.values)), is_compact=True)

    def places_of_kind(self, kind: type) -> array[int]:
        """Return where the values of one type stand in `values`."""
        return column(compress(count(), map(is_, map(type, self.values), repeat(kind))))

    def classify(self, rule: Callable[[Value], Made]) -> Coded[Made]:
        """Return what `map` does, but with one code for equal results."""
        return self.map(rule).unified()

    def unified(self) -> Coded[Value]:
        """Return the column with one code for equal values, which must be hashable."""
        cells = self.compact()
        different = Coded.by_keys(cells.values, cells.values)
        if len(different.values) == len(cells.values):
            return cells
        if len(different.values) == 1:
            return Coded.same(different.values[0], len(cells))
        return Coded(picked(different.codes, cells.codes), different.values, is_compact=True)

    def where(self, test: Callable[[Value], object]) -> array[int]:
        """Return the places of the cells that pass a test."""
        cells = self.compact()
        passes = column([*map(truth, map(test, cells.values))])
        return places_from(picked(passes, cells.codes), 1) if any(passes) else column(())

    def counts(self) -> Counter[Value]:
        cells = self.compact()
        counts = Counter[Value]()
        for value, amount in zip(cells.values, _count(cells.codes, len(cells.values)), strict=True):
            counts[value] = counts.get(value, 0) + amount
        return counts

    def groups(self) -> Iterator[tuple[Value, array[int]]]:
        """Yield each different value with the places of its cells."""
        cells = self.unified()
        places = places_in_order(cells.codes)
        ends = list(accumulate(_count(cells.codes, len(cells.values))))
        for value, start, end in zip(cells.values, [0, *ends], ends, strict=False):
            yield value, places[start:end]

    def integers(self: Coded[int]) -> array[int]:
        """Return cells that are integers of 64 bits as a column for kernels."""
        cells = self.compact()
        return picked(column(cells.values), cells.codes)

    def packed(self) -> Integers:
        """Return the cells in a new list that kernels can read."""
        cells = self if isinstance(self.values, Integers) else self.compact()
        return Integers.of(cells.values).at(cells.codes)


def hardly_repeat(cells: Sequence[Hashable]) -> bool:
    """Return whether the first cells nearly all differ, as times and ids do, which need no lookup."""
    return len(set(cells[:MIN_UNIQUE])) >= MIN_UNIQUE - MIN_UNIQUE // 20


def kinds_of(values: Sequence[Any]) -> set[type]:
    """Return the types of some values, which `Integers` and `Dates` know without a look at each."""
    return getattr(values, "kinds", None) or set(map(type, values))


def keys_of(cells: Sequence[Any], kinds: set[type] | None = None) -> Sequence[Hashable]:
    """Return stand-ins that are equal for cells that may share a code.

    A list or a float shares none, and cells that are all like that get a range. A class says with
    `is_shared` that its equal objects may share one.
    """
    kinds = kinds or set(map(type, cells))
    shared = {kind for kind in kinds if kind in NEVER_EQUAL or hasattr(kind, "is_shared")}
    if kinds <= shared or (kinds - shared == {bool} and int not in kinds):
        return cells
    if bool not in kinds and not shared:
        return range(len(cells))
    return [
        cell if type(cell) in shared else (bool, cell) if type(cell) is bool else object() for cell in cells
    ]


def combined(rule: Callable[..., Made], *columns: Coded[Any]) -> Coded[Made]:
    """Return the result of a rule for each row of some columns. It runs once for rows with equal codes."""
    varying = [each for each in columns if len(each.values) > 1]
    if not varying:
        return columns[0].map(lambda first: rule(first, *(each[0] for each in columns[1:])))
    first, *others = varying
    codes, firsts = number_rows(first.codes)
    for other in others:
        _append_digit(codes, other.codes, len(other.values))
        codes, firsts = number_rows(codes)
    return Coded(codes, list(map(rule, *(each.at(firsts) for each in columns))), is_compact=True)


def together(*columns: Coded[Any]) -> Coded[tuple[Any, ...]]:
    """Return the rows of some columns as tuples."""
    return combined(lambda *cells: cells, *columns)


is_none: Callable[[Any], bool] = partial(is_, None)
is_given: Callable[[Any], bool] = partial(is_not, None)


def first_given(
    columns: Iterable[Coded[Any]], length: int, is_gap: Callable[[Any], bool] = is_none
) -> Coded[Any]:
    """Return for each row the first of its cells that is no gap, or else its last. Without columns, None."""
    found, *others = [*columns] or [Coded.same(None, length)]
    for other in others:
        gaps = found.where(is_gap)
        found = Coded.merged(length, [(counting(length), found), (gaps, other.at(gaps))])
    return found


def places_from(numbers: Column, least: int) -> array[int]:
    """Return the places of the numbers that are at least `least`."""
    places = filled(len(numbers), 0)
    del places[_find_from(numbers, least, places) :]
    return places


@kernel
def _find_from(numbers: Column, least: int, places: Column) -> int:
    found = 0
    for place in range(len(numbers)):
        if numbers[place] >= least:
            places[found] = place
            found += 1
    return found


@kernel
def _count(codes: Column, different: int) -> Column:
    counts = zeros(different)
    for code in codes:
        counts[code] += 1
    return counts


@kernel
def _append_digit(numbers: Column, digits: Column, base: int) -> None:
    for place in range(len(numbers)):
        numbers[place] = numbers[place] * base + digits[place]

"""`Integers`: a list of values most of which are integers, such as times or ids, stored for kernels.

Any other value is stored as a number below `LEAST` that stands for it. So a rule can go through all cells in
a kernel, and look at the few others in Python.
"""

from __future__ import annotations

from collections.abc import Sequence
from types import NoneType
from typing import TYPE_CHECKING, Any

from splitbrain.kernels.runtime import kernel

from .columns import Column, add_to, column, filled, largest, number_rows, picked, put

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterator

LEAST, _FIRST_OTHER, _BEYOND = -(2**62), -(2**63), 2**63


class Integers(Sequence[Any]):
    """The `numbers` of some values. Lists that were taken from one another share their `others`."""

    def __init__(self, numbers: array[int] | None = None, others: dict[int, Any] | None = None) -> None:
        self.numbers = column(()) if numbers is None else numbers
        self.others = {} if others is None else others
        """The other values by their numbers. Some may not be in use, and none ever changes."""
        self._known: dict[Any, int] = {}

    @staticmethod
    def of(values: Sequence[Any]) -> Integers:
        if isinstance(values, Integers):
            return values
        kinds = set(map(type, values))
        made = Integers.exactly(values, kinds) if kinds <= {int, NoneType} else None
        if made is None:
            made = Integers()
            made.numbers.extend(map(made.number, values))
        return made

    @staticmethod
    def exactly(values: Sequence[Any], kinds: set[type]) -> Integers | None:
        """Return some integers and Nones, given their types; None if an integer can't stand for itself."""
        gaps = values.count(None) if NoneType in kinds else 0
        try:
            numbers = column([_FIRST_OTHER if each is None else each for each in values] if gaps else values)
        except OverflowError:
            return None
        return (
            Integers(numbers, {_FIRST_OTHER: None} if gaps else {})
            if _count_below(numbers, LEAST) == gaps
            else None
        )

    def number(self, value: Any) -> int:
        """Return the number that stands for a value."""
        if type(value) is int and LEAST <= value < _BEYOND:
            return value
        number = _FIRST_OTHER + len(self.others)
        if value is None or type(value) is str:
            number = self._known.setdefault(value, number)
        self.others[number] = value
        return number

    def extend(self, values: Sequence[Any]) -> None:
        more = Integers.of(values)
        first = len(self.numbers)
        self.numbers += more.numbers
        more.renumber_others(self, first, self.number)

    def renumber_others(self, target: Integers, first: int, number: Callable[[Any], int]) -> None:
        """Give each other value a new number in a copy, which stands in `target` from `first` on."""
        places = self.odd_places()
        codes, firsts = number_rows(picked(self.numbers, places))
        numbers = column([number(self[places[at]]) for at in firsts])
        moved = filled(len(places), first)
        add_to(moved, places)
        put(target.numbers, moved, picked(numbers, codes), 0)

    def __len__(self) -> int:
        return len(self.numbers)

    def __getitem__(self, place: Any) -> Any:
        number = self.numbers[place]
        return self.others[number] if number < LEAST else number

    def __iter__(self) -> Iterator[Any]:
        return map(self.others.get, self.numbers, self.numbers) if self.others else iter(self.numbers)

    def at(self, places: Column) -> Integers:
        return Integers(picked(self.numbers, places), self.others)

    def odd_places(self) -> Column:
        return places_below(self.numbers, LEAST) if self.others else column(())

    def odd_values(self) -> list[Any]:
        """Return each different value that is stored as another number."""
        if not self.others:
            return []
        odd = picked(self.numbers, self.odd_places())
        return list(map(self.others.__getitem__, picked(odd, number_rows(odd)[1])))

    def with_others(self, rule: Callable[[Any], Any]) -> Integers:
        """Return the list with a rule applied to the other values."""
        made = Integers(column(self.numbers))
        self.renumber_others(made, 0, lambda value: made.number(rule(value)))
        return made

    @property
    def kinds_of_others(self) -> set[type]:
        return set(map(type, self.odd_values()))

    @property
    def kinds(self) -> set[type]:
        has_integers = largest(self.numbers, LEAST - 1) >= LEAST
        return self.kinds_of_others | {int} if has_integers else self.kinds_of_others


@kernel
def scale(numbers: Column, factor: int) -> bool:
    """Multiply the integers by a factor. Return False, with only some changed, if one would not fit."""
    most = -LEAST // factor
    for place in range(len(numbers)):
        if -most < numbers[place] < most:
            numbers[place] *= factor
        elif numbers[place] >= LEAST:
            return False
    return True


@kernel
def _count_below(numbers: Column, bound: int) -> int:
    found = 0
    for number in numbers:
        found += number < bound
    return found


def places_below(numbers: Column, bound: int) -> array[int]:
    places = filled(_count_below(numbers, bound), 0)
    if places:
        _find_below(numbers, bound, places)
    return places


@kernel
def _find_below(numbers: Column, bound: int, places: Column) -> None:
    found = 0
    for place in range(len(numbers)):
        if numbers[place] < bound:
            places[found] = place
            found += 1

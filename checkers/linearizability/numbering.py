"""Numbers the JSON values of a history, so that kernels can compare them."""

from __future__ import annotations

from collections import defaultdict
from contextlib import suppress
from functools import cached_property
from itertools import count
from typing import TYPE_CHECKING, Any

from splitbrain.histories.columns import Column, column, counting, filled, number_rows, picked
from splitbrain.histories.tabled import Tabled

from ..values import freeze

if TYPE_CHECKING:
    from array import array
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import History

    from ..budget import Watch

_PLAIN = {int, str, type(None)}
"""The types whose values are their own frozen form."""
_MAX_LINEAR_LOOKUPS = 20
_DOING = "comparing the values"


class Numbering:
    """Gives two values the same number exactly if they are the same JSON value."""

    def __init__(self, watch: Watch) -> None:
        self.values: list[Any] = []
        """The values by number."""
        self._lookups = 0
        self._watch = watch

    @cached_property
    def _numbers(self) -> defaultdict[Hashable, int]:
        """The number of each frozen value. It is built on demand, since a large table seldom needs it."""
        return defaultdict(count(len(self.values)).__next__, zip(self.values, count()))

    def of(self, value: Any) -> int:
        """Return the number of one value."""
        if "_numbers" not in vars(self) and type(value) in _PLAIN and self._lookups < _MAX_LINEAR_LOOKUPS:
            self._lookups += 1
            with suppress(ValueError):
                return self.values.index(value)
        number = self._numbers[freeze(value)]
        if number == len(self.values):
            self.values.append(value)
        return number

    def of_operations(self, history: History, operations: Column) -> tuple[Column, Column]:
        """Return the numbers of the given operations' values and results."""
        values, results = history.values, history.results
        if (
            isinstance(values, Tabled)
            and isinstance(results, Tabled)
            and values.table is not None
            and values.table is results.table
            and len(values.table) <= 2 * len(operations)
        ):
            numbers = self._of_table(values.table)
            return picked(numbers, picked(values.places, operations)), picked(
                numbers, picked(results.places, operations)
            )
        return self.of_all(list(map(values.__getitem__, operations))), self.of_all(
            list(map(results.__getitem__, operations))
        )

    def _of_table(self, table: list[Any]) -> Column:
        """Return the number of each value in `table`, whose values are probably all different.

        If they are, and no value has been numbered yet, a shortcut takes half the time.
        """
        is_plain = "_numbers" not in vars(self) and set(map(type, table)) <= _PLAIN
        if is_plain and not self.values and len(set(self._watch.over(table, _DOING))) == len(table):
            self.values = list(table)
            return counting(len(table))
        return self.of_all(table)

    def of_all(self, values: Sequence[Any]) -> array[int]:
        if set(map(type, values)) <= _PLAIN:
            numbers = column(map(self._numbers.__getitem__, self._watch.over(values, _DOING)))
            self.values += list(self._numbers)[len(self.values) :]
            return numbers
        # The scanner makes one object of equal values, and each object is frozen only once.
        objects, firsts = number_rows(column(map(id, values)))
        numbers = filled(len(firsts), 0)
        for place, first in enumerate(firsts):
            self._watch.turn(16)  # a value may be long
            numbers[place] = self.of(values[first])
        return picked(numbers, objects)

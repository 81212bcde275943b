"""Lists of values that remember the table they were taken from, so that checkers compare each value once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    from .columns import Column


class Tabled(list[Any]):
    """The values of `table` at `places`. Any mutation turns it into an ordinary list."""

    table: list[Any]
    places: Column

    @classmethod
    def of(cls, table: list[Any], places: Column) -> Tabled:
        """Take values from a table, which must not be changed any more."""
        values = cls(map(table.__getitem__, places))
        values.table, values.places = table, places
        return values


class _Changed(list[Any]):
    """A `Tabled` list that has been mutated."""


def _forgetting(name: str) -> Callable[..., Any]:
    def change(values: Any, *arguments: Any, **named: Any) -> Any:
        values.__class__ = _Changed  # further changes cost no more than those of a list
        return getattr(values, name)(*arguments, **named)

    return change


for _name in ("__setitem__", "__delitem__", "__iadd__", "__imul__"):
    setattr(Tabled, _name, _forgetting(_name))
for _name in ("append", "extend", "insert", "pop", "remove", "clear", "reverse", "sort"):
    setattr(Tabled, _name, _forgetting(_name))

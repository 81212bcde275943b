"""Lists of values that remember the table they were taken from, so that checkers compare each value once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .columns import picked

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .columns import Column


def _forgetting(change: Callable[..., Any]) -> Any:
    """Wrap a mutating method of `list`, so that it first sets the `table` of a `Tabled` list to None."""

    def forget_and_change(values: Tabled, *arguments: Any, **named: Any) -> Any:
        values.table = None
        return change(values, *arguments, **named)

    return forget_and_change


class Tabled(list[Any]):
    """A list whose elements were picked from a `table` of values, at the indices `places`.

    A checker can then compare each value of the table once, however often it occurs. Callers may change the
    list like any other, which sets `table` to None. Comparing the two on each use would be simpler, but adds
    a fifth to the check of a large file.
    """

    table: list[Any] | None = None
    places: Column

    @classmethod
    def of(cls, table: list[Any], places: Column) -> Tabled:
        """Take values from a table, which must not be changed any more."""
        values = cls(map(table.__getitem__, places))
        values.table = table
        values.places = places
        return values

    __setitem__ = _forgetting(list.__setitem__)
    __delitem__ = _forgetting(list.__delitem__)
    __iadd__ = _forgetting(list.__iadd__)
    __imul__ = _forgetting(list.__imul__)
    append = _forgetting(list.append)
    extend = _forgetting(list.extend)
    insert = _forgetting(list.insert)
    pop = _forgetting(list.pop)
    remove = _forgetting(list.remove)
    clear = _forgetting(list.clear)
    reverse = _forgetting(list.reverse)
    sort = _forgetting(list.sort)


def at_places(values: Sequence[Any], places: Column) -> list[Any]:
    """Return some elements of a list, with their table if it has one."""
    if isinstance(values, Tabled) and values.table is not None:
        return Tabled.of(values.table, picked(values.places, places))
    return list(map(values.__getitem__, places))

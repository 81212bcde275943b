"""Lists of values that remember the table they were taken from, so that checkers compare each value once."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

    from .columns import Column


def _forgetting(change: Callable[..., Any]) -> Any:
    """Return a method of `list` that first makes a `Tabled` forget its table."""

    def forget_and_change(values: Tabled, *arguments: Any, **named: Any) -> Any:
        values.table = None
        return change(values, *arguments, **named)

    return forget_and_change


class Tabled(list[Any]):
    """The values of `table` at `places`.

    Callers may change it like any list. The table then no longer describes it, and becomes None. Comparing
    the two on use would be simpler, but adds a fifth to the check of a large file.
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

"""Helpers that treat a whole column at once, without a call of Python code for each of its elements."""

from __future__ import annotations

from itertools import repeat
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Sequence

Made = TypeVar("Made")
Named = TypeVar("Named", bound=tuple[Any, ...])
Value = TypeVar("Value", bound="Hashable")


def in_bulk(kind: type[Named], *columns: Iterable[Any]) -> list[Named]:
    """Return a named tuple for each row of some columns, which must include all its fields."""
    return list(map(tuple.__new__, repeat(kind), zip(*columns, strict=False)))


def once_for_each(function: Callable[[Value], Made], column: Sequence[Value]) -> list[Made]:
    """Return the result of `function` for each element, calling it in order, and once for equal ones."""
    results = {each: function(each) for each in dict.fromkeys(column)}
    return list(map(results.__getitem__, column))


def picked(column: Sequence[Made], places: Iterable[int]) -> list[Made]:
    """Return the elements of a column at some places."""
    return list(map(column.__getitem__, places))

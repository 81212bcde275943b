"""Merges states to speed up the search, for models with a number that only grows, such as a version.

Once the number is above all that any call returned, no call that returns it will ever be legal again.
Treating all those states as one spares the search the countless ways in which timed-out calls lead to them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..values import freeze

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Sequence

    from .base import Call


class TooHigh(str):
    """The one state that stands for all states whose number is higher than any that a call returned.

    Its text describes it. In this state, a call is legal unless it returned the number.
    """

    __slots__ = ()


class CeilingLens:
    """Merges the states whose number is above a ceiling."""

    def __init__(self, ceiling: int, number_of: Callable[[Any], int], description: str) -> None:
        self._ceiling = ceiling
        self._number_of = number_of
        self._too_high = TooHigh(description)

    def state(self, state: Any) -> Any:
        if isinstance(state, TooHigh) or self._number_of(state) > self._ceiling:
            return self._too_high
        return state

    def call(self, call: Call) -> Hashable:
        return call.f, freeze(call.value)

    def hides(self, calls: Sequence[Call], origins: Iterable[Any]) -> Sequence[bool]:
        del origins
        return [False] * len(calls)

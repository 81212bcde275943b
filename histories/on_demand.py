"""`OnDemand`: details of a log's operations, which are made from its table when somebody asks for one."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, TypeVar

from .coded import NOWHERE
from .columns import filled, number_rows, picked, put

if TYPE_CHECKING:
    from array import array
    from collections.abc import Callable, Iterator

    from .columns import Column

Detail = TypeVar("Detail")


class OnDemand(Mapping[int, Detail]):
    """Maps some of `total` operations, those with the `indices`, to `make` of their `numbers`."""

    def __init__(
        self,
        total: int,
        indices: array[int],
        numbers: array[int],
        make: Callable[[int], Detail],
        kinds: array[int] | None = None,
    ) -> None:
        """`kinds` has a number for each of the `indices`, which is equal where their details are alike."""
        self._indices = indices
        self._numbers = filled(total, NOWHERE)
        put(self._numbers, indices, numbers, 0)
        self._make = make
        self._kinds = numbers if kinds is None else kinds

    def __len__(self) -> int:
        return len(self._indices)

    def __iter__(self) -> Iterator[int]:
        return iter(self._indices)

    def __getitem__(self, index: int) -> Detail:
        if not 0 <= index < len(self._numbers) or self._numbers[index] == NOWHERE:
            raise KeyError(index)
        return self._make(self._numbers[index])

    def examples(self, status: Column) -> array[int]:
        """Return the first index for each kind of detail and each status."""
        return picked(self._indices, number_rows(self._kinds, picked(status, self._indices))[1])

    def renumbered(self, new_indices: Column) -> OnDemand[Detail]:
        indices = picked(new_indices, self._indices)
        numbers = picked(self._numbers, self._indices)
        return OnDemand(len(new_indices), indices, numbers, self._make, self._kinds)

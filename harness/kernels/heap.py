"""A binary heap for kernels, in a column: its size at place 0, then its items, the smallest first."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .runtime import part

if TYPE_CHECKING:
    from collections.abc import MutableSequence

    Column = MutableSequence[int]  # as in `histories`, which is a layer above


@part
def push(heap: Column, item: int) -> None:
    """Add an item."""
    heap[0] += 1
    place = heap[0]
    while place > 1 and heap[place >> 1] > item:
        heap[place] = heap[place >> 1]
        place >>= 1
    heap[place] = item


@part
def pop(heap: Column) -> int:
    """Remove the smallest item and return it."""
    smallest, item = heap[1], heap[heap[0]]
    heap[0] -= 1
    place = 1
    while 2 * place <= heap[0]:
        child = 2 * place
        if child < heap[0] and heap[child + 1] < heap[child]:
            child += 1
        if item <= heap[child]:
            break
        heap[place] = heap[child]
        place = child
    heap[place] = item
    return smallest

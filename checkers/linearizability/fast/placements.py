"""Turns the moments that an algorithm chooses for the calls of a container into one order.

A moment has four parts, by which calls are sorted, the most important first:

1. the gap between two events of the history (`containers.py`);
2. the phase of that gap: `LEAVES`, `LOOKS` or `COMES`;
3. a place in the phase, which the algorithm chooses so that values come or go in the right order;
4. the call's action, so that a value that is there for an instant is added, then seen, then removed.

An algorithm takes `no_placements`, calls `put` for each call in any order, and ends with `in_order`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import at_places, counting, shorter, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .containers import Contents

ADDS, SEES, REMOVES = 0, 1, 2
"""The actions: what a call does with its value."""
_ACTIONS = 3


class Placed(NamedTuple):
    """A sequence of calls. Each column has a cell for each of them."""

    gaps: Column
    does: Column
    """The action."""
    values: Column
    """`NONE` for a call that found the container empty."""
    calls: Column
    """`NONE` for a made-up removal, which stands for some crashed call."""


class Placements(NamedTuple):
    """The calls that have been put so far, in that order. Only this module reads or writes the fields."""

    placed: Placed
    sort_keys: Column
    """By call, its phase, place and action as one number."""
    used: Column
    """One cell with the number of calls. A kernel can change a cell, but not a field."""
    max_place: int
    """Places range from its negative up to it."""


@kernel
def no_placements(contents: Contents) -> Placements:
    """Return empty placements with space for all calls, including a made-up removal of each value."""
    values = len(contents.first)
    size = 2 * values + len(contents.peeks) + len(contents.empties)
    placed = Placed(zeros(size), zeros(size), zeros(size), zeros(size))
    return Placements(placed, zeros(size), zeros(1), values + 1)


@part
def first_place(placements: Placements) -> int:
    """Return the lowest place of a phase. The number of values and one more fit between it and 0."""
    return -placements.max_place


@part
def put(placements: Placements, gap: int, phase: int, place: int, does: int, value: int, call: int) -> None:  # noqa: PLR0917 - a kernel takes positional arguments
    """Give a call its moment. Calls with the same moment keep the order in which they are put."""
    at = placements.used[0]
    placements.placed.gaps[at] = gap
    placements.placed.does[at] = does
    placements.placed.values[at] = value
    placements.placed.calls[at] = call
    placements.sort_keys[at] = _sort_key(placements.max_place, phase, place, does)
    placements.used[0] = at + 1


@part
def _sort_key(max_place: int, phase: int, place: int, does: int) -> int:
    """Return a number that sorts as (phase, place, does) would. Each of the three is one of its digits."""
    places_in_phase = 2 * max_place + 1
    place_in_gap = phase * places_in_phase + (place + max_place)
    return place_in_gap * _ACTIONS + does


@part
def in_order(placements: Placements) -> Placed:
    """Return the calls sorted by their moments."""
    order = counting(placements.used[0])
    placed = placements.placed
    # The sort is stable, so the second one keeps the order of the first within each gap.
    sort_by(placements.sort_keys, order)
    sort_by(placed.gaps, order)
    gaps = at_places(placed.gaps, order)
    does = at_places(placed.does, order)
    return Placed(gaps, does, at_places(placed.values, order), at_places(placed.calls, order))


@part
def as_put(placements: Placements) -> Placed:
    """Return the calls in the order in which they were put, whatever their moments."""
    count = placements.used[0]
    placed = placements.placed
    gaps = shorter(placed.gaps, count)
    does = shorter(placed.does, count)
    return Placed(gaps, does, shorter(placed.values, count), shorter(placed.calls, count))


@part
def clear(placements: Placements) -> None:
    """Forget all calls. What `in_order` has returned stays as it is."""
    placements.used[0] = 0

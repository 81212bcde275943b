"""Columns of 64-bit integers, which is what kernels (`kernels.py`) read and write."""

from __future__ import annotations

import mmap
import struct
from array import array
from collections.abc import MutableSequence, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, TypeAlias, cast

from splitbrain.kernels.runtime import kernel, part

if TYPE_CHECKING:
    from collections.abc import Iterable

Column: TypeAlias = MutableSequence[int]
"""An `array('q')`, or a memory view of that format. A slice of it may be a copy or a view."""
Text: TypeAlias = Sequence[int]
"""Bytes that a kernel only reads."""
Buffer: TypeAlias = bytearray
"""Bytes that a kernel writes."""

_MAPPED = 1 << 16
"""Zeroed columns of at least this length use mmap, which costs nothing until a page is used."""
_DIGIT = 11
"""Bits that one pass of the radix sort orders by."""
_FEW = 64
"""Maximum length for insertion sort."""


def column(values: Iterable[int]) -> array[int]:
    """Return a copy of some integers as a column."""
    if type(values) is memoryview:
        copy = array("q")
        copy.frombytes(values.cast("B"))
        return copy
    if type(values) is list and len(values) > _FEW:
        with suppress(struct.error):  # `array` raises the usual errors, but is three times as slow
            return array("q", struct.Struct(f"{len(values)}q").pack(*values))
    return array("q", values)


def zeros(count: int) -> Column:
    if count < _MAPPED:
        return filled(count, 0)
    try:
        return cast("Column", memoryview(mmap.mmap(-1, 8 * count, flags=mmap.MAP_PRIVATE)).cast("q"))
    except OSError as error:
        raise MemoryError from error


def filled(count: int, value: int) -> array[int]:
    return array("q", (value,)) * count


def plain(values: Column) -> list[int]:
    listed: list[int] = cast("Any", values).tolist()
    return listed


def joined(columns: Iterable[Column]) -> array[int]:
    whole = array("q")
    for each in columns:
        whole.frombytes(memoryview(cast("Any", each)).cast("B"))
    return whole


def longer(values: Column, count: int) -> Column:
    """Return a copy of a column, padded with zeros to a length."""
    grown = zeros(count)
    memoryview(cast("Any", grown))[: len(values)] = cast("Any", values)
    return grown


def shorter(values: Column, count: int) -> Column:
    """Return a view of the first values of a column."""
    if not 0 <= count <= len(values):
        raise IndexError("index out of range")
    return cast("Column", memoryview(cast("Any", values))[:count])


def eight_bytes(text: Text, place: int) -> int:
    """Return eight bytes of a text as a little-endian integer, zero-padded past the end of the text."""
    place = range(len(text))[place]
    return int.from_bytes(bytes(text[place : place + 8]).ljust(8, b"\0"), "little", signed=True)


@kernel
def counting(count: int) -> Column:
    """Return `range(count)` as a column."""
    numbers = filled(count, 0)
    for number in range(count):
        numbers[number] = number
    return numbers


def picked(values: Column, places: Column) -> array[int]:
    """Return the values at the given indices."""
    found = filled(len(places), 0)
    _pick(values, places, found)
    return found


@part
def at_places(values: Column, places: Column) -> Column:
    """Like `picked`, but callable from a kernel."""
    found = zeros(len(places))
    _pick(values, places, found)
    return found


@kernel
def _pick(values: Column, places: Column, found: Column) -> None:
    for at in range(len(places)):
        found[at] = values[places[at]]


@kernel
def put(target: Column, places: Column, values: Column, offset: int) -> None:
    """Write each value, plus an offset, at its place."""
    for at in range(len(places)):
        target[places[at]] = values[at] + offset


@kernel
def add_to(target: Column, values: Column) -> None:
    for at in range(len(target)):
        target[at] += values[at]


@part
def first_from(rising: Column, begin: int, end: int, bound: int) -> int:
    """Return the first index from `begin` on whose value is at least `bound`, or `end`."""
    while begin < end:
        middle = (begin + end) >> 1
        if rising[middle] < bound:
            begin = middle + 1
        else:
            end = middle
    return begin


@kernel
def run_starts(values: Column) -> Column:
    """Return the places at which a run of consecutive numbers begins."""
    starts = zeros(len(values))
    count = 0
    for at in range(len(values)):
        if at == 0 or values[at] != values[at - 1] + 1:
            starts[count] = at
            count += 1
    return shorter(starts, count)


@kernel
def in_runs(starts: Column, firsts: Column, places: Column) -> Column:
    """Return the numbers at some places of runs, which are given by their starts and their first numbers."""
    every = zeros(largest(places, 0) + 1)
    run = 0
    for place in range(len(every) if len(starts) else 0):
        run += run + 1 < len(starts) and starts[run + 1] == place
        every[place] = firsts[run] + place - starts[run]
    return at_places(every, places)


@kernel
def largest(values: Column, least: int) -> int:
    for value in values:
        least = max(least, value)
    return least


@kernel
def is_rising(values: Column) -> bool:
    """Return whether the values are non-decreasing."""
    for at in range(1, len(values)):  # noqa: SIM110 - a kernel has no generators
        if values[at] < values[at - 1]:
            return False
    return True


def places_in_order(values: Column) -> array[int]:
    """Return the indices that sort the values (a stable argsort)."""
    places = column(counting(len(values)))
    sort_by(values, places)
    return places


def sort_times(values: Column, places: Column) -> None:
    """Do what `sort_by` does, but sooner if most values are near their places, as the times of a log are."""
    if not _sort_nearby(values, places):
        sort_by(values, places)


@kernel
def _sort_nearby(values: Column, places: Column) -> bool:
    """Sort by insertion, but give up if that takes too many moves."""
    moves = 0
    for end in range(1, len(places)):
        place = places[end]
        hole = end
        while hole > 0 and values[places[hole - 1]] > values[place]:
            places[hole] = places[hole - 1]
            hole -= 1
        places[hole] = place
        moves += end - hole
        if moves > _FEW * end + len(places):
            return False
    return True


@kernel
def sort_by(values: Column, places: Column) -> None:
    """Stably sort the indices in `places` by their values."""
    if len(places) <= _FEW:
        for end in range(1, len(places)):
            place = places[end]
            hole = end
            while hole > 0 and values[places[hole - 1]] > values[place]:
                places[hole] = places[hole - 1]
                hole -= 1
            places[hole] = place
        return
    differing = _differing_bits(values, places)
    given = places
    spare = zeros(len(places))
    counts = zeros(1 << _DIGIT)
    for shift in range(0, 64, _DIGIT):
        if differing >> shift & (len(counts) - 1):
            _sort_by_digit(values, shift, counts, given, spare)
            given, spare = spare, given
    for at in range(len(places)):
        places[at] = given[at]


@part
def _differing_bits(values: Column, places: Column) -> int:
    """Return the bits in which the values differ, or 0 if they are in order already."""
    differing = 0
    rising = True
    before = values[places[0]]
    for place in places:
        differing |= values[place] ^ before
        rising = rising and before <= values[place]
        before = values[place]
    return 0 if rising else differing


@part
def _sort_by_digit(values: Column, shift: int, counts: Column, places: Column, ordered: Column) -> None:
    """Run one radix sort pass. In the top digit the sign bit is flipped."""
    mask = len(counts) - 1
    sign = 1 << (_DIGIT - 1) if shift + _DIGIT >= 64 else 0
    for digit in range(len(counts)):
        counts[digit] = 0
    for place in places:
        counts[values[place] >> shift & mask ^ sign] += 1
    total = 0
    for digit in range(len(counts)):
        total, counts[digit] = total + counts[digit], total
    for place in places:
        digit = values[place] >> shift & mask ^ sign
        ordered[counts[digit]] = place
        counts[digit] += 1


def number_rows(*columns: Column, first: int = 0) -> tuple[array[int], array[int]]:
    """Number the distinct rows of parallel columns in order of appearance, starting at `first`.

    Returns the number of each row, and the index at which each number first appears.
    """
    numbers = filled(len(columns[0]), 0)
    places = number_cells(columns[0] if len(columns) == 1 else joined(columns), first, numbers)
    return numbers, column(places)


@part
def mixed(code: int, value: int) -> int:
    """Mix a value into a 62-bit hash code. The low bits are the best distributed."""
    code = (code ^ value) * 0x2545F4914F6CDD1D & (1 << 62) - 1
    return code ^ code >> 31


@kernel
def number_cells(cells: Column, first: int, numbers: Column) -> Column:
    """Run `number_rows` on the columns concatenated in `cells`; return the first index of each number."""
    count = len(numbers)
    distinct = 0
    size = 1
    places = zeros(len(numbers))
    if len(cells) == count:
        least = most = cells[0] if count > 0 else 0
        for cell in cells:
            least = min(least, cell)
            most = max(most, cell)
        if -count <= least and most <= 2 * count:
            distinct = _number_small(cells, least, zeros(most - least + 1), first, numbers, places)
            return shorter(places, distinct)
    while size <= 2 * count:
        size *= 2
    table = zeros(size)  # a hash table of the first place of each row, plus 1
    for row in range(count):
        slot = 0
        cell = row
        while cell < len(cells):
            slot = mixed(slot, cells[cell])
            cell += count
        slot &= len(table) - 1
        while table[slot] and not _same_rows(cells, count, row, table[slot] - 1):
            slot = (slot + 1) & (len(table) - 1)
        if table[slot]:
            numbers[row] = numbers[table[slot] - 1]
        else:
            table[slot] = row + 1
            places[distinct] = row
            numbers[row] = first + distinct
            distinct += 1
    return shorter(places, distinct)


@part
def _number_small(  # noqa: PLR0917 - a kernel takes positional arguments
    cells: Column, least: int, table: Column, first: int, numbers: Column, places: Column
) -> int:
    """Number values of a small range without hashing. `table` maps each value to its 1-based rank."""
    distinct = 0
    for row in range(len(cells)):
        if table[cells[row] - least] == 0:
            places[distinct] = row
            distinct += 1
            table[cells[row] - least] = distinct
        numbers[row] = first + table[cells[row] - least] - 1
    return distinct


@part
def _same_rows(cells: Column, count: int, one: int, other: int) -> bool:
    while one < len(cells) and cells[one] == cells[other]:
        one = one + count
        other = other + count
    return one >= len(cells)

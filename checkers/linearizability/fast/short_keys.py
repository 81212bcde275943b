"""Linearizes many short register keys in one batch, because zones take longer to set up than to run.

The batch is laid out as the history of one register. Each key gets its own values and its own period of time,
which begins with a write of its initial value. Take a linearization of that history and keep the calls of one
key. They respect real time and follow that write. The latest write before each read wrote a value of the key,
so it is one of them. Hence they are a linearization of the key.

This module never refutes: if a batch has no linearization, its keys are decided one by one.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled, number_rows
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER, NONE
from .registers import order_of
from .zones import NO_CALL, Accesses

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.columns import Column

    from ..calls import Calls, Kinds

SHORT_KEY_MAX_CALLS = 100
"""Keys of more calls than this are left out."""


class _Rows(NamedTuple):
    """By row of the combined history: its key, its call there (`NO_CALL`: initial write), and its access."""

    keys: Column
    calls: Column
    reads: Column
    writes: Column
    invokes: Column
    returns: Column


def orders(keys: Sequence[Calls], initials: Sequence[int], kinds: Kinds) -> dict[int, list[int]]:
    """Return linearizations of some of the keys, by their places. `initials` are ids of values."""
    short = [place for place, calls in enumerate(keys) if len(calls.kinds) <= SHORT_KEY_MAX_CALLS]
    chosen = [keys[place] for place in short]
    kind_of = list(chain.from_iterable(calls.kinds for calls in chosen))
    if not kind_of or not all(map(kinds.flat.__getitem__, kind_of)):
        return {}
    given = Accesses(
        column(map(kinds.reads.__getitem__, kind_of)),
        column(map(kinds.writes.__getitem__, kind_of)),
        column(chain.from_iterable(calls.invokes for calls in chosen)),
        column(chain.from_iterable(calls.returns for calls in chosen)),
        0,
    )
    rows = _Rows(*(filled(len(kind_of) + len(short), NONE) for _ in _Rows._fields))
    sizes = column(len(calls.kinds) for calls in chosen)
    count = _lay_out(given, sizes, column(initials[place] for place in short), rows)
    # No call accesses the value that the one register begins with.
    numbers, firsts = number_rows(
        column([NONE, NONE - 1, *rows.reads[:count], *rows.writes[:count]]), first=NONE
    )
    reads, writes = numbers[2 : 2 + count], numbers[2 + count :]
    order = order_of(Accesses(reads, writes, rows.invokes[:count], rows.returns[:count], len(firsts) - 1))
    found: dict[int, list[int]] = {}
    for row in order or ():
        if rows.calls[row] == NO_CALL:
            found[short[rows.keys[row]]] = []
        else:
            found[short[rows.keys[row]]].append(rows.calls[row])
    return found


@kernel
def _lay_out(given: Accesses, sizes: Column, initials: Column, rows: _Rows) -> int:
    """Fill the rows with the keys that the zones can always decide; return the number of rows."""
    count = end = now = 0
    for key in range(len(sizes)):
        begin, end = end, end + sizes[key]
        if not _suits_zones(given, begin, end, initials[key]):
            continue
        rows.keys[count] = key
        rows.calls[count] = NO_CALL
        rows.writes[count] = initials[key] * len(sizes) + key
        rows.invokes[count] = now
        rows.returns[count] = now + 1
        count += 1
        now += 2
        shift = now - given.invokes[begin]
        for call in range(begin, end):
            rows.keys[count] = key
            rows.calls[count] = call - begin
            if given.reads[call] != NONE:
                rows.reads[count] = given.reads[call] * len(sizes) + key
            if given.writes[call] != NONE:
                rows.writes[count] = given.writes[call] * len(sizes) + key
            crashed = given.returns[call] == FOREVER
            rows.invokes[count] = given.invokes[call] + shift
            rows.returns[count] = FOREVER if crashed else given.returns[call] + shift
            now = max(now, 1 + (rows.invokes[count] if crashed else rows.returns[count]))
            count += 1
    return count


@part
def _suits_zones(given: Accesses, begin: int, end: int, initial: int) -> bool:
    """Return whether each call reads or writes a value, and each written value is new."""
    for call in range(begin, end):
        value = given.writes[call]
        if value == initial or (value == NONE and given.reads[call] == NONE):
            return False
        for earlier in range(begin, call):
            if value != NONE and given.writes[earlier] == value:
                return False
    return True

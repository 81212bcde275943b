"""Kernels of the FIFO queue algorithm. See `queues.py` for the theory and terms.

The calls that found the queue empty split the values into parts, which are ordered one after the other.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import at_places, counting, first_from, shorter, sort_by, zeros
from splitbrain.kernels.heap import pop, push
from splitbrain.kernels.runtime import kernel, part

from .containers import NEVER, NONE, is_made_up
from .crashed_removals import Steps

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .containers import Contents

_ENQUEUES, _HEADS = 1, 2
"""The two things that a value waits for."""


class QueueOrder(NamedTuple):
    """The values in order, where each part ends, and the calls between parts that found nothing.

    v0, v1 and v2 are set if no value could go next, and are `NONE` otherwise.
    """

    values: Column
    ends: Column
    cuts: Column
    v0: int
    v1: int
    v2: int


class Written(NamedTuple):
    """Steps, and whether they respect real time, which the proof guarantees."""

    steps: Steps
    in_time: bool


class Sorting(NamedTuple):
    """The values in four orders, and zeroed working space for sorting them by the constraints."""

    heads: Column
    """By value, the earliest return of its head."""
    by_added: Column
    by_last: Column
    by_stored: Column
    by_head: Column
    rank: Column
    """The ready value of least rank goes next. Ranks go by head, then by `stored` for made-up removals."""
    released: Column
    gone: Column
    ready: Column
    """A heap of ranks."""


class Heads(NamedTuple):
    """Working space for the head operations of a part, in order."""

    places: Column
    """Of their values, in the order of values."""
    calls: Column
    invokes: Column
    soonest: Column
    """The earliest return from here on."""
    soonest_stored: Column
    """The same of the enqueues, by place."""


@kernel
def in_order(contents: Contents, gaps: Column) -> QueueOrder:
    """Order the values by the constraints; `gaps` are those of the calls that found nothing."""
    count = len(contents.last)
    by_gap = counting(len(gaps))
    sort_by(gaps, by_gap)
    rising = at_places(gaps, by_gap)
    parts = zeros(count)
    ends = zeros(len(gaps) + 1)
    for value in range(count):
        parts[value] = first_from(rising, 0, len(rising), contents.last[value])
        ends[parts[value]] += 1
    for cut in range(len(gaps)):
        ends[cut + 1] += ends[cut]
    room = _room(contents, parts)
    order = zeros(count)
    begin = 0
    v0 = NONE
    v1 = NONE
    v2 = NONE
    for end in ends:
        v0, v1, v2 = _sort_part(contents, room, order, begin, end)
        if v0 != NONE:
            break
        begin = end
    return QueueOrder(order, ends, at_places(contents.empties, by_gap), v0, v1, v2)


@part
def _room(contents: Contents, parts: Column) -> Sorting:
    count = len(parts)
    heads = zeros(count)
    rank = zeros(count)
    for value in range(count):
        heads[value] = contents.taken[value]
        for peek in range(contents.begin[value], contents.begin[value + 1]):
            heads[value] = min(heads[value], contents.returns[contents.peeks[peek]])
    by_stored = _by(parts, contents.stored)
    by_head = _by(parts, heads)
    for place in range(count):
        rank[by_head[place]] = place
    for place in range(count):
        if is_made_up(contents, by_stored[place]):
            rank[by_stored[place]] = count + place
    by_added = _by(parts, contents.added)
    by_last = _by(parts, contents.last)
    return Sorting(
        heads, by_added, by_last, by_stored, by_head, rank, zeros(count), zeros(count), zeros(count + 1)
    )


@part
def _by(parts: Column, times: Column) -> Column:
    values = counting(len(parts))
    sort_by(times, values)
    sort_by(parts, values)
    return values


@part
def _sort_part(
    contents: Contents, room: Sorting, order: Column, begin: int, end: int
) -> tuple[int, int, int]:
    """Sort one part: a value can go next if no remaining one must precede it.

    A value waits for v0 if its enqueue was invoked after that of v0 had returned, and for v1 if one of its
    head operations was invoked after the first of v1 had returned. Returns are looked through in their
    order, so both waits end once.
    """
    added = contents.added
    stored = contents.stored
    last = contents.last
    heads = room.heads
    by_added = room.by_added
    by_last = room.by_last
    by_stored = room.by_stored
    by_head = room.by_head
    next_added = next_last = next_stored = next_head = next_second = begin
    for place in range(begin, end):
        next_stored = _remaining(by_stored, room.gone, next_stored, end)
        next_head = _remaining(by_head, room.gone, next_head, end)
        next_second = _remaining(by_head, room.gone, max(next_second, next_head + 1), end)
        v0 = by_stored[next_stored]
        v1 = by_head[next_head]
        v2 = by_head[next_second] if next_second < end else NONE
        while next_added < end and added[by_added[next_added]] < stored[v0]:
            _release(room, by_added[next_added], _ENQUEUES)
            next_added += 1
        while next_last < end and last[by_last[next_last]] <= heads[v1]:
            _release(room, by_last[next_last], _HEADS)
            next_last += 1
        if v2 == NONE or last[v1] <= heads[v2]:
            _release(room, v1, _HEADS)
        if room.ready[0] == 0:
            return v0, v1, v2
        rank = pop(room.ready)
        order[place] = by_head[rank] if rank < len(order) else by_stored[rank - len(order)]
        room.gone[order[place]] = 1
    return NONE, NONE, NONE


@part
def _remaining(row: Column, gone: Column, place: int, end: int) -> int:
    while place < end and gone[row[place]]:
        place += 1
    return place


@part
def _release(room: Sorting, value: int, wait: int) -> None:
    """End one of the waits of a value."""
    if not room.released[value] & wait:
        room.released[value] |= wait
        if room.released[value] == _ENQUEUES | _HEADS:
            push(room.ready, room.rank[value])


@kernel
def write_steps(contents: Contents, order: QueueOrder) -> Written:
    """Interleave the enqueues of each part with its heads, and put the cuts between the parts."""
    room = len(order.values) + len(contents.peeks) + 1
    heads = Heads(zeros(room), zeros(room), zeros(room), zeros(room), zeros(len(order.values) + 1))
    room += len(order.values) + len(order.cuts)
    calls = zeros(room)
    ranks = zeros(room)
    values = zeros(room)
    sees = zeros(room)
    count = 0
    place = 0
    in_time = True
    for cut in range(len(order.ends)):
        head = 0
        end = order.ends[cut]
        listed = _list_heads(contents, order.values, place, end, heads)
        while in_time and (place < end or head < listed):
            if place < end and contents.added[order.values[place]] < heads.soonest[head]:
                if contents.insertions[order.values[place]] != NONE:
                    calls[count] = contents.insertions[order.values[place]]
                    values[count] = order.values[place]
                    count += 1
                place += 1
            elif heads.places[head] >= place or heads.soonest_stored[place] <= heads.invokes[head]:
                in_time = False
            else:
                calls[count] = heads.calls[head]
                values[count] = order.values[heads.places[head]]
                ranks[count] = 1 if heads.calls[head] == NONE else 0
                sees[count] = 1
                count += 1
                head += 1
        if cut < len(order.cuts):
            calls[count] = order.cuts[cut]
            ranks[count] = -1
            values[count] = NONE
            sees[count] = 1
            count += 1
    steps = Steps(shorter(calls, count), shorter(ranks, count), shorter(values, count), shorter(sees, count))
    return Written(steps, in_time)


@part
def _list_heads(contents: Contents, order: Column, begin: int, end: int, heads: Heads) -> int:
    count = 0
    for place in range(begin, end):
        value = order[place]
        for peek in range(contents.begin[value], contents.begin[value + 1]):
            call = contents.peeks[peek]
            heads.places[count] = place
            heads.calls[count] = call
            heads.invokes[count] = contents.invokes[call]
            heads.soonest[count] = contents.returns[call]
            count += 1
        if contents.asked[value] != NEVER:
            heads.places[count] = place
            heads.calls[count] = contents.removals[value]
            heads.invokes[count] = contents.asked[value]
            heads.soonest[count] = contents.taken[value]
            count += 1
    heads.soonest[count] = heads.soonest_stored[end] = NEVER
    for head in range(count - 1, -1, -1):
        heads.soonest[head] = min(heads.soonest[head], heads.soonest[head + 1])
    for place in range(end - 1, begin - 1, -1):
        heads.soonest_stored[place] = min(contents.stored[order[place]], heads.soonest_stored[place + 1])
    return count

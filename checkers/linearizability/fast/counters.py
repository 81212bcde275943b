"""The n log n algorithm for counters in which every addition adds the same amount.

Let a be that amount, not zero. A read of v follows exactly k = (v - initial) / a additions, its *level*. If
that is not a non-negative integer, no order explains the read. Levels only rise, so reads are ordered by
level, and it remains to place each addition between two levels. Let the levels that were read be k1 < k2 <
... Slot i precedes the reads of level ki, and takes exactly ki - k(i-1) additions. The last slot, after all
reads, takes any number.

*Real time* between reads requires that no read returned before one of a lower level was invoked. It gives
each addition a first slot, after all reads that had returned when it was invoked, and a last slot, before all
reads that were invoked after it returned. A crashed addition has no last slot, and may be left out. Real time
between two additions adds no constraint: if x returned before y was invoked, neither the first nor the last
slot of x is later than that of y. So if y is in an earlier slot than x, they can swap.

*Filling slots.* Go through the slots in order, and give each the eligible additions with the earliest last
slots, crashed ones last. If too few are eligible, there is no order: each earlier slot took the number that
it had to, so any filling leaves as many. If an unplaced addition has missed its last slot, there is no order
either, because if any order exists, one fills the slots this way. Consider the first slot where that order
takes y and the algorithm takes x, whose last slot is no later. The order has x in a later slot, or nowhere if
x crashed, in which case y crashed too. Swap x and y: the later slot is not too late for x, so not for y.

*The order* is slot by slot: its additions by invocation, then the reads of its level by invocation. An
addition of zero changes nothing and is inserted afterwards (`observers.py`).

Conditions: all non-zero additions add the same amount. (With arbitrary amounts, deciding which crashed ones
happened is the subset sum problem. Then `counter_bounds.py` and `unequal_counters.py` apply.)
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import (
    at_places,
    column,
    counting,
    filled,
    first_from,
    plain,
    sort_by,
    zeros,
)
from splitbrain.kernels.heap import pop, push
from splitbrain.kernels.runtime import kernel, part

from ...values import ANYTHING
from ..calls import FOREVER
from ..outcome import Linearization, Refutation, Undecided
from . import counter_bounds
from .observers import insert_observers

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..outcome import Outcome

_NONE = -1
UNEQUAL_MIN_CALLS = 50
"""With fewer calls of unequal amounts, the general search is as fast."""


class _Slots(NamedTuple):
    """The reads with their slots, the additions, how many each slot but the last takes, and all times."""

    reads: Column
    of_read: Column
    additions: Column
    sizes: Column
    invokes: Column
    returns: Column


class _Sorted(NamedTuple):
    """The calls by function; `levels` is parallel to `reads`. `idle` calls are legal at any level."""

    reads: list[int]
    levels: list[int]
    additions: list[int]
    idle: list[int]


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one counter, or report why the algorithm doesn't apply."""
    those = _sorted(calls, kinds, watch)
    if isinstance(those, Undecided):
        return counter_bounds.refute(calls, kinds, watch) or _of_unequal_amounts(calls, kinds, watch) or those
    if isinstance(those, Refutation):
        return those
    levels = sorted(set(those.levels))
    slot_of = {level: slot for slot, level in enumerate(levels)}
    too_many = len(those.additions) + 1  # a level may have more than 64 bits
    sizes = (min(level - before, too_many) for before, level in pairwise([0, *levels]))
    columns = (those.reads, map(slot_of.__getitem__, those.levels), those.additions, sizes)
    slots = _Slots._make(map(column, (*columns, calls.invokes, calls.returns)))
    watch.begin("comparing the reads")
    behind = _behind(slots)
    late = _first_backwards(slots, behind)
    if late != _NONE:
        return Refutation("backwards", [_higher(slots, late), late, *those.additions])
    watch.begin("assigning additions to counter values")
    order = zeros(len(calls.kinds))
    count = _fill(slots, behind, order)
    if count == _NONE:
        return Refutation("count", [*those.reads, *those.additions])
    complete = insert_observers(calls, kinds, plain(order[:count]), those.idle, watch)
    assert complete is not None, "a call that is legal in every state can always be placed"
    return Linearization(complete)


def _of_unequal_amounts(calls: Calls, kinds: Kinds, watch: Watch) -> Linearization | None:
    if len(calls.kinds) < UNEQUAL_MIN_CALLS:
        return None
    from .unequal_counters import find_order

    return find_order(calls, kinds, watch)


def _sorted(calls: Calls, kinds: Kinds, watch: Watch) -> _Sorted | Refutation | Undecided:
    """Sort the calls, and give reads their levels."""
    found: list[int] = []
    additions: list[int] = []
    idle: list[int] = []
    amounts: set[int] = set()
    for call, kind in enumerate(watch.over(calls.kinds, "classifying the calls")):
        f, value, result, *_ = kinds.calls[kind]
        if f == "read":
            (idle if result is ANYTHING else found).append(call)
        elif f != "add":
            return Undecided("the additions return the counter's value")
        elif value:
            amounts.add(value)
            additions.append(call)
        elif calls.returns[call] != FOREVER:
            idle.append(call)
    if len(amounts) > 1:
        return Undecided("the additions have different amounts")
    amount = max(amounts, default=1)
    initial = kinds.values[kinds.initial] or 0
    levels = []
    for call in watch.over(found, "scanning the reads"):
        level, rest = divmod(kinds.calls[calls.kinds[call]].result - initial, amount)
        # Any subset of equal additions gives a whole multiple of the amount, never a negative one.
        if rest or level < 0:
            return Refutation("no-sum", [call, *additions])
        levels.append(level)
    return _Sorted(found, levels, additions, idle)


def _higher(slots: _Slots, read: int) -> int:
    """Return the read of the highest level that had returned when one was invoked."""
    before = (at for at, other in enumerate(slots.reads) if slots.returns[other] < slots.invokes[read])
    return slots.reads[max(before, key=slots.of_read.__getitem__)]


@kernel
def _behind(slots: _Slots) -> Column:
    """Return for each call the slot of the highest level that was read when it was invoked, or `_NONE`."""
    returns = at_places(slots.returns, slots.reads)
    by_return = counting(len(slots.reads))
    sort_by(returns, by_return)
    behind = zeros(len(slots.invokes))
    returned = 0
    highest = _NONE
    for call in range(len(behind)):
        while returned < len(returns) and returns[by_return[returned]] < slots.invokes[call]:
            highest = max(highest, slots.of_read[by_return[returned]])
            returned += 1
        behind[call] = highest
    return behind


@kernel
def _first_backwards(slots: _Slots, behind: Column) -> int:
    """Return a read of a lower level than a read that returned before it was invoked."""
    for at in range(len(slots.reads)):
        if behind[slots.reads[at]] > slots.of_read[at]:
            return slots.reads[at]
    return _NONE


@part
def _last_slots(slots: _Slots) -> Column:
    """Return for each addition the slot of the lowest level that was read after it returned, or the last."""
    count = len(slots.reads)
    invokes = at_places(slots.invokes, slots.reads)
    lowest = filled(count + 1, len(slots.sizes))
    for at in range(count - 1, -1, -1):
        lowest[at] = min(lowest[at + 1], slots.of_read[at])
    last = zeros(len(slots.invokes))
    for addition in slots.additions:
        last[addition] = lowest[first_from(invokes, 0, count, slots.returns[addition])]
    return last


@kernel
def _fill(slots: _Slots, behind: Column, order: Column) -> int:
    """Give each slot its additions, and write them out with the reads. Return their number, or `_NONE`."""
    additions = slots.additions
    last = _last_slots(slots)
    by_urgency = at_places(additions, counting(len(additions)))
    ranks = zeros(len(order))
    sort_by(slots.returns, by_urgency)
    sort_by(last, by_urgency)
    for rank in range(len(by_urgency)):
        ranks[by_urgency[rank]] = rank
    waiting = zeros(len(additions) + 1)
    begun = 0
    places = filled(len(order), 2 * len(slots.sizes) + 1)  # twice the slot, plus 1 for a read; or behind all
    count = len(slots.reads)
    for at in range(count):
        places[slots.reads[at]] = 2 * slots.of_read[at] + 1
    for slot in range(len(slots.sizes) + 1):
        while begun < len(additions) and behind[additions[begun]] < slot:
            push(waiting, ranks[additions[begun]])
            begun += 1
        size = slots.sizes[slot] if slot < len(slots.sizes) else _completed(slots, by_urgency, waiting)
        if size > waiting[0] or (waiting[0] > 0 and last[by_urgency[waiting[1]]] < slot):
            return _NONE
        for _ in range(size):
            rank = pop(waiting)
            places[by_urgency[rank]] = 2 * slot
        count += size
    for call in range(len(order)):
        order[call] = call
    sort_by(places, order)
    return count


@part
def _completed(slots: _Slots, by_urgency: Column, waiting: Column) -> int:
    """Count the waiting additions that have returned."""
    count = 0
    for at in range(1, waiting[0] + 1):
        count += slots.returns[by_urgency[waiting[at]]] != FOREVER
    return count

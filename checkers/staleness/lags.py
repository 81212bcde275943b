"""Measures how far each read lagged, and whether the write that it missed ever showed.

A read's lag is the time from when a write that it missed had certainly taken effect until the read began.
For a register that follows from the operations alone. For other data it is read off a linearization under the
least bound.

A lost write makes reads look stale too. So each stale read is classed by what later reads of its key found:

    seen          one found a write that this read had missed
    overwritten   they caught up only with writes that came after this read
    never         none got any further than this read
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.history import OK

from ..linearizability.calls import FOREVER, NONE

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ..linearizability.calls import Calls, Kinds
    from .earlier_reads import Reads

SEEN, OVERWRITTEN, NEVER_SEEN = "seen", "overwritten", "never"
NEVER_WRITTEN = -1
"""The position at which the initial value was written."""
MAX_LATER_READS = MAX_EXAMINED = 500
"""How many reads after a stale one are asked whether they found what it missed, and for how many."""


class Lag(NamedTuple):
    """One read: its `lag` in nanoseconds, its index, and the position of the write that it found."""

    lag: int
    read: int
    source: int


def lags_of_a_register(reads: Reads, is_read: set[int], calls: Calls, kinds: Kinds) -> list[Lag]:
    """Return the lag that each read of one register has in every order.

    A read missed a write if that began after all writes of the read's value had taken effect. A write has
    taken effect by its answer, or by the answer of a read that found a value which only this write has.
    """
    invokes, returns = calls.invokes, calls.returns
    writers: defaultdict[int, list[int]] = defaultdict(list)
    for call, kind in enumerate(calls.kinds):
        if kinds.writes[kind] != NONE:
            writers[kinds.writes[kind]].append(call)
    found = [
        (call, kinds.reads[calls.kinds[call]]) for call, index in enumerate(calls.indices) if index in is_read
    ]
    in_effect = {call: returns[call] for own in writers.values() for call in own}
    for call, value in found:
        own = writers.get(value, ())
        if len(own) == 1 and value != kinds.initial and invokes[own[0]] < returns[call] < in_effect[own[0]]:
            in_effect[own[0]] = returns[call]
    writes = sorted(in_effect)
    begins = [invokes[call] for call in writes]
    earliest_effect = [*accumulate((in_effect[call] for call in reversed(writes)), min, initial=FOREVER)][
        ::-1
    ]
    by_value = {
        value: (
            [invokes[call] for call in own],
            [NEVER_WRITTEN, *accumulate(map(in_effect.__getitem__, own), max)],
        )
        for value, own in writers.items()
    }
    lags = []
    for call, value in found:
        own_begins, last_effect = by_value.get(value) or ([], [NEVER_WRITTEN])
        count = bisect_left(own_begins, returns[call])
        if count or value == kinds.initial:  # any other value is not stale, but wrong
            missed = earliest_effect[bisect_right(begins, last_effect[count])]
            source = own_begins[0] if count else NEVER_WRITTEN
            lags.append(_lag(reads, calls.indices[call], missed, source))
    return lags


def lags_in_an_order(reads: Reads, is_read: set[int], order: Sequence[int]) -> list[Lag]:
    """Return the lag of each read in a linearization of one object, given as indices of operations."""
    history = reads.history
    sources = accumulate(
        (NEVER_WRITTEN if index in is_read else history.invoke[index] for index in order), max
    )
    missed = FOREVER
    lags = []
    for index, source in reversed(list(zip(order, sources, strict=True))):
        if index in is_read:
            lags.append(_lag(reads, index, missed, source))
        elif history.status[index] == OK:
            missed = min(missed, history.complete[index])
    return lags


def _lag(reads: Reads, index: int, missed: int, source: int) -> Lag:
    history = reads.history
    lag = history.time[index] - reads.clock[missed] if missed < history.invoke[index] else 0
    return Lag(max(0, lag), index, source)


def worst_by_fate(reads: Reads, of_objects: Iterable[Sequence[Lag]]) -> dict[str, Lag]:
    """Return the stalest read of each class. A class without a stale read is left out."""
    history = reads.history
    worst: dict[str, Lag] = {}
    for lags in of_objects:
        by_answer = sorted(lags, key=lambda each: history.complete[each.read])
        answers = [history.complete[each.read] for each in by_answer]
        # A read has all writes from before its horizon.
        horizons = [history.time[each.read] - each.lag for each in by_answer]
        furthest = [*accumulate(reversed(horizons), max)][::-1]
        examined = 0
        for stale in sorted((each for each in lags if each.lag), reverse=True):
            if examined == MAX_EXAMINED or (SEEN in worst and stale.lag <= worst[SEEN].lag):
                break  # a smaller lag than one that was seen to end raises no doubt
            began = history.invoke[stale.read]
            horizon = history.time[stale.read] - stale.lag
            first = bisect_right(answers, began)
            fate = NEVER_SEEN
            if furthest[first] > horizon:
                examined += 1
                later = range(first, min(first + MAX_LATER_READS, len(by_answer)))
                is_seen = any(horizons[each] > horizon and by_answer[each].source < began for each in later)
                fate = SEEN if is_seen else OVERWRITTEN
            worst[fate] = max(stale, worst.get(fate, stale))
    return worst

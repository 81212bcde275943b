"""Finds all reads of registers that are certainly stale. A checker stops at the first of each key.

A read is stale if every write of the value that it returned had ended before another write began, and that
other write had ended before the read began. Times are positions in the history. A write that timed out never
ends, since it may take effect at any later time.

For example, `write 1` spans positions 0 to 1, `write 2` 2 to 3, and a read from 4 to 5 returns 1. The last
write of 1 ended at 1. Of the writes that ended before the read, the last began at 2. Since 1 < 2, the read is
stale. Each of those two numbers is one look-up in a `_PrefixMaximum`.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from itertools import accumulate
from math import inf
from typing import TYPE_CHECKING

from splitbrain.checkers.values import freeze

from ..store.findings.titles import READS

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from splitbrain.histories import History
    from splitbrain.histories.history import Operation


class _PrefixMaximum:
    """Holds some (time, value) pairs, and finds the greatest value of those before a given time.

    A time is a position in the history.
    """

    def __init__(self, pairs: list[tuple[float, float]]) -> None:
        pairs = sorted(pairs)
        self._positions = [position for position, _ in pairs]
        self._maxima = list(accumulate((value for _, value in pairs), max, initial=-1.0))

    def before(self, position: float) -> float:
        """Return the greatest value that is stored for a time before `position`, or -1 if there is none."""
        return self._maxima[bisect_left(self._positions, position)]


def stale_reads(history: History) -> Iterator[Operation]:
    """Yield each read that returned a value which had certainly been overwritten before the read began.

    That is so if another write began after each possible write of that value had ended, and ended before the
    read began.
    """
    if "append" in history.functions:
        return  # a read then returns the result of many writes
    # The pairs are (end, begin) by key, and (begin, end) by key and value.
    writes_by_key: dict[int, list[tuple[float, float]]] = defaultdict(list)
    writes_by_value: dict[tuple[int, Hashable], list[tuple[float, float]]] = defaultdict(list)
    for write in history:
        may_have_taken_effect = write.status != "fail" and write.applied
        if write.f in ("write", "put", "cas") and may_have_taken_effect:
            key = history.key[write.index]
            value = write.value[-1] if write.f == "cas" else write.value
            end = write.complete if write.status == "ok" and write.complete else inf
            writes_by_key[key].append((end, write.invoke))
            writes_by_value[key, freeze(value)].append((write.invoke, end))
    latest_begin = {key: _PrefixMaximum(pairs) for key, pairs in writes_by_key.items()}
    latest_end = {written: _PrefixMaximum(pairs) for written, pairs in writes_by_value.items()}
    for read in history:
        has_read_a_value = read.f in READS and read.status == "ok" and read.result is not None
        if not has_read_a_value:
            continue
        key = history.key[read.index]
        sources = latest_end.get((key, freeze(read.result)))
        if sources is None:
            continue
        # Of the writes that it can have seen, the last to end; of those that it must see, the last to begin.
        source_ended = sources.before(read.complete or inf)
        overwrite_began = latest_begin[key].before(read.invoke)
        if 0 <= source_ended < overwrite_began:  # -1: no write of that value began before the read ended
            yield read

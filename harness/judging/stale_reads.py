"""Finds all reads of registers that are certainly stale. A checker stops at the first of each key."""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from itertools import accumulate
from math import inf
from typing import TYPE_CHECKING

from splitbrain.checkers.values import freeze

from ..findings.titles import READS

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from splitbrain.histories import History
    from splitbrain.histories.history import Operation


class _Latest:
    """For pairs of positions, the greatest second one among the pairs whose first is before a given one."""

    def __init__(self, pairs: list[tuple[float, float]]) -> None:
        pairs = sorted(pairs)
        self._firsts = [first for first, _ in pairs]
        self._greatest = list(accumulate((second for _, second in pairs), max, initial=-1.0))

    def before(self, position: float) -> float:
        """Return it, or -1 if there is no such pair."""
        return self._greatest[bisect_left(self._firsts, position)]


def stale_reads(history: History) -> Iterator[Operation]:
    """Yield each read for which a whole write lies between it and every write that it can have seen."""
    if "append" in history.functions:
        return
    of_key: dict[int, list[tuple[float, float]]] = defaultdict(list)
    of_value: dict[tuple[int, Hashable], list[tuple[float, float]]] = defaultdict(list)
    for write in history:
        if write.f in ("write", "put", "cas") and write.status != "fail" and write.applied:
            key = history.key[write.index]
            value = write.value[-1] if write.f == "cas" else write.value
            end = write.complete if write.status == "ok" and write.complete else inf
            of_key[key].append((end, write.invoke))
            of_value[key, freeze(value)].append((write.invoke, end))
    latest_begin = {key: _Latest(pairs) for key, pairs in of_key.items()}
    latest_end = {written: _Latest(pairs) for written, pairs in of_value.items()}
    for read in history:
        if read.f not in READS or read.status != "ok" or read.result is None:
            continue
        key = history.key[read.index]
        sources = latest_end.get((key, freeze(read.result)))
        if sources is None:
            continue
        # Of the writes that it can have seen, the last to end; of those that it must see, the last to begin.
        source_ended = sources.before(read.complete or inf)
        overwrite_began = latest_begin[key].before(read.invoke)
        if 0 <= source_ended < overwrite_began:
            yield read

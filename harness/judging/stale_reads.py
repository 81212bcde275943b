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
    last_begin = {key: _Latest(pairs) for key, pairs in of_key.items()}
    last_end = {written: _Latest(pairs) for written, pairs in of_value.items()}
    for read in history:
        if read.f in READS and read.status == "ok" and read.result is not None:
            key = history.key[read.index]
            sources = last_end.get((key, freeze(read.result)))
            if sources and 0 <= sources.before(read.complete or inf) < last_begin[key].before(read.invoke):
                yield read

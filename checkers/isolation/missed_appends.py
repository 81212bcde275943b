"""Tells an anomaly of lists by its element: an append was acknowledged, and a read that began later lacks it.

A cycle says why no order is possible, but a user first wants to know what was lost. Only what clients saw is
told here. A read that overlapped the append may lack it, so such a pair is left to the cycle.
"""

from __future__ import annotations

from itertools import compress, count, permutations
from typing import TYPE_CHECKING

from splitbrain.histories.columns import plain

from ..values import show
from .inference import Missed
from .transactions import READ, UNKNOWN

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from .transactions import Transactions


def first_missed(
    history: Transactions, pairs: Iterable[tuple[int, int]], did: Callable[[int], str]
) -> Missed | None:
    """Return the first pair of an append and a read of its list in which the read is later and lacks it."""
    for append, read in pairs:
        is_later = history.returned[history.owner[append]] < history.invoke[history.owner[read]]
        if is_later and history.elements[history.start[append]] not in _numbers(history, read):
            first = _first_to_lack(history, append, read)
            reader = history.name(history.owner[first])
            found = did(first).removeprefix(f"{reader} ")
            sentence = (
                f"{did(append)} and was acknowledged, but {reader} began later and {found}, "
                f"which lacks {show(history.value(append)[0])}."
            )
            return Missed(append, first, sentence[0].upper() + sentence[1:])
    return None


def _first_to_lack(history: Transactions, append: int, read: int) -> int:
    """Go back from a read that lacks an append to the first since which all have lacked it.

    The nearer that read is to the append, the fewer faults lie between them.
    """
    acknowledged = history.returned[history.owner[append]]
    element = history.elements[history.start[append]]
    on_list = compress(count(), map(int(history.key[read]).__eq__, plain(history.key[:read])))
    for earlier in reversed([each for each in on_list if history.kind[each] == READ]):
        if history.invoke[history.owner[earlier]] < acknowledged or element in _numbers(history, earlier):
            break
        if history.length[earlier] != UNKNOWN and history.owner[earlier] != history.owner[read]:
            read = earlier
    return read


def among_reads(history: Transactions, reads: Sequence[int]) -> list[tuple[int, int]]:
    """Pair each of some reads of one list with the appends that it lacks and another of them has."""
    on_list = compress(count(), map(int(history.key[reads[0]]).__eq__, plain(history.key)))
    appends = {
        int(history.elements[history.start[each]]): each for each in on_list if history.kind[each] != READ
    }
    pairs = []
    for having, lacking in permutations(reads, 2):
        found = set(_numbers(history, lacking))
        missing = (number for number in _numbers(history, having) if number not in found)
        pairs += [(appends[number], lacking) for number in missing if number in appends]
    return pairs


def among_updates(history: Transactions, appends: Sequence[int]) -> list[tuple[int, int]]:
    """Pair each of some appends to one list with the reads of that list by the others' transactions."""
    return [
        (append, read)
        for append, other in permutations(appends, 2)
        for read in range(history.first[history.owner[other]], other)
        if history.kind[read] == READ and history.key[read] == history.key[append]
    ]


def _numbers(history: Transactions, read: int) -> Sequence[int]:
    start = history.start[read]
    return plain(history.elements[start : start + max(0, history.length[read])])

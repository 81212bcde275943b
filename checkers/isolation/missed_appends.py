"""Finds an append that was acknowledged but is missing from a later read, to explain an anomaly of lists.

A dependency cycle says why no order is possible, but a user first wants to know what was lost. Only facts
that clients saw are reported. A read that overlapped the append may lack it, so such a pair is not reported
here.

The read must be one on which the proof of the anomaly rests. Another read may lack the append too, and yet be
legal, since most isolation levels allow stale reads.
"""

from __future__ import annotations

from itertools import compress, count, permutations
from typing import TYPE_CHECKING

from splitbrain.histories.columns import plain
from splitbrain.histories.history import OK

from ..values import show, some_of
from .inference import Missed
from .transactions import READ

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from .transactions import Transactions


def first_missed(
    history: Transactions, pairs: Iterable[tuple[int, int]], did: Callable[..., str]
) -> Missed | None:
    """Return the first of `pairs` (append, read) in which the read began later but lacks the append.

    The result includes a sentence that says so. It is None if there is no such pair. `did` is the function
    that describes an action in words.
    """
    for append, read in pairs:
        is_lacking = history.elements[history.start[append]] not in _numbers(history, read)
        if is_lacking and _is_acknowledged_before(history, append, read):
            reader = history.name(history.owner[read])
            found = did(read, append).removeprefix(f"{reader} ")
            sentence = (
                f"{did(append)} and was acknowledged, but {reader} began later and {found}, "
                f"which lacks {show(history.value(append)[0])}."
            )
            if len(lacking := _all_missed(history, read)) > 1:
                sentence += f" In all, it lacks {len(lacking):,} acknowledged elements: {some_of(lacking)}."
            return Missed(append, read, sentence[0].upper() + sentence[1:])
    return None


def _is_acknowledged_before(history: Transactions, append: int, read: int) -> bool:
    """Return whether the file records that an append had returned when a read began.

    A file without a clock records only the order within each session. Its other positions are made up.
    """
    writer, reader = history.owner[append], history.owner[read]
    file = history.history
    has_clock = file.tested is None or file.tested.real_time
    is_comparable = has_clock or file.process[writer] == file.process[reader]
    return is_comparable and file.status[writer] == OK and history.returned[writer] < history.invoke[reader]


def _all_missed(history: Transactions, read: int) -> list[object]:
    """Return the elements that a read lacks, although they were acknowledged before it began."""
    found = set(_numbers(history, read))
    return [
        history.value(append)[0]
        for append in _appends_to_list_of(history, read)
        if history.elements[history.start[append]] not in found
        if _is_acknowledged_before(history, append, read)
    ]


def _appends_to_list_of(history: Transactions, read: int) -> list[int]:
    on_list = compress(count(), map(int(history.key[read]).__eq__, plain(history.key)))
    return [action for action in on_list if history.kind[action] != READ]


def place_in_read(history: Transactions, read: int, other: int) -> int:
    """Return the index in the result of `read` that is relevant to `other`, an action on the same list.

    If `other` is a read, that is the index at which the two lists first differ. If it is an append, it is the
    index of the appended element. If `read` lacks the element, it is the index at which it differs from the
    first read that has the element, or the end of the list if no read has it.
    """
    found = _numbers(history, read)
    if history.kind[other] != READ:
        element = history.elements[history.start[other]]
        if element in found:
            return found.index(element)
        on_list = compress(count(), map(int(history.key[read]).__eq__, plain(history.key)))
        reads = (action for action in on_list if history.kind[action] == READ)
        other = next((action for action in reads if element in _numbers(history, action)), read)
    pairs = enumerate(zip(found, compared := _numbers(history, other), strict=False))
    return next((index for index, (one, two) in pairs if one != two), min(len(found), len(compared)))


def among_reads(history: Transactions, reads: Sequence[int]) -> list[tuple[int, int]]:
    """Return the pairs (append, read) in which one of `reads` lacks an element that another of them has.

    All the reads are of the same list.
    """
    on_list = _appends_to_list_of(history, reads[0])
    appends = {int(history.elements[history.start[append]]): append for append in on_list}
    pairs = []
    for having, lacking in permutations(reads, 2):
        found = set(_numbers(history, lacking))
        missing = (number for number in _numbers(history, having) if number not in found)
        pairs += [(appends[number], lacking) for number in missing if number in appends]
    return pairs


def among_updates(history: Transactions, appends: Sequence[int]) -> list[tuple[int, int]]:
    """Return pairs (append, read) that may show a lost update among `appends`, which are to one list.

    Each append is paired with the reads of that list which the other appends' transactions made before
    appending.
    """
    return [
        (append, read)
        for append, other in permutations(appends, 2)
        for read in range(history.first[history.owner[other]], other)
        if history.kind[read] == READ and history.key[read] == history.key[append]
    ]


def _numbers(history: Transactions, read: int) -> Sequence[int]:
    start = history.start[read]
    return plain(history.elements[start : start + max(0, history.length[read])])

"""Removes uncommitted elements from list reads, for the levels that allow dirty reads.

Read uncommitted constrains only the order of committed writes (Adya 1999, section 3.2.1). An element of a
failed transaction may appear in a read and vanish again, and a transaction that timed out may have failed.
What remains of each read must still be a prefix of one order of the committed appends.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from splitbrain.histories.columns import column, plain
from splitbrain.histories.history import OK

from .transactions import WRITE, Transactions


class CommittedReads(NamedTuple):
    """A history's transactions with the uncommitted elements removed from their list reads.

    `duplicate` and `repeated` keep the two problems that can show in the removed elements.
    """

    transactions: Transactions
    duplicate: tuple[int, int] | None
    """A read that holds an uncommitted element twice, and the element's second index."""
    repeated: tuple[int, int] | None
    """Two appends of an uncommitted element that was read, so that its writer is ambiguous."""


def without_dirty_reads(transactions: Transactions) -> CommittedReads:
    """Return the transactions without the elements in their reads that a failed or timed-out one appended."""
    kind, key, owner, status, start, length, elements = (
        plain(getattr(transactions, name))
        for name in ("kind", "key", "owner", "status", "start", "length", "elements")
    )
    appends: dict[tuple[int, int], list[int]] = {}
    for action in range(len(kind)):
        if kind[action] == WRITE:
            appends.setdefault((key[action], elements[start[action]]), []).append(action)
    dirty = {each for each, actions in appends.items() if any(status[owner[one]] != OK for one in actions)}
    duplicate = repeated = None
    kept: list[int] = []
    for action in range(len(kind)):
        held = elements[start[action] : start[action] + max(0, length[action])]
        start[action] = len(kept)
        dropped = set()
        for index, element in enumerate(held):
            if kind[action] == WRITE or (key[action], element) not in dirty:
                kept.append(element)
                continue
            first, *others = appends[key[action], element]
            if others:
                repeated = (first, others[0])
            elif element in dropped:
                duplicate = (action, index)
            dropped.add(element)
            length[action] -= 1
    clean = replace(transactions, start=column(start), length=column(length), elements=column(kept))
    return CommittedReads(clean, duplicate, repeated)

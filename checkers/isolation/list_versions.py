"""Infers the version order of each list from its reads, and the writer of each version.

A read of a list shows all its earlier versions. Each element is appended once, so it also shows their writers
(Kingsbury & Alvaro, VLDB 2020, section 4). The longest read of a list gives the version order, and every
other read must be a prefix of it.

A transaction that *timed out* committed if one of its appends was read, and is left out otherwise. No append
of a failed transaction may be read. `dirty_reads` relaxes both rules for read uncommitted.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, zeros
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import kernel

from .transactions import READ, WRITE, tables_of_writes

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .transactions import Transactions

FLAWS = (
    "duplicate-elements",
    "garbage-read",
    "incompatible-order",
    "G1a",
    "dirty-update",
    "G1b",
    "future-read",
    "internal",
    "lost-update",
)
"""The anomalies that need no cycle, in the order of the columns of `DirectAnomalies`."""
DUPLICATE, GARBAGE, INCOMPATIBLE, ABORTED, DIRTY, INTERMEDIATE, FUTURE, INTERNAL, LOST = range(len(FLAWS))


class DirectAnomalies(NamedTuple):
    """By anomaly: how often it occurs, and the two actions that show its first occurrence."""

    times: Column
    action: Column
    other: Column


class Versions(NamedTuple):
    """The versions of each list. Version p of list k has the slot `begin[k] + p`; version 0 is empty."""

    longest: Column
    """By list: its longest read, or -1 if it was never read."""
    begin: Column
    append: Column
    """By slot: the append that made the version, -1 if there is none."""
    version: Column
    """By action: the version read or written. 0 for an unread append, -1 for a read that gives no edge."""


class Writers(NamedTuple):
    """The versions of all lists, their writers, and the anomalies found while tracing them."""

    versions: Versions
    committed: Column
    """Whether a transaction took effect."""
    found: DirectAnomalies
    repeated: tuple[int, int] | None
    """Two appends of one element to one list. If there are such, the other fields are unreliable."""


def find_versions(history: Transactions) -> Writers:
    actions, lists = len(history.key), len(history.keys)
    found = DirectAnomalies(*(zeros(len(FLAWS)) for _ in range(3)))
    longest = filled(lists, -1)
    _find_longest(history.kind, history.key, history.length, longest)
    begin = zeros(lists + 1)
    _number_versions(history.length, longest, begin)
    twice = filled(2, -1)
    columns = (history.start, history.elements, history.owner, history.status, *tables_of_writes(history))
    _store_appends(history.kind, history.key, *columns, twice)
    version, append = zeros(actions), filled(begin[lists], -1)
    committed = zeros(len(history))
    _find_writers(*columns, history.length, longest, begin, append, version, committed, *found)
    _compare_reads(history.kind, history.key, *columns, history.length, longest, version, *found)
    repeated = None if twice[0] < 0 else (int(twice[0]), int(twice[1]))
    return Writers(Versions(longest, begin, append, version), committed, found, repeated)


@kernel
def _find_longest(kind: Column, key: Column, length: Column, longest: Column) -> None:
    for action in range(len(kind)):
        if kind[action] == READ and length[action] >= 0:
            best = longest[key[action]]
            if best < 0 or length[action] > length[best]:
                longest[key[action]] = action


@kernel
def _number_versions(length: Column, longest: Column, begin: Column) -> None:
    for each in range(len(longest)):
        versions = 0 if longest[each] < 0 else length[longest[each]]
        begin[each + 1] = begin[each] + versions + 1


@kernel
def _store_appends(
    kind: Column,
    key: Column,
    start: Column,
    elements: Column,
    owner: Column,
    status: Column,
    slots: Column,
    table: Column,
    twice: Column,
) -> None:
    """Store each append's number plus 1 in its list's hash table, with linear probing.

    A failed append is replaced by another of the same element, which counts as a retry.
    """
    for action in range(len(kind)):
        if kind[action] != WRITE:
            continue
        base, element = slots[key[action]], elements[start[action]]
        mask = slots[key[action] + 1] - base - 1
        place = element * 0x9E3779B1
        place = (place ^ (place >> 15)) & mask
        while table[base + place] != 0:
            if elements[start[table[base + place] - 1]] == element:
                break
            place = (place + 1) & mask
        place += base
        if table[place] == 0 or status[owner[table[place] - 1]] == FAIL:
            table[place] = action + 1
        elif status[owner[action]] != FAIL and twice[0] < 0:
            twice[0], twice[1] = table[place] - 1, action


@kernel
def _find_writers(
    start: Column,
    elements: Column,
    owner: Column,
    status: Column,
    slots: Column,
    table: Column,
    length: Column,
    longest: Column,
    begin: Column,
    append: Column,
    version: Column,
    committed: Column,
    times: Column,
    shown: Column,
    others: Column,
) -> None:
    """Look up the writer of each element of each longest read, and mark it as committed."""
    for transaction in range(len(committed)):
        committed[transaction] = status[transaction] == OK
    for each in range(len(longest)):
        read = longest[each]
        base, mask = slots[each], slots[each + 1] - slots[each] - 1
        aborted = -1
        for place in range(length[read] if read >= 0 else 0):
            element = elements[start[read] + place]
            slot = element * 0x9E3779B1
            slot = (slot ^ (slot >> 15)) & mask
            found = -1
            while table[base + slot] != 0:
                action = table[base + slot] - 1
                if elements[start[action]] == element:
                    found = action
                    break
                slot = (slot + 1) & mask
            if found < 0 or version[found] != 0:
                flaw = GARBAGE if found < 0 else DUPLICATE
                if times[flaw] == 0:
                    shown[flaw], others[flaw] = read, place
                times[flaw] += 1
                continue
            version[found] = place + 1
            append[begin[each] + place + 1] = found
            writer = owner[found]
            if status[writer] == FAIL:
                if times[ABORTED] == 0:
                    shown[ABORTED], others[ABORTED] = read, found
                times[ABORTED] += 1
                aborted = found
                continue
            committed[writer] = 1
            if aborted >= 0:
                if times[DIRTY] == 0:
                    shown[DIRTY], others[DIRTY] = found, aborted
                times[DIRTY] += 1
                aborted = -1


@kernel
def _compare_reads(
    kind: Column,
    key: Column,
    start: Column,
    elements: Column,
    owner: Column,
    status: Column,
    slots: Column,
    table: Column,
    length: Column,
    longest: Column,
    version: Column,
    times: Column,
    shown: Column,
    others: Column,
) -> None:
    """Check that each read is a prefix of its list's longest read, and record its version."""
    for action in range(len(kind)):
        if kind[action] != READ:
            continue
        version[action] = length[action]
        whole = longest[key[action]]
        for place in range(length[action]):
            element = elements[start[action] + place]
            if element == elements[start[whole] + place]:
                continue
            # The read diverges here. A missing or failed writer is the more specific anomaly.
            base, mask = slots[key[action]], slots[key[action] + 1] - slots[key[action]] - 1
            slot = element * 0x9E3779B1
            slot = (slot ^ (slot >> 15)) & mask
            found = -1
            while table[base + slot] != 0:
                other = table[base + slot] - 1
                if elements[start[other]] == element:
                    found = other
                    break
                slot = (slot + 1) & mask
            flaw, shows = INCOMPATIBLE, whole
            if found < 0:
                flaw, shows = GARBAGE, place
            elif status[owner[found]] == FAIL:
                flaw, shows = ABORTED, found
            if times[flaw] == 0:
                shown[flaw], others[flaw] = action, shows
            times[flaw] += 1
            version[action] = -1
            break

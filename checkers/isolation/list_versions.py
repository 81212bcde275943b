"""Infers the version order of each list from its reads, and the writer of each version.

A read of a list shows all its earlier versions. Each element is appended once, so it also shows their writers
(Kingsbury & Alvaro, VLDB 2020, section 4). The longest read of a list gives the version order, and every
other read must be a prefix of it.

A transaction that timed out committed if one of its appends was read, and is left out otherwise. No append
of a failed transaction may be read. `dirty_reads` relaxes both rules for read uncommitted.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, zeros
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import kernel, part

from .transactions import READ, WRITE, ActionColumns, Writes, slot_of, tables_of_writes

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
    columns = history.columns
    lists = len(history.keys)
    writes = tables_of_writes(history)
    longest = filled(lists, -1)
    begin = zeros(lists + 1)
    twice = filled(2, -1)
    _number_versions(columns, longest, begin)
    _store_appends(columns, writes, twice)
    versions = Versions(longest, begin, filled(begin[lists], -1), zeros(len(history.key)))
    committed = zeros(len(history))
    found = DirectAnomalies(*(zeros(len(FLAWS)) for _ in range(3)))
    _find_writers(columns, writes, versions, committed, found)
    _compare_reads(columns, writes, versions, found)
    return Writers(versions, committed, found, None if twice[0] < 0 else (twice[0], twice[1]))


@part
def count_flaw(found: DirectAnomalies, flaw: int, action: int, other: int) -> None:
    """Count an anomaly, and keep its first occurrence."""
    if found.times[flaw] == 0:
        found.action[flaw] = action
        found.other[flaw] = other
    found.times[flaw] += 1


@kernel
def _number_versions(history: ActionColumns, longest: Column, begin: Column) -> None:
    """Find the longest read of each list, and give the list a slot for each version in it."""
    key, length = history.key, history.length
    for action in range(len(key)):
        if history.kind[action] == READ and length[action] >= 0:
            best = longest[key[action]]
            if best < 0 or length[action] > length[best]:
                longest[key[action]] = action
    for number in range(len(longest)):
        begin[number + 1] = begin[number] + 1 + (0 if longest[number] < 0 else length[longest[number]])


@kernel
def _store_appends(history: ActionColumns, writes: Writes, twice: Column) -> None:
    """Put each append into its list's table, and the first two of one element into `twice`."""
    owner, status = history.owner, history.status
    for action in range(len(owner)):
        if history.kind[action] != WRITE:
            continue
        slot = slot_of(history, writes, history.key[action], history.elements[history.start[action]])
        same = writes.slots[slot] - 1
        # Clients retry a failed append with the same element, and a read then shows the retry.
        if same < 0 or status[owner[same]] == FAIL:
            writes.slots[slot] = action + 1
        elif status[owner[action]] != FAIL and twice[0] < 0:
            twice[0] = same
            twice[1] = action


@kernel
def _find_writers(
    history: ActionColumns, writes: Writes, versions: Versions, committed: Column, found: DirectAnomalies
) -> None:
    """Look up the writer of each element of each longest read, and mark it as committed."""
    status = history.status
    version = versions.version
    for transaction in range(len(committed)):
        committed[transaction] = status[transaction] == OK
    for key in range(len(versions.longest)):
        read = versions.longest[key]
        aborted = -1
        for place in range(history.length[read] if read >= 0 else 0):
            slot = slot_of(history, writes, key, history.elements[history.start[read] + place])
            append = writes.slots[slot] - 1
            if append < 0 or version[append] != 0:
                count_flaw(found, GARBAGE if append < 0 else DUPLICATE, read, place)
                continue
            version[append] = place + 1
            versions.append[versions.begin[key] + place + 1] = append
            writer = history.owner[append]
            if status[writer] == FAIL:
                count_flaw(found, ABORTED, read, append)
                aborted = append
                continue
            committed[writer] = 1
            if aborted >= 0:
                count_flaw(found, DIRTY, append, aborted)
                aborted = -1


@kernel
def _compare_reads(
    history: ActionColumns, writes: Writes, versions: Versions, found: DirectAnomalies
) -> None:
    """Check that each read is a prefix of its list's longest read, and record its version."""
    key = history.key
    start = history.start
    elements = history.elements
    for action in range(len(key)):
        if history.kind[action] != READ:
            continue
        versions.version[action] = history.length[action]
        whole = versions.longest[key[action]]
        for place in range(history.length[action]):
            element = elements[start[action] + place]
            if element == elements[start[whole] + place]:
                continue
            # The read diverges here. A missing or failed writer is the more specific anomaly.
            slot = slot_of(history, writes, key[action], element)
            append = writes.slots[slot] - 1
            if append < 0:
                count_flaw(found, GARBAGE, action, place)
            elif history.status[history.owner[append]] == FAIL:
                count_flaw(found, ABORTED, action, append)
            else:
                count_flaw(found, INCOMPATIBLE, action, whole)
            versions.version[action] = -1
            break

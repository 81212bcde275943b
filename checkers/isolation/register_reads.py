"""Traces each read of a register to the write whose value it returned.

Each value should be written to a register only once, so that a read identifies its writer.
`register_versions` then orders the writes. Some reads are anomalies by themselves:

    internal       it did not return its own transaction's latest write
    future-read    it returned a value that its own transaction wrote only later
    G1a            it returned a failed transaction's value
    G1b            it returned a value that the writer overwrote in the same transaction
    garbage-read   it returned a value that was never written

An internal anomaly is traced like any other read, because the weak levels allow it but not the others.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, zeros
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import kernel

from .sources import INITIAL, NOT_FOREIGN, Reads, written_keys
from .transactions import WRITE, tables_of_writes

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .transactions import Transactions

LEGAL, INTERNAL, FUTURE, ABORTED, INTERMEDIATE, UNWRITTEN, AMBIGUOUS = range(7)
"""The classes of reads. `AMBIGUOUS`: the value has several possible writers."""
ANOMALIES = {
    INTERNAL: "internal",
    FUTURE: "future-read",
    ABORTED: "G1a",
    INTERMEDIATE: "G1b",
    UNWRITTEN: "garbage-read",
}


class Traced(NamedTuple):
    """The source of each read, and the reads that are anomalies."""

    reads: Reads
    shown: Column
    """By class of read: the first such action, or -1."""
    writer: Column
    """By read: the write whose value it returned, or -1."""
    missed: Column
    """By read: the latest write of its own transaction, if the read returned another value; else -1."""
    committed: Column
    """By transaction: whether it completed, or one of its writes was read."""


def trace(transactions: Transactions, initial: Column) -> Traced:
    """Find the writer of each value that was read; `initial` holds the first value of each register."""
    first, actions = transactions.first, len(transactions.key)
    columns = (
        transactions.key,
        transactions.start,
        transactions.elements,
        transactions.owner,
        transactions.status,
        transactions.kind,
        first,
        *tables_of_writes(transactions),
    )
    keys = len(transactions.keys)
    replaced, repeated = zeros(actions), zeros(actions)
    _store_writes(*columns, filled(keys, -1), replaced, repeated)
    source, matter, writer, missed = (filled(actions, value) for value in (NOT_FOREIGN, LEGAL, -1, -1))
    shown = filled(AMBIGUOUS + 1, -1)
    committed = zeros(len(transactions))
    _look_reads_up(
        *columns, filled(keys, -1), replaced, repeated, initial, source, matter, writer, missed, committed
    )
    _show_first(matter, missed, shown)
    written, written_key = written_keys(first, transactions.kind, transactions.key, keys)
    return Traced(
        Reads(first, transactions.key, source, written, written_key, keys), shown, writer, missed, committed
    )


@kernel
def _store_writes(
    key: Column,
    start: Column,
    elements: Column,
    owner: Column,
    status: Column,
    kind: Column,
    first: Column,
    slots: Column,
    table: Column,
    own: Column,
    replaced: Column,
    repeated: Column,
) -> None:
    """Store each write's number plus 1 in its register's hash table.

    `own` holds the latest write to each register; entries before the current transaction's first action are
    stale. A write is `replaced` if its transaction writes the register again, and `repeated` if another
    transaction that did not fail writes the same value.
    """
    for action in range(len(key)):
        if kind[action] != WRITE:
            continue
        transaction, value = owner[action], elements[start[action]]
        if own[key[action]] >= first[transaction]:
            replaced[own[key[action]]] = 1
        own[key[action]] = action
        base, mask = slots[key[action]], slots[key[action] + 1] - slots[key[action]] - 1
        slot = value * 0x9E3779B1
        slot = (slot ^ (slot >> 15)) & mask
        while table[base + slot] != 0 and elements[start[table[base + slot] - 1]] != value:
            slot = (slot + 1) & mask
        same = table[base + slot] - 1
        if same < 0 or owner[same] == transaction or status[owner[same]] == FAIL:
            table[base + slot] = action + 1
            repeated[action] = repeated[same] if same >= 0 else 0
        elif status[transaction] != FAIL:
            repeated[same] = 1


@kernel
def _look_reads_up(
    key: Column,
    start: Column,
    elements: Column,
    owner: Column,
    status: Column,
    kind: Column,
    first: Column,
    slots: Column,
    table: Column,
    own: Column,
    replaced: Column,
    repeated: Column,
    initial: Column,
    source: Column,
    matter: Column,
    writer: Column,
    missed: Column,
    committed: Column,
) -> None:
    """Find the write of each value that was read."""
    for action in range(len(key)):
        transaction, each = owner[action], key[action]
        if status[transaction] != OK:
            continue
        committed[transaction] = 1
        value = elements[start[action]]
        if kind[action] == WRITE:
            own[each] = action
            continue
        base, mask = slots[each], slots[each + 1] - slots[each] - 1
        slot = value * 0x9E3779B1
        slot = (slot ^ (slot >> 15)) & mask
        while table[base + slot] != 0 and elements[start[table[base + slot] - 1]] != value:
            slot = (slot + 1) & mask
        found = table[base + slot] - 1
        if own[each] >= first[transaction]:
            if elements[start[own[each]]] == value:
                continue
            missed[action] = own[each]
            is_own = False
            for earlier in range(first[transaction], action):
                if kind[earlier] == WRITE and key[earlier] == each and elements[start[earlier]] == value:
                    is_own = True
            if is_own:
                continue
        if found < 0:
            if value == initial[each]:
                source[action] = INITIAL
            else:
                matter[action] = UNWRITTEN
            continue
        writer[action] = found
        if repeated[found] or (value == initial[each] and status[owner[found]] != FAIL):
            matter[action] = AMBIGUOUS
        elif status[owner[found]] == FAIL:
            if value == initial[each]:
                source[action], writer[action] = INITIAL, -1
            else:
                matter[action] = ABORTED
        elif owner[found] == transaction:
            matter[action] = FUTURE
        elif replaced[found]:
            matter[action] = INTERMEDIATE
        else:
            source[action] = owner[found]
            committed[owner[found]] = 1


@kernel
def _show_first(matter: Column, missed: Column, shown: Column) -> None:
    for action in range(len(matter)):
        if missed[action] >= 0 and shown[INTERNAL] < 0:
            shown[INTERNAL] = action
        if shown[matter[action]] < 0:
            shown[matter[action]] = action

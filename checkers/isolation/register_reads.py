"""Finds out which transaction wrote the value that a read of a register returned.

Each value is to be written to a register once; then a read names its writer, and the order in which the
values of a register followed each other is what remains to be found (`version_order`). Some reads are wrong
by themselves:

    internal            a transaction didn't find what it had written itself
    future-read         it found what it wrote only later
    G1a                 it found what an aborted transaction wrote
    G1b                 it found a value that its writer had replaced in the same transaction
    garbage-read        it found what nobody wrote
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

FINE, INTERNAL, FUTURE, ABORTED, INTERMEDIATE, UNWRITTEN, AMBIGUOUS = range(7)
"""What is the matter with a read. `AMBIGUOUS`: several transactions wrote the value, so nobody knows which
one."""
ANOMALIES = {
    INTERNAL: "internal",
    FUTURE: "future-read",
    ABORTED: "G1a",
    INTERMEDIATE: "G1b",
    UNWRITTEN: "garbage-read",
}


class Traced(NamedTuple):
    """Who wrote what was read, and for each action what is the matter with it."""

    reads: Reads
    shown: Column
    """The first action with which each of these is the matter, or -1."""
    writer: Column
    """Of each read the write whose value it found; -1 if there is none."""
    missed: Column
    """By read: the latest write of its own transaction, if the read returned another value; else -1."""
    committed: Column
    """Whether each transaction completed, or somebody read what it wrote."""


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
    source, matter, writer, missed = (filled(actions, value) for value in (NOT_FOREIGN, FINE, -1, -1))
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
    """Store each write plus 1 in the hash table of its register.

    `own` is the latest write of the transaction at hand to each register; entries of others lie before its
    first action. A write is `replaced` by a later one of its transaction, and `repeated` if another
    transaction wrote the same value.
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
                source[action] = INITIAL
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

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
from splitbrain.kernels.runtime import kernel, part

from .sources import INITIAL, NOT_FOREIGN, Reads, reads_of
from .transactions import WRITE, ActionColumns, Writes, slot_of, tables_of_writes

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .transactions import Transactions

INTERNAL, FUTURE, ABORTED, INTERMEDIATE, UNWRITTEN, AMBIGUOUS = range(6)
"""The classes of reads that give no plain edge. `AMBIGUOUS`: the value has several possible writers."""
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
    columns = transactions.columns
    writes = tables_of_writes(transactions)
    actions = len(transactions.key)
    reads = reads_of(transactions, filled(actions, NOT_FOREIGN))
    shown = filled(AMBIGUOUS + 1, -1)
    writer = filled(actions, -1)
    missed = filled(actions, -1)
    traced = Traced(reads, shown, writer, missed, zeros(len(transactions)))
    replaced = zeros(actions)
    repeated = zeros(actions)
    _store_writes(columns, writes, replaced, repeated)
    _look_reads_up(columns, writes, replaced, repeated, initial, traced)
    return traced


@kernel
def _store_writes(history: ActionColumns, writes: Writes, replaced: Column, repeated: Column) -> None:
    """Put each write into its register's table.

    `own` holds the latest write to each register; entries before the current transaction's first action are
    stale. A write is `replaced` if its transaction writes the register again, and `repeated` if another
    transaction that did not fail writes the same value.
    """
    key = history.key
    owner = history.owner
    status = history.status
    own = filled(len(writes.begin), -1)
    for action in range(len(key)):
        if history.kind[action] != WRITE:
            continue
        transaction = owner[action]
        if own[key[action]] >= history.first[transaction]:
            replaced[own[key[action]]] = 1
        own[key[action]] = action
        slot = slot_of(history, writes, key[action], history.elements[history.start[action]])
        same = writes.slots[slot] - 1
        if same < 0 or owner[same] == transaction or status[owner[same]] == FAIL:
            writes.slots[slot] = action + 1
            repeated[action] = repeated[same] if same >= 0 else 0
        elif status[transaction] != FAIL:
            repeated[same] = 1


@kernel
def _look_reads_up(
    history: ActionColumns,
    writes: Writes,
    replaced: Column,
    repeated: Column,
    initial: Column,
    traced: Traced,
) -> None:
    """Find the write of each value that was read."""
    first = history.first
    kind = history.kind
    key = history.key
    owner = history.owner
    status = history.status
    start = history.start
    elements = history.elements
    source = traced.reads.source
    committed = traced.committed
    own = filled(len(initial), -1)
    for action in range(len(key)):
        transaction = owner[action]
        register = key[action]
        if status[transaction] != OK:
            continue
        committed[transaction] = 1
        value = elements[start[action]]
        if kind[action] == WRITE:
            own[register] = action
            continue
        if own[register] >= first[transaction]:
            if elements[start[own[register]]] == value:
                continue
            traced.missed[action] = own[register]
            _show(traced, INTERNAL, action)
            is_own = False
            for earlier in range(first[transaction], action):
                if kind[earlier] == WRITE and key[earlier] == register and elements[start[earlier]] == value:
                    is_own = True
            if is_own:
                continue
        slot = slot_of(history, writes, register, value)
        found = writes.slots[slot] - 1
        # A failed write of the initial value is no aborted read: the initial value explains it.
        if value == initial[register] and (
            found < 0 or (status[owner[found]] == FAIL and not repeated[found])
        ):
            source[action] = INITIAL
            continue
        traced.writer[action] = found
        if found < 0:
            _show(traced, UNWRITTEN, action)
        elif repeated[found] or value == initial[register]:
            _show(traced, AMBIGUOUS, action)
        elif status[owner[found]] == FAIL:
            _show(traced, ABORTED, action)
        elif owner[found] == transaction:
            _show(traced, FUTURE, action)
        elif replaced[found]:
            _show(traced, INTERMEDIATE, action)
        else:
            source[action] = owner[found]
            committed[owner[found]] = 1


@part
def _show(traced: Traced, matter: int, read: int) -> None:
    if traced.shown[matter] < 0:
        traced.shown[matter] = read

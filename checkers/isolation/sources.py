"""The reads-from relation and the session order, which are all that the weak levels need."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, places_in_order, zeros
from splitbrain.histories.history import FAIL
from splitbrain.kernels.runtime import kernel

from .dependency_graph import FOREVER, PROCESS, WR, Edges, add_edge, collect_edges
from .transactions import READ, ActionColumns

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .transactions import Transactions

INITIAL = -1
"""As the source of a read: the initial version."""
NOT_FOREIGN = -2
"""As the source of an action: it is a write, or a read of an own, invalid or unknown value."""


class Reads(NamedTuple):
    """The source of each read and the keys that each transaction wrote. Both are numbered from 0."""

    first: Column
    """By transaction: its first action. The last entry is the number of actions."""
    key: Column
    """By action."""
    source: Column
    """By action: the transaction whose version it read, `INITIAL` or `NOT_FOREIGN`."""
    written: Column
    """By transaction: where its keys begin in `written_key`. The last entry is their total number."""
    written_key: Column
    """The keys that each transaction wrote, in ascending order."""
    keys: int


def reading_edges(reads: Reads, owner: Column) -> Edges:
    """Return the wr edges."""
    return collect_edges(len(owner), partial(_link, reads.source, owner))


@kernel
def _link(writer: Column, owner: Column, edges: Edges) -> int:
    count = 0
    for read in range(len(owner)):
        if writer[read] >= 0:
            count = add_edge(edges, count, writer[read], owner[read], WR, read)
    return count


def reads_of_lists(history: Transactions, begin: Column, append: Column) -> Reads:
    """Take the writer of each read's last element as its source, skipping the reader's own elements.

    Version p of list k was written by the append `append[begin[k] + p]`. A read that has another element
    there is an anomaly by itself, and has no source.
    """
    source = filled(len(history.key), NOT_FOREIGN)
    _find_last_writers(history.columns, begin, append, source)
    return reads_of(history, source)


@kernel
def _find_last_writers(history: ActionColumns, begin: Column, append: Column, source: Column) -> None:
    kind = history.kind
    key = history.key
    length = history.length
    owner = history.owner
    start, elements = history.start, history.elements
    for read in range(len(kind)):
        if kind[read] != READ or length[read] < 0:
            continue
        place = length[read]
        while place > 0:
            made = append[begin[key[read]] + place]
            if made < 0 or elements[start[made]] != elements[start[read] + place - 1]:
                break
            if owner[made] != owner[read]:
                source[read] = owner[made]
                break
            place -= 1
        if place == 0:
            source[read] = INITIAL


class SessionChains(NamedTuple):
    """The transactions of each session in order, split into totally ordered chains.

    A transaction that timed out may take effect at any later time, so it precedes nothing in its session. It
    ends its chain, and the next chain continues after the last transaction that completed.
    """

    member: Column
    """The transactions, session by session."""
    begin: Column
    """By chain: where it begins in `member`. The last entry is the number of members."""
    chain: Column
    """By transaction: its chain, or -1 if it failed."""
    place: Column
    """By transaction: its index in its chain, from 1."""
    before: Column
    """By transaction: the last one of its session that completed before it, or -1."""


def reads_of(history: Transactions, source: Column) -> Reads:
    """Return the reads with these sources, and the keys that each transaction wrote."""
    written = zeros(len(history.first))
    found = zeros(len(history.key))
    keys = len(history.keys)
    count = _bucket_keys(history.first, history.kind, history.key, keys, written, found)
    return Reads(history.first, history.key, source, written, found[:count], keys)


@kernel
def _bucket_keys(
    first: Column, writes: Column, key: Column, keys: int, written: Column, found: Column
) -> int:
    """Sort the writes by key with a counting sort, then distribute the distinct keys to the transactions."""
    transactions = len(first) - 1
    at = zeros(keys)
    writer = zeros(len(key))
    total = 0
    for action in range(len(key)):
        at[key[action]] += writes[action]
    for number in range(keys):
        total += at[number]
        at[number] = total
    for transaction in range(transactions - 1, -1, -1):
        for action in range(first[transaction], first[transaction + 1]):
            if writes[action]:
                at[key[action]] -= 1
                writer[at[key[action]]] = transaction
    for number in range(keys):
        end = at[number + 1] if number + 1 < keys else total
        for place in range(at[number], end):
            if place == at[number] or writer[place] != writer[place - 1]:
                written[writer[place]] += 1
    count = 0
    for transaction in range(transactions):
        count += written[transaction]
        written[transaction] = count
    written[transactions] = count
    end = total
    for number in range(keys - 1, -1, -1):
        for place in range(at[number], end):
            if place == at[number] or writer[place] != writer[place - 1]:
                written[writer[place]] -= 1
                found[written[writer[place]]] = number
        end = at[number]
    return count


def sessions(history: Transactions) -> SessionChains:
    """Cut the transactions of each process into chains."""
    found = SessionChains(*(filled(len(history) + 1, value) for value in (0, 0, -1, 0, -1)))
    members, chains = _cut(
        places_in_order(history.process), history.process, history.returned, history.status, found
    )
    return found._replace(member=found.member[:members], begin=found.begin[: chains + 1])


@kernel
def _cut(
    in_order: Column, process: Column, returned: Column, status: Column, found: SessionChains
) -> tuple[int, int]:
    member = found.member
    begin = found.begin
    chain = found.chain
    place = found.place
    before = found.before
    members = chains = 0
    latest = completed = -1
    for transaction in in_order:
        if status[transaction] == FAIL:
            continue
        if latest < 0 or process[latest] != process[transaction]:
            completed = -1
        if completed < 0 or returned[latest] == FOREVER:
            begin[chains] = members
            chains += 1
        member[members] = transaction
        members += 1
        chain[transaction] = chains - 1
        place[transaction] = members - begin[chains - 1]
        before[transaction] = completed
        latest = transaction
        if returned[transaction] != FOREVER:
            completed = transaction
    begin[chains] = members
    return members, chains


def session_edges(clients: SessionChains) -> Edges:
    """Return the edges from each transaction to the next one of its session."""
    return collect_edges(len(clients.member), partial(_follow, clients))


@kernel
def _follow(clients: SessionChains, edges: Edges) -> int:
    count = 0
    for transaction in clients.member:
        if clients.before[transaction] >= 0:
            count = add_edge(edges, count, clients.before[transaction], transaction, PROCESS, 0)
    return count

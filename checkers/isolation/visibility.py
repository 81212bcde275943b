"""Finds which versions are newer than others by whom the transactions that read them had to see.

Where T reads x from A and must see B, which wrote x as well, B committed before A: an edge from B to A, and
the read shows it. If x was as in the beginning, B's version is newer than what T read, and the edge goes from
T to B.

There can be many such edges, but few are enough (Moeldrup & Pavlogiannis, PLDI 2025). Where a transaction
reads x several times, the next other version read is enough, since it comes before those behind it. For each
pair of a reader and whom it reads from the shorter list of keys is gone through, which takes n^1.5 steps for
n actions. In a session, the latest write to x is enough. For causality each session is looked at by itself:
how many of its transactions everybody had to see, and which of them wrote x last. That takes n steps for each
session, and memory for one of them at a time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import filled, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import KINDS, SEEN, Edges
from .sources import INITIAL

if TYPE_CHECKING:
    from collections.abc import Callable

    from splitbrain.histories.columns import Column

    from .sources import Reads, SessionChains


TOGETHER = 8
"""So many chains are looked at together: their numbers lie side by side, so that one step serves all."""


def seen_by_reading(reads: Reads, *, earlier: bool) -> Edges:
    """Return what follows if transactions see whom they read from; `earlier`: only from then on."""

    def find(*found: Column) -> int:
        first = reads.first
        return _seen_by_reading(
            first,
            reads.key,
            reads.source,
            reads.written,
            reads.written_key,
            1 if earlier else 2,
            filled(len(first), -1),
            filled(reads.keys, -1),
            filled(reads.keys, -1),
            zeros(reads.keys),
            *found,
        )

    return _collect(find, reads)


@kernel
def _seen_by_reading(
    first: Column,
    key: Column,
    source: Column,
    written: Column,
    written_key: Column,
    rounds: int,
    seen: Column,
    newest: Column,
    other: Column,
    present: Column,
    from_: Column,
    to: Column,
    label: Column,
) -> int:
    """Go through the actions of each transaction from the last one on, and keep what is read of each key.

    `newest` is the next read of a key, `other` the next one behind it of another version. With two rounds all
    reads are known before anybody is looked at. An entry that is no action of the transaction at hand is an
    old one.
    """
    count = 0
    for reader in range(len(first) - 1):
        begin, end = first[reader], first[reader + 1]
        for action in range(begin, end):
            if source[action] >= 0 and seen[source[action]] < begin:
                seen[source[action]] = action
        known = 0
        for turn in range(rounds):
            for action in range(end - 1, begin - 1, -1):
                writer = source[action]
                if writer < INITIAL:
                    continue
                if turn == rounds - 1 and writer >= 0 and seen[writer] == action:
                    low, high = written[writer], written[writer + 1]
                    by_writer = high - low <= known
                    for place in range(high - low if by_writer else known):
                        if by_writer:
                            wanted = written_key[low + place]
                        else:
                            wanted = present[place]
                            left, right = low, high
                            while left < right:
                                middle = (left + right) // 2
                                if written_key[middle] < wanted:
                                    left = middle + 1
                                else:
                                    right = middle
                            if left == high or written_key[left] != wanted:
                                continue
                        read = newest[wanted]
                        if read >= begin and source[read] == writer:
                            read = other[wanted]
                        if read < begin:
                            continue
                        if count < len(from_):
                            initial = source[read] == INITIAL
                            from_[count], to[count] = (
                                reader if initial else writer,
                                writer if initial else source[read],
                            )
                            label[count] = read * KINDS + SEEN
                        count += 1
                if turn == 0:
                    read = newest[key[action]]
                    if read < begin:
                        present[known] = key[action]
                        known += 1
                        other[key[action]] = -1
                        newest[key[action]] = action
                    elif source[read] != writer:
                        other[key[action]] = read
                        newest[key[action]] = action
    return count


def seen_by_cause(reads: Reads, sessions: SessionChains, in_order: Column) -> Edges:
    """Return what follows if transactions see all that their reads and sessions lead back to.

    `in_order` are the transactions in an order that reads and sessions respect.
    """
    first = reads.first
    rows = (len(first) - 1) * TOGETHER

    def find(source: Column, target: Column, label: Column) -> int:
        through, newer, shown = (zeros(rows) for _ in range(3))
        latest, run, taken = (zeros(size) for size in (reads.keys * TOGETHER, reads.keys, TOGETHER))
        count = 0
        for group in range(0, len(sessions.begin) - 1, TOGETHER):
            _find_causes(first, reads.source, *sessions[2:], in_order, group, through)
            columns = (*reads[:5], *sessions[:2], group, through, newer, shown, latest, run, taken)
            count = _seen_by_cause(*columns, count, source, target, label)
        return count

    return _collect(find, reads)


@kernel
def _find_causes(
    first: Column,
    source: Column,
    chain: Column,
    place: Column,
    before: Column,
    in_order: Column,
    group: int,
    through: Column,
) -> None:
    """Find out how many transactions of each chain of a group somebody must see who sees a transaction."""
    for transaction in in_order:
        row = transaction * 8
        for each in range(8):
            through[row + each] = through[before[transaction] * 8 + each] if before[transaction] >= 0 else 0
        for action in range(first[transaction], first[transaction + 1]):
            if source[action] >= 0:
                other = source[action] * 8
                for each in range(8):
                    through[row + each] = max(through[row + each], through[other + each])
        if group <= chain[transaction] < group + 8:
            through[row + chain[transaction] - group] = place[transaction]


@kernel
def _seen_by_cause(
    first: Column,
    key: Column,
    source: Column,
    written: Column,
    written_key: Column,
    member: Column,
    begin: Column,
    group: int,
    through: Column,
    newer: Column,
    shown: Column,
    latest: Column,
    run: Column,
    taken: Column,
    count: int,
    from_: Column,
    to: Column,
    label: Column,
) -> int:
    """Follow each session, and compare what it reads with what it had to see of the chains of a group.

    `latest` is by key and chain the last write that had to be seen; it holds if `run` is that of the session.
    `newer` is how many of a chain must have committed before a transaction, `shown` the read that shows it.
    """
    chains = min(8, len(begin) - 1 - group)
    for reading in range(len(begin) - 1):
        now = group * len(begin) + reading + 1
        for each in range(chains):
            taken[each] = 0
        for at in range(begin[reading], begin[reading + 1]):
            reader = member[at]
            for each in range(chains):
                known = through[reader * 8 + each] - (1 if reading == group + each else 0)
                while taken[each] < known:
                    writer = member[begin[group + each] + taken[each]]
                    taken[each] += 1
                    for place in range(written[writer], written[writer + 1]):
                        wanted = written_key[place]
                        if run[wanted] != now:
                            run[wanted] = now
                            for other in range(8):
                                latest[wanted * 8 + other] = 0
                        latest[wanted * 8 + each] = taken[each]
            for read in range(first[reader], first[reader + 1]):
                writer, wanted = source[read], key[read]
                if writer < INITIAL or run[wanted] != now:
                    continue
                for each in range(chains):
                    last = latest[wanted * 8 + each]
                    if writer == INITIAL:
                        if last > 0:
                            if count < len(from_):
                                from_[count], to[count] = reader, member[begin[group + each] + last - 1]
                                label[count] = read * KINDS + SEEN
                            count += 1
                    elif last > through[writer * 8 + each] and last > newer[writer * 8 + each]:
                        newer[writer * 8 + each], shown[writer * 8 + each] = last, read
    for entry in range(len(newer)):
        if newer[entry] > 0:
            if count < len(from_):
                from_[count], to[count] = member[begin[group + entry % 8] + newer[entry] - 1], entry // 8
                label[count] = shown[entry] * KINDS + SEEN
            count += 1
            newer[entry] = 0
    return count


def _collect(find: Callable[[Column, Column, Column], int], reads: Reads) -> Edges:
    """Run a search for edges, and once more with room for all of them if there were too many."""
    room = len(reads.key)
    while True:
        source, target, label = (zeros(room) for _ in range(3))
        count = find(source, target, label)
        if count <= room:
            return Edges(source, target, label, count)
        room = count

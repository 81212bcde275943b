"""Infers version order from visibility: the `SEEN` edges of the weak levels.

Suppose T reads x from A, and the level makes B visible to T, where B also wrote x. Then B committed before A:
an edge from B to A. If T read the initial value of x, there is no such order. The edge then goes from T to B,
and closes a cycle with the path that made B visible.

Few of these edges are enough (Moeldrup & Pavlogiannis, PLDI 2025). If a transaction reads x several times,
only the next different version needs an edge. For each reader and each of its sources, the shorter of their
key lists is scanned, which takes n^1.5 steps for n actions. For causality each session is a separate pass,
which computes how many of its transactions each reader must see, and which of these wrote x last. That takes
n steps for each session, and memory for a few sessions at a time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import filled, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import KIND_COUNT, SEEN, Edges
from .sources import INITIAL

if TYPE_CHECKING:
    from collections.abc import Callable

    from splitbrain.histories.columns import Column

    from .sources import Reads, SessionChains


CHAINS_PER_PASS = 8
"""Chains handled in one pass. Their counters are adjacent in memory. The kernels have this number inline."""


def seen_by_reading(reads: Reads, *, earlier: bool) -> Edges:
    """Return the edges if a transaction sees those it reads from; with `earlier`, only from that read on."""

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
    """Scan each transaction's actions backwards, keeping the later reads of each key.

    By key, `newest` is the next read, and `other` the next one after it with another source. With two rounds,
    all reads are collected before any source is examined. Entries of earlier transactions are stale.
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
                            label[count] = read * KIND_COUNT + SEEN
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
    """Return the edges if a transaction sees all its ancestors by wr and session edges.

    `in_order` lists the transactions in a topological order of these edges.
    """
    first = reads.first
    rows = (len(first) - 1) * CHAINS_PER_PASS

    def find(source: Column, target: Column, label: Column) -> int:
        through, newer, shown = (zeros(rows) for _ in range(3))
        latest, run, taken = (
            zeros(size) for size in (reads.keys * CHAINS_PER_PASS, reads.keys, CHAINS_PER_PASS)
        )
        count = 0
        for group in range(0, len(sessions.begin) - 1, CHAINS_PER_PASS):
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
    """Compute vector clocks: by transaction, how many members of each chain are among its causes."""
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
    """Walk each session, and compare its reads with the writes that it must see from a group of chains.

    By key and chain, `latest` is the last visible write; it is valid if `run` belongs to the current session.
    By transaction and chain, `newer` is how many members must have committed before it, and `shown` is the
    read that proves this.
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
                                label[count] = read * KIND_COUNT + SEEN
                            count += 1
                    elif last > through[writer * 8 + each] and last > newer[writer * 8 + each]:
                        newer[writer * 8 + each], shown[writer * 8 + each] = last, read
    for entry in range(len(newer)):
        if newer[entry] > 0:
            if count < len(from_):
                from_[count], to[count] = member[begin[group + entry % 8] + newer[entry] - 1], entry // 8
                label[count] = shown[entry] * KIND_COUNT + SEEN
            count += 1
            newer[entry] = 0
    return count


def _collect(find: Callable[[Column, Column, Column], int], reads: Reads) -> Edges:
    """Run a kernel that emits edges, and run it again with larger columns if they overflowed."""
    room = len(reads.key)
    while True:
        source, target, label = (zeros(room) for _ in range(3))
        count = find(source, target, label)
        if count <= room:
            return Edges(source, target, label, count)
        room = count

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

from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import filled, first_from, zeros
from splitbrain.kernels.runtime import kernel

from .dependency_graph import SEEN, Edges, add_edge, collect_edges
from .sources import INITIAL

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .sources import Reads, SessionChains


CHAINS_PER_PASS = 8
"""Chains handled in one pass. Their counters are adjacent in memory. The kernels have this number inline."""


class _Room(NamedTuple):
    """The working space of `_seen_by_cause`, which all passes share."""

    through: Column
    newer: Column
    shown: Column
    latest: Column
    run: Column


def seen_by_reading(reads: Reads, *, earlier: bool) -> Edges:
    """Return the edges if a transaction sees those it reads from; with `earlier`, only from that read on."""
    return collect_edges(len(reads.key), partial(_seen_by_reading, reads, 1 if earlier else 2))


@kernel
def _seen_by_reading(reads: Reads, rounds: int, edges: Edges) -> int:
    """Scan each transaction's actions backwards, keeping the later reads of each key.

    By key, `newest` is the next read, and `other` the next one after it with another source. With two rounds,
    all reads are collected before any source is examined. Entries of earlier transactions are stale.
    """
    first = reads.first
    key = reads.key
    source = reads.source
    written, written_key = reads.written, reads.written_key
    seen = filled(len(first), -1)
    present = zeros(reads.keys)
    newest = filled(reads.keys, -1)
    other = filled(reads.keys, -1)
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
                            left = first_from(written_key, low, high, wanted)
                            if left == high or written_key[left] != wanted:
                                continue
                        read = newest[wanted]
                        if read >= begin and source[read] == writer:
                            read = other[wanted]
                        if read >= begin and source[read] == INITIAL:
                            count = add_edge(edges, count, reader, writer, SEEN, read)
                        elif read >= begin:
                            count = add_edge(edges, count, writer, source[read], SEEN, read)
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
    rows = (len(reads.first) - 1) * CHAINS_PER_PASS

    def find(edges: Edges) -> int:
        room = _Room(*map(zeros, (rows, rows, rows, reads.keys * CHAINS_PER_PASS, reads.keys)))
        count = 0
        for group in range(0, len(sessions.begin) - 1, CHAINS_PER_PASS):
            _find_causes(reads, sessions, in_order, group, room.through)
            count = _seen_by_cause(reads, sessions, group, room, edges, count)
        return count

    return collect_edges(len(reads.key), find)


@kernel
def _find_causes(
    reads: Reads, sessions: SessionChains, in_order: Column, group: int, through: Column
) -> None:
    """Compute vector clocks: by transaction, how many members of each chain are among its causes."""
    first = reads.first
    source = reads.source
    chain = sessions.chain
    before = sessions.before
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
            through[row + chain[transaction] - group] = sessions.place[transaction]


@kernel
def _seen_by_cause(
    reads: Reads, sessions: SessionChains, group: int, room: _Room, edges: Edges, count: int
) -> int:
    """Walk each session, and compare its reads with the writes that it must see from a group of chains.

    By key and chain, `latest` is the last visible write; it is valid if `run` belongs to the current session.
    By transaction and chain, `newer` is how many members must have committed before it, and `shown` is the
    read that proves this.
    """
    first = reads.first
    key = reads.key
    source = reads.source
    written, written_key = reads.written, reads.written_key
    member = sessions.member
    begin = sessions.begin
    taken = zeros(8)
    through = room.through
    newer = room.newer
    shown = room.shown
    latest = room.latest
    run = room.run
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
                writer = source[read]
                wanted = key[read]
                if writer < INITIAL or run[wanted] != now:
                    continue
                for each in range(chains):
                    last = latest[wanted * 8 + each]
                    if writer == INITIAL:
                        if last > 0:
                            missed = member[begin[group + each] + last - 1]
                            count = add_edge(edges, count, reader, missed, SEEN, read)
                    elif last > through[writer * 8 + each] and last > newer[writer * 8 + each]:
                        newer[writer * 8 + each] = last
                        shown[writer * 8 + each] = read
    for entry in range(len(newer)):
        if newer[entry] > 0:
            missed = member[begin[group + entry % 8] + newer[entry] - 1]
            count = add_edge(edges, count, missed, entry // 8, SEEN, shown[entry])
            newer[entry] = 0
    return count

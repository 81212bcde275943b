"""Confirms cursor stability or update atomic, by testing one commit order against the level's definition.

Both levels forbid more than a plain lost update. They constrain the versions that a read missed: those
that committed after the version it returned and before its own transaction.

    cursor-stability   the last read of a key before writing it misses no version (Adya 1999, G-cursor)
    update-atomic      no read misses a transaction that its own one read from, or that wrote a key that its
                       own one writes (Cerone, Bernardi & Gotsman 2015, NOCONFLICT)

An order that passes proves the level. One that fails proves nothing, because another order might pass.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from graphlib import CycleError
from typing import TYPE_CHECKING

from splitbrain.histories.columns import places_in_order, plain

from .dependency_graph import KIND_COUNT, RW, together
from .reordering import stable_topological_order
from .sources import INITIAL
from .transactions import WRITE
from .visibility import seen_by_reading

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .inference import Inference

CURSOR_STABILITY, UPDATE_ATOMIC = "cursor-stability", "update-atomic"


def is_confirmed(inference: Inference, level: str) -> bool:
    """Return whether the likeliest commit order satisfies the level. The history must be read committed."""
    try:
        order = _commit_order(inference.for_snapshots(), level)
    except CycleError:
        return False
    first, key, source, written, written_key = map(plain, inference.reads[:5])
    kind = plain(inference.transactions.kind)
    place = {INITIAL: -1} | {transaction: number for number, transaction in enumerate(order)}
    writes = {each: set(written_key[written[each] : written[each + 1]]) for each in order}
    writers: dict[int, list[int]] = {}
    for transaction in order:
        for each in writes[transaction]:
            writers.setdefault(each, []).append(place[transaction])

    def missed(reader: int, read: int) -> Iterator[int]:
        places = writers.get(key[read], [])
        between = range(bisect_right(places, place[source[read]]), bisect_left(places, place[reader]))
        return (order[places[index]] for index in between)

    def keeps_cursors(reader: int) -> bool:
        cursors: dict[int, int] = {}
        for action in reversed(range(first[reader], first[reader + 1])):
            if kind[action] == WRITE:
                cursors[key[action]] = -1
            elif cursors.get(key[action]) == -1 and source[action] >= INITIAL:
                cursors[key[action]] = action
        return all(read < 0 or next(missed(reader, read), None) is None for read in cursors.values())

    def sees_conflicts(reader: int) -> bool:
        reads = [each for each in range(first[reader], first[reader + 1]) if source[each] >= INITIAL]
        seen = {source[read] for read in reads}
        return not any(
            other in seen or writes[other] & writes[reader]
            for read in reads
            for other in missed(reader, read)
        )

    return all(map(keeps_cursors if level == CURSOR_STABILITY else sees_conflicts, order))


def _commit_order(inference: Inference, level: str) -> list[int]:
    """Sort the committed transactions by all dependencies but rw, and otherwise by their returns."""
    edges = inference.edges
    committed = plain(inference.committed)
    if level == UPDATE_ATOMIC:
        edges = together(edges, seen_by_reading(inference.reads, earlier=False))
    junctions = range(len(committed), inference.nodes)
    nodes = (*junctions, *plain(places_in_order(inference.transactions.returned)))
    before: dict[int, set[int]] = {node: set() for node in nodes}
    for source, target, label in zip(*(plain(each[: edges.total]) for each in edges[:3]), strict=True):
        if label % KIND_COUNT != RW:
            before[target].add(source)
    return [node for node in stable_topological_order(before) if node not in junctions and committed[node]]

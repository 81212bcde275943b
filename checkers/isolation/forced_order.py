"""Refutes parallel snapshot isolation, and so every stronger level, by the version order that reads force.

Let A and B write one register. A's version can't be the older one if B precedes A, or precedes a transaction
that read A's version: that closes a cycle with at most one rw edge. Then B's version is the older one, which
is a new ww edge, and so on until nothing changes. If neither version can be the older one, there is no order.
This is the pruning step of PolySI (Huang et al., VLDB 2023), with reachability kept in bit sets.
"""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import plain
from splitbrain.kernels.runtime import pause

from .cycles import Cycle, Edge, classify
from .dependency_graph import KIND_COUNT, RW, WW, Edges
from .transactions import WRITE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .choices import Pair
    from .inference import Inference

MAX_TRANSACTIONS, MAX_WRITE_PAIRS = 20_000, 1_000_000
"""Larger histories are left to the search. The bit sets of this many transactions take 50 MB."""


class Excluded(NamedTuple):
    """An order of two writes to a register that is ruled out, and the cycle that rules it out.

    `pair` has the write that would be the older one first.
    """

    pair: Pair
    cycle: Cycle


def contradiction(inference: Inference, known: Edges) -> list[Excluded]:
    """Try to prove that the writes to the registers can't be in any order, and return the proof.

    The proof is a list of orderings of two writes, each with the cycle that it would cause. The list is empty
    if no contradiction was found, or if the history is too large to try.
    """
    if len(inference.transactions) > MAX_TRANSACTIONS:
        return []
    graph = _Graph(inference, known)
    if sum(len(writes) ** 2 for writes in graph.writes.values()) > 2 * MAX_WRITE_PAIRS:
        return []
    pairs = [pair for writes in graph.writes.values() for pair in combinations(writes.values(), 2)]
    while graph.close():
        pause()
        undecided = []
        for one, other in pairs:
            forward = graph.closing_edge(one, other)
            backward = graph.closing_edge(other, one)
            if forward and backward:
                return graph.proof([(one, other), (other, one)])
            if forward or backward:
                graph.force(*((other, one) if forward else (one, other)))
            else:
                undecided.append((one, other))
        if len(undecided) == len(pairs):
            break
        pairs = undecided
    return []


class _Graph:
    """The dependency graph of the edges that hold in every order of the writes, except for rw edges.

    It grows in rounds, as more ww edges are derived. Each edge is stored with the round that added it.
    """

    def __init__(self, inference: Inference, known: Edges) -> None:
        history = inference.transactions
        committed = plain(inference.committed)
        self._owner = plain(history.owner)
        self._key = plain(history.key)
        kind = plain(history.kind)
        self.writes: dict[int, dict[int, int]] = {}
        """By register and then by committed transaction, that transaction's last write to the register."""
        self._reads: dict[tuple[int, int], list[int]] = {}
        for action, source in enumerate(plain(inference.reads.source)):
            if kind[action] == WRITE and committed[self._owner[action]]:
                self.writes.setdefault(self._key[action], {})[self._owner[action]] = action
            elif source >= 0:
                self._reads.setdefault((self._key[action], source), []).append(action)
        self._edges: list[dict[int, tuple[Edge, int]]] = [{} for _ in committed]
        for source, target, label in zip(*(plain(each[: known.total]) for each in known[:3]), strict=True):
            self._edges[source].setdefault(
                target, (Edge(source, target, label % KIND_COUNT, label // KIND_COUNT), -1)
            )
        self._forced: dict[Edge, Pair] = {}
        self._closing: dict[Pair, tuple[Edge, int]] = {}
        self._reaches: list[int] = []
        self._round = -1

    def close(self) -> bool:
        """Begin a round by computing the transitive closure. Return False if the edges have a cycle."""
        self._round += 1
        self._reaches = [0] * len(self._edges)
        try:
            for node in TopologicalSorter(dict(enumerate(self._edges))).static_order():
                for after in self._edges[node]:
                    self._reaches[node] |= self._reaches[after] | 1 << after
        except CycleError:
            return False
        return True

    def closing_edge(self, older: int, newer: int) -> Edge | None:
        """Return the edge that would close a cycle if the write `older` came before `newer`, or None."""
        source, target = self._owner[older], self._owner[newer]
        if self._reaches[target] >> source & 1:
            return Edge(source, target, WW, older)
        for read in self._reads.get((self._key[older], source), ()):
            if self._reaches[target] >> self._owner[read] & 1:
                return Edge(self._owner[read], target, RW, read)
        return None

    def force(self, older: int, newer: int) -> None:
        """Add a ww edge from the write `older` to `newer`, since the opposite order would cause a cycle."""
        source, target = self._owner[older], self._owner[newer]
        if not self._reaches[source] >> target & 1 and target not in self._edges[source]:
            edge = Edge(source, target, WW, older)
            self._edges[source][target] = (edge, self._round)
            self._forced[edge] = (newer, older)
            self._exclude((newer, older))

    def _exclude(self, pair: Pair) -> None:
        edge = self.closing_edge(*pair)
        assert edge is not None
        self._closing[pair] = (edge, self._round)

    def proof(self, pairs: Sequence[Pair]) -> list[Excluded]:
        """Return the cycle that rules out each ordering of two writes in `pairs`.

        If such a cycle uses a derived ww edge, the cycle from which that edge was derived is included too.
        """
        for pair in pairs:
            self._exclude(pair)
        needed = list(pairs)
        found = []
        for pair in needed:
            closing, in_round = self._closing[pair]
            edges = (closing, *self._path(closing.target, closing.source, in_round))
            needed += [
                self._forced[each]
                for each in edges[1:]
                if each in self._forced and self._forced[each] not in needed
            ]
            found.append(Excluded(pair, Cycle(classify(edges), edges)))
        return found

    def _path(self, start: int, goal: int, before_round: int) -> list[Edge]:
        came: dict[int, Edge] = {}
        waiting = [start]
        for node in waiting:
            for after, (edge, in_round) in self._edges[node].items():
                # Only edges of earlier rounds count, or an order could be used to prove itself.
                if in_round < before_round and after not in came:
                    came[after] = edge
                    waiting.append(after)
        path = [came[goal]]
        while path[0].source != start:
            path.insert(0, came[path[0].source])
        return path

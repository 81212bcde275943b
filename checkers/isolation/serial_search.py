"""Searches for a strictly serial order of transactions on registers, where `serial_guess` was wrong.

Each read names the write that it saw, so a version may be overwritten only when all its readers are done. A
wrong order of two blind writes therefore shows soon: the second is still blocked when it has to return. That
keeps the backtracking short. The caller checks the order like any other guess.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.history import OK
from splitbrain.kernels.runtime import pause

from ..budget import Budget
from ..linearizability.calls import FOREVER
from ..linearizability.search.optimistic import OptimisticSearch, Problem
from ..linearizability.search.transitions import IMPOSSIBLE
from .sources import INITIAL

if TYPE_CHECKING:
    from .register_reads import Traced
    from .transactions import Transactions

PATIENCE_STEPS = 20_000
"""About a fifth of a second, which is all that a history without such an order loses."""


def search(transactions: Transactions, traced: Traced) -> list[int] | None:
    """Return the committed transactions in a serial order that respects real time, if one is found.

    Raises:
        BudgetExceeded: a limit is reached.
    """
    committed = [number for number in range(len(transactions)) if traced.committed[number]]
    versions = _Versions(traced, committed)
    history = transactions.history
    invokes = [history.invoke[number] for number in committed]
    returns = [history.complete[number] if history.status[number] == OK else FOREVER for number in committed]
    problem = Problem(
        range(len(committed)), invokes, returns, _State(0, 0, frozenset()), versions.step, (), ()
    )
    order = OptimisticSearch(problem).run(Budget(), PATIENCE_STEPS)
    if order is None or len(order) < len(committed):
        return None
    return [committed[call] for call in order]


class _State(NamedTuple):
    """The transactions that are done, by their place among the committed ones, and what they left."""

    first_undone: int
    later_done: int
    """Bit i stands for the transaction i places after `first_undone`."""
    in_use: frozenset[tuple[int, int]]
    """The register and writer of each version that still has readers. Initial versions are left out."""

    def is_done(self, place: int) -> bool:
        return place < self.first_undone or bool(self.later_done >> (place - self.first_undone) & 1)

    def with_done(self, place: int) -> _State:
        first = self.first_undone
        later = self.later_done | 1 << (place - first)
        while later & 1:
            later >>= 1
            first += 1
        return _State(first, later, self.in_use)


class _Versions:
    """Which versions each transaction reads from others, and which registers it writes."""

    def __init__(self, traced: Traced, committed: list[int]) -> None:
        reads = traced.reads
        place_of = {number: place for place, number in enumerate(committed)} | {INITIAL: INITIAL}
        self._read: list[set[tuple[int, int]]] = []
        self._written: list[set[int]] = []
        self._readers: dict[tuple[int, int], list[int]] = defaultdict(list)
        for place, number in enumerate(committed):
            actions = range(reads.first[number], reads.first[number + 1])
            foreign = [action for action in actions if reads.source[action] in place_of]
            self._read.append({(reads.key[action], place_of[reads.source[action]]) for action in foreign})
            self._written.append(set(reads.written_key[reads.written[number] : reads.written[number + 1]]))
            for version in self._read[place]:
                self._readers[version].append(place)

    def step(self, place: int, before: _State) -> _State | int:
        """Return the state after a transaction, or `IMPOSSIBLE` if it has to wait."""
        pause()  # polls the budget of the whole check
        read, written = self._read[place], self._written[place]
        if not all(before.is_done(writer) for _, writer in read):
            return IMPOSSIBLE
        after = before.with_done(place)
        in_use = before.in_use - {version for version in read if not self._has_readers(version, after)}
        if any(register in written for register, _ in in_use):
            return IMPOSSIBLE
        if any(self._has_readers((register, INITIAL), after) for register in written):
            return IMPOSSIBLE
        created = {(register, place) for register in written if (register, place) in self._readers}
        return _State(after.first_undone, after.later_done, in_use | created)

    def _has_readers(self, version: tuple[int, int], state: _State) -> bool:
        for reader in reversed(self._readers.get(version, ())):
            if reader < state.first_undone:
                break
            if not state.is_done(reader):
                return True
        return False

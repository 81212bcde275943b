"""The search for an order of commits in which every statement gets its recorded result.

It is depth first, and tries transactions in the order in which they completed. Three things keep it short:

- A transaction that writes nothing is placed as soon as it fits, since that hinders no other.
- Where items are read as they are at the commit, no value is overwritten while a reader still needs it.
- A dead end is remembered, where the rules let different orders lead to the same state.

Sets of transactions are bit masks.
"""

from __future__ import annotations

from collections import defaultdict
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from .rules import Database, Dirty, Final, Order, Outcome, Sees

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...budget import Budget
    from .rules import Rules
    from .statements import Group, Transaction, Version


class Commit(NamedTuple):
    """A transaction in an order, and how it was executed."""

    transaction: Transaction
    outcome: Outcome


class Search:
    """One search among some transactions of a group. The others are outsiders (see `rules.Database`)."""

    def __init__(self, group: Group, members: Sequence[Transaction], rules: Rules, budget: Budget) -> None:
        self._members = sorted(members, key=_completion)
        self._database, self._budget = Database(group, members, rules, budget), budget
        self._earlier = _predecessors(self._members, rules.order)
        self._readers = _readers(group, self._members) if _reads_latest(rules) else {}
        self._path: list[tuple[int, Outcome]] = []
        self._dead_ends: dict[int, set[frozenset[object]]] = defaultdict(set)
        self._deepest = -1
        self.stuck: Transaction | None = None
        """The first transaction that the longest order so far lacks."""

    def order(self) -> list[Commit] | None:
        """Return an order of all committed transactions and some indeterminate ones, or None.

        Raises:
            BudgetExceeded: the budget is spent.
        """
        needed = sum(1 << place for place, each in enumerate(self._members) if each.committed)
        table, path, done = self._database.table, self._path, 0
        choices = [self._choices(done)]
        while needed & ~done:
            choice = next(choices[-1], None)
            if choice is None:
                if not path:
                    return None
                self._remember(done)
                choices.pop()
                place, outcome = path.pop()
                done ^= 1 << place
                if outcome.writes:
                    table.undo()
            else:
                place, outcome = choice
                path.append(choice)
                done |= 1 << place
                if outcome.writes:
                    table.commit(outcome.writes)
                choices.append(iter(()) if self._is_dead_end(done) else self._choices(done))
        return [Commit(self._members[place], outcome) for place, outcome in path]

    def _choices(self, done: int) -> Iterator[tuple[int, Outcome]]:
        """Yield the transactions that can commit next, by their place among the members."""
        first = (~done & (done + 1)).bit_length() - 1
        if len(self._path) > self._deepest:
            self._deepest, self.stuck = len(self._path), self._members[first]
        for place in range(first, len(self._members)):
            self._budget.spend()
            if done >> place & 1 or self._earlier[place] & ~done:
                continue
            transaction = self._members[place]
            for outcome in self._database.outcomes(transaction, self._oldest_snapshot(place)):
                if not transaction.may_write:
                    yield place, outcome
                    return
                if (outcome.writes or transaction.committed) and not self._strands(
                    outcome, done | 1 << place
                ):
                    yield place, outcome

    def _oldest_snapshot(self, place: int) -> int:
        """Return the first snapshot that has the commits of all predecessors of a transaction."""
        earlier, snapshot = self._earlier[place], self._database.table.commits
        if not earlier or self._database.rules.sees in (Sees.LATEST, Sees.ANY):
            return 0
        for other, outcome in reversed(self._path):
            if earlier >> other & 1:
                break
            snapshot -= bool(outcome.writes)
        return snapshot

    def _strands(self, outcome: Outcome, done: int) -> bool:
        """Return whether a commit overwrites a value that a remaining transaction has read."""
        latest = self._database.table.latest
        return any(self._readers.get((row, latest(row)), 0) & ~done for row, _ in outcome.writes)

    def _state(self) -> frozenset[object] | None:
        rules = self._database.rules
        if rules.sees in (Sees.SNAPSHOT, Sees.SNAPSHOTS) or rules.final is not Final.LATEST:
            return None
        if rules.dirty in (Dirty.INTERMEDIATE, Dirty.ABORTED):
            return None
        return self._database.table.state(with_past=rules.phantoms or rules.sees is Sees.ANY)

    def _remember(self, done: int) -> None:
        if (state := self._state()) is not None:
            self._dead_ends[done].add(state)

    def _is_dead_end(self, done: int) -> bool:
        return done in self._dead_ends and self._state() in self._dead_ends[done]


def _completion(transaction: Transaction) -> tuple[float, int]:
    operation = transaction.operation
    return (operation.complete or 0) if transaction.committed else inf, operation.invoke


def _predecessors(members: Sequence[Transaction], order: Order) -> list[int]:
    """Return for each member those that must commit before it. They are sorted by `_completion`."""
    masks, sessions = [0] * len(members), defaultdict[int, int](int)
    completed = 0
    for place in sorted(range(len(members)), key=lambda place: members[place].operation.invoke):
        operation = members[place].operation
        while _completion(members[completed])[0] < operation.invoke:
            sessions[members[completed].operation.process] |= 1 << completed
            completed += 1
        if order is Order.REAL_TIME or members[place].is_final:
            masks[place] = (1 << completed) - 1
        elif order is Order.SESSION:
            masks[place] = sessions[operation.process]
    return masks


def _reads_latest(rules: Rules) -> bool:
    return rules.sees is Sees.LATEST and rules.dirty is Dirty.NONE and rules.final is Final.LATEST


def _readers(group: Group, members: Sequence[Transaction]) -> dict[Version, int]:
    """Return the members that read each version which only one write can have produced."""
    sources: dict[Version, int] = defaultdict(int, dict.fromkeys(group.initial.items(), 1))
    for row, writes in group.writes.items():
        for write in writes:
            sources[row, write.value] += not write.undone
    readers: dict[Version, int] = defaultdict(int)
    for place, transaction in enumerate(members):
        for statement in transaction.statements:
            for version in statement.found:
                if version[1] is not None and sources[version] == 1:
                    readers[version] |= 1 << place
    return readers

"""The search for an order of commits in which every statement gets its recorded result.

It is depth first, and tries transactions in the order in which they completed. Three things keep it short:

- A transaction that writes nothing is placed as soon as it fits, since that hinders no other.
- Where items are read as they are at the commit, no value is overwritten while a reader still needs it.
- A dead end is remembered, where the rules let different orders lead to the same state.

Sets of transactions are bit masks.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import takewhile
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from .rules import Database, Dirty, Final, Sees, SnapshotOrder, TransactionOutcome

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...budget import Budget
    from .rules import Rules
    from .statements import Group, Transaction, Version


class Commit(NamedTuple):
    """A transaction in an order, and how it was executed."""

    transaction: Transaction
    outcome: TransactionOutcome


class Search:
    """A depth-first search for an order in which the transactions in `members` can commit.

    The group's other transactions are not ordered. Their writes may be seen at any time (see
    `rules.Database`).
    """

    def __init__(self, group: Group, members: Sequence[Transaction], rules: Rules, budget: Budget) -> None:
        self._members = sorted(members, key=_completion)
        self._database = Database(group, members, rules, budget)
        self._budget = budget
        self._earlier = _predecessors(self._members, rules.order)
        is_in_time = rules.order is SnapshotOrder.REAL_TIME
        self._begun = _begun(self._members) if is_in_time else [(1 << len(members)) - 1] * len(members)
        self._readers = _readers(group, self._members) if _reads_latest(rules) else {}
        self._path: list[tuple[int, TransactionOutcome]] = []
        self._dead_ends: dict[int, set[Hashable]] = defaultdict(set)
        self._deepest = -1
        self.stuck: Transaction | None = None
        """The first transaction that the longest order so far lacks."""

    def order(self) -> list[Commit] | None:
        """Return an order of all committed transactions and some indeterminate ones, or None.

        Raises:
            BudgetExceeded: the budget is spent.
        """
        needed = sum(1 << place for place, each in enumerate(self._members) if each.committed)
        table = self._database.table
        path = self._path
        done = 0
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

    def _choices(self, done: int) -> Iterator[tuple[int, TransactionOutcome]]:
        """Yield each transaction that can commit next, as its index and one way to execute it.

        `done` is the bit mask of the transactions that are already in the order.
        """
        if len(self._path) > self._deepest:
            self._deepest = len(self._path)
            self.stuck = self._members[_lowest(~done)]
        for place in self._pending(done):
            self._budget.spend()
            if self._earlier[place] & ~done:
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

    def _pending(self, done: int) -> Iterator[int]:
        """Yield the indices of the transactions that are not in the bit mask `done`.

        If the level respects real time, only those are yielded that began before the first remaining one
        completed.
        """
        pending = self._begun[_lowest(~done)] & ~done
        while pending:
            yield _lowest(pending)
            pending &= pending - 1

    def _oldest_snapshot(self, place: int) -> int:
        """Return the oldest snapshot that the transaction with index `place` may read from.

        It must include the commits of all transactions that have to precede this one.
        """
        if not self._earlier[place] or self._database.rules.sees in (Sees.LATEST, Sees.ANY):
            return 0
        return self._database.table.commits - sum(
            bool(writes) for _, writes in self._since_predecessors(place)
        )

    def _since_predecessors(self, place: int) -> tuple[tuple[int, Sequence[Version]], ...]:
        """Return the commits so far that follow the last one which must precede transaction `place`.

        Each is a transaction's index and its writes, and the newest comes first.
        """
        newer = takewhile(lambda each: not self._earlier[place] >> each[0] & 1, reversed(self._path))
        return tuple((other, outcome.writes) for other, outcome in newer)

    def _strands(self, outcome: TransactionOutcome, done: int) -> bool:
        """Return whether a commit overwrites a value that a remaining transaction has read."""
        latest = self._database.table.latest
        return any(self._readers.get((row, latest(row)), 0) & ~done for row, _ in outcome.writes)

    def _state(self, done: int) -> Hashable:
        """Return a key for the search's current state, under which a dead end can be remembered.

        It has everything that the rest of the search depends on. It is None under rules by which no other
        order would lead to the same state.
        """
        rules, table = self._database.rules, self._database.table
        if rules.final is not Final.LATEST or rules.dirty in (Dirty.INTERMEDIATE, Dirty.ABORTED):
            return None
        if rules.sees in (Sees.LATEST, Sees.ANY):
            return table.state(table.commits, with_past=rules.phantoms or rules.sees is Sees.ANY)
        if rules.order is not SnapshotOrder.REAL_TIME or rules.phantoms:
            return None
        oldest = min(self._pending(done), key=lambda place: self._members[place].operation.invoke)
        return table.state(self._oldest_snapshot(oldest)), self._since_predecessors(oldest)

    def _remember(self, done: int) -> None:
        if (state := self._state(done)) is not None:
            self._dead_ends[done].add(state)

    def _is_dead_end(self, done: int) -> bool:
        return done in self._dead_ends and self._state(done) in self._dead_ends[done]


def _lowest(members: int) -> int:
    return (members & -members).bit_length() - 1


def _completion(transaction: Transaction) -> tuple[float, int]:
    operation = transaction.operation
    return (operation.complete or 0) if transaction.committed else inf, operation.invoke


def _predecessors(members: Sequence[Transaction], order: SnapshotOrder) -> list[int]:
    """Return, for each transaction, a bit mask of the transactions that must commit before it.

    `members` must be sorted by `_completion`.
    """
    masks = [0] * len(members)
    sessions = defaultdict[int, int](int)
    completed = 0
    parts = defaultdict[int, int](int)
    for place in sorted(range(len(members)), key=lambda place: members[place].operation.invoke):
        operation = members[place].operation
        while _completion(members[completed])[0] < operation.invoke:
            sessions[members[completed].operation.process] |= 1 << completed
            parts[members[completed].part] |= 1 << completed
            completed += 1
        if order is SnapshotOrder.REAL_TIME:
            masks[place] = (1 << completed) - 1
        elif order is SnapshotOrder.SESSION:
            masks[place] = sessions[operation.process]
        if members[place].is_final:
            masks[place] |= parts[members[place].part]
    return masks


def _begun(members: Sequence[Transaction]) -> list[int]:
    """Return, for each transaction, a bit mask of the transactions that began before it completed.

    `members` must be sorted by `_completion`.
    """
    waiting = sorted(range(len(members)), key=lambda place: -members[place].operation.invoke)
    masks = []
    begun = 0
    for member in members:
        while waiting and members[waiting[-1]].operation.invoke < _completion(member)[0]:
            begun |= 1 << waiting.pop()
        masks.append(begun)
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

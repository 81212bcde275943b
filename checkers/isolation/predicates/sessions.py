"""A client's own order, which runs across keys.

Real time is local: if each key has an order that keeps it, all keys have one together. The order of sessions
is not. Two clients that each write one key and then miss the other's write have an order on each key, and
none on both. So the keys' orders are put together, and keys whose orders contradict a session are joined
into one group, which is decided again.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from graphlib import CycleError, TopologicalSorter
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from ...values import show
from .search import Commit
from .statements import Group

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from .statements import Transaction, Value, Version

SNAPSHOT, COMMIT = "snapshot", "commit"


def parts_in_conflict(orders: Mapping[int, Sequence[Commit]]) -> set[int]:
    """Return the keys whose commit orders, taken together, contradict a client's own order of transactions.

    `orders` has one commit order for each key, by the key's number. The result is empty if there is no
    conflict.
    """
    events: TopologicalSorter[tuple[str, int]] = TopologicalSorter()
    part_of = {}
    sessions = defaultdict(list)
    for part, order in orders.items():
        commits = [(COMMIT, each.transaction.operation.invoke) for each in order]
        writers = [commit for commit, each in zip(commits, order, strict=True) if each.outcome.writes]
        for before, after in pairwise(commits):
            events.add(after, before)
        for transaction, outcome in order:
            operation = transaction.operation
            snapshot = (SNAPSHOT, operation.invoke)
            events.add((COMMIT, operation.invoke), snapshot)
            if outcome.snapshot:
                events.add(snapshot, writers[outcome.snapshot - 1])
            if outcome.snapshot < len(writers):
                events.add(writers[outcome.snapshot], snapshot)
            part_of[operation.invoke] = part
            sessions[operation.process].append((operation.invoke, transaction.committed))
    for session in sessions.values():
        last = None
        for position, committed in sorted(session):
            if last is not None:
                events.add((SNAPSHOT, position), (COMMIT, last))
            last = position if committed else last
    try:
        events.prepare()
    except CycleError as cycle:
        return {part_of[position] for _, position in cycle.args[1]}
    return set()


class JoinedKeys:
    """The groups of several keys as one `group`, in which each row is named with its key."""

    def __init__(self, groups: Mapping[int, tuple[Any, Group]]) -> None:
        self._keys = {part: key for part, (key, _) in groups.items()}
        self._rows: dict[str, tuple[int, str]] = {}
        initial: dict[str, Value] = {}
        writes = {}
        transactions = []
        for part, (_, group) in groups.items():
            initial.update(self._versions(part, group.initial.items()))
            writes.update({self._row(part, row): each for row, each in group.writes.items()})
            transactions += [self._transaction(part, each) for each in group.transactions]
        self.group = Group(initial, sorted(transactions, key=lambda each: each.operation.invoke), writes)

    def _row(self, part: int, row: str) -> str:
        name = f"{row} of key {show(self._keys[part])}"
        while self._rows.setdefault(name, (part, row)) != (part, row):
            name += "'"  # long keys are shown shortened, so two can look alike
        return name

    def _versions(self, part: int, versions: Iterable[Version]) -> tuple[Version, ...]:
        return tuple((self._row(part, row), value) for row, value in versions)

    def _transaction(self, part: int, transaction: Transaction) -> Transaction:
        statements = [
            each._replace(
                rows=[self._row(part, row) for row in each.rows], found=self._versions(part, each.found)
            )
            for each in transaction.statements
        ]
        return transaction._replace(statements=statements, part=part)

    def split(self, order: Sequence[Commit]) -> dict[int, list[Commit]]:
        """Split a commit order of the transactions on several keys into one order for each key.

        Row names and snapshot numbers are converted back to those of the single key.
        """
        orders: dict[int, list[Commit]] = {part: [] for part in self._keys}
        commits_by_part = [Counter[int]()]
        for transaction, outcome in order:
            writes = tuple((self._rows[row][1], value) for row, value in outcome.writes)
            snapshot = commits_by_part[outcome.snapshot][transaction.part]
            orders[transaction.part].append(
                Commit(transaction, outcome._replace(snapshot=snapshot, writes=writes))
            )
            if writes:
                commits_by_part.append(commits_by_part[-1] + Counter([transaction.part]))
        return orders

"""What a statement may see under some rules, and the execution of one transaction under them.

Transactions commit one after another, and `Table` holds the versions that they leave. A snapshot is a
number of commits. A statement sees a row either as an item, which it returns or changes, or only through
its predicate: it skips or counts the row. Where the rules leave a choice of versions, any one will do.

Levels are defined by states in this way by Crooks and others (2017). `repeatable-read` is Adya's PL-2.99:
items are serializable, and predicates are read committed.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum, IntEnum, auto
from itertools import combinations
from typing import TYPE_CHECKING, NamedTuple

from .statements import CHANGE, COUNT, INSERT, LOCK, READ, SELECT, WRITE

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from ...budget import Budget
    from .statements import Group, Statement, Transaction, Value, Version


class Sees(Enum):
    """The choices for which committed versions of the rows a statement sees, under an isolation level."""

    LATEST = auto()
    SNAPSHOT = auto()
    """All statements of a transaction see the same snapshot."""
    SNAPSHOTS = auto()
    """Each statement sees a snapshot of its own, which is no older than that of the statement before."""
    ANY = auto()


class Conflicts(Enum):
    """Which of the rows that a transaction writes must be unchanged since its snapshot."""

    ALL = auto()
    READ = auto()
    """Only the rows that the transaction has read without a lock must be unchanged."""
    NONE = auto()


class Dirty(IntEnum):
    """The choices for which versions a statement may see besides committed final ones (dirty reads).

    Each choice also allows those before it.
    """

    NONE = auto()
    INTERMEDIATE = auto()
    ABORTED = auto()
    UNCOMMITTED = auto()


class SnapshotOrder(Enum):
    """Which transactions must commit before another takes its snapshot."""

    ANY = auto()
    SESSION = auto()
    REAL_TIME = auto()


class Final(Enum):
    """The choices for which versions may be seen by the read of all rows that ends a test."""

    LATEST = auto()
    ANY_WRITTEN = auto()
    ANY = auto()


@dataclass(frozen=True)
class Rules:
    """What a database allows under one isolation level, such as which versions a statement may see.

    The default values describe serializability.
    """

    sees: Sees = Sees.LATEST
    conflicts: Conflicts = Conflicts.NONE
    order: SnapshotOrder = SnapshotOrder.ANY
    dirty: Dirty = Dirty.NONE
    final: Final = Final.LATEST
    phantoms: bool = False
    """Predicates see any committed version."""
    current_writes: bool = False
    """Writes and locking reads may see versions that are newer than the snapshot, as in InnoDB."""
    reinserts: bool = False
    """A key that was deleted since the snapshot can be inserted, beside its old row, as in PostgreSQL."""
    own_writes: bool = True
    """A transaction always sees what it wrote."""


SERIAL = Rules()
SNAPSHOT_ISOLATION = Rules(Sees.SNAPSHOT, Conflicts.ALL)
REPEATABLE_READ = Rules(phantoms=True)
READ_COMMITTED = Rules(Sees.ANY, own_writes=False)
READ_UNCOMMITTED = replace(READ_COMMITTED, dirty=Dirty.UNCOMMITTED)
RULES: Mapping[str, Rules] = {
    "read-uncommitted": READ_UNCOMMITTED,
    "read-committed": READ_COMMITTED,
    "repeatable-read": REPEATABLE_READ,
    "snapshot-isolation": SNAPSHOT_ISOLATION,
    "serializable": SERIAL,
    "strong-session-read-uncommitted": replace(READ_UNCOMMITTED, order=SnapshotOrder.SESSION),
    "strong-session-read-committed": replace(READ_COMMITTED, order=SnapshotOrder.SESSION),
    "strong-session-snapshot-isolation": replace(SNAPSHOT_ISOLATION, order=SnapshotOrder.SESSION),
    "strong-session-serializable": replace(SERIAL, order=SnapshotOrder.SESSION),
    "strong-read-uncommitted": replace(READ_UNCOMMITTED, order=SnapshotOrder.REAL_TIME),
    "strong-read-committed": replace(READ_COMMITTED, order=SnapshotOrder.REAL_TIME),
    "strong-snapshot-isolation": replace(SNAPSHOT_ISOLATION, order=SnapshotOrder.REAL_TIME),
    "strict-serializable": replace(SERIAL, order=SnapshotOrder.REAL_TIME),
}
"""The levels that are decided exactly."""


class Table:
    """The versions of each row, oldest first, with the number of the commit that wrote each."""

    def __init__(self, initial: Mapping[str, Value]) -> None:
        self._versions: dict[str, list[tuple[int, Value]]] = {row: [(0, initial[row])] for row in initial}
        self._commits: list[Sequence[Version]] = []

    @property
    def commits(self) -> int:
        """The number of commits that wrote something, which is the latest snapshot."""
        return len(self._commits)

    def commit(self, writes: Sequence[Version]) -> None:
        """Add the last write to each row.

        A row that was deleted and inserted again also gets its deletion, which no snapshot has. For Adya
        these are two objects, and at read committed PostgreSQL's updates see the first die without the other.
        """
        self._commits.append(writes)
        for row, value in dict(writes).items():
            values = [None, value] if value is not None and (row, None) in writes else [value]
            self._versions.setdefault(row, [(0, None)]).extend((self.commits, each) for each in values)

    def undo(self) -> None:
        for row in dict(self._commits.pop()):
            while self._versions[row][-1][0] > self.commits:
                self._versions[row].pop()

    def latest(self, row: str) -> Value:
        versions = self._versions.get(row)
        return versions[-1][1] if versions else None

    def since(self, row: str, snapshot: int) -> list[Value]:
        """Return the values of a row from the one in a snapshot to the latest."""
        versions = self._versions.get(row) or [(0, None)]
        first = len(versions) - 1
        while versions[first][0] > snapshot:
            first -= 1
        return [value for _, value in versions[first:]]

    def intermediate(self, row: str) -> list[Value]:
        """Return all that committed transactions wrote to a row, also what they overwrote themselves."""
        return [value for writes in self._commits for own, value in writes if own == row]

    def state(self, snapshot: int, *, with_past: bool = False) -> frozenset[object]:
        """Return a hashable summary of the table's contents in `snapshot`, for comparing search states.

        With `with_past`, it also includes the set of all values that each row has had.
        """
        return frozenset(
            (row, self.since(row, snapshot)[0], with_past and frozenset(value for _, value in versions))
            for row, versions in self._versions.items()
            if len(versions) > 1
        )


class TransactionOutcome(NamedTuple):
    """One way to execute a transaction that yields its recorded results.

    `snapshot` is the snapshot with which it began, and `writes` are the row versions that it wrote, in order.
    """

    snapshot: int
    writes: tuple[Version, ...]


class _Progress(NamedTuple):
    """The state of a transaction that is being executed, after some of its statements."""

    snapshot: int
    writes: tuple[Version, ...] = ()
    read: frozenset[str] = frozenset()
    """The rows that the transaction has read without a lock. They are tracked only under `Conflicts.READ`."""
    ghosts: tuple[Version, ...] = ()
    """The old versions, still in the snapshot, of deleted rows that the transaction has inserted again."""


class Database:
    """A model database that re-executes the transactions `members` under the `rules` of an isolation level.

    The group's other transactions are not executed. A statement may see any of their writes at any time. That
    only allows more results, so if the members have no legal order here, they have none in the whole group
    either.
    """

    def __init__(self, group: Group, members: Sequence[Transaction], rules: Rules, budget: Budget) -> None:
        self.table = Table(group.initial)
        self.rules = rules
        self._budget = budget
        inside = {each.operation.index for each in members}
        self._foreign: dict[str, list[tuple[Value, int, bool]]] = {}
        """By row, the values that can be seen without any of the `members` having committed them.

        Each comes with its writer, and with whether seeing it is a dirty read.
        """
        if len(members) < len(group.transactions) or rules.dirty >= Dirty.ABORTED:
            for row, writes in group.writes.items():
                for value, by, undone, _ in writes:
                    if undone:
                        seen = (value, -1, False) if rules.dirty >= Dirty.ABORTED else None
                    elif by.index in inside:
                        seen = (value, by.index, True) if rules.dirty >= Dirty.UNCOMMITTED else None
                    else:
                        seen = (value, -1, False)
                    if seen:
                        self._foreign.setdefault(row, []).append(seen)
            budget.charge(sum(map(len, group.writes.values())) // 16)

    def outcomes(self, transaction: Transaction, oldest: int) -> Iterator[TransactionOutcome]:
        """Yield each way in which a transaction could be the next to commit and get its recorded results.

        Its snapshot must include at least the first `oldest` commits.
        """
        latest = self.table.commits
        sees = self.rules.sees
        has_snapshot = sees in (Sees.SNAPSHOT, Sees.SNAPSHOTS) and not transaction.is_final
        known = set()
        for snapshot in range(latest, oldest - 1, -1) if has_snapshot else (latest,):
            reached = [_Progress(snapshot)]
            for statement in transaction.statements:
                following: dict[_Progress, None] = {}
                for before in reached:
                    last = latest if sees is Sees.SNAPSHOTS else before.snapshot
                    for later in range(before.snapshot, last + 1):
                        at = before if later == before.snapshot else before._replace(snapshot=later)
                        following.update(dict.fromkeys(self._execute(transaction, statement, at)))
                reached = list(following)
                if not reached:
                    break
            for progress in reached:
                if progress.writes not in known:
                    known.add(progress.writes)
                    yield TransactionOutcome(snapshot, progress.writes)

    def _execute(self, transaction: Transaction, statement: Statement, at: _Progress) -> Iterator[_Progress]:
        """Yield each state that a transaction can be in after `statement`, starting from the state `at`.

        Nothing is yielded if the statement can't have returned its recorded result.
        """
        self._budget.spend()
        kind = statement.kind
        matches = statement.matches
        own = dict(at.writes)
        is_current = self.rules.current_writes and kind not in (READ, SELECT, COUNT)

        def visible(row: str, *, is_item: bool) -> Collection[Value]:
            if row in own and self.rules.own_writes:
                return (own[row],)
            seen = self._visible(transaction, row, at.snapshot, is_item=is_item, is_current=is_current)
            return [*seen, *(value for written, value in at.writes if written == row)] if row in own else seen

        def may_skip(row: str) -> bool:
            return not all(map(matches, visible(row, is_item=False)))

        if kind in (READ, SELECT, LOCK):
            found = [each for each in statement.found if each not in at.ghosts]
            rows = {row for row, _ in found}
            if (
                len(rows) == len(found)
                and rows.issubset(statement.rows)
                and all(value in visible(row, is_item=True) for row, value in found)
                and (kind == READ or all(matches(value) for _, value in statement.found))
                and all(row in rows or may_skip(row) for row in statement.rows)
            ):
                if self.rules.conflicts is Conflicts.READ:
                    at = at._replace(read=at.read - rows if kind == LOCK else at.read | (rows - own.keys()))
                yield at
        elif kind in (WRITE, INSERT):
            row = statement.rows[0]
            if self.rules.reinserts and row not in own:
                old, *newer = self.table.since(row, at.snapshot)
                if newer and newer[-1] is None:
                    ghosts = at.ghosts if old is None else (*at.ghosts, (row, old))
                    yield at._replace(writes=(*at.writes, (row, statement.value)), ghosts=ghosts)
            if kind == WRITE or None in visible(row, is_item=True):
                yield from self._write(at, (row,), statement.value)
        else:
            may = [row for row in statement.rows if any(map(matches, visible(row, is_item=kind == CHANGE)))]
            must = [row for row in statement.rows if not may_skip(row)]
            free = [row for row in may if row not in must]
            if not set(must) <= set(may):
                return
            if kind == COUNT:
                ghosts_counted = sum(row in statement.rows and matches(value) for row, value in at.ghosts)
                if statement.matched is None or len(must) <= statement.matched <= len(may) + ghosts_counted:
                    yield at
                return
            for more in range(len(free) + 1):
                if statement.matched in (None, len(must) + more):
                    for chosen in combinations(free, more):
                        self._budget.spend()
                        yield from self._write(at, (*must, *chosen), statement.value)

    def _visible(
        self, transaction: Transaction, row: str, snapshot: int, *, is_item: bool, is_current: bool
    ) -> list[Value]:
        """Return the values of a row that a statement may see, apart from its transaction's own."""
        rules = self.rules
        table = self.table
        is_final = transaction.is_final
        if is_final:
            seen = table.since(row, snapshot if rules.final is Final.LATEST else 0)
            seen = (seen[1:] or seen) if rules.final is Final.ANY_WRITTEN else seen
        elif rules.sees is Sees.ANY or (rules.phantoms and not is_item):
            seen = table.since(row, 0)
        elif rules.sees is Sees.LATEST:
            seen = [table.latest(row)]
        else:
            seen = table.since(row, snapshot)[: None if is_current else 1]
        if rules.dirty is not Dirty.NONE and not is_final:
            seen += table.intermediate(row)
        for value, writer, is_uncommitted in self._foreign.get(row, ()):
            if writer != transaction.operation.index and not (is_uncommitted and is_final):
                seen.append(value)
        return seen

    def _write(self, at: _Progress, rows: Sequence[str], value: Value) -> Iterator[_Progress]:
        """Yield the state after writing some rows, unless one of them conflicts."""
        conflicts = self.rules.conflicts
        own = dict(at.writes)
        if conflicts is not Conflicts.NONE:
            for row in rows:
                is_checked = row not in own and (conflicts is Conflicts.ALL or row in at.read)
                if is_checked and len(self.table.since(row, at.snapshot)) > 1:
                    return
        yield at._replace(writes=(*at.writes, *((row, value) for row in rows)))

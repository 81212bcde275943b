"""The transactions on one group of rows, as statements.

A group has no rows other than those that its history mentions. A row is named by the
text of its key, since JSON and EDN maps turn the keys of results into strings. None is a row's value while it
doesn't exist. `models/predicates.py` describes the actions, and has validated them.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation

Value: TypeAlias = int | str | None
Version: TypeAlias = tuple[str, Value]
"""A row and one of its values."""

READ, SELECT, LOCK, COUNT = "r", "rp", "lock", "count"
WRITE, INSERT, CHANGE = "w", "insert", "change"
"""The kinds of statement. `CHANGE` updates or deletes all rows that match a predicate."""
WRITES = (WRITE, INSERT, CHANGE)
FINAL_READ = "final-read"


class Statement(NamedTuple):
    """One action of a transaction."""

    kind: str
    rows: Sequence[str]
    """The rows that the statement can match."""
    matches: Callable[[Value], bool]
    value: Value = None
    """The value that the statement writes."""
    found: tuple[Version, ...] = ()
    """What a read returned."""
    matched: int | None = None
    """How many rows matched, where only that is known."""

    @property
    def may_write(self) -> bool:
        return self.kind in WRITES and self.matched != 0


class Transaction(NamedTuple):
    """A transaction that committed, or whose outcome is unknown.

    If its outcome is unknown, only the statements that may write are kept.
    """

    operation: Operation
    statements: Sequence[Statement]
    committed: bool
    may_write: bool
    part: int = 0
    """The number of the transaction's key, when several keys are checked together (see `sessions.py`)."""

    @property
    def is_final(self) -> bool:
        """Whether it read the rows after the test, so that it must see all that had completed on its key."""
        return self.operation.f == FINAL_READ


class Write(NamedTuple):
    """A value that an operation may have given a row. It is `undone` if that was rolled back."""

    value: Value
    by: Operation
    undone: bool
    is_sure: bool
    """Whether the row is known to be among those that its statement wrote."""


@dataclass(frozen=True)
class Group:
    """The transactions on some rows, in the order of their invocations."""

    initial: Mapping[str, Value]
    transactions: Sequence[Transaction]
    writes: Mapping[str, Sequence[Write]]
    """All writes by row, also those of transactions that failed."""


def group_of(operations: Sequence[Operation]) -> Group:
    """Convert the operations on one set of rows into a `Group` of transactions and their statements.

    If an `init` operation precedes all others, it gives the initial rows.
    """
    operations = [each for each in operations if each.f != "await-init"]
    initial: dict[str, Value] = {}
    if operations and _is_initial(operations[0], operations[1:2]):
        initial = {str(key): value for key, value in operations.pop(0).value.items()}
    actions = [_actions(each) for each in operations]
    rows = list(dict.fromkeys([*initial, *(row for own in actions for each in own for row in _named(each))]))
    transactions = []
    writes = defaultdict(list)
    for operation, own in zip(operations, actions, strict=True):
        committed = operation.status == "ok"
        statements = []
        for action in own:
            undone = action[0] == "undone"
            statement = _statement(action[1] if undone else action, rows, known=committed and not undone)
            is_sure = committed and (statement.kind != CHANGE or statement.matched == len(statement.rows))
            write = Write(statement.value, operation, undone or operation.status == "fail", is_sure)
            if statement.may_write:
                for row in statement.rows:
                    writes[row].append(write)
            if not undone and (committed or statement.may_write):
                statements.append(statement)
        if statements and operation.status != "fail":
            may_write = any(each.may_write for each in statements)
            transactions.append(Transaction(operation, statements, committed, may_write))
    return Group(initial, transactions, dict(writes))


def _is_initial(first: Operation, following: Sequence[Operation]) -> bool:
    is_done = first.f == "init" and first.status == "ok"
    return is_done and all(first.complete is not None and first.complete < each.invoke for each in following)


def _actions(operation: Operation) -> Sequence[Any]:
    if operation.f == "init":
        return [["w", key, value] for key, value in operation.value.items()]
    actions: Sequence[Any] = operation.result if operation.status == "ok" else operation.value
    return actions


def _named(action: Sequence[Any]) -> Iterator[str]:
    """Yield the names of the rows that an action mentions, in its arguments or in its result."""
    match action:
        case ["undone", inner]:
            yield from _named(inner)
        case ["r" | "w" | "insert" | "delete", key, *_]:
            yield str(key)
        case [kind, predicate, *rest]:
            if isinstance(predicate, list | tuple) and predicate[0] == "keys":
                yield from map(str, predicate[1])
            if kind in (SELECT, LOCK):
                yield from (row for row, _ in _versions(rest[0]))


def _versions(found: Any) -> tuple[Version, ...]:
    return tuple(
        (str(key), value) for key, value in (found.items() if isinstance(found, dict) else found or ())
    )


def _statement(action: Sequence[Any], rows: Sequence[str], *, known: bool) -> Statement:
    kind = action[0]
    subject = action[1]
    last = action[-1]
    if kind == READ:
        return Statement(READ, (str(subject),), _exists, found=((str(subject), last),))
    if kind in (WRITE, INSERT):
        return Statement(kind, (str(subject),), _exists, last)
    if kind == "delete":
        return Statement(CHANGE, (str(subject),), _exists)
    scope, matches = _predicate(subject, rows)
    if kind in (SELECT, LOCK):
        return Statement(kind, scope, matches, found=_versions(last))
    count = last if known else None
    if kind == COUNT:
        return Statement(COUNT, scope, matches, matched=count)
    return Statement(CHANGE, scope, matches, action[2] if kind == "update" else None, matched=count)


def _exists(value: Value) -> bool:
    return value is not None


def _predicate(predicate: Any, rows: Sequence[str]) -> tuple[Sequence[str], Callable[[Value], bool]]:
    match predicate:
        case ["keys", keys]:
            return tuple(dict.fromkeys(map(str, keys))), _exists
        case ["=", wanted]:
            return rows, lambda value: bool(value == wanted)
        case ["mod", modulus, remainder]:
            return rows, lambda value: isinstance(value, int) and value % modulus == remainder
        case ["between", low, high]:
            return rows, lambda value: isinstance(value, int) and low <= value <= high
    return rows, _exists

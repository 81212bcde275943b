"""Re-check `execution` and `no-execution`: transactions with predicates, run on the history's own actions.

Nothing is translated. Each transaction commits in turn, and each of its actions must get its recorded result
from versions that the level lets it see:

    serializable        the latest
    snapshot-isolation  those of one snapshot; the rows that it writes are unchanged since
    repeatable-read     the latest of the rows that it returns or changes; any committed one of the others
    read-committed      any committed one, or its own
    read-uncommitted    also any that another operation may have written

An `execution` gives the order. For a `no-execution` every order of the named transactions is tried, and they
may see the writes of all others at any time. Each key has an order of its own; under a level with sessions,
those orders and the clients' own must together have no cycle.
"""

from __future__ import annotations

from collections import defaultdict
from graphlib import CycleError, TopologicalSorter
from itertools import product
from typing import TYPE_CHECKING, Any, TypeAlias

from ..answer import RejectedError, Verification, plural
from ..fields import entries, positions, word
from ..models.steps import identity, show

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ...budget import Budget

MODEL = "closed-predicate"
_BASES = ("read-uncommitted", "read-committed", "snapshot-isolation", "serializable")
LEVELS = {
    **{base: (base, "") for base in (*_BASES, "repeatable-read")},
    **{f"strong-session-{base}": (base, "session") for base in _BASES},
    **{f"strong-{base}": (base, "real time") for base in _BASES[:-1]},
    "strict-serializable": ("serializable", "real time"),
}
"""What each level lets a transaction see, and which order it keeps."""

_Writes: TypeAlias = tuple[tuple[str, Any], ...]
_Order: TypeAlias = "tuple[tuple[Operation, int, _Writes], ...]"
"""The transactions of one key as they commit, each with its snapshot and its writes."""
_OF_ONE_ROW = ("r", "w", "insert", "delete")


def verify_execution(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that an order holds every committed transaction, and gives each action its result.

    Raises:
        RejectedError: it doesn't.
    """
    groups = _groups(certificate, history, budget)
    unplaced = {position: group for group in groups for position in group.transactions}
    order = entries(certificate, "commits")
    orders: dict[_Group, list[tuple[Operation, int, _Writes]]] = defaultdict(list)
    for step in order:
        match step:
            case [int(position), int(snapshot), list(writes)] if position in unplaced:
                group = unplaced.pop(position)
            case _:
                raise RejectedError(
                    f"In the certificate's order, the entry {show(step)} names no transaction, or one that "
                    "is in the order already."
                )
        operation = group.transactions[position]
        ways = group.executions(operation, snapshot) if snapshot in group.snapshots(operation) else ()
        written = next(
            (way for way in ways if sorted(map(repr, map(list, way))) == sorted(map(repr, writes))), None
        )
        if written is None:
            raise RejectedError(
                f"Transaction {position} doesn't get its results at its place in the order that the"
                " certificate gives."
            )
        group.commit(operation, written)
        orders[group].append((operation, snapshot, written))
    if _has_sessions(certificate) and not _keep_sessions([tuple(each) for each in orders.values()], budget):
        raise RejectedError(
            "The certificate orders the transactions of each key, but together these orders contradict a "
            "client's own order."
        )
    for position, group in unplaced.items():
        if group.transactions[position].status == "ok":
            raise RejectedError(
                f"Transaction {position} committed, but is not in the order that the certificate gives."
            )
    reason = f"{plural(len(order), 'transaction')} get their results under {certificate['consistency']}."
    return Verification(holds=True, reason=reason, checked=len(order))


def verify_no_execution(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that some transactions get their results in no order.

    Raises:
        RejectedError: they do in one.
    """
    named = set(positions(certificate, "transactions"))
    groups = [each for each in _groups(certificate, history, budget) if named & each.transactions.keys()]
    if not named or named - {position for each in groups for position in each.transactions}:
        raise RejectedError("The certificate must name transactions that may have committed.")
    if len(groups) > 1 and not _has_sessions(certificate):
        raise RejectedError("The certificate must name transactions on one key.")
    for group in groups:
        group.restrict(named & group.transactions.keys())
    if len(groups) == 1:
        is_possible = groups[0].has_order(frozenset(named), set())
    else:
        every = product(*(list(each.orders(frozenset(each.transactions))) for each in groups))
        is_possible = any(_keep_sessions(orders, budget) for orders in every)
    if is_possible:
        raise RejectedError(
            "These transactions have an order in which each gets its results, so the certificate"
            " proves no violation."
        )
    reason = f"No order of {plural(len(named), 'transaction')} has {certificate['consistency']}."
    return Verification(holds=True, reason=reason, checked=len(named))


def _has_sessions(certificate: Mapping[str, Any]) -> bool:
    return LEVELS[certificate["consistency"]][1] == "session"


def _keep_sessions(orders: Sequence[_Order], budget: Budget) -> bool:
    """Return whether the commit `orders` of all keys can be merged without breaking a client's own order."""
    after: dict[Hashable, list[Hashable]] = defaultdict(list)
    for key, order in enumerate(orders):
        commits = 0
        for place, (operation, snapshot, writes) in enumerate(order):
            budget.spend()
            begin = ("begin", operation.invoke)
            end = ("end", operation.invoke)
            after[end] += [begin, *(("end", each.invoke) for each, _, _ in order[max(0, place - 1) : place])]
            # A state of the key begins after the commit that makes it, and ends before the next.
            after[begin].append(("state begins", key, snapshot))
            after["state ends", key, snapshot].append(begin)
            if writes:
                after[end].append(("state ends", key, commits))
                commits += 1
                after["state begins", key, commits].append(end)
    last: dict[int, int] = {}
    for operation in sorted((each for order in orders for each, _, _ in order), key=lambda each: each.invoke):
        if operation.process in last:
            after["begin", operation.invoke].append(("end", last[operation.process]))
        if operation.status == "ok":
            last[operation.process] = operation.invoke
    try:
        TopologicalSorter(after).prepare()
    except CycleError:
        return False
    return True


def _groups(certificate: Mapping[str, Any], history: History, budget: Budget) -> list[_Group]:
    word(certificate, "model", (MODEL,))
    level = word(certificate, "consistency", LEVELS)
    keyed = certificate.get("keyed")
    if not isinstance(keyed, bool):
        raise RejectedError("The certificate's `keyed` must be true or false.")
    keys: dict[Hashable, list[Operation]] = defaultdict(list)
    for operation in history:
        budget.spend()
        if operation.f in ("init", "txn", "final-read"):
            keys[identity(operation.key) if keyed else None].append(operation)
        elif operation.f != "await-init" and operation.status != "fail":
            raise RejectedError(f"The model {MODEL} has no operation {show(operation.f)}.")
    return [_Group(operations, level, budget) for operations in keys.values()]


def _actions(operation: Operation) -> list[Any]:
    """Return the actions of an operation. Only those of a committed one have results."""
    micro_operations = (
        operation.result if operation.status == "ok" and operation.f != "init" else operation.value
    )
    if operation.f == "init" and isinstance(micro_operations, dict):
        micro_operations = [["w", key, value] for key, value in micro_operations.items()]
    if not isinstance(micro_operations, list) or not all(map(_is_action, micro_operations)):
        raise RejectedError(
            f"Operation {operation.invoke} has {show(micro_operations)}, which doesn't fit the model."
        )
    return micro_operations


def _is_action(action: Any) -> bool:
    match action:
        case ["undone", [kind, *_] as inner]:
            return kind != "undone" and _is_action(inner)
        case ["r" | "w" | "insert", _, int() | str() | None] | ["delete", _] | ["delete", _, None]:
            return True
        case ["rp" | "lock", _, None | dict() | list() as found]:
            return not isinstance(found, list) or all(type(each) is list and len(each) == 2 for each in found)
        case ["count" | "delete-where", _, int() | None] | ["update", _, int() | str(), int() | None]:
            return True
    return False


def _matches(predicate: Any, value: Any) -> bool:
    match predicate:
        case True | "true" | ["keys", _]:
            return value is not None
        case ["=", wanted]:
            return value is not None and value == wanted
        case ["mod", int(modulus), remainder] if modulus > 0:
            return isinstance(value, int) and value % modulus == remainder
        case ["between", int(low), int(high)]:
            return isinstance(value, int) and low <= value <= high
    raise RejectedError(f"The model {MODEL} has no predicate {show(predicate)}.")


def _found(action: Sequence[Any]) -> list[tuple[str, Any]]:
    pairs = action[2].items() if isinstance(action[2], dict) else action[2] or ()
    return [(str(key), value) for key, value in pairs]


def _written(action: Sequence[Any]) -> Any:
    return action[2] if action[0] in ("w", "insert", "update") else None


def _is_write(action: Sequence[Any]) -> bool:
    return action[0] in ("w", "insert", "delete", "update", "delete-where")


class _Group:
    """The operations on one key, and the rows as the transactions that were placed so far left them."""

    def __init__(self, operations: list[Operation], level: str, budget: Budget) -> None:
        (self._sees, self._keeps) = LEVELS[level]
        self._budget = budget
        self._actions = {each.invoke: _actions(each) for each in operations}
        self._versions: dict[str, list[tuple[int, Any]]] = {}
        for action in (
            each[1] if each[0] == "undone" else each for actions in self._actions.values() for each in actions
        ):
            rows = self._scope(action) if action[0] in _OF_ONE_ROW or _lists_keys(action[1]) else []
            rows += [row for row, _ in _found(action)] if action[0] in ("rp", "lock") else []
            self._versions.update((row, [(0, None)]) for row in rows)
        first = operations[0]
        if (
            first.f == "init"
            and all(_precedes(first, each) for each in operations[1:2])
            and first.status == "ok"
        ):
            self._versions.update((str(key), [(0, value)]) for _, key, value in self._actions[first.invoke])
            operations = operations[1:]
        self._operations = operations
        self.transactions = {
            each.invoke: each
            for each in operations
            if each.status != "fail" and any(action[0] != "undone" for action in self._actions[each.invoke])
        }
        self._placed: dict[int, int] = {}
        """By the position of each ordered transaction, how many commits up to and including it had writes."""
        self._commits = 0
        self._foreign: dict[str, list[tuple[Any, int, bool]]] = {}
        self.restrict(set(self.transactions))

    def restrict(self, members: set[int]) -> None:
        """Limit the check to the transactions at the positions `members`.

        The writes of all other transactions may then be seen at any time. At read uncommitted, so may any
        other write.
        """
        self._foreign = defaultdict(list)
        for operation in self._operations:
            for action in self._actions[operation.invoke]:
                undone = action[0] == "undone"
                write = action[1] if undone else action
                counted = operation.status == "ok" and not undone and write[0] in ("update", "delete-where")
                aborted = undone or operation.status == "fail"
                dirty = not aborted and operation.invoke in members
                if not _is_write(write) or (counted and write[-1] == 0):
                    continue
                if self._sees == "read-uncommitted" or not (aborted or dirty):
                    for row in self._scope(write):
                        self._budget.spend()
                        self._foreign[row].append((_written(write), operation.invoke, dirty))
        self.transactions = {position: self.transactions[position] for position in sorted(members)}

    def snapshots(self, operation: Operation) -> range:
        """Return the snapshots that a transaction may take now: none if it must wait for another."""
        oldest = 0
        is_final = operation.f == "final-read"
        if self._keeps or is_final:
            for other in self.transactions.values():
                self._budget.spend()
                if other.invoke > operation.invoke:
                    break
                is_bound = is_final or self._keeps == "real time" or other.process == operation.process
                if is_bound and _precedes(other, operation):
                    if other.invoke not in self._placed:
                        return range(0)
                    oldest = max(oldest, self._placed[other.invoke])
        has_choice = self._sees == "snapshot-isolation" and not is_final
        return range(oldest if has_choice else self._commits, self._commits + 1)

    def commit(self, operation: Operation, writes: _Writes) -> None:
        self._commits += bool(writes)
        self._placed[operation.invoke] = self._commits
        for row, value in dict(writes).items():
            if (row, None) in writes:  # a deletion is committed even if the key is inserted again
                self._versions[row].append((self._commits, None))
            self._versions[row].append((self._commits, value))

    def has_order(self, left: frozenset[int], dead_ends: set[Hashable]) -> bool:
        """Return whether the transactions in `left` can be ordered after those that are already placed.

        All that committed must be included. Those of unknown outcome may be left out.
        """
        if all(self.transactions[each].status != "ok" for each in left):
            return True
        if self._sees == "serializable":  # only then do the latest values say all
            state = (left, tuple(versions[-1][1] for versions in self._versions.values()))
            if state in dead_ends:
                return False
            dead_ends.add(state)
        for operation in map(self.transactions.__getitem__, left):
            for writes in {way for at in self.snapshots(operation) for way in self.executions(operation, at)}:
                self.commit(operation, writes)
                if self.has_order(left - {operation.invoke}, dead_ends):
                    return True
                self._undo(operation, writes)
        return False

    def orders(self, left: frozenset[int]) -> Iterator[_Order]:
        """Yield every legal order of the transactions in `left`, after those that are already placed.

        Each order has all that committed. Those of unknown outcome may be left out.
        """
        if all(self.transactions[each].status != "ok" for each in left):
            yield ()
            return
        for operation in map(self.transactions.__getitem__, left):
            for snapshot in self.snapshots(operation):
                for writes in self.executions(operation, snapshot):
                    self.commit(operation, writes)
                    for rest in self.orders(left - {operation.invoke}):
                        yield ((operation, snapshot, writes), *rest)
                    self._undo(operation, writes)

    def _undo(self, operation: Operation, writes: _Writes) -> None:
        self._commits -= bool(writes)
        del self._placed[operation.invoke]
        for row in dict(writes):
            self._versions[row] = [each for each in self._versions[row] if each[0] <= self._commits]

    def executions(self, operation: Operation, snapshot: int) -> set[_Writes]:
        """Return the sequences of writes that a transaction can have made, given its results and `snapshot`.

        The set is empty if it can't have got its recorded results.
        """
        ways: set[_Writes] = {()}
        for action in self._actions[operation.invoke]:
            if _is_write(action) or (operation.status == "ok" and action[0] != "undone"):
                ways = {
                    (*before, *((row, _written(action)) for row in rows))
                    for before in ways
                    for rows in self._rows_written(operation, action, snapshot, before)
                }
        if self._sees == "snapshot-isolation":
            return {way for way in ways if all(self._versions[row][-1][0] <= snapshot for row, _ in way)}
        return ways

    def _rows_written(
        self, operation: Operation, action: Sequence[Any], snapshot: int, own: _Writes
    ) -> Iterator[Sequence[str]]:
        """Yield the rows that an action writes, for each way in which it gets its result."""
        self._budget.spend()
        kind = action[0]
        scope = self._scope(action)
        predicate = True if kind in _OF_ONE_ROW else action[1]

        def values(row: str, *, as_item: bool) -> list[Any]:
            return self._visible(operation, row, snapshot, own, as_item=as_item)

        def may(row: str, *, match: bool, as_item: bool = False) -> bool:
            return any(_matches(predicate, value) == match for value in values(row, as_item=as_item))

        if kind in ("r", "w", "insert"):
            if kind == "w" or (action[2] if kind == "r" else None) in values(scope[0], as_item=True):
                yield () if kind == "r" else scope
        elif kind in ("rp", "lock"):
            found = _found(action)
            returned = [row for row, _ in found]
            fits = (
                row in scope and _matches(predicate, v) and v in values(row, as_item=True) for row, v in found
            )
            skipped = (may(row, match=False) for row in scope if row not in returned)
            if len(set(returned)) == len(returned) and all(fits) and all(skipped):
                yield ()
        else:
            count = action[-1] if operation.status == "ok" and kind != "delete" else None
            choices = [
                [hit for hit in (False, True) if may(row, match=hit, as_item=hit and kind != "count")]
                for row in scope
            ]
            if kind == "count":
                yield from [()] * (count in range(sum(map(min, choices)), sum(map(max, choices)) + 1))
                return
            for hits in product(*choices):
                self._budget.spend()
                if count in (None, sum(hits)):
                    yield [row for row, hit in zip(scope, hits, strict=True) if hit]

    def _visible(
        self, operation: Operation, row: str, snapshot: int, own: _Writes, *, as_item: bool
    ) -> list[Any]:
        is_weak = self._sees.startswith("read-")
        is_final = operation.f == "final-read"
        mine = [value for written, value in own if written == row]
        if mine and not is_weak:
            return mine[-1:]
        if not is_final and (is_weak or (self._sees == "repeatable-read" and not as_item)):
            committed = [value for _, value in self._versions[row]]
        else:
            committed = [next(value for number, value in reversed(self._versions[row]) if number <= snapshot)]
        foreign = self._foreign.get(row, ())
        return [
            *mine,
            *committed,
            *(value for value, by, dirty in foreign if not (dirty and (is_final or by == operation.invoke))),
        ]

    def _scope(self, action: Sequence[Any]) -> list[str]:
        """Return the rows that an action can concern."""
        if action[0] in _OF_ONE_ROW:
            return [str(action[1])]
        return list(dict.fromkeys(map(str, action[1][1])) if _lists_keys(action[1]) else self._versions)


def _lists_keys(predicate: Any) -> bool:
    match predicate:
        case ["keys", list()]:
            return True
    return False


def _precedes(first: Operation, second: Operation) -> bool:
    return first.status == "ok" and first.complete is not None and first.complete < second.invoke

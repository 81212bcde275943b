"""The transactions of a history as integer columns, for lists and registers alike.

A transaction is a list of actions, each of which reads or writes one object. Actions are stored in the
order of their transactions. Their values are slices of one flat column of elements: any length for a read of
a list, and length one otherwise.

An integer element is stored as itself. All others, null included, get numbers from `FIRST_NAMED` on. In a
keyed history each key is a separate group of objects: the list `x` of one key is not the list `x` of another.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column, zeros
from splitbrain.histories.history import OK, Actions
from splitbrain.kernels.runtime import kernel, part

from ..models.base import ModelMismatch
from ..values import freeze, show

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

READ, WRITE = 0, 1
"""The values of `kind`."""
UNKNOWN = -1
"""As a `length`: the result of the read is unknown, because its transaction did not complete."""
FIRST_NAMED = 1 << 62
"""The number of null, and the first number of the elements that are not integers."""
FOREVER = 1 << 62
"""In `returned`: the transaction may take effect at any time after its invocation, or never."""
ACTION_PARTS = 3
"""The parts of an action: function, key and value."""


class ActionColumns(NamedTuple):
    """The columns of `Transactions` that kernels work on."""

    status: Column
    first: Column
    owner: Column
    kind: Column
    key: Column
    start: Column
    length: Column
    elements: Column


@dataclass(frozen=True, slots=True)
class Transactions:
    """A history's transactions, numbered as its operations are."""

    history: History
    process: Column
    invoke: Column
    returned: Column
    """Position of the completion, `FOREVER` unless it is ok."""
    status: Column
    first: Column
    """By transaction: its first action. The last entry is the number of actions."""

    owner: Column
    """The transaction of each action."""
    kind: Column
    """What each action does: `READ` or `WRITE` (an append, too)."""
    key: Column
    """By action: its object, as an index into `keys`."""
    start: Column
    """Where in `elements` the value of each action begins."""
    length: Column
    """By action: how many elements its value has, or `UNKNOWN`."""

    elements: Column
    keys: Sequence[tuple[Any, Any]]
    """The group (None: the history has no keys) and the name of each object."""
    names: Sequence[Any]
    """The elements that are not integers, by their number minus `FIRST_NAMED`."""

    def __len__(self) -> int:
        return len(self.process)

    @property
    def columns(self) -> ActionColumns:
        return ActionColumns._make(getattr(self, name) for name in ActionColumns._fields)

    def name(self, transaction: int) -> str:
        """Return a transaction in words. All evidence names it by the position of its invocation."""
        return f"transaction {self.invoke[transaction]}"

    def value(self, action: int) -> list[Any]:
        """Return the elements that an action read or wrote, as they stood in the history."""
        numbers = self.elements[self.start[action] : self.start[action] + max(0, self.length[action])]
        return [self.names[number - FIRST_NAMED] if number >= FIRST_NAMED else number for number in numbers]


class Writes(NamedTuple):
    """One hash table of writes for each object. A slot holds a write's number plus 1, or 0 if it is free.

    A table's size is a power of two, and at least twice the number of writes. Workloads use an object for a
    short time, so a separate table stays in the processor's cache while it is needed.
    """

    begin: Column
    slots: Column


def tables_of_writes(history: Transactions) -> Writes:
    """Return empty tables."""
    begin = zeros(len(history.keys) + 1)
    return Writes(begin, zeros(_allot_slots(history.kind, history.key, begin)))


@part
def slot_of(history: ActionColumns, writes: Writes, key: int, element: int) -> int:
    """Return the slot of the write of an element to an object, or the free slot where it belongs."""
    slots = writes.slots
    base = writes.begin[key]
    mask = writes.begin[key + 1] - writes.begin[key] - 1
    slot = element * 0x9E3779B1
    slot = (slot ^ (slot >> 15)) & mask
    # A table is at most half full, so linear probing comes to a free slot.
    while slots[base + slot] != 0 and history.elements[history.start[slots[base + slot] - 1]] != element:
        slot = (slot + 1) & mask
    return base + slot


@kernel
def _allot_slots(kind: Column, key: Column, slots: Column) -> int:
    for action in range(len(kind)):
        slots[key[action]] += kind[action]
    total = 0
    for each in range(len(slots)):
        size = 1
        while size < 2 * slots[each]:
            size *= 2
        slots[each] = total
        total += size
    return total


class _Builder:
    """Collects the action columns of a history that the scanner has not put into columns."""

    def __init__(self, *, lists: bool) -> None:
        self.lists = lists
        self.owner: list[int] = []
        self.kind: list[int] = []
        self.key: list[int] = []
        self.start: list[int] = []
        self.length: list[int] = []
        self.elements: list[int] = []
        self.keys: dict[tuple[Any, Any], int] = {}
        self.numbers: dict[Hashable, int] = {None: FIRST_NAMED}
        self.names: list[Any] = [None]

    def number(self, value: Any) -> int:
        """Return the number of an element."""
        if type(value) is int and -FIRST_NAMED < value < FIRST_NAMED:
            return value
        found = self.numbers.setdefault(freeze(value), FIRST_NAMED + len(self.names))
        if found == FIRST_NAMED + len(self.names):
            self.names.append(value)
        return found

    def add(self, transaction: int, group: Any, actions: Any, *, known: bool) -> None:
        """Append the actions of one transaction. `known`: its reads have results."""
        for f, name, value in actions:
            self.owner.append(transaction)
            self.key.append(self.keys.setdefault((group, name), len(self.keys)))
            self.kind.append(READ if f == "r" else WRITE)
            self.start.append(len(self.elements))
            if f == "r" and not known:
                self.length.append(UNKNOWN)
            else:
                found = (value or ()) if self.lists and f == "r" else (value,)
                self.length.append(len(found))
                self.elements.extend(map(self.number, found))


def read_transactions(history: History, *, lists: bool) -> Transactions:
    """Convert a history of transactions on lists or on registers to columns.

    Raises:
        ModelMismatch: an operation is not such a transaction.
    """
    if history.actions is not None and history.actions.lists == lists:
        return _with_operations(history, history.actions, [None])
    builder = _Builder(lists=lists)
    first = [0]
    writes = "append" if lists else "w"
    groups = history.keys
    rows = zip(history.f, history.key, history.status, history.values, history.results, strict=True)
    for index, (f, key, status, value, result) in enumerate(rows):
        known = status == OK
        actions = result if known else value
        complaint = _complaint(history.functions[f], value, actions, writes)
        if complaint:
            raise ModelMismatch(f"The operation at {history[index].place} {complaint}")
        builder.add(index, groups[key], actions, known=known)
        first.append(len(builder.owner))
    columns = (
        first,
        builder.owner,
        builder.kind,
        builder.key,
        builder.start,
        builder.length,
        builder.elements,
    )
    found = Actions._make((lists, *map(column, columns), list(builder.keys), ()))
    return _with_operations(history, found, builder.names)


def _with_operations(history: History, actions: Actions, names: Sequence[Any]) -> Transactions:
    """Add the operations' own columns to those of their actions."""
    returned = zeros(len(history))
    _find_returns(history.status, history.complete, returned)
    return Transactions(
        history=history,
        process=history.process,
        invoke=history.invoke,
        returned=returned,
        status=history.status,
        first=actions.first,
        owner=actions.owner,
        kind=actions.kind,
        key=actions.key,
        start=actions.start,
        length=actions.length,
        elements=actions.elements,
        keys=actions.keys,
        names=names,
    )


@kernel
def _find_returns(status: Column, complete: Column, returned: Column) -> None:
    for transaction in range(len(status)):
        returned[transaction] = complete[transaction] if status[transaction] == OK else FOREVER


def _complaint(f: str, asked: Any, returned: Any, writes: str) -> str | None:
    """Explain why an operation is not a transaction, or return None if it is one."""
    right = f'expected a txn of actions such as ["r", "x", null] and ["{writes}", "x", 1].'
    if f != "txn":
        return f"is {show(f)}; {right}"
    if not isinstance(asked, (list, tuple)) or not isinstance(returned, (list, tuple)):
        return f"has {show(returned)}; {right}"
    for number, action in enumerate(returned):
        if (
            not isinstance(action, (list, tuple))
            or len(action) != ACTION_PARTS
            or action[0] not in ("r", writes)
            or type(action[1]) not in (str, int)
            or (
                writes == "append"
                and action[0] == "r"
                and not isinstance(action[2], (list, tuple, type(None)))
            )
        ):
            return f"has an invalid action {number}, {show(action)}; {right}"
    if asked is not returned and [_asked(each) for each in asked] != [_asked(each) for each in returned]:
        return f"was invoked with {show(asked)} and completed with {show(returned)}."
    return None


def _asked(action: Any) -> Any:
    """Return an action without the result of a read, to compare an invocation with its completion."""
    return (
        [*action[:2], None if action[0] == "r" else freeze(action[2])]
        if len(action) == ACTION_PARTS
        else action
    )

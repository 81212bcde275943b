"""Registers: one cell, one cell with compare-and-set, and several cells changed together.

An initial value is null unless the caller says otherwise. A cas that compared unequal is a completed
operation that is not applied: it observed that the cell held something else.

A model's `step` returns the state after a call, or `ILLEGAL`. For one cell, each call is first described as
an `Access`, which `apply` carries out and the fast algorithms read:

    read -> 1             Access(reads=1)             legal only if the cell holds 1
    write 2               Access(writes=2)
    cas [1, 2]            Access(reads=1, writes=2)
    the same, unapplied   Access(differs=1)           legal only if the cell holds anything else

A call that never returned is not `known`, and has no result. The result `ANYTHING` matches every value.
A complaint is a text that says why a call is malformed, and an observer is a call that changes nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, freeze, same, show
from .base import (
    ILLEGAL,
    NOTHING,
    Access,
    Call,
    Model,
    cannot_begin,
    changed_complaint,
    unapplied_complaint,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence

_PAIR = 2
_READS = ("read", "r")
_WRITES = ("write", "w")


class Register(Model):
    """A register, which holds one value: `read` returns what was written last."""

    name: ClassVar[str] = "register"
    summary: ClassVar[str] = "one cell (per key): read, write v"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("read", "write")
    observers: frozenset[str] = frozenset({"read"})

    def complaint(self, call: Call) -> str | None:
        """Refuse a write that wasn't applied, or completed with another value than it was invoked with."""
        return super().complaint(call) or unapplied_complaint(call) or changed_complaint(call, ("write",))

    def access(self, call: Call) -> Access | None:
        if call.f == "read":
            if not call.known or call.result is ANYTHING:
                return Access()
            return Access(reads=call.result)
        return Access(writes=call.value)

    def step(self, state: Any, call: Call) -> Any:
        access = self.access(call)
        assert access is not None
        return apply(access, state)


class CasRegister(Register):
    """A register that also has compare-and-set: `cas [old, new]`."""

    name: ClassVar[str] = "cas-register"
    summary: ClassVar[str] = "one cell (per key): read, write v, cas [old, new]"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("read", "write", "cas")
    preference: ClassVar[int] = 1

    def complaint(self, call: Call) -> str | None:
        return super().complaint(call) or cas_complaint(call)

    def is_observer(self, call: Call) -> bool:
        return call.f == "read" or (call.f == "cas" and cas_changes_nothing(call))

    def access(self, call: Call) -> Access | None:
        return cas_access(call) if call.f == "cas" else super().access(call)


def cas_complaint(call: Call) -> str | None:
    """Return an error text if a cas is malformed, or else None.

    It is malformed if its value is not a pair [old, new], or if it completed with another pair.
    """
    is_pair = isinstance(call.value, (list, tuple)) and len(call.value) == _PAIR
    if call.f == "cas" and not is_pair:
        return f"needs [old, new], not {show(call.value)}"
    return changed_complaint(call, ("cas",))


def cas_changes_nothing(call: Call) -> bool:
    """Return whether a cas only observes: it compared unequal, or its old and new values are the same."""
    return not call.applied or same(call.value[0], call.value[1])


def cas_access(call: Call) -> Access:
    """Return the value that a compare-and-set has found in the register, and the one that it wrote.

    If it was not applied, it wrote nothing, and the register held some other value than the expected one.
    """
    old, new = call.value
    return Access(reads=old, writes=new) if call.applied else Access(differs=old)


def apply(access: Access, state: Any) -> Any:
    """Return a register's value after `access`, or `ILLEGAL` if its value `state` rules the access out."""
    if access.reads is not NOTHING and not same(access.reads, state):
        return ILLEGAL
    if access.differs is not NOTHING and same(access.differs, state):
        return ILLEGAL
    return state if access.writes is NOTHING else access.writes


class MultiRegister(Model):
    """Several cells; a transaction reads and writes some of them at one instant.

    `txn [["read", k, null], ["write", k, v]]` returns the same list with its reads filled in. The
    initial state maps cells to values; a cell that it leaves out holds null. A transaction sees its own
    earlier writes. Since it touches several cells, the history can't be split by cell.
    """

    name: ClassVar[str] = "multi-register"
    summary: ClassVar[str] = 'several cells at once: txn [["read", k, null], ["write", k, v]]'
    functions: ClassVar[tuple[str, ...]] = ("txn",)

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Return True: when a model is guessed, this one suits any history of transactions.

        The more specific models for transactions have been asked before it.
        """
        del calls
        return True

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        return problem or actions_complaint(call, _READS, _WRITES)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is not None and not isinstance(initial, dict):
            raise cannot_begin(self.name, initial, 'give a value for each cell, such as {"x": 0}')
        return self, initial or {}

    def is_observer(self, call: Call) -> bool:
        return not any(action[0] in _WRITES for action in call.value)

    def places(self, call: Call) -> Collection[Any]:
        return [action[1] for action in call.value]

    def seen_by(self, call: Call, key: Any) -> Call:
        return actions_on(call, key)

    def state_after(self, call: Call) -> Any:
        cells = {cell: value for _, cell, value in call.result}
        return NOTHING if any(value is ANYTHING for value in cells.values()) else cells

    def merging(self, calls: Iterable[Call]) -> _UnreadValues:
        results = (action for call in calls if call.known for action in call.result)
        return _UnreadValues({(cell, freeze(value)) for f, cell, value in results if f in _READS})

    def loosen(self, call: Call) -> Call:
        """Return the transaction with each read of null changed into a read that matches any value."""
        if not call.known or self.complaint(call):
            return call
        actions = [
            [f, cell, ANYTHING if value is None and f in _READS else value] for f, cell, value in call.result
        ]
        return call._replace(result=actions)

    def step(self, state: Mapping[Any, Any], call: Call) -> Any:
        cells = dict(state)
        for f, cell, value in call.result if call.known else call.value:
            if f in _WRITES:
                cells[cell] = value
            elif call.known and value is not ANYTHING and not same(cells.get(cell), value):
                return ILLEGAL
        return cells


class _Unread(str):
    """The type of the placeholder for all values of a cell that no transaction reads.

    It is a type of its own so that the placeholder differs from the ordinary string "unread".
    """

    __slots__ = ()


_UNREAD = _Unread("unread")


class _UnreadValues:
    """Treats all values of a cell that no transaction reads as one, so that a search has fewer states."""

    def __init__(self, read: set[tuple[Any, Hashable]]) -> None:
        self._read = read

    def state(self, state: Mapping[Any, Any]) -> Any:
        return {
            cell: value if (cell, freeze(value)) in self._read else _UNREAD for cell, value in state.items()
        }

    def call(self, call: Call) -> Hashable:
        """Return the cells and values that a transaction writes, with all unread values treated as one."""
        return freeze(self.state({cell: value for f, cell, value in call.value if f in _WRITES}))


def actions_on(call: Call, key: Any) -> Call:
    """Return a transaction without its actions on other keys."""

    def chosen(actions: Any) -> Any:
        return [action for action in actions if same(action[1], key)]

    return call._replace(value=chosen(call.value), result=chosen(call.result) if call.known else None)


def _is_action(action: Any, verbs: tuple[str, ...]) -> bool:
    is_triple = isinstance(action, (list, tuple)) and len(action) == 3
    return is_triple and action[0] in verbs and type(action[1]) in (str, int)


def _has_same_actions(call: Call, reads: tuple[str, ...]) -> bool:
    """Return whether a transaction completed as it was invoked, apart from the values that it read."""
    return len(call.value) == len(call.result) and all(
        asked[:2] == returned[:2] and (asked[0] in reads or same(asked[2], returned[2]))
        for asked, returned in zip(call.value, call.result, strict=True)
    )


def actions_complaint(call: Call, reads: tuple[str, ...], writes: tuple[str, ...]) -> str | None:
    """Return an error text if a transaction is malformed, or else None.

    It must be a list of actions [verb, cell, value], with verbs from `reads` and `writes`. It must also
    complete with the actions that it was invoked with, apart from the values that it read.
    """
    form = f'needs a list of ["{reads[0]}", cell, value] and ["{writes[0]}", cell, value]'
    for actions in (call.value, call.result) if call.known else (call.value,):
        if not isinstance(actions, (list, tuple)):
            return f"{form}, not {show(actions)}"
        for place, action in enumerate(actions):
            if not _is_action(action, reads + writes):
                return f"{form}, but its action {place} is {show(action)}"
    if call.known and not _has_same_actions(call, reads):
        return f"was invoked with {show(call.value)} and completed with {show(call.result)}"
    return None

"""Set models: one whose operations report what they changed, and a grow-only set that is read whole.

An element is a JSON value of any type.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, freeze, show
from .base import (
    ILLEGAL,
    Call,
    Model,
    changed_complaint,
    items_of,
    list_complaint,
    reads_return,
    unapplied_complaint,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

_PAIR = 2


class Set(Model):
    """`add v`, `remove v` and `contains v` return [v, whether it changed anything, or was there].

    Elements have nothing to do with each other, so each is checked by itself.
    """

    name: ClassVar[str] = "set"
    preference: ClassVar[int] = 1
    summary: ClassVar[str] = "a set: add, remove, contains v -> [v, whether it changed or was there]"
    functions: ClassVar[tuple[str, ...]] = ("add", "remove", "contains")
    initial: Any = ()
    observers: frozenset[str] = frozenset({"contains"})
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.sets:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.sets:Sets"

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        if problem or not call.known:
            return problem
        result = call.result
        pair = isinstance(result, (list, tuple)) and len(result) == _PAIR and isinstance(result[1], bool)
        if not pair or freeze(result[0]) != freeze(call.value):
            return f"needs [{show(call.value)}, true or false] as its result, not {show(result)}"
        return None

    def is_observer(self, call: Call) -> bool:
        return call.f == "contains" or (call.known and call.result[1] is False)

    def partition(self, call: Call) -> Hashable:
        return freeze(call.value)

    def starting(self, initial: Any) -> tuple[Model, Any]:
        return self, in_order(items_of(self.name, initial))

    def loosen(self, call: Call) -> Call:
        """Return the call unchanged. No operation of this model returns null, so there is none to relax."""
        return call

    def step(self, state: Any, call: Call) -> Any:
        element = freeze(call.value)
        present = element in map(freeze, state)
        reported = call.result[1] if call.known else None
        if call.f == "contains":
            return state if reported in (None, present) else ILLEGAL
        changes = present is (call.f == "remove")
        if reported not in (None, changes):
            return ILLEGAL
        if not changes:
            return state
        if present:
            return tuple(item for item in state if freeze(item) != element)
        return in_order((*state, call.value))


class GrowSet(Model):
    """`add v` says nothing of what was there; `read` returns the whole set as a list in any order.

    A `final-read` is a read like any other.
    """

    name: ClassVar[str] = "grow-set"
    summary: ClassVar[str] = "a set that grows: add v, read -> list"
    functions: ClassVar[tuple[str, ...]] = ("add", "read", "final-read")
    initial: Any = ()
    observers: frozenset[str] = frozenset({"read", "final-read"})
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.grow_only_sets:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.grow_only_sets:GrowOnlySets"

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise a history of only reads that returned lists."""
        return reads_return(list, calls)

    def complaint(self, call: Call) -> str | None:
        return (
            super().complaint(call)
            or unapplied_complaint(call)
            or changed_complaint(call, ("add",))
            or (list_complaint(call) if call.f != "add" else None)
        )

    def starting(self, initial: Any) -> tuple[Model, Any]:
        named = {freeze(item): item for item in items_of(self.name, initial)}
        return self, in_order(tuple(named.values()))

    def step(self, state: Any, call: Call) -> Any:
        """Return the set afterwards. A read that lists an element twice is illegal."""
        if call.f == "add":
            return state if freeze(call.value) in map(freeze, state) else in_order((*state, call.value))
        if not call.known or call.result is ANYTHING:
            return state
        found = sorted(map(freeze, call.result), key=repr)
        return state if found == sorted(map(freeze, state), key=repr) else ILLEGAL


class SetFull(GrowSet):
    """A `grow-set` under the name of Jepsen's workload."""

    name: ClassVar[str] = "set-full"
    summary: ClassVar[str] = "another name for grow-set: add v, read -> list"


def in_order(items: tuple[Any, ...]) -> tuple[Any, ...]:
    """Return the elements in a canonical order."""
    return tuple(sorted(items, key=lambda item: repr(freeze(item))))

"""A counter: a number that additions change and reads return.

A counter may read as null before its first addition. If its `add` or `incr` returns the counter's value, it
is read as `add-and-get`, or as `get-and-add` if one of them returned 0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, show
from .base import (
    ILLEGAL,
    Access,
    Call,
    Model,
    cannot_begin,
    changed_complaint,
    is_integer,
    unapplied_complaint,
)
from .ceiling import CeilingLens, TooHigh

if TYPE_CHECKING:
    from collections.abc import Iterable

_ADDITIONS = ("add", "add-and-get", "get-and-add")
_RETURN_THE_NUMBER = ("read", "add-and-get", "get-and-add")


class Counter(Model):
    """`add n`, where n may be negative, and `read`. Numbers are whole: other sums depend on their order.

    `add-and-get n` returns the number after the addition, and `get-and-add n` the number before it.
    """

    name: ClassVar[str] = "counter"
    summary: ClassVar[str] = "a whole number: add n, read"
    functions: ClassVar[tuple[str, ...]] = ("add", "read", "add-and-get", "get-and-add")
    initial: Any = 0
    observers: frozenset[str] = frozenset({"read"})
    fast: ClassVar[str] = "splitbrain.checkers.linearizability.fast.counters:decide"
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.counters:Counters"

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call) or changed_complaint(call, ("add",))
        if problem:
            return problem
        if call.f in _ADDITIONS and not is_integer(call.value):
            return f"needs a whole number, not {show(call.value)}"
        if (
            call.f in _RETURN_THE_NUMBER
            and call.known
            and call.result is not ANYTHING
            and not is_integer(call.result)
        ):
            return f"needs a whole number as its result, not {show(call.result)}"
        return None

    def is_observer(self, call: Call) -> bool:
        return call.f == "read" or call.value == 0

    def access(self, call: Call) -> Access | None:
        if call.f in _ADDITIONS:
            return None
        return Access(reads=call.result) if call.known and call.result is not ANYTHING else Access()

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is not None and not is_integer(initial):
            raise cannot_begin(self.name, initial, "it needs a whole number")
        return self, initial or 0

    def lens(self, calls: Iterable[Call]) -> CeilingLens | None:
        distinct = list(calls)
        only_grows = all(call.value >= 0 for call in distinct if call.f in _ADDITIONS)
        if not only_grows or all(call.known for call in distinct):
            return None
        ceiling = max((call.result for call in distinct if _returned_the_number(call)), default=0)
        return CeilingLens(ceiling, int, f"more than {ceiling}")

    def merging(self, calls: Iterable[Call]) -> CeilingLens | None:
        return self.lens(calls)

    def step(self, state: Any, call: Call) -> Any:
        if type(state) is TooHigh:
            return ILLEGAL if _returned_the_number(call) else state
        if call.f == "add":
            return state + call.value
        after = state + call.value if call.f in _ADDITIONS else state
        returned = after if call.f == "add-and-get" else state
        return after if not call.known or call.result == returned else ILLEGAL


def _returned_the_number(call: Call) -> bool:
    return call.f in _RETURN_THE_NUMBER and call.known and call.result is not ANYTHING

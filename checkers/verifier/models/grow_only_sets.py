"""The verifier's grow-only sets, which are read as a whole: one register that holds the elements.

    step               legal                                      afterwards
    gather v           always                                     v is in: an add
    gathered S, T      the elements are S, and T is empty         the same: a read of S that lists T twice

A certificate may restrict steps and states to some of the elements.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    DataType,
    Members,
    Restriction,
    Rule,
    Transition,
    always,
    cannot_begin,
    identity,
    malformed,
    says_nothing,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping

    from .steps import ModelRequest


def _looked_at(step: Transition, elements: frozenset[Hashable]) -> Transition | None:
    """Restrict a step to some elements; None if nothing remains."""
    if step.kind == "gather":
        return step if step.left in elements else None
    found: Any = step.found
    twice: Any = step.left
    return step._replace(found=found & elements, left=twice & elements)


def _held_of(held: Hashable, elements: frozenset[Hashable]) -> Hashable:
    """Restrict a register's contents to some elements."""
    return Members(each for each in _members(held) if each in elements)


def _translate(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f == "add":
        return (Transition("gather", left=identity(request.value)),)
    if says_nothing(request):
        return ()
    if not isinstance(request.result, (list, tuple)):
        raise malformed(request, "must return a list")
    named = Counter(map(identity, request.result))
    twice = frozenset(element for element, times in named.items() if times > 1)
    return (Transition("gathered", found=frozenset(named), left=twice),)


def _start(model: str, initial: Any) -> Hashable:
    if initial is not None and not isinstance(initial, (list, tuple)):
        raise cannot_begin(model, initial)
    return Members(map(identity, initial or ()))


def _gathered(step: Transition, held: Any) -> Hashable:
    found: Any = step.found
    same = step.left == frozenset() and len(found) == len(held) and all(element in held for element in found)
    return held if same else ILLEGAL


def _members(held: Any) -> Members:
    assert isinstance(held, Members)
    return held


RULES: Mapping[str, Rule] = {
    "gather": Rule(lambda step, held: _members(held).plus(step.left)),
    "gathered": Rule(_gathered, always),
}
MODELS: Mapping[str, DataType] = dict.fromkeys(
    ("grow-set", "set-full"),
    DataType(
        ("add", "read", "final-read"), _translate, _start, some_elements=Restriction(_looked_at, _held_of)
    ),
)

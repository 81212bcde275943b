"""The verifier's transactions: several atomic steps on registers or on lists.

A list is a register to which `push v` appends v. An empty list holds null.

*Restriction to some keys* (`keys`: a list). Each transaction keeps its steps on these. Let L be a legal order
of whole transactions. The legality of a step depends only on its own register, and so only on the steps on
that register. So L without the steps on other registers is legal, and real time is unchanged.

*Restriction to some elements* of lists (`elements`: a list). Pushes of all others are dropped, and every read
and the initial state keep only these, in their order. L without the rest is legal: a push only appends, so
a read that found the whole list now finds the restricted list. This does not hold for registers, where a
write hides the previous value.

The values of a register that no step reads are merged: no read is legal on any of them, and every write is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..answer import RejectedError
from .steps import (
    DataType,
    Merge,
    ModelRequest,
    Restriction,
    Rule,
    Transition,
    cannot_begin,
    identity,
    malformed,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence


READS = ("read", "r")
UNREAD = ("unread",)
"""Stands for all values of a register that no step reads. It differs from the identity of every value."""


def _looked_at(step: Transition, elements: frozenset[Hashable]) -> Transition | None:
    """Restrict a step on a list to some elements; None if nothing remains."""
    if step.kind == "push":
        return step if step.left in elements else None
    return step._replace(found=_held_of(step.found, elements))


def _held_of(held: Hashable, elements: frozenset[Hashable]) -> Hashable:
    """Restrict a list to some elements; null if none remain."""
    if not isinstance(held, tuple):
        return held
    few = tuple(each for each in held[1:] if each in elements)
    return ("list", *few) if few else None


def _registers(request: ModelRequest) -> tuple[Transition, ...]:
    steps: list[Transition] = []
    for kind, register, value in _answered(request, ("write", "w")):
        if kind not in READS:
            steps.append(Transition("write", left=identity(value), register=register))
        elif request.known and not (request.nil_reads_any and value is None):
            steps.append(Transition("read", found=identity(value), register=register))
    return tuple(steps)


def _list_append(request: ModelRequest) -> tuple[Transition, ...]:
    steps: list[Transition] = []
    for kind, register, value in _answered(request, ("append",)):
        if kind not in READS:
            steps.append(Transition("push", left=identity(value), register=register))
        elif request.known:
            if not (value is None or isinstance(value, (list, tuple))):
                raise malformed(request, "must return lists")
            steps.append(Transition("read", found=identity(value) if value else None, register=register))
    return tuple(steps)


def _answered(request: ModelRequest, writes: tuple[str, ...]) -> list[tuple[str, Hashable, Any]]:
    """Return the parts of a transaction, with their results where they are known."""
    asked = _parts(request, request.value, "value", writes)
    if not request.known:
        return asked
    answered = _parts(request, request.result, "result", writes)
    if len(asked) != len(answered) or any(
        one[:2] != other[:2] or (one[0] in writes and identity(one[2]) != identity(other[2]))
        for one, other in zip(asked, answered, strict=True)
    ):
        raise RejectedError(
            f"Operation {request.position} is a txn whose result does not match what it asked for."
        )
    return answered


def _parts(
    request: ModelRequest, value: Any, which: str, writes: tuple[str, ...]
) -> list[tuple[str, Hashable, Any]]:
    parts: list[tuple[str, Hashable, Any]] = []
    for part in value if isinstance(value, (list, tuple)) else (None,):
        if not isinstance(part, (list, tuple)) or len(part) != 3 or part[0] not in READS + writes:
            raise RejectedError(
                f"Operation {request.position} is a txn whose {which} is not a list of"
                f' ["read" or "{writes[0]}", register, value].'
            )
        parts.append((part[0], identity(part[1]), part[2]))
    return parts


def _pushed(step: Transition, held: Any) -> Hashable:
    return (*(held or ("list",)), step.left)


def _named(model: str, initial: Any) -> Any:
    """Return the initial values of a model of transactions: a dict by register, or one value for all."""
    is_lists = isinstance(initial, dict) and all(isinstance(held, list) for held in initial.values())
    if model == "list-append" and initial is not None and not is_lists:
        raise cannot_begin(model, initial)
    if not isinstance(initial, dict):
        return identity(initial)
    return {identity(name): identity(value) for name, value in initial.items()}


def _of_register(named: Any, register: Hashable) -> Hashable:
    # The keys of a JSON object are strings, also where the history names its registers by numbers.
    held: Hashable = named.get(register, named.get(str(register))) if isinstance(named, dict) else named
    return held


def _of_list(named: Any, register: Hashable) -> Hashable:
    return None if (held := _of_register(named, register)) == ("list",) else held


def _unread_values(steps: Sequence[Transition]) -> Merge:
    read = {(step.register, step.found) for step in steps if step.kind == "read"}
    return lambda register, held: held if (register, held) in read else UNREAD


_CELLS = DataType(("txn",), _registers, _named, _of_register, by_key=True, merged=_unread_values)
RULES: Mapping[str, Rule] = {"push": Rule(_pushed)}
MODELS: Mapping[str, DataType] = {
    "multi-register": _CELLS,
    "rw-register": _CELLS,
    "list-append": DataType(
        ("txn",), _list_append, _named, _of_list, Restriction(_looked_at, _held_of), by_key=True
    ),
}

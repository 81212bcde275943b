"""The verifier's registers and key-value store.

    step        legal in a state                       state afterwards
    read v      the register holds v                   the same
    write v     any                                    v
    equal v w   the register holds v                   w           a cas that was applied
    unequal v   the register holds anything but v      the same    a cas that was not
    attempt v w any                                    w if it holds v, else same: a cas of unknown outcome
    append s    the register holds a string or null    the old string and s; null counts as ""

An operation whose result is unknown (it is indeterminate) reads nothing: its reads translate to no step
at all, and its cas to an attempt. With `nil_reads: any` a read of null is legal in every state and so
translates to no step either. A delete writes null; in a kv, `read` and
`write` are other names of get and put. Results of writes, appends and deletes carry no
promise.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..answer import RejectedError
from .steps import ILLEGAL, DataType, ModelRequest, Rule, Transition, always, identity, read_steps, show

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping


OVERWRITES = ("write", "equal", "attempt")
"""The steps after which a register may hold something that does not depend on what it held."""


def _appended(step: Transition, held: Hashable) -> Hashable:
    return (held or "") + str(step.left) if held is None or isinstance(held, str) else ILLEGAL


def _changes_nothing(step: Transition) -> bool:
    return step.found == step.left


def _kv(request: ModelRequest) -> tuple[Transition, ...]:
    """Translate an operation of a key-value store into steps on the register that stands for its key."""
    return tuple(step._replace(register=request.key) for step in _of_one_key(request))


def _of_one_key(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f in ("get", "read", "list"):
        return read_steps(request)
    if request.f in ("put", "write"):
        return (Transition("write", left=identity(request.value)),)
    if request.f == "delete":
        return (Transition("write", left=None),)
    if request.f == "cas":
        return (_cas(request),)
    if not isinstance(request.value, str):
        raise RejectedError(
            f"Operation {request.position} appends {show(request.value)}, which is not a string."
        )
    return (Transition("append", left=request.value),)


def _cas(request: ModelRequest) -> Transition:
    if not isinstance(request.value, (list, tuple)) or len(request.value) != 2:
        raise RejectedError(f"Operation {request.position} is a cas, but its value is not a pair [old, new].")
    old, new = map(identity, request.value)
    # It may have compared either way, so it must be legal in every state.
    if not request.known:
        return Transition("attempt", found=old, left=new)
    if request.applied:
        return Transition("equal", found=old, left=new)
    return Transition("unequal", found=old)


RULES: Mapping[str, Rule] = {
    "read": Rule(lambda step, held: held if held == step.found else ILLEGAL, always),
    "write": Rule(lambda step, _: step.left),
    "equal": Rule(lambda step, held: step.left if held == step.found else ILLEGAL, _changes_nothing),
    "unequal": Rule(lambda step, held: held if held != step.found else ILLEGAL, always),
    "attempt": Rule(lambda step, held: step.left if held == step.found else held, _changes_nothing),
    "append": Rule(_appended),
}
MODELS: Mapping[str, DataType] = {
    "register": DataType(("read", "write"), _of_one_key),
    "cas-register": DataType(("read", "write", "cas"), _of_one_key),
    "kv": DataType(("get", "put", "append", "cas", "delete", "read", "write"), _kv),
    "objects": DataType(("get", "list", "put", "cas", "delete"), _kv),
}

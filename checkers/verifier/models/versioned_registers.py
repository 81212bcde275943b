"""The verifier's register with versions: one register for the value, and one that counts the updates.

    step            legal                                      afterwards
    updated n       n is the count and one, or null            the count and one

A cas of unknown outcome is one that was applied: if it was not, an order leaves it out.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from .steps import (
    ILLEGAL,
    DataType,
    ModelRequest,
    Rule,
    Transition,
    above_ceiling,
    cannot_begin,
    identity,
    malformed,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping


VERSION, VALUE = "version", "value"


def _pair(request: ModelRequest, value: Any) -> tuple[Any, Any]:
    if not isinstance(value, (list, tuple)) or len(value) != 2:
        raise malformed(request, "must have pairs of version and value")
    return value[0], value[1]


def _translate(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f == "read" and request.nil_reads_any and request.result in (None, [None, None]):
        return ()
    version, found = _pair(request, request.result) if request.known else (None, None)
    if version is not None and type(version) is not int:
        raise malformed(request, "must return a whole number as its version")
    if request.f == "read":
        of_version = () if version is None else (Transition("read", found=version, register=VERSION),)
        return (
            (Transition("read", found=identity(found), register=VALUE), *of_version) if request.known else ()
        )
    updated = Transition("updated", found=version, register=VERSION)
    (_, value) = _pair(request, request.value)
    if request.f == "write":
        return (Transition("write", left=identity(value), register=VALUE), updated)
    old, new = map(identity, _pair(request, value))
    if request.known and not request.applied:
        return (Transition("unequal", found=old, register=VALUE),)
    return (Transition("equal", found=old, left=new, register=VALUE), updated)


def _translate_store(request: ModelRequest) -> tuple[Transition, ...]:
    if request.f == "get":
        return _translate(request._replace(f="read"))
    expected, value = _pair(request, request.value)
    if type(expected) is not int:
        raise malformed(request, "must name a whole number as its version")
    if request.applied or not request.known:
        updated = Transition("updated", found=expected + 1, register=VERSION)
        return (updated, Transition("write", left=identity(value), register=VALUE))
    refused = Transition("unequal", found=expected, register=VERSION)
    if type(request.result) is int:
        return (refused, Transition("read", found=request.result, register=VERSION))
    return (refused,)


def _updated(step: Transition, held: Any) -> Hashable:
    return held + 1 if step.found in (None, held + 1) else ILLEGAL


def _start(model: str, initial: Any) -> Hashable:
    state = (0, None) if initial is None else initial
    if not isinstance(state, (list, tuple)) or len(state) != 2 or type(state[0]) is not int:
        raise cannot_begin(model, initial)
    return tuple(map(identity, state))


RULES: Mapping[str, Rule] = {"updated": Rule(_updated)}
MODELS: Mapping[str, DataType] = {
    "versioned-register": DataType(
        ("read", "write", "cas"),
        _translate,
        _start,
        lambda pair, name: pair[name != VERSION],
        merged=partial(above_ceiling, counting=VERSION),
    ),
    "versioned-kv": DataType(
        ("get", "put-if-version"), _translate_store, _start, lambda pair, name: pair[name != VERSION]
    ),
}

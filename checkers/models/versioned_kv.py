"""A store whose puts name the version that they expect, as in the labs of MIT 6.5840.

    get                      ->  [3, v]      a missing key is [0, null]
    put-if-version [3, w]                    makes it [4, w]; at any other version it is not applied

A put that was not applied may return the version that it found. In an answer, a version of null is one that
the client didn't learn.
"""

from __future__ import annotations

from typing import Any, ClassVar

from ..values import ANYTHING, same, show
from .base import (
    ILLEGAL,
    NOTHING,
    Call,
    Model,
    cannot_begin,
    changed_complaint,
    is_integer,
    unapplied_complaint,
)


class VersionedKv(Model):
    """One key of the store. The state is its version and its value."""

    name: ClassVar[str] = "versioned-kv"
    summary: ClassVar[str] = "keys with versions: get -> [version, v], put-if-version [version, v]"
    functions: ClassVar[tuple[str, ...]] = ("get", "put-if-version")
    initial: Any = (0, None)
    observers: frozenset[str] = frozenset({"get"})

    def complaint(self, call: Call) -> str | None:
        if problem := super().complaint(call):
            return problem
        if call.f == "get":
            if call.known and call.result is not ANYTHING and not _is_versioned(call.result):
                return f"needs [version, value] as its result, not {show(call.result)}"
            return unapplied_complaint(call)
        if not _is_versioned(call.value) or call.value[0] is None:
            return f"needs [version, value], not {show(call.value)}"
        if not call.applied and is_integer(call.result):
            return None
        return changed_complaint(call, (call.f,))

    def starting(self, initial: Any) -> tuple[Model, Any]:
        if initial is None:
            return self, self.initial
        if not _is_versioned(initial) or initial[0] is None:
            raise cannot_begin(self.name, initial, "give [version, value]")
        return self, tuple(initial)

    def is_observer(self, call: Call) -> bool:
        return call.f == "get" or not call.applied

    def state_after(self, call: Call) -> Any:
        shows_state = call.f == "get" and _is_versioned(call.result) and call.result[0] is not None
        return tuple(call.result) if shows_state else NOTHING

    def step(self, state: Any, call: Call) -> Any:
        version, value = state
        if call.f == "get":
            if not call.known or call.result is ANYTHING:
                return state
            is_legal = call.result[0] in (None, version) and same(call.result[1], value)
        elif call.applied:
            is_legal = call.value[0] == version
            state = (version + 1, call.value[1])
        else:
            is_legal = call.value[0] != version and (not is_integer(call.result) or call.result == version)
        return state if is_legal else ILLEGAL

    def describe_state(self, state: Any) -> str:
        return f"{show(state[1])} at version {state[0]}"


def _is_versioned(pair: Any) -> bool:
    return isinstance(pair, (list, tuple)) and len(pair) == 2 and (pair[0] is None or is_integer(pair[0]))

"""A register that counts its updates, as a key of etcd does. Values are pairs of version and value.

    read  [null, null]          ->  [3, v]            the version that was read
    write [null, v]             ->  [4, v]            the version that the update made
    cas   [null, [old, new]]    ->  [5, [old, new]]

A version of null in an answer is one that the client didn't learn.
"""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, same, show
from .base import ILLEGAL, Access, Call, Model, cannot_begin, is_integer, unapplied_complaint
from .ceiling import CeilingLens, TooHigh

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence


class VersionedRegister(Model):
    """The state is a version and a value. Each update raises the version by one."""

    name: ClassVar[str] = "versioned-register"
    summary: ClassVar[str] = "a cas-register whose answers are [version, value]; each update adds 1"
    functions: ClassVar[tuple[str, ...]] = ("read", "write", "cas")
    preference: ClassVar[int] = -1  # `guess.choose` asks `is_meant` first, to keep plain registers quick
    initial: Any = (0, None)
    observers: frozenset[str] = frozenset({"read"})

    @staticmethod
    def is_meant(calls: Sequence[Call]) -> bool:
        """Recognise operations that are invoked without a version, and answered with one."""
        asked = [call for call in calls if call.value is not None]
        unversioned = all(_is_pair(call.value) and call.value[0] is None for call in asked)
        return unversioned and any(_is_pair(call.result) and is_integer(call.result[0]) for call in asked)

    def complaint(self, call: Call) -> str | None:
        if problem := super().complaint(call) or unapplied_complaint(call):
            return problem
        is_update = call.f != "read"
        if is_update and not (_is_pair(call.value) and (call.f == "write" or _is_pair(call.value[1]))):
            return f"needs [null, {'value' if call.f == 'write' else '[old, new]'}], not {show(call.value)}"
        if not call.known or call.result is ANYTHING:
            return None
        if not _is_pair(call.result) or not (call.result[0] is None or is_integer(call.result[0])):
            return f"needs [version, value] as its result, not {show(call.result)}"
        if is_update and not same(call.result[1], call.value[1]):
            return f"was invoked with {show(call.value)} and completed with {show(call.result)}"
        return None

    def starting(self, initial: Any) -> tuple[Model, Any]:
        """Accept a version and a value; null is version 0 without a value."""
        state = self.initial if initial is None else initial
        if not _is_pair(state) or not is_integer(state[0]):
            raise cannot_begin(self.name, initial, "give [version, value]")
        return self, tuple(state)

    def loosen(self, call: Call) -> Call:
        """Make a read with neither version nor value legal in any state."""
        is_empty = call.f == "read" and call.known and call.result in (None, [None, None])
        return call._replace(result=ANYTHING) if is_empty else call

    def access(self, call: Call) -> Access | None:
        """Describe a read that returned the version as a read of the whole state. Other calls give None."""
        if call.f == "read" and _returned_a_version(call):
            return Access(reads=tuple(call.result))
        return None

    def lens(self, calls: Iterable[Call]) -> CeilingLens | None:
        distinct = list(calls)
        completed = [call for call in distinct if call.known]
        # A call without a version could still tell the values of two high states apart.
        if len(completed) == len(distinct) or not all(map(_returned_a_version, completed)):
            return None
        ceiling = max((call.result[0] for call in completed), default=0)
        return CeilingLens(ceiling, itemgetter(0), f"a version above {ceiling}")

    def merging(self, calls: Iterable[Call]) -> CeilingLens | None:
        return self.lens(calls)

    def step(self, state: Any, call: Call) -> Any:
        if type(state) is TooHigh:
            return ILLEGAL if call.known else state
        version, value = state
        if call.f == "read":
            if not call.known or call.result is ANYTHING:
                return state
            return state if call.result[0] in (None, version) and same(call.result[1], value) else ILLEGAL
        new = call.value[1]
        if call.f == "cas":
            is_equal = same(new[0], value)
            if not (is_equal and call.applied):
                return ILLEGAL if is_equal or call.applied else state
            new = new[1]
        return (version + 1, new) if not call.known or call.result[0] in (None, version + 1) else ILLEGAL

    def describe_state(self, state: Any) -> str:
        if type(state) is TooHigh:
            return state
        return f"{show(state[1])} at version {state[0]}"


def _returned_a_version(call: Call) -> bool:
    return call.known and call.applied and call.result is not ANYTHING and call.result[0] is not None


def _is_pair(value: Any) -> bool:
    return isinstance(value, (list, tuple)) and len(value) == 2

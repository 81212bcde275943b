"""A key-value store, seen one key at a time: keys are independent, so this holds for the whole store too.

A missing key reads as null and a written null is a deleted key, so a key is one register whose initial
value is null: `cas [null, v]` creates it and `delete` writes null. Deleting a missing key succeeds.
`append` concatenates a string; onto a missing key it stores that string.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Any, ClassVar

from ..values import ANYTHING, freeze, show
from .base import ILLEGAL, NOTHING, Access, Call, Model, changed_complaint, unapplied_complaint
from .register import (
    apply,
    cas_access,
    cas_changes_nothing,
    cas_complaint,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence


class Kv(Model):
    """One key of a store: get, put, append, cas, delete; `read` and `write` are get and put."""

    name: ClassVar[str] = "kv"
    summary: ClassVar[str] = "a store of keys: get, put v, append s, cas [old, new], delete"
    symmetric: ClassVar[bool] = True
    functions: ClassVar[tuple[str, ...]] = ("get", "put", "append", "cas", "delete", "read", "write")
    observers: frozenset[str] = frozenset({"get", "read"})
    keys_within: ClassVar[bool] = True

    def complaint(self, call: Call) -> str | None:
        mutators = ("put", "write", "append")
        problem = super().complaint(call) or unapplied_complaint(call) or cas_complaint(call)
        problem = problem or changed_complaint(call, mutators)
        if problem is None and call.f == "append" and not isinstance(call.value, str):
            return f"needs a string, not {show(call.value)}"
        return problem

    def partition(self, call: Call) -> Hashable | None:
        """Return the key, for histories that hold all keys of one store."""
        return call.key

    def is_observer(self, call: Call) -> bool:
        return call.f in self.observers or (call.f == "cas" and cas_changes_nothing(call))

    def access(self, call: Call) -> Access | None:
        """Describe a get, put, cas or delete as an access to a register.

        Returns None for an append, since the value that it leaves depends on the value that it finds.
        """
        f = call.f
        if f in self.observers:
            if not call.known or call.result is ANYTHING:
                return Access()
            return Access(reads=call.result)
        if f in ("put", "write"):
            return Access(writes=call.value)
        if f == "cas":
            return cas_access(call)
        return Access(writes=None) if f == "delete" else None

    def may_leave(self, call: Call, state: Any) -> bool:
        """Return whether the append `call` may leave `state`, which must end with the appended string."""
        return isinstance(state, str) and state.endswith(call.value)

    def step(self, state: Any, call: Call) -> Any:
        access = self.access(call)
        if access is not None:
            return apply(access, state)
        if state is None:
            return call.value
        return state + call.value if isinstance(state, str) else ILLEGAL

    def lens(self, calls: Iterable[Call]) -> PrefixLens | None:
        """Return a `PrefixLens`, which merges the strings that `calls` can never see."""
        accesses = [access for access in map(self.access, calls) if access is not None]
        return PrefixLens(
            value for access in accesses for value in (access.reads, access.differs) if isinstance(value, str)
        )


class Objects(Kv):
    """One key of an object store. `list` is what a listing shows for it, and is judged as a get."""

    name: ClassVar[str] = "objects"
    summary: ClassVar[str] = "an object store: get, list (one key's entry), put v, cas [old, new], delete"
    functions: ClassVar[tuple[str, ...]] = ("get", "list", "put", "cas", "delete")
    observers: frozenset[str] = frozenset({"get", "list"})
    preference: ClassVar[int] = -1  # in a file, `list` more likely returns all keys

    def lens(self, calls: Iterable[Call]) -> None:
        """Return None: an object store has no appends, so there are no partial strings to merge."""


class PrefixLens:
    """Merges all strings that are not a prefix of any observed string.

    Take a string that is no prefix of any string that a call reads, compares with or excludes. No call names
    it, an append turns it into another such string, and a put or delete acts as it does anywhere. So no call
    distinguishes two such strings. Appending a piece that occurs in no named string leads to such a string
    from every state, so all such appends are equivalent.
    """

    def __init__(self, named: Iterable[str]) -> None:
        self._named = sorted(set(named))
        # One search covers all names. A match across the separator only keeps a piece apart, which is safe.
        self._text = "\0".join(self._named)
        self._hidden: str | None = None

    def state(self, state: Any) -> Any:
        """Return the state, or one fixed stand-in for it if it is a string that no call can ever observe.

        That is so if it is not a prefix of any string that a call reads or compares with. The stand-in is the
        first such string that was passed in.
        """
        if not isinstance(state, str) or self._visible(state):
            return state
        if self._hidden is None:
            self._hidden = state
        return self._hidden

    def call(self, call: Call) -> Hashable:
        """Return a key that is equal for calls whose effects differ only in strings that no call observes."""
        if call.f == "append":
            return ("append", call.value if call.value in self._text else NOTHING)
        access = Kv().access(call)
        assert access is not None
        hidden = isinstance(access.writes, str) and not self._visible(access.writes)
        return (
            _mark(access.reads),
            NOTHING if hidden else _mark(access.writes),
            hidden,
            _mark(access.differs),
        )

    def hides(self, calls: Sequence[Call], origins: Iterable[Any]) -> Sequence[bool]:
        """Return, for each of `calls`, whether no call can ever observe the string that it leaves.

        That must hold even after further appends. Every state is one of `origins`, the initial and the
        written values, followed by appends. So an appended piece can be part of an observed string only after
        an origin that is a prefix of that string. If any origin is not a string or null, the answer is False
        for all calls.
        """
        known = list(origins)
        if not all(value is None or isinstance(value, str) for value in known):
            return [False] * len(calls)
        starts = sorted({value or "" for value in known}, key=len)
        grown = [
            next((name[len(start) :] for start in starts if name.startswith(start)), None)
            for name in self._named
        ]
        text = "\0".join(tail for tail in grown if tail is not None)
        return [self._leads_nowhere(call, text) for call in calls]

    def _leads_nowhere(self, call: Call, text: str) -> bool:
        if call.f == "append":
            return call.value not in text
        access = Kv().access(call)
        assert access is not None
        return isinstance(access.writes, str) and not self._visible(access.writes)

    def _visible(self, text: str) -> bool:
        place = bisect_left(self._named, text)
        return place < len(self._named) and self._named[place].startswith(text)


def _mark(value: Any) -> Hashable:
    return NOTHING if value is NOTHING else freeze(value)

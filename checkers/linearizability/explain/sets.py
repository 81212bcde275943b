"""Witnesses and explanations for sets, treating each element as a register.

The register holds either the set of that element or the empty set. The verifier uses the same view.
The calls of a witness are all about one element, since each element is checked by itself.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ...models.base import NOTHING, Access, Call
from ...values import freeze, show
from ..calls import NONE, Calls, Kinds
from .data_type import DataType

if TYPE_CHECKING:
    from collections.abc import Hashable

    from splitbrain.histories.history import Operation

    from ..outcome import Refutation
    from .naming import Names


class Sets(DataType):
    """Sets whose operations report whether they changed anything."""

    by_search: ClassVar[bool] = True
    """`minimize.py` shrinks a witness by the search, since nearly each call writes what another needs."""
    overwrites: ClassVar[bool] = False
    """`sentences.py` blames no stale read, since an element that has left can come back."""
    state_noun: ClassVar[str] = "the state"
    """`sentences_search.py` would say "the value", since `view` makes the calls look like a register's."""
    knows_every_state: ClassVar[bool] = True
    """`naming.py` asks `state` for the name of a merged state too, since there are only two."""

    def view(self, calls: Calls, kinds: Kinds) -> Kinds:
        """Return the table of calls with the calls on one element of a set described as register accesses.

        The register holds either the set of just that element, or the empty set.
        """
        if not calls.kinds:
            return kinds
        values = list(kinds.values)
        numbers: dict[Hashable, int] = {}

        def number(state: Any) -> int:
            if state is NOTHING:
                return NONE
            name = freeze(state)
            if name not in numbers:
                numbers[name] = len(values)
                values.append(state)
            return numbers[name]

        flat = list(kinds.flat)
        reads = list(kinds.reads)
        writes = list(kinds.writes)
        initial = kinds.values[kinds.initial]
        for kind in set(calls.kinds):
            found = _access(kinds.calls[kind])
            flat[kind] = True
            reads[kind] = number(found.reads)
            writes[kind] = number(found.writes)
        element = kinds.calls[calls.kinds[0]].value
        initial = (element,) if freeze(element) in map(freeze, initial or ()) else ()
        return kinds._replace(flat=flat, reads=reads, writes=writes, values=values, initial=number(initial))

    def headline(self, names: Names, refutation: Refutation, origin: str) -> str | None:
        """Name the call that no order explains."""
        del origin
        if refutation.rule != "element":
            return None
        blamed = names.name(refutation.core[0])
        return f"{blamed} has a result that is impossible in any order of the earlier operations"

    def result(self, operation: Operation, call: Call) -> list[str] | None:
        """Return the element, and whether it was there or changed."""
        return [f"{show(operation.value)} -> {show(operation.result[1])}"] if call.known else None

    def state(self, names: Names, state: Any) -> str:
        """Return a state in words, such as "a set with 5" or "a set without 5".

        There are only these two states. So a merged state that no call looks for is the opposite of the one
        that calls do look for.
        """
        element = names.operations[0].value
        inside = freeze(state) == freeze((element,))
        if not names.is_looked_for(state) and state not in ((), []):
            inside = not names.is_looked_for((element,))
        return f"a set {'with' if inside else 'without'} {show(element)}"

    def unsought_state(self, names: Names, state: Any) -> str:
        return self.state(names, state)


def _access(call: Call) -> Access:
    present = (call.value,)
    absent = ()
    if call.f == "contains":
        return Access(reads=present if call.result[1] else absent)
    before, after = (absent, present) if call.f == "add" else (present, absent)
    if not call.known:
        return Access(writes=after)
    return Access(reads=before, writes=after) if call.result[1] else Access(reads=after)

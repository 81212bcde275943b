"""A history as the algorithms see it: the calls of each key, in columns of integers.

A *call* is an operation on one key. Calls that a model can't distinguish share a kind: they have the same
function, value, result and outcome, and the same process and key if the model uses them. Kinds are small
integers, so transitions can be memoised, and crashed calls of one kind are interchangeable.

For example, these operations on one register are three calls of two kinds:

    lines  operation  kind          kind  reads        writes
    0, 1   write 1    0             0     NONE         the id of 1
    2, 3   read -> 1  1             1     the id of 1  NONE
    4, 5   read -> 1  1

The left table is the key's `Calls`, with `kinds` = [0, 1, 1], `invokes` = [0, 2, 4] and `returns` =
[1, 3, 5]. The right one is `Kinds`, which all keys share. `normalising.py` makes both from a history.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import (
    column,
    picked,
    plain,
)

from ..models import NOTHING, Access, Call, Model
from ..values import freeze

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, MutableSequence, Sequence


__all__ = ["FOREVER", "NONE", "Calls", "KindTable", "Kinds", "Normalised"]
FOREVER = 1 << 62
"""The return position of a call that never returned."""
NONE = -1
"""Placeholder for a value number: the call has no such operand or access."""
_NO_ACCESS = Access()


class Kinds(NamedTuple):
    """A table of the distinct calls of a history, with what the model says about each.

    Identical calls, such as all reads that returned 1, share one row. The row's number is called their kind.

    `flat` is true if the model described the call as an access to one register. Then `reads` is the id of the
    value that the call must find, `writes` of the one that it leaves, and `differs` of one that it must not
    find. Each is `NONE` if there is no such value. A call with a `differs` is flat only if it has neither of
    the other two. `values` holds the values by id, and `initial` is the id of the initial state.
    """

    calls: Sequence[Call]
    observer: Sequence[bool]
    flat: Sequence[bool]
    reads: Sequence[int]
    writes: Sequence[int]
    differs: Sequence[int]
    values: Sequence[Any]
    initial: int


class Calls(NamedTuple):
    """The calls of one key in the order of their invocations.

    `kinds`, `invokes` (line positions), `returns` (line positions or `FOREVER`) and `indices` (into the
    history's operations) are parallel columns. They are lists, or arrays where kernels will take them.

    `invokes` rises, and each call returns after its invocation. Call a precedes call b in real time exactly
    if `returns[a] < invokes[b]`, so a crashed call precedes none.
    """

    key: Any
    kinds: MutableSequence[int]
    invokes: MutableSequence[int]
    returns: MutableSequence[int]
    indices: MutableSequence[int]

    def positions(self, order: Sequence[int]) -> list[int]:
        """Return the invocation positions of the given calls."""
        invokes = self.invokes
        if isinstance(invokes, list):
            return [invokes[call] for call in order]
        return plain(picked(invokes, column(order)))

    def restricted(self, members: Sequence[int], crashed: Container[int] = (), shift: int = 0) -> Calls:
        """Return a copy with only the calls in `members`, in which those in `crashed` never return.

        `shift` is added to the kind (the row in the table `Kinds`) of each call in `crashed`. That is for a
        table whose second half repeats the calls of its first half as calls that never returned.
        """
        return Calls(
            self.key,
            [self.kinds[call] + shift * (call in crashed) for call in members],
            [self.invokes[call] for call in members],
            [FOREVER if call in crashed else self.returns[call] for call in members],
            [self.indices[call] for call in members],
        )

    def most_open(self) -> int:
        """Return the greatest number of completed calls that are open at one time."""
        ends: list[int] = []
        most = 0
        for invoked, returned in sorted(zip(self.invokes, self.returns, strict=True)):
            if returned != FOREVER:
                while ends and ends[0] <= invoked:
                    heappop(ends)
                heappush(ends, returned)
                most = max(most, len(ends))
        return most


class Normalised(NamedTuple):
    """A history in the form that the linearizability algorithms take.

    `kinds` is the table of distinct calls. `keys` has the calls of each key, in the order in which the keys
    first appear. If the model splits a key's object into independent parts, each part has an entry of its
    own.
    """

    kinds: Kinds
    keys: Sequence[Calls]
    completed: int
    """How many operations completed with a result that the model can check."""


class KindTable:
    """Builds the table of a history's distinct calls (`Kinds`), asking the model only once about each."""

    def __init__(self, model: Model, initial: Any) -> None:
        self.observer: list[bool] = []
        self.parts: list[Hashable] = []
        self._model = model
        self._calls: list[Call] = []
        self._flat: list[bool] = []
        self._reads: list[int] = []
        self._writes: list[int] = []
        self._differs: list[int] = []
        self._values: list[Any] = []
        self._ids: dict[Hashable, int] = {}
        self._initial = self._identify(initial)

    def add(self, call: Call) -> int:
        """Add a call that differs from all earlier ones, and return its number in the table: its kind."""
        model = self._model
        access = model.access(call)
        self._calls.append(call)
        self.observer.append(model.is_observer(call))
        self.parts.append(model.partition(call))
        reads, writes, differs = access or _NO_ACCESS
        is_differs_unmixed = differs is NOTHING or (reads is NOTHING and writes is NOTHING)
        self._flat.append(access is not None and is_differs_unmixed)
        self._reads.append(NONE if reads is NOTHING else self._identify(reads))
        self._writes.append(NONE if writes is NOTHING else self._identify(writes))
        self._differs.append(NONE if differs is NOTHING else self._identify(differs))
        return len(self._calls) - 1

    def _identify(self, value: Any) -> int:
        frozen = freeze(value)
        identifier = self._ids.get(frozen)
        if identifier is None:
            identifier = self._ids[frozen] = len(self._values)
            self._values.append(value)
        return identifier

    def build(self) -> Kinds:
        """Return the table of distinct calls so far. It shares its columns, which grow with each `add`."""
        return Kinds(
            self._calls,
            self.observer,
            self._flat,
            self._reads,
            self._writes,
            self._differs,
            self._values,
            self._initial,
        )

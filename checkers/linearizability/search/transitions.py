"""Interned states and memoised transitions of a model.

States are interned on first sight, and each step from a state by a kind of call is computed once. The tables
grow only with what is visited, since queues, counters and appends have unboundedly many states. If the model
has a lens, states that no call of the key can distinguish are merged.

Before a search, `canonical` merges interchangeable calls into one kind (pruning 6 of
`search/configuration_graph.py`). Pricing does the same.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.base import ILLEGAL, Call, Merging, Model, ModelError
from ...models.register import CasRegister, Register
from ...values import freeze
from ..calls import FOREVER, NONE, Calls, Kinds

if TYPE_CHECKING:
    from collections.abc import Hashable


IMPOSSIBLE = -1
"""The transition doesn't exist."""


def changed_by_observer(model: Model, call: Call, before: Any, after: Any) -> ModelError:
    """Return the error for a model one of whose `observers` has changed a state."""
    return ModelError(
        f"The model {model.name} declares {call.f} as an observer, but {call.f} changed the "
        f"state {before!r} to {after!r}; remove it from `observers`."
    )


class Transitions:
    """The reachable part of a model's transition graph, with small integers for states."""

    def __init__(
        self, model: Model, kinds: Kinds, initial: Any, lens: Merging | None = None, *, by_access: bool = True
    ) -> None:
        if lens is not None:
            initial = lens.state(initial)
        self.states: list[Any] = [initial]
        """The states by their number; the initial one is number 0."""
        self._model = model
        self._kinds = kinds
        self.lens = lens
        self._ids: dict[Hashable, int] = {freeze(initial): 0}
        self.memo: defaultdict[int, dict[int, int]] = defaultdict(dict)
        """For each kind that this key has, state number -> next state number, as far as computed."""
        self._values = [kinds.initial]
        """The value id of each state, for a model whose calls are all plain accesses."""
        self._numbers = {kinds.initial: 0}
        self._by_access = by_access and type(model) in (Register, CasRegister)

    def step(self, kind: int, state: int) -> int:
        """Return the state after a call of that kind, or `IMPOSSIBLE`.

        Raises:
            ModelError: a call that the model names an observer changed the state.
        """
        memo = self.memo[kind]
        after = memo.get(state)
        if after is None:
            after = memo[state] = self._compute(kind, state)
        return after

    def _compute(self, kind: int, state: int) -> int:
        after = self._accessed(kind, state) if self._by_access else self._asked(kind, state)
        if after not in (state, IMPOSSIBLE) and self._kinds.observer[kind]:
            call = self._kinds.calls[kind]
            raise changed_by_observer(self._model, call, self.states[state], self.states[after])
        return after

    def _accessed(self, kind: int, state: int) -> int:
        """Return the state after a register access, or `IMPOSSIBLE`, without asking the model."""
        kinds = self._kinds
        held = self._values[state]
        if kinds.reads[kind] not in (NONE, held) or kinds.differs[kind] == held:
            return IMPOSSIBLE
        written = kinds.writes[kind]
        if written == NONE:
            return state
        after = self._numbers.get(written)
        if after is None:
            after = self._numbers[written] = len(self.states)
            self.states.append(kinds.values[written])
            self._values.append(written)
        return after

    def _asked(self, kind: int, state: int) -> int:
        """Return the state after a call, by asking the model."""
        before = self.states[state]
        result = self._model.step(before, self._kinds.calls[kind])
        if result is ILLEGAL:
            return IMPOSSIBLE
        if result is before:  # as after most reads; freezing a state costs more than the step
            return state
        return self.number(result if self.lens is None else self.lens.state(result))

    def number(self, state: Any) -> int:
        """Intern a state and return its number. Not for use when states are numbered by access."""
        frozen = freeze(state)
        number = self._ids.get(frozen)
        if number is None:
            number = self._ids[frozen] = len(self.states)
            self.states.append(state)
        return number


class Canonical(NamedTuple):
    """A key prepared for a search. `flat` means that all its calls are accesses to one register."""

    calls: Calls
    transitions: Transitions
    flat: bool


def canonical(calls: Calls, kinds: Kinds, model: Model, initial: Any) -> Canonical:
    """Prepare a key for a search: give equivalent calls one kind, and set up its transition table."""
    merged, flat = canonical_kinds(calls, kinds)
    lens = None if flat else model.lens(kinds.calls[kind] for kind in dict.fromkeys(calls.kinds))
    if lens is not None:
        merged = merge_crashed(calls, kinds, lens)
    return Canonical(merged, Transitions(model, kinds, initial, lens), flat)


def canonical_kinds(calls: Calls, kinds: Kinds) -> tuple[Calls, bool]:
    """Give equivalent register accesses the same kind. Also return whether all calls are register accesses.

    If they aren't, the calls are returned unchanged. Writes of values that no call reads or compares with
    count as equivalent, and so do calls that differ only in whether they returned.
    """
    if not all(map(kinds.flat.__getitem__, calls.kinds)):
        return calls, False
    reads = kinds.reads
    writes = kinds.writes
    differs = kinds.differs
    named = {reads[kind] for kind in calls.kinds} | {differs[kind] for kind in calls.kinds} | {NONE}
    representatives: dict[tuple[int, int | None, int], int] = {}
    renamed: list[int] = []
    for kind in calls.kinds:
        identity = (reads[kind], writes[kind] if writes[kind] in named else None, differs[kind])
        renamed.append(representatives.setdefault(identity, kind))
    return calls._replace(kinds=renamed), True


def merge_crashed(calls: Calls, kinds: Kinds, lens: Merging) -> Calls:
    """Return `calls` with the same kind for all timed-out calls whose effects `lens` can't tell apart."""
    representatives: dict[Hashable, int] = {}
    renamed = [
        representatives.setdefault(lens.call(kinds.calls[kind]), kind) if returned == FOREVER else kind
        for kind, returned in zip(calls.kinds, calls.returns, strict=True)
    ]
    return calls._replace(kinds=renamed)

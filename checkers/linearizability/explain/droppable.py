"""Rules for which calls may be soundly dropped from a refuted history (see `minimize.py`).

In queues and stacks, a value is dropped with all its operations. Removing some values doesn't change which
of the others is oldest, youngest or largest. So all calls known to involve a value are dropped together or
not at all, except that a peek, or a call that found nothing, changes nothing and may be dropped alone. A
crashed removal may be dropped only if it can't have taken a remaining value, because other calls are known to
have taken each of them. `verifier/relaxations/droppable_values.py` has the proofs and rechecks the rules.
"""

from __future__ import annotations

from collections import Counter
from functools import cached_property
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.ceiling import CeilingLens
from ...values import freeze
from ..calls import NONE, Calls, Kinds
from ..search.transitions import Transitions
from .forced_order import writers_of
from .simulation import superfluous

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable

    from ...models import Call, Model
    from .window import Window


MAX_SIMULATED_KINDS = 100
"""If more kinds of calls than this remain, none is tested for being superfluous."""


class _Accesses(NamedTuple):
    """The ids of the values that each call reads and writes, and the sets of calls that the rules use."""

    reads: list[int]
    writes: list[int]
    observers: set[int]
    excluding: set[int]
    not_flat: set[int]


class Dropping:
    """Decides which calls on one key can be dropped from a witness without making its proof unsound.

    `elements` is given for a queue or a stack, where all calls on one value must be dropped together.
    """

    def __init__(
        self, calls: Calls, kinds: Kinds, model: Model, elements: Elements | None, *, by_simulation: bool
    ) -> None:
        self._by_simulation = by_simulation
        self._calls = calls
        self._kinds = kinds
        self._model = model
        self._elements = elements

    @cached_property
    def _accesses(self) -> _Accesses:
        kinds = self._kinds
        column = self._calls.kinds
        excluding = {call for call, kind in enumerate(column) if kinds.differs[kind] != NONE}
        return _Accesses(
            reads=[kinds.reads[kind] for kind in column],
            writes=[kinds.writes[kind] for kind in column],
            observers={call for call, kind in enumerate(column) if kinds.observer[kind]},
            excluding=excluding,
            not_flat=excluding | {call for call, kind in enumerate(column) if not kinds.flat[kind]},
        )

    def closure(self, core: Iterable[int]) -> set[int]:
        """Return the calls and, transitively, all writers of the values that they need."""
        kinds = self._kinds
        column = self._calls.kinds
        writers = writers_of(self._calls, kinds)
        chosen = set(core)
        pending = list(chosen)
        while pending:
            for writer in writers.pop(kinds.reads[column[pending.pop()]], ()):
                if writer not in chosen:
                    chosen.add(writer)
                    pending.append(writer)
        return chosen

    def droppable(self, chosen: set[int], candidates: Iterable[int], window: Window) -> set[int]:
        """Return those of the candidates that may soundly be dropped together from the chosen calls."""
        if self._elements is not None:
            return self._elements.droppable(chosen, candidates)
        accesses = self._accesses
        dropped = set(candidates)
        mutators = dropped - accesses.observers
        if not mutators:
            return dropped
        kept = chosen - dropped
        if accesses.not_flat.isdisjoint(kept) and accesses.not_flat.isdisjoint(mutators):
            return dropped - self._named(mutators, kept)
        # A cas that compared unequal may depend on any write, even one that nobody read.
        if not accesses.excluding.isdisjoint(kept):
            return dropped - mutators
        return dropped - self._visible(mutators, kept, window)

    def _named(self, mutators: set[int], kept: set[int]) -> set[int]:
        """Return the writes in `mutators` that must be kept because a remaining call reads their value.

        The remaining calls are those in `kept`, and the writes that are returned, since a cas reads a value
        too.
        """
        read_by = self._accesses.reads.__getitem__
        writes = self._accesses.writes
        named = set(map(read_by, kept))
        needed: set[int] = set()
        while more := {call for call in mutators - needed if writes[call] in named}:
            needed |= more
            named.update(map(read_by, more))
        return needed

    def _visible(self, mutators: set[int], kept: set[int], window: Window) -> set[int]:
        """Return those of `mutators` that can't be dropped, because a call in `kept` may see their effect.

        This is for calls that are more than plain register accesses, such as appends to a string.
        """
        kinds = self._kinds
        column = self._calls.kinds
        origins = [kinds.values[origin] for origin in sorted(window.origins)]
        staying = {column[call] for call in kept}
        needed: set[int] = set()
        while mutators - needed:
            lens = self._model.lens(kinds.calls[kind] for kind in sorted(staying))
            if lens is None or isinstance(lens, CeilingLens):  # a ceiling hides no call
                return mutators - self._superfluous(mutators, staying, window)
            asked = sorted({column[call] for call in mutators - needed})
            answers = lens.hides([kinds.calls[kind] for kind in asked], origins)
            hidden = {kind for kind, answer in zip(asked, answers, strict=True) if answer}
            more = {call for call in mutators - needed if column[call] not in hidden}
            if not more:
                break
            needed |= more
            staying |= {column[call] for call in more}
        return needed

    def _superfluous(self, mutators: set[int], staying: set[int], window: Window) -> set[int]:
        """Return those of `mutators` that can be dropped because they never make a remaining call legal.

        `staying` are the kinds of the remaining calls. See `simulation.py` for the proof.
        """
        if not self._by_simulation or len(staying) > MAX_SIMULATED_KINDS:
            return set()
        column = self._calls.kinds
        initial = self._kinds.values[window.initial]
        transitions = Transitions(self._model, self._kinds, initial)
        gone = superfluous(transitions, {column[call] for call in mutators}, staying)
        return {call for call in mutators if column[call] in gone}

    def flat(self, chosen: Iterable[int]) -> bool:
        """Return whether all `chosen` calls are register accesses, and none is a cas that found a mismatch.

        Only then may a write be dropped just because no call reads its value.
        """
        return self._accesses.not_flat.isdisjoint(chosen)


_NO_VALUE = object()


class Elements:
    """The calls of a queue or stack, grouped by the value that they are known to involve."""

    def __init__(self, calls: Calls, kinds: Kinds, insert: str, remove: str) -> None:
        self._insert = insert
        described = [kinds.calls[kind] for kind in calls.kinds]
        self._values = [self._value(call) for call in described]
        self._moves = [
            call.f == self._insert or (call.f == remove and not (call.known and call.result is None))
            for call in described
        ]
        self._inserts = [call.f == self._insert for call in described]
        self._lost = {number for number, value in enumerate(self._values) if value is _NO_VALUE}
        self._lost = {number for number in self._lost if self._moves[number]}
        initial = kinds.values[kinds.initial] or ()
        self._left: Counter[Hashable] = Counter(map(freeze, initial))
        self._initial = {freeze(value): value for value in initial}
        self._movers: dict[Hashable, list[int]] = {}
        for call, value in enumerate(self._values):
            if self._moves[call] and value is not _NO_VALUE:
                self._left[value] += 1 if self._inserts[call] else -1
                self._movers.setdefault(value, []).append(call)

    def _value(self, call: Call) -> Hashable:
        if call.f == self._insert:
            return freeze(call.value)
        return freeze(call.result) if call.known and call.result is not None else _NO_VALUE

    def whole(self, calls: Iterable[int], among: Iterable[int]) -> set[int]:
        """Return `calls` plus those in `among` that involve a value which `calls` insert or remove."""
        chosen = set(calls)
        moved = {self._values[call] for call in chosen if self._moves[call]} - {_NO_VALUE}
        return chosen | {call for call in among if self._values[call] in moved}

    def closed(self, core: Iterable[int]) -> set[int]:
        """Return the calls in `core`, plus all further calls that a sound witness must keep with them."""
        everything = range(len(self._values))
        chosen = self.whole(core, everything)
        dropped = self.droppable(set(everything), set(everything) - chosen)
        return set(everything) - dropped

    def droppable(self, chosen: set[int], candidates: Iterable[int]) -> set[int]:
        """Return those of the candidates that may soundly be dropped together from the chosen calls."""
        dropped = set(candidates) & chosen
        staying = {self._values[call] for call in chosen - dropped} - {_NO_VALUE}
        dropped = {call for call in dropped if not self._moves[call] or self._values[call] not in staying}
        kept = {self._values[call] for call in chosen - dropped if self._inserts[call]}
        # A crashed removal may have taken a value that stays, which would then be stuck for ever.
        if self._initial or any(self._left[value] > 0 for value in kept):
            dropped -= self._lost
        return dropped

    def initial(self, shown: set[int], forgotten: Callable[[int], bool]) -> tuple[Any, ...]:
        """Return the container's initial values, without those whose calls were dropped from the witness.

        `shown` are the calls of the witness. `forgotten` tells the calls that lie outside its part of the
        history.
        """
        return tuple(
            value
            for name, value in self._initial.items()
            if all(call in shown or forgotten(call) for call in self._movers.get(name, ()))
        )

"""One key's calls by stage, and the states that they have reached so far. Compiled as a whole.

The model's `step` is called once for each state and kind of call.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeAlias

from ....models.base import ILLEGAL
from ....values import freeze
from ...calls import FOREVER
from ..transitions import changed_by_observer

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ....models.base import Merging, Model
    from ...calls import Calls, Kinds

    Trail: TypeAlias = "tuple[int, int, Trail] | None"
    """The calls that were taken, each with its stage, the latest first."""

UInt64: TypeAlias = int
MAX_STATES = 3_000
"""With more states than this, all are forgotten. A state that is reached again then has two numbers."""
UNNUMBERED = -1


class State:
    """A state of the model, and where each kind of call leads from it: to a state, `SAME` or None."""

    def __init__(self, value: Any) -> None:
        self.value = value
        self.key: Hashable = None
        self.number = UNNUMBERED
        self.successors: dict[int, State | None] | None = None
        self.looked_before: UInt64 = 0
        """The stage after the one that `parked` and `moves` describe."""
        self.unasked = 0
        """The bits of the open calls that they leave out."""
        self.parked = 0
        """The bits of the open calls that leave the state as it is."""
        self.moves: list[Opening] | None = None
        """The open calls that change it."""
        self.place: Any = None
        """What `Sweep` keeps for the state."""


class Opening:
    """A completed call. It has a `bit` while it is open, and `rank` is the stage in which it returns."""

    def __init__(self, call: int, kind: int, bit: int, rank: int) -> None:
        self.call = call
        self.kind = kind
        self.bit = bit
        self.rank = rank


SAME, _UNASKED = State(None), State(None)


def key_of(value: Any) -> Hashable:
    """Return a hashable form that tells states apart as `freeze` does, and is quicker to make of tuples."""
    kind = type(value)
    if kind is int or kind is str:
        return value  # type: ignore[no-any-return]  # one of those two
    if kind is frozenset:
        return ("other", frozenset, value)
    if not isinstance(value, tuple):
        return freeze(value)
    for part in value:
        kind = type(part)
        if kind is not int and kind is not str and part is not None:
            break
    else:
        return ("flat", value)
    return ("tuple", *[key_of(part) for part in value])


class Graph:
    """The stages and the states, both made when a search first gets there."""

    def __init__(self, calls: Calls, kinds: Kinds, model: Model, initial: Any, lens: Merging | None) -> None:
        self.calls = calls
        self.described = kinds.calls
        self.observer = kinds.observer
        self._model = model
        self._step = model.step
        self._lens = lens
        self.states: dict[Hashable, State] = {}
        self._count = 0
        self.initial: State = self.numbered(State(initial if lens is None else lens.state(initial)))
        self.has_moved: set[int] = set()
        """The kinds that were seen to change a state."""
        returns = calls.returns
        self.by_return: list[int] = sorted(range(len(returns)), key=returns.__getitem__)
        completed = len(returns) - returns.count(FOREVER)
        self.timeouts: list[int] = self.by_return[completed:]
        del self.by_return[completed:]
        self._ranks: dict[int, int] = dict(zip(self.by_return, range(completed), strict=True))
        self.open: list[list[Opening]] = []
        """By stage, the open calls, the first to return first."""
        self.fresh: list[int] = []
        """By stage, the bits of the calls that were invoked in it."""
        self.begun: list[int] = []
        """By stage, the number of timeouts that were invoked so far."""
        self._free_bits: list[int] = []
        self._width = 0
        self._invoked = 0

    def _new_bit(self) -> int:
        self._width += 1
        return 1 << (self._width - 1)

    def add_stage(self) -> None:
        other: Opening
        opened: list[Opening] = []
        timed_out = 0
        if self.open:
            opened = self.open[-1][1:]
            other = self.open[-1][0]
            self._free_bits.append(other.bit)
            timed_out = self.begun[-1]
        invokes = self.calls.invokes
        end = self.calls.returns[self.by_return[len(self.open)]]
        fresh = 0
        while self._invoked < len(invokes) and invokes[self._invoked] < end:
            rank = self._ranks.get(self._invoked)
            if rank is None:
                timed_out += 1
            else:
                bit = self._free_bits.pop() if self._free_bits else self._new_bit()
                fresh |= bit
                place: UInt64 = 0
                for other in opened:
                    if other.rank < rank:
                        place += 1
                opened.insert(place, Opening(self._invoked, self.calls.kinds[self._invoked], bit, rank))
            self._invoked += 1
        self.open.append(opened)
        self.fresh.append(fresh)
        self.begun.append(timed_out)

    def forget(self) -> None:
        """Drop all transitions, so that the memory of the states that no search holds is freed."""
        state: State
        for state in self.states.values():
            state.successors = {}
            state.place = None
        self.states = {}

    def numbered(self, state: State) -> State:
        """Return the one state that has this state's value, and give it a number if it is new."""
        if state.number == UNNUMBERED:
            state.key = key_of(state.value)
        found: State = self.states.setdefault(state.key, state)
        if found.number == UNNUMBERED:
            found.number = self._count
            found.successors = {}
            self._count += 1
        return found

    def after(self, state: State, kind: int) -> State | None:
        """Return the state after a call: `SAME` if it is unchanged, and None if the call is illegal.

        Raises:
            ModelError: a call that the model names an observer changed the state.
        """
        assert state.successors is not None
        found: State | None = state.successors.get(kind, _UNASKED)
        if found is _UNASKED:
            found = state.successors[kind] = self._asked(state, kind)
        return found

    def _asked(self, state: State, kind: int) -> State | None:
        value = self._step(state.value, self.described[kind])
        if value is ILLEGAL:
            return None
        if self._lens is not None and value is not state.value:
            value = self._lens.state(value)
        if value is state.value:
            return SAME
        # A state with NaN differs from its copy, which matters only where that would be an error.
        if (value == state.value or self.observer[kind]) and key_of(value) == state.key:
            return SAME
        if self.observer[kind]:
            raise changed_by_observer(self._model, self.described[kind], state.value, value)
        self.has_moved.add(kind)
        return State(value)

    def entered(self, state: State, kind: int) -> State:
        """Return the state to which a call changes `state`, with its number. Most are never entered."""
        found: State | None = self.after(state, kind)
        assert found is not None
        assert state.successors is not None
        if found.number == UNNUMBERED:
            found = state.successors[kind] = self.numbered(found)
        return found

    def look(self, state: State, stage: UInt64, taken: int) -> None:
        """Note which of the open calls that are not `taken` leave a state as it is, and which change it."""
        opening: Opening
        if state.looked_before == stage + 1:
            if state.unasked & taken == state.unasked:
                return
            taken &= state.unasked
        parked = 0
        moves: list[Opening] = []
        opened: list[Opening] = self.open[stage]
        for opening in opened:
            if not opening.bit & taken:
                after = self.after(state, opening.kind)
                if after is SAME:
                    parked |= opening.bit
                elif after is not None:
                    moves.append(opening)
        state.unasked = taken
        state.parked = parked
        state.moves = moves
        state.looked_before = stage + 1

    def moves(self, state: State, stage: UInt64, needed: int, taken: int) -> list[Opening]:
        """Return the open calls that may be taken next. Of equal calls, the first to return goes first."""
        opening: Opening
        other: Opening
        found: list[Opening] = []
        self.look(state, stage, taken)
        assert state.moves is not None
        for opening in state.moves:
            if not opening.bit & taken:
                for other in found:
                    if other.kind == opening.kind and (other.bit & needed or not opening.bit & needed):
                        break
                else:
                    found.append(opening)
        return found

    def order_of(self, trail: Trail) -> list[int]:
        """Return the order of a whole trail. Each call that it didn't take stands where it can be parked."""
        opening: Opening
        steps: list[tuple[int, int, Trail]] = []
        while trail is not None:
            steps.append(trail)
            trail = trail[2]
        placed = {step[0] for step in steps}
        order: list[int] = []
        state: State = self.initial
        for stage in range(len(self.by_return)):
            opened: list[Opening] = self.open[stage]
            while True:
                for opening in opened:
                    if opening.call not in placed and self.after(state, opening.kind) is SAME:
                        placed.add(opening.call)
                        order.append(opening.call)
                if not steps or steps[-1][1] != stage:
                    break
                order.append(steps.pop()[0])
                state = self.entered(state, self.calls.kinds[order[-1]])
                if len(self.states) > MAX_STATES:
                    self.forget()
        assert placed.issuperset(self.by_return), "a parked call has no place"
        return order

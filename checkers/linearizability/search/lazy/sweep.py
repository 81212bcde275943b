"""The exact search for a model with endless states and at most 64 open calls. Compiled as a whole.

After each return it has every configuration that no other dominates. One dominates another of the same state
if it needs no more open calls, has taken no more, and has used no more timeouts.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, TypeAlias

from ...outcome import Cut, Known, Linearization, Refutation
from .graph import SAME, Graph, Opening, State

if TYPE_CHECKING:
    from ....budget import Budget
    from .graph import Trail

UInt64: TypeAlias = int
MAX_STATES = 20_000
"""It forgets later than the other search, since it comes back to a state in many stages."""
WORK_PER_CHARGE: UInt64 = 1024
WORK_PER_CONFIGURATION: UInt64 = 2
"""Reaching this many configurations, or asking the model about as many timeouts, counts as visiting one."""


class Configuration:
    """A partial order: its state, the open calls that it needs and has taken, and the timeouts it used."""

    def __init__(self, state: State) -> None:
        self.state = state
        self.needed: UInt64 = 0
        self.taken: UInt64 = 0
        self.used = 0
        self.trail: Trail = None
        self.next: Configuration | None = None
        """The one before it in the list of its state."""
        self.is_dominated = False


class Place:
    """The configurations of one state in one `turn`, as two linked lists."""

    def __init__(self) -> None:
        self.turn: UInt64 = 0
        self.kept: Configuration | None = None
        """Those that have passed the return."""
        self.waiting: Configuration | None = None
        """Those that take further calls first."""
        self.jumps: list[int] = []
        """Of the first `asked` kinds of timeouts, those that change the state."""
        self.asked: UInt64 = 0


class Sweep:
    """One search, which can be continued at the return at which its last budget ran out."""

    def __init__(self, graph: Graph) -> None:
        self._graph = graph
        self.returned: UInt64 = 0
        """How many returns it has passed."""
        self._front: list[Configuration] = [Configuration(graph.initial)]
        self._known: Known | None = None
        self._supply: dict[int, list[int]] = {}
        """By kind, the numbers of its timeouts so far. The oldest is used first."""
        self._kinds: list[int] = []
        self._supplied = 0
        self._work: UInt64 = 0
        self._turn: UInt64 = 0
        """Counts the attempts to pass a return. The attributes below belong to the current one."""
        self._wanted: UInt64 = 0
        self._wants_observer = False
        self._kept: list[Configuration] = []
        self._waiting: list[Configuration] = []

    def run(self, budget: Budget) -> Linearization | Refutation:
        """Decide the key.

        Raises:
            BudgetExceeded: a limit is reached.
            ModelError: the model contradicts itself.
        """
        graph: Graph = self._graph
        budget.progress.completed = len(graph.by_return)
        while self.returned < len(graph.by_return):
            self._prepare_stage()
            survivors: list[Configuration] = self._survivors(budget)
            if not survivors:
                return self._refutation()
            self._front = survivors
            if len(graph.open[self.returned]) == 1 and len(states := self._states()) == 1:
                self._known = Known(graph.by_return[self.returned], states[0])
            self.returned += 1
            budget.progress.advance(graph.calls.returns, self.returned)
        return Linearization(graph.order_of(self._front[0].trail))

    def _states(self) -> tuple[object, ...]:
        return tuple({each.state.key: each.state.value for each in self._front}.values())

    def _refutation(self) -> Refutation:
        calls = self._graph.calls
        running = [each.call for each in self._graph.open[self.returned]]
        cut = Cut(running[0], self._states(), sorted(running), known=self._known)
        return Refutation("configurations", range(bisect_left(calls.invokes, calls.returns[running[0]])), cut)

    def _prepare_stage(self) -> None:
        graph: Graph = self._graph
        here: Configuration
        if self.returned == len(graph.open):
            graph.add_stage()
        while self._supplied < graph.begun[self.returned]:
            kind = graph.calls.kinds[graph.timeouts[self._supplied]]
            if kind not in self._supply:
                self._kinds.append(kind)
            self._supply.setdefault(kind, []).append(self._supplied)
            self._supplied += 1
        if len(graph.states) > MAX_STATES + len(self._front):
            graph.forget()
            for here in self._front:
                here.state = graph.numbered(here.state)
        wanted: Opening = graph.open[self.returned][0]
        self._turn += 1
        self._wanted = wanted.bit
        self._wants_observer = graph.observer[wanted.kind]
        self._kept = []
        self._waiting = []

    def _survivors(self, budget: Budget) -> list[Configuration]:
        """Extend the front in every way until it no longer needs the returning call."""
        here: Configuration
        fresh: UInt64 = self._graph.fresh[self.returned]
        done: UInt64 = 0
        for here in self._front:
            self._reach(here.state, here.needed | fresh, here.taken, here.used, here.trail, self._wanted)
        while done < len(self._waiting):
            here = self._waiting[done]
            done += 1
            if self._work > WORK_PER_CHARGE:
                self._charge(budget)
            if not here.is_dominated:
                self._extend(here)
        self._charge(budget)
        return [here for here in self._kept if not here.is_dominated]

    def _charge(self, budget: Budget) -> None:
        configurations = self._work // WORK_PER_CONFIGURATION
        self._work %= WORK_PER_CONFIGURATION
        budget.charge(configurations)

    def _extend(self, here: Configuration) -> None:
        graph: Graph = self._graph
        opening: Opening
        stage = int(self.returned)
        owed: UInt64 = here.needed & self._wanted
        moves: list[Opening] = graph.moves(here.state, self.returned, here.needed, here.taken)
        for opening in moves:
            bit: UInt64 = opening.bit
            after: State = graph.entered(here.state, opening.kind)
            trail = (opening.call, stage, here.trail)
            self._reach(after, here.needed & ~bit, here.taken | bit, here.used, trail, owed | bit)
        for kind in self._jumps(here.state) if self._kinds else ():
            for number in self._supply[kind]:
                if not here.used >> number & 1:
                    after = graph.entered(here.state, kind)
                    trail = (graph.timeouts[number], stage, here.trail)
                    self._reach(after, here.needed, here.taken, here.used | 1 << number, trail, owed)
                    break

    def _jumps(self, state: State) -> list[int]:
        """Return the kinds of timeouts that change a state."""
        place: Place = state.place
        while place.asked < len(self._kinds):
            after = self._graph.after(state, self._kinds[place.asked])
            if after is not None and after is not SAME:
                place.jumps.append(self._kinds[place.asked])
            place.asked += 1
            self._work += 1
        return place.jumps

    def _place_of(self, state: State) -> Place:
        if state.place is None:
            state.place = Place()
        place: Place = state.place
        if place.turn != self._turn:
            place.turn = self._turn
            place.kept = place.waiting = None
        return place

    def _reach(  # noqa: PLR0917 - compiled, a method with keyword-only parameters is called as in Python
        self, state: State, needed: UInt64, taken: UInt64, used: int, trail: Trail, owed: UInt64
    ) -> None:
        """Add a configuration to those that have passed the return, to those that go on, or to both.

        It passes only if `owed` has the returning call, which its last step then has settled. Otherwise the
        configuration before it has passed, and can take that step later.
        """
        place: Place = self._place_of(state)
        new: Configuration | None
        self._work += 1
        self._graph.look(state, self.returned, taken)
        parked: UInt64 = state.parked
        needed &= ~parked
        if owed & self._wanted and not needed & self._wanted:
            new = self._inserted(place.kept, state, needed, taken & ~self._wanted, used)
            if new is not None:
                new.trail = trail
                place.kept = new
                self._kept.append(new)
            if self._wants_observer or taken & self._wanted:
                return
        new = self._inserted(place.waiting, state, needed, taken, used)
        if new is not None:
            new.trail = trail
            place.waiting = new
            self._waiting.append(new)

    def _inserted(
        self, head: Configuration | None, state: State, needed: UInt64, taken: UInt64, used: int
    ) -> Configuration | None:
        """Return the new head of a list, or None if the list has a configuration that dominates it."""
        other: Configuration | None = head
        while other is not None:
            if not (other.needed & ~needed | other.taken & ~taken) and _is_subset(other.used, used):
                return None
            if not (needed & ~other.needed | taken & ~other.taken) and _is_subset(used, other.used):
                other.is_dominated = True
            other = other.next
        new: Configuration = Configuration(state)
        new.needed = needed
        new.taken = taken
        new.used = used
        new.next = head
        return new


def _is_subset(some: int, others: int) -> bool:
    return some is others or some & others == some

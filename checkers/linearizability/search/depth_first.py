"""Depth-first search for one linearization, which is fast if there are many.

The nodes are the configurations of `search/configuration_graph.py`, with the same prunings: observers as soon
as they are legal, crashed calls counted by kind and taken only on demand, nothing linearized before a return
requires it. The `Walk` of that module is breadth-first: it visits all live configurations at one return
before the next. This search borrows its moves, but follows one configuration and backtracks when it is stuck.
So it may find a linearization where the walk would run out of budget. Visited configurations are remembered
together with their return (Lowe 2016), so the search terminates. If it finds no linearization, the
configurations at the furthest return are the cut.

A *stage* is the moment just before a return. The search then wants to linearize the call that returns, the
wanted call.

*Order.* First the call that must return next, alone; then calls that make it legal (of 100 running writes,
those of the value that it read); then the others, in each case by earliest return; then runs of crashed
calls, shortest first.
"""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from ...budget import Budget, BudgetExceeded
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Cut, Linearization, Outcome, Refutation, Undecided
from .configuration_graph import Walk, unwind
from .transitions import IMPOSSIBLE, canonical

if TYPE_CHECKING:
    from ...models import Model
    from .crashed_calls import CrashedInARow


def decide(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Outcome:
    """Decide one key, or report how far the search got within the budget.

    Raises:
        ModelError: the model contradicts itself.
    """
    search = _Search(Walk(canonical(calls, kinds, model, initial), kinds, budget))
    try:
        return search.run()
    except BudgetExceeded as exceeded:
        reason = f"{exceeded} was reached"
    except MemoryError:
        reason = "the machine ran out of memory"
    budget.progress.advance(calls.returns, search.furthest)
    return Undecided(
        f"{reason} when {search.furthest:,} of {len(search.stages.completed):,} completed operations"
        " had been ordered"
    )


class _Node(NamedTuple):
    """A configuration: the state, the crashed calls used, and the open calls that are linearized."""

    state: int
    used: int
    mask: int


class _Way(NamedTuple):
    """An outgoing edge: the next node, and the calls that lead there."""

    node: _Node
    calls: tuple[int, ...]


class _Frame(NamedTuple):
    """One level of the depth-first search's stack.

    `stage` is the number of returns passed, `length` the length of the order so far, and `ways` the moves
    still to try.
    """

    stage: int
    length: int
    ways: list[_Way]


class _Frontier(NamedTuple):
    """The states and the running calls at the furthest return that the search has reached.

    If the search fails, they describe where the violation is.
    """

    states: list[int]
    open_calls: tuple[int, ...]
    invoked_calls: int


class _Search:
    """One search over the returns of one key."""

    def __init__(self, walk: Walk) -> None:
        self._walk = walk
        self.stages = _Stages(walk)
        self.furthest = 0
        self._frontier = _Frontier([], (), 0)
        self._order: list[int] = []
        self._seen: set[tuple[int, _Node]] = set()

    def run(self) -> Outcome:
        """Search until a linearization is found or all orders are exhausted."""
        stages = self.stages
        path: list[_Frame] = []
        node = _Node(state=0, used=0, mask=0)
        stages.forward()
        while True:
            node = self._settle(node)
            if stages.stage == len(stages.completed):
                return Linearization(self._order)
            if (stages.stage, node) not in self._seen:
                self._walk.budget.spend()
                self._seen.add((stages.stage, node))
                self._extend_frontier(node)
                path.append(_Frame(stages.stage, len(self._order), self._ways(node)))
            while path and not path[-1].ways:
                path.pop()
            if not path:
                return self._refutation()
            node = self._take_next_way(path[-1])

    def _take_next_way(self, frame: _Frame) -> _Node:
        """Backtrack to `frame`, make the most promising of its untried moves, and return the new state."""
        while self.stages.stage > frame.stage:
            self.stages.back()
        del self._order[frame.length :]
        way = frame.ways.pop()
        self._order.extend(way.calls)
        return way.node

    def _settle(self, node: _Node) -> _Node:
        """Advance from `node` as far as possible without making a choice, and return the resulting state.

        Each read-only call that is legal is ordered, and each return is passed whose call is already ordered.
        """
        stages = self.stages
        walk = self._walk
        state, used, mask = node
        while stages.stage < len(stages.completed):
            mask, observers = walk.absorb(state, mask, None)
            self._order += unwind(observers)
            if not mask & stages.wanted:
                break
            mask ^= stages.wanted
            stages.forward()
        return _Node(state, used, mask)

    def _extend_frontier(self, node: _Node) -> None:
        stages = self.stages
        is_first_node = not self._frontier.states
        if stages.stage > self.furthest or is_first_node:
            self.furthest = stages.stage
            self._frontier = _Frontier([], self._walk.open.calls(), stages.invoked)
        if stages.stage == self.furthest:
            self._frontier.states.append(node.state)

    def _ways(self, node: _Node) -> list[_Way]:
        """Return the moves that the search can make from `node`, the most promising last."""
        walk = self._walk
        wanted_bit = self.stages.wanted
        wanted_kind = walk.open.by_bit[wanted_bit].kind
        ranked = []
        for state, used, bit, calls in walk.successors(*node, self._runs_of_crashed_calls(node)):
            is_wanted = bit == wanted_bit
            enables_wanted = is_wanted or walk.transitions.step(wanted_kind, state) != IMPOSSIBLE
            # The least rank is the best; see "Order" above. All calls but the last are crashed ones.
            rank = (len(calls), not is_wanted, not enables_wanted, walk.calls.returns[calls[-1]])
            ranked.append((rank, _Way(_Node(state, used, node.mask | bit), calls)))
        ranked.sort(key=itemgetter(0), reverse=True)
        return [way for _, way in ranked]

    def _runs_of_crashed_calls(self, node: _Node) -> list[CrashedInARow]:
        walk = self._walk
        if not walk.supply.size:
            return []
        useful = walk.supply.useful(opening.kind for opening in walk.open.by_bit.values())
        return walk.supply.runs(node.state, node.used, useful, walk.transitions, walk.budget)

    def _refutation(self) -> Refutation:
        frontier = self._frontier
        states = tuple(self._walk.transitions.states[state] for state in dict.fromkeys(frontier.states))
        cut = Cut(self.stages.completed[self.furthest], states, frontier.open_calls)
        return Refutation("configurations", tuple(range(frontier.invoked_calls)), cut)


class _Stages:
    """A reversible cursor over the returns, which tracks the open calls."""

    def __init__(self, walk: Walk) -> None:
        self._walk = walk
        returns = walk.calls.returns
        completed = [call for call, returned in enumerate(returns) if returned != FOREVER]
        self.completed = sorted(completed, key=returns.__getitem__)
        self.stage = -1
        self.invoked = 0
        self.wanted = 0
        """The bit of the call that returns next."""
        self._begun: list[int] = []
        """For each return passed, how many calls had begun before it."""

    def forward(self) -> None:
        """Move on to the next return in the history, and mark the calls invoked before it as running."""
        if self.stage >= 0:
            self._walk.open.end(self.completed[self.stage])
        self.stage += 1
        self._begun.append(self.invoked)
        if self.stage == len(self.completed):
            return
        calls = self._walk.calls
        position = calls.returns[self.completed[self.stage]]
        while self.invoked < len(calls.kinds) and calls.invokes[self.invoked] < position:
            if calls.returns[self.invoked] == FOREVER:
                self._walk.supply.invoke(calls.kinds[self.invoked])
            else:
                self._walk.open.begin(self.invoked, calls.kinds[self.invoked])
            self.invoked += 1
        self.wanted = self._walk.open.bit_of(self.completed[self.stage])

    def back(self) -> None:
        """Undo the last step forward. Open calls get the bits that they had."""
        calls = self._walk.calls
        begun = self._begun.pop()
        while self.invoked > begun:
            self.invoked -= 1
            if calls.returns[self.invoked] == FOREVER:
                self._walk.supply.withdraw(calls.kinds[self.invoked])
            else:
                self._walk.open.end(self.invoked)
        self.stage -= 1
        wanted = self.completed[self.stage]
        self._walk.open.begin(wanted, calls.kinds[wanted])
        self.wanted = self._walk.open.bit_of(wanted)

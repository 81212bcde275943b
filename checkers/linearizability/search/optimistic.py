"""A search for any model that expects the history to be valid. It finds orders, and refutes nothing.

A call that timed out may take effect at any later time. An exact search has to keep all of those choices
open, and with a hundred timeouts it never ends. In a real history, though, most of them took effect soon or
never, and few are needed at any one place. An order that is found on that assumption is a proof all the same.

The search is depth-first, and orders a call only when a return requires it (Lowe 2016). Its untried moves are
sorted into levels, by how much they assume:

- ordering a completed call assumes nothing, and stays on its level;
- ordering one of the latest timeouts goes one level up, and older ones further;
- a configuration that was reached before with other timeouts goes up too: it is probably the same dead end;
- so do further states that the same calls lead to. Calls that don't commute, such as appends, have a
  state for each permutation, and if one of them came too early, all permutations are dead ends.

A path that gets further than any before returns to level 0. While none does, the levels take turns, and the
lower ones get more work. So the search widens only where it is stuck, and neither backtracking nor the
combinations of timeouts can starve the other.

Backtracking can't undo a timeout that was spent long ago, where another would have done. So a search that
stays stuck starts again from an earlier point, further back each time, and tries the timeouts in another
order.
"""

from __future__ import annotations

from bisect import insort
from collections import defaultdict
from heapq import heappop, heappush
from random import Random
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from splitbrain.histories.gc_pause import collection_paused

from ..calls import FOREVER, Calls, Kinds
from .configuration_graph import Trail, unwind
from .transitions import IMPOSSIBLE, canonical

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterator, Sequence

    from ...budget import Budget
    from ...models import Model

    Node: TypeAlias = tuple[int, Any, int, int, Trail]
    """The returns passed, the state, the open calls that are ordered, the timeouts used, and the order.

    Bit i of the open calls is the call that returns i returns later. Bit i of the timeouts is the i-th one
    invoked. A named tuple would take a fifth of the search's time.
    """

RECENT_TIMEOUTS = 3
"""How many different unused timed-out calls, the latest ones, are tried first.

It is more than one, since some of them never take effect.
"""
OLDER_TIMEOUTS_FACTOR = 4
"""Each further level tries this many times as many older timed-out calls as the level before.

That way, the timed-out calls of a long past don't hide the likely ones.
"""
STEPS_PER_TURN = 32
"""The steps that a level takes in one turn. They are enough to make the choice of the next level cheap."""
HEAD_START_STEPS = 512
"""How long a level works before the next joins in. With ten clients, most dead ends are left sooner."""
RESTART_STEPS = 6_000
RESTART_RETURNS = 256
"""The steps without progress after which the search first restarts, and how many returns it goes back.

Both double with each restart while the search gets no further.
"""
RESTART_NODES = 64
"""A restart begins with this many nodes of the old path, since the last few may be in a dead end."""
MAX_RESTARTS = 12
"""The search gives up after this many restarts without progress.

By then it has either tried everything, or has run for minutes.
"""
PATIENCE_STEPS = 20_000
PATIENCE_STEPS_WITH_TIMEOUTS = 300_000
"""The steps without progress after which the first turn ends, without and with timed-out calls.

The latter is enough for five restarts. The exact searches are slow with timed-out calls, so they can wait.
"""
PATIENCE_STEPS_PER_CALL = 100
"""The first turn also ends after this many fruitless steps per call of the key.

The exact searches are quick on a short key, so they should not have to wait long.
"""
SUSPICION_STEPS = 50_000
"""After this many steps without progress, the search pauses for a cheap attempt to refute the key.

Few dead ends in a valid history last this long.
"""
MAX_VISITS = 3
"""How often the same search state is explored with different timed-out calls used.

A limit is needed because a counter, for example, reaches one sum in countless ways.
"""
STATES_ON_FIRST_LEVEL = 4
"""How many states of the same calls are explored on level 0. Each further level doubles that."""
FEW_STATES = 256
"""Until the search has seen more states than this, it doesn't put off other orders of the same calls.

With so few states, those orders soon lead to the same state again, so nothing would be gained.
"""


class Problem(NamedTuple):
    """Calls in the order of their invocations, and the rules that an order of them has to follow."""

    kinds: Sequence[int]
    invokes: Sequence[int]
    returns: Sequence[int]
    initial: Any
    step: Callable[[int, Any], Any]
    """Takes a kind and a hashable state, and returns the next state or `IMPOSSIBLE`."""
    observers: Container[int]
    """The kinds that never change the state."""
    queries: Container[int]
    """The kinds that are ordered as soon as they leave the state as it is. They include the observers."""


def problem_of(calls: Calls, kinds: Kinds, model: Model, initial: Any) -> Problem:
    """Return the problem of linearizing one key."""
    calls, transitions, _ = canonical(calls, kinds, model, initial)
    present = set(calls.kinds)
    observers = {kind for kind in present if kinds.observer[kind]}
    queries = set(observers)
    for kind in present - observers:
        # Many models declare no observers. A wrong guess can lose an order, but can't invent one.
        call = kinds.calls[kind]
        if call.value is None and call.result is not None:
            queries.add(kind)
    return Problem(calls.kinds, calls.invokes, calls.returns, 0, transitions.step, observers, queries)


def is_worth_trying(budget: Budget) -> bool:
    """Return whether the budget is large enough for this heuristic search to be worth running.

    It is not for the small budgets with which a witness is shrunk. There the caller hopes for a refutation,
    which this search can't give.
    """
    return budget.remaining > 2 * PATIENCE_STEPS_WITH_TIMEOUTS


def first_patience(calls: Calls) -> int:
    """Return after how many steps without progress the heuristic search first gives way to other searches.

    It can't refute, so on a key that is not linearizable all those steps are wasted.
    """
    most = PATIENCE_STEPS
    if FOREVER in calls.returns:
        most = PATIENCE_STEPS_WITH_TIMEOUTS
    return min(most, PATIENCE_STEPS_PER_CALL * len(calls.kinds))


class _Stage(NamedTuple):
    """The calls that are open just before a return, each as (bit, kind, call), the first to return first."""

    queries: list[tuple[int, int, int]]
    mutators: list[tuple[int, int, int]]
    timeouts: int
    """How many calls that never return have been invoked."""


class _Stages(list[_Stage]):
    """For each return that the search has reached, the calls that are running just before it."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        returns = problem.returns
        completed = (call for call, returned in enumerate(returns) if returned != FOREVER)
        self.by_return = sorted(completed, key=returns.__getitem__)
        self.timeouts: list[int] = []
        self.timeouts_of_kind: dict[int, int] = defaultdict(int)
        """For each kind of call, a bit mask of its timed-out calls, by their indices in `timeouts`."""
        self._rank = {call: rank for rank, call in enumerate(self.by_return)}
        self._open_ranks: list[int] = []
        self._invoked = 0

    def add_next(self) -> None:
        problem = self._problem
        number = len(self)
        position = problem.returns[self.by_return[number]]
        while self._invoked < len(problem.kinds) and problem.invokes[self._invoked] < position:
            if self._invoked in self._rank:
                insort(self._open_ranks, self._rank[self._invoked])
            else:
                self.timeouts_of_kind[problem.kinds[self._invoked]] |= 1 << len(self.timeouts)
                self.timeouts.append(self._invoked)
            self._invoked += 1
        stage = _Stage([], [], len(self.timeouts))
        for rank in self._open_ranks:
            call = self.by_return[rank]
            kind = problem.kinds[call]
            opened = (1 << (rank - number), kind, call)
            if kind in problem.queries:
                stage.queries.append(opened)
            if kind not in problem.observers:
                stage.mutators.append(opened)
        self.append(stage)
        del self._open_ranks[0]


class OptimisticSearch:
    """One search, which can be paused and continued."""

    def __init__(self, problem: Problem) -> None:
        self._problem = problem
        self._stages = _Stages(problem)
        self.completed = len(self._stages.by_return)
        self.furthest = 0
        """The most returns that a path has passed."""
        self._levels: list[list[tuple[int, int, Iterator[Node]]]] = []
        """For each level a heap of untried moves: the furthest first, and of those the newest."""
        self._pushed = 0
        self._steps_since_progress: dict[int, int] = {}
        self._visits: dict[tuple[int, Any, int], tuple[tuple[int, int], ...]] = {}
        """By configuration, the level and the timeouts used of each visit."""
        self._states_seen: set[Any] = set()
        self._states_by_calls: dict[tuple[int, int], int] = {}
        """How many states were reached with these returns passed and open calls ordered."""
        self._records: list[Node] = [(0, problem.initial, 0, 0, None)]
        """The nodes that got further than all before them, without those that a restart gave up."""
        self._fruitless_steps = 0
        self._restarts = 0
        """The restarts since `furthest` last grew. `_fruitless_steps` counts the steps since then."""
        self._random = Random(0)
        self._push(0, 0, iter(self._records[:]))

    def run(self, budget: Budget, patience: int) -> list[int] | None:
        """Return an order, or None after `patience` steps without progress, or when no move is left.

        Raises:
            BudgetExceeded: a limit is reached.
        """
        steps = self._steps_since_progress
        budget.progress.completed = self.completed
        with collection_paused():
            while self._fruitless_steps < patience:
                budget.charge(STEPS_PER_TURN)
                self._fruitless_steps += STEPS_PER_TURN
                is_stuck = not any(self._levels) or sum(steps.values()) > RESTART_STEPS << self._restarts
                has_spent_timeouts = self._records[-1][3] != 0
                if is_stuck and (has_spent_timeouts or self._restarts):
                    self._restart()
                if not any(self._levels) or self._restarts > MAX_RESTARTS:
                    break
                level = min((level for level, heap in enumerate(self._levels) if heap), key=self._due)
                steps[level] = steps.get(level, 0) + STEPS_PER_TURN
                order = self._take_turn(level)
                if order is not None:
                    return order
                budget.progress.advance(self._problem.returns, self.furthest)
        return None

    def _restart(self) -> None:
        back_to = max(0, self._records[-1][0] - (RESTART_RETURNS << self._restarts))
        self._restarts += 1
        while self._records[-1][0] > back_to:
            self._records.pop()
        self._levels.clear()
        self._visits.clear()
        self._states_seen.clear()
        self._states_by_calls.clear()
        self._steps_since_progress.clear()
        for node in self._records[-RESTART_NODES:]:
            self._push(0, node[0], iter([node]))

    def _due(self, level: int) -> int:
        """Return the priority of a level of untried moves. The lowest value gets the next turn.

        Level n thereby gets 1 / (n + 1) as much work as level 0.
        """
        head_start = HEAD_START_STEPS << self._restarts
        return level * head_start + (level + 1) * self._steps_since_progress.get(level, 0)

    def _take_turn(self, level: int) -> list[int] | None:
        heap = self._levels[level]
        for _ in range(STEPS_PER_TURN):
            while heap and (node := next(heap[0][2], None)) is None:
                heappop(heap)
            if not heap:
                break
            assert node is not None
            node = self._pass_returns(node)
            stage = node[0]
            if stage == self.completed:
                return unwind(node[-1])
            if stage > self.furthest:
                self.furthest = stage
                self._fruitless_steps = self._restarts = 0
            if stage > self._records[-1][0]:
                self._records.append(node)
                self._steps_since_progress.clear()
                level = 0
                heap = self._levels[0]
            self._visit(node, level)
        return None

    def _pass_returns(self, node: Node) -> Node:
        """Advance from `node` as far as possible without making a choice, and return the resulting node.

        Each read-only call that is legal is ordered, and each return is passed whose call is already ordered.
        """
        stage, state, ordered, used, trail = node
        stages = self._stages
        step = self._problem.step
        asked = 0
        while stage < self.completed:
            if stage == len(stages):
                stages.add_next()
            if not ordered & 1:
                asked |= ordered
                for bit, kind, call in stages[stage].queries:
                    if not asked & bit and step(kind, state) == state:
                        ordered |= bit
                        trail = (call, trail)
                    asked |= bit
                if not ordered & 1:
                    break
            ordered >>= 1
            asked >>= 1
            stage += 1
        return stage, state, ordered, used, trail

    def _visit(self, node: Node, level: int) -> None:
        """Queue the moves from a search state at `level` or above, unless an earlier visit covers them."""
        stage, state, ordered, used, _ = node
        configuration = (stage, state, ordered)
        visits = self._visits.get(configuration, ())
        for earlier_level, earlier_used in visits:
            if earlier_level <= level:
                if not earlier_used & ~used or len(visits) >= MAX_VISITS:
                    return
                level += 1
        self._visits[configuration] = (*visits, (level, used))
        # Counting would slow down the many short dead ends, and those where the timeouts are the question.
        if not used and self._fruitless_steps > HEAD_START_STEPS and not visits:
            self._states_seen.add(state)
            if len(self._states_seen) > FEW_STATES:
                calls = (stage, ordered)
                earlier = self._states_by_calls.get(calls, 0)
                self._states_by_calls[calls] = earlier + 1
                level = max(level, (earlier // STATES_ON_FIRST_LEVEL).bit_length())
        self._push(level, stage, self._completed_moves(node, level))

    def _push(self, level: int, stage: int, moves: Iterator[Node]) -> None:
        while len(self._levels) <= level:
            self._levels.append([])
        self._pushed += 1
        heappush(self._levels[level], (-stage, -self._pushed, moves))

    def _completed_moves(self, node: Node, level: int) -> Iterator[Node]:
        """Yield the search states that follow from ordering one running call that changes the object.

        Once those are exhausted, the moves that order a timed-out call are queued on the next level.
        """
        stage, state, ordered, used, trail = node
        step = self._problem.step
        for bit, kind, call in self._stages[stage].mutators:
            if not ordered & bit and (after := step(kind, state)) != IMPOSSIBLE:
                yield stage, after, ordered | bit, used, (call, trail)
        invoked = (1 << self._stages[stage].timeouts) - 1
        if unused := invoked & ~used:
            self._push(level + 1, stage, self._timeout_moves(node, level + 1, unused, RECENT_TIMEOUTS))

    def _timeout_moves(self, node: Node, level: int, untried: int, count: int) -> Iterator[Node]:
        """Yield the search states after ordering one of the `count` latest `untried` timed-out calls.

        Only one of several identical calls is tried. Afterwards, the older ones are queued on the next level.
        """
        stage, state, ordered, used, trail = node
        kinds = self._problem.kinds
        timeouts = self._stages.timeouts
        latest: list[int] = []
        while untried and len(latest) < count:
            latest.append(untried.bit_length() - 1)
            untried &= ~self._stages.timeouts_of_kind[kinds[timeouts[latest[-1]]]]
        if self._restarts:
            self._random.shuffle(latest)
        for number in latest:
            call = timeouts[number]
            after = self._problem.step(kinds[call], state)
            if after not in (IMPOSSIBLE, state):
                yield stage, after, ordered, used | 1 << number, (call, trail)
        if untried:
            older = self._timeout_moves(node, level + 1, untried, count * OLDER_TIMEOUTS_FACTOR)
            self._push(level + 1, stage, older)

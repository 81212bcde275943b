"""Refutes a history by prices: optional operations would have to take effect more than once.

Each optional operation gets a non-negative integer price. Now let it take effect any number of times, at
its price each time. A legal order of the history takes each optional operation at most once, so it costs at
most the sum of all prices. So if every legal order, even with repetitions, costs more, or there is none, the
history has no legal order. This holds for any prices, so they need not be trusted.

The cheapest order with repetitions is found by a walk through the events, with the lowest cost of every
configuration: the state, and which open operations have already taken effect. How often the optional ones
did doesn't matter for what can follow, so the walk stays small. It omits only orders that can't be cheaper.
Take a cheapest order with repetitions (if there is one):

1. *Late effects.* Effects are put off until just before the return that demands them, as in the plain walk
   (`brute_force`). Repetitions after the last return are left out: they add cost and explain nothing.
2. *Reads first.* A completed operation that changes no state in which it is legal takes effect as soon as
   it is open and legal. Moving it there changes no state, and costs nothing.
3. *Runs.* Optional operations form runs, each before some completed operation. If that one is legal without
   the run, and leads to the same state, then without the run the order is legal and costs no more.
   Otherwise, the cheapest of all runs between the same two states suffices.
4. *The cheapest path* to a configuration suffices, since its continuations and their costs are the same.

An optional operation may be part of a run from its invocation on. By (1) an order may only become cheaper
when an effect is put off, as more operations have been invoked by then.
"""

from __future__ import annotations

from heapq import heappop, heappush
from itertools import count
from typing import TYPE_CHECKING

from .models import State, take
from .semantics import Task, events_of, registers_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ..budget import Budget
    from .brute_force import Configuration
    from .models.steps import Merge, Transition


def cheapest_order(
    tasks: Sequence[Task],
    held: Mapping[Hashable, Hashable],
    prices: Mapping[int, int],
    budget: Budget,
    merge: Merge | None = None,
) -> int | None:
    """Return the cost of the cheapest order with repetitions, or None if there is none.

    `prices` are by the invocation of an optional task, zero where none is given. `held` is what the registers
    hold at first. `merge` maps the values that the tasks can't tell apart to one.

    Raises:
        BudgetExceeded: there are too many orders. With appends, repetitions may go on for ever.
    """
    return _Walk(tasks, held, prices, budget, merge).cost()


class _Walk:
    def __init__(
        self,
        tasks: Sequence[Task],
        held: Mapping[Hashable, Hashable],
        prices: Mapping[int, int],
        budget: Budget,
        merge: Merge | None,
    ) -> None:
        self._merge = merge
        self._budget = budget
        self._prices = prices
        self._tasks = sorted(tasks, key=lambda one: one.invoke)
        self._numbers = registers_of(tasks)
        self._start: State = tuple(held[register] for register in self._numbers)
        self._open: set[int] = set()
        self._optional: dict[tuple[Transition, ...], int] = {}
        self._after: dict[tuple[tuple[Transition, ...], State], State | None] = {}
        self._runs: dict[State, dict[State, int]] = {}

    def cost(self) -> int | None:
        """Return the lowest total price of the timed-out operations that a legal order needs.

        Each of them may be used any number of times. Returns None if there is no legal order even so.
        """
        alive: dict[Configuration, int] = {(self._start, frozenset()): 0}
        for _, number, returns in events_of(self._tasks):
            if returns:
                alive = self._return(number, alive)
                self._open.remove(number)
                if not alive:
                    return None
            elif self._tasks[number].complete is not None:
                self._open.add(number)
            else:
                self._offer(self._tasks[number])
        return min(alive.values())

    def _offer(self, optional: Task) -> None:
        """Make an operation of unknown outcome available, unless an equal one is no more expensive."""
        price = self._prices.get(optional.invoke, 0)
        if price < self._optional.get(optional.steps, price + 1):
            self._optional[optional.steps] = price
            # Cached runs were found without this operation, and may now be too expensive.
            self._runs.clear()

    def _return(self, number: int, alive: Mapping[Configuration, int]) -> dict[Configuration, int]:
        """Extend each partial order in `alive` until it includes the operation `number`, which returns now.

        Returns the resulting partial orders, each with its lowest cost.
        """
        returned: dict[Configuration, int] = {}
        waiting: dict[int, dict[Configuration, int]] = {}
        for (state, effective), cost in alive.items():
            _keep(waiting.setdefault(len(effective), {}), (state, effective), cost)
        while waiting:
            # Extensions only add effects, so a configuration has its lowest cost by the time its size comes
            # up.
            for (state, effective), cost in waiting.pop(min(waiting)).items():
                if number in effective:
                    _keep(returned, (state, effective - {number}), cost)
                    continue
                for further, paid in self._extensions(state, effective):
                    _keep(waiting.setdefault(len(further[1]), {}), further, cost + paid)
        return returned

    def _extensions(self, state: State, effective: frozenset[int]) -> list[tuple[Configuration, int]]:
        """Return the partial orders after applying one more running operation, each with its added cost.

        The cost is the price of the timed-out operations that are put before it. If some running reads are
        legal, the only result applies all of them.
        """
        pending = [number for number in self._open if number not in effective]
        reads = [number for number in pending if self._only_reads(number) and self._takes(number, state)]
        # Rule 2: taking all legal reads at once replaces every subset of them.
        if reads:
            return [((state, effective.union(reads)), 0)]
        extensions: list[tuple[Configuration, int]] = []
        for number in pending:
            with_it = effective | {number}
            alone = self._take(self._tasks[number].steps, state)
            if alone is not None:
                extensions.append(((alone, with_it), 0))
            for reached, cost in self._runs_from(state).items():
                after = self._take(self._tasks[number].steps, reached)
                # Rule 3: a run that makes no difference to this operation only adds cost.
                if after is not None and after != alone:
                    extensions.append(((after, with_it), cost))
        return extensions

    def _runs_from(self, start: State) -> dict[State, int]:
        """Return the states to which runs of optional operations lead, with the cost of the cheapest."""
        if start not in self._runs:
            reached: dict[State, int] = {}
            waiting: list[tuple[int, int, State]] = [(0, 0, start)]
            pushed = count(1)  # so that the heap never compares states
            while waiting:
                cost, _, state = heappop(waiting)
                if state in reached:
                    continue
                reached[state] = cost
                for steps, price in self._optional.items():
                    after = self._take(steps, state)
                    if after is not None and after not in reached:
                        heappush(waiting, (cost + price, next(pushed), after))
            del reached[start]
            self._runs[start] = reached
        return self._runs[start]

    def _only_reads(self, number: int) -> bool:
        """Whether a task changes no state in which it is legal."""
        return all(
            step.kind in ("read", "unequal") or (step.kind == "equal" and step.found == step.left)
            for step in self._tasks[number].steps
        )

    def _takes(self, number: int, state: State) -> bool:
        return self._take(self._tasks[number].steps, state) is not None

    def _take(self, steps: tuple[Transition, ...], state: State) -> State | None:
        """Return the state after an operation, or None where it is illegal."""
        self._budget.charge(1)
        if (steps, state) not in self._after:
            after = take(steps, state, self._numbers, self._budget)
            if after is not None and self._merge is not None:
                after = tuple(map(self._merge, self._numbers, after))
            self._after[steps, state] = after
        return self._after[steps, state]


def _keep(costs: dict[Configuration, int], configuration: Configuration, cost: int) -> None:
    costs[configuration] = min(cost, costs.get(configuration, cost))

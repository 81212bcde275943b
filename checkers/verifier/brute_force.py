"""Exhaustive linearizability check for small histories, with one pruning and no code of the searches.

A history is linearizable if its operations can be put in an order, each completed one exactly once and
each optional one at most once, that respects real time and is legal (Herlihy & Wing 1990).

*The plain walk* tries all such orders. It goes through the events with the set of all configurations that the
system may be in: a state, and which open operations have already taken effect. What can still follow depends
on nothing else. At the return of an operation every configuration is extended in every way by open
operations, until this one has taken effect. That loses no order: between two returns there are only
invocations, so an effect can be put off until just before the next return and respects real time there too
(Lowe 2016, just-in-time linearization). If no configuration remains, there is no order.

The one pruning: of optional operations with the same steps a later one is taken only after the earlier
ones. They are interchangeable: in an order that takes a later one and leaves an earlier one out, or has
it behind, let the two change places, or put the earlier one in the later one's place. It was invoked
before the later one, and never returned, so real time still holds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeAlias

from .models import State, take
from .semantics import Task, events_of, registers_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ..budget import Budget
    from .models.steps import Transition

Configuration: TypeAlias = "tuple[State, frozenset[int]]"


def exhaust(tasks: Sequence[Task], held: Mapping[Hashable, Hashable], budget: Budget) -> list[int] | None:
    """Try all orders of some operations, and return a legal one as their positions, or None if there is none.

    `held` is what the registers hold at first.

    Raises:
        BudgetExceeded: there are too many orders to try.
    """
    # Twins take turns by invocation, so they must be found in that order.
    tasks, numbers = sorted(tasks, key=lambda one: one.invoke), registers_of(tasks)
    twin_before = _twins(tasks)
    # With each configuration goes one way to it, as a linked list from its end.
    alive: dict[Configuration, Any] = {(tuple(held[register] for register in numbers), frozenset()): None}
    open_tasks: set[int] = set()
    for _, number, returns in events_of(tasks):
        if not returns:
            open_tasks.add(number)
            continue
        waiting = list(alive)
        for state, effective in waiting:
            budget.charge(1)
            # Effects after the returning one can wait for the next return, where they are tried anyway.
            if number not in effective:
                for candidate in open_tasks - effective:
                    if twin_before[candidate] is not None and twin_before[candidate] not in effective:
                        continue
                    after = take(tasks[candidate].steps, state, numbers, budget)
                    if after is not None and (extended := (after, effective | {candidate})) not in alive:
                        alive[extended] = tasks[candidate].invoke, alive[state, effective]
                        waiting.append(extended)
        alive = {(state, done - {number}): way for (state, done), way in alive.items() if number in done}
        open_tasks.remove(number)
        if not alive:
            return None
    order = []
    way = next(iter(alive.values()))
    while way is not None:
        position, way = way
        order.append(position)
    return order[::-1]


def _twins(tasks: Sequence[Task]) -> list[int | None]:
    """Return, for each operation of unknown outcome, the index of the previous one with the same effect.

    The entry is None if there is no such operation, and for completed operations.
    """
    latest: dict[tuple[Transition, ...], int] = {}
    twins: list[int | None] = []
    for number, one in enumerate(tasks):
        # Completed operations are never twins: their returns give them different deadlines.
        twins.append(latest.get(one.steps) if one.complete is None else None)
        if one.complete is None:
            latest[one.steps] = number
    return twins

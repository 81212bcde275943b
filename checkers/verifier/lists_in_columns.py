"""Fast path that replays an order of list-append transactions on a large history's columns.

The conditions are those of `linearizations.py`. This path can only confirm. Anything that it does not
confirm is replayed there, which also produces the error message.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import checking, kernel, part

from .models.steps import identity

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

    from ..budget import Budget
    from .semantics import Semantics

_NONE = -1


class _Actions(NamedTuple):
    """Transaction t has the actions from `first[t]` up to `first[t + 1]`.

    An action appends to the list `key`, or reads it. What it appended or found is the `length` items of
    `elements` from `start` on.
    """

    first: Column
    appends: Column
    key: Column
    start: Column
    length: Column
    elements: Column


def confirms(semantics: Semantics, history: History, order: Sequence[int], budget: Budget) -> bool:
    """Return whether the order is certainly a linearization of transactions on initially empty lists.

    Raises:
        BudgetExceeded: the time, memory or work is spent.
    """
    found = history.actions
    if found is None or not found.lists or history.keyed or history.versions:
        return False
    if (
        semantics.model != "list-append"
        or semantics.keyed
        or semantics.initial not in (None, {})
        or semantics.initials
    ):
        return False
    # Two columns for one list would each look consistent by itself.
    if len({identity(name) for _, name in found.keys}) < len(found.keys):
        return False
    numbers = {position: number for number, position in enumerate(history.invoke)}
    ordered = column(numbers.get(position, _NONE) for position in order)
    actions = _Actions(found.first, found.kind, found.key, found.start, found.length, found.elements)
    last = filled(len(found.keys), _NONE)
    previous = filled(len(found.kind), _NONE)
    with checking(budget.check):
        holds = (
            _is_complete(ordered, history.status, filled(len(history), 0))
            and _respects_real_time(ordered, history.status, history.invoke, history.complete)
            and _is_legal(ordered, history.status, actions, last, previous)
        )
    budget.charge(len(found.kind) if holds else 0)
    return holds


@kernel
def _is_complete(order: Column, status: Column, placed: Column) -> bool:
    """Return whether the order holds every completed transaction, none that failed, and none twice."""
    for transaction in order:
        if transaction == _NONE or placed[transaction] or status[transaction] == FAIL:
            return False
        placed[transaction] = 1
    for transaction in range(len(status)):
        if status[transaction] == OK and not placed[transaction]:
            return False
    return True


@kernel
def _respects_real_time(order: Column, status: Column, invoke: Column, complete: Column) -> bool:
    """Return whether no transaction had returned when one that stands before it was invoked."""
    latest = -1
    for transaction in order:
        if status[transaction] == OK and complete[transaction] < latest:
            return False
        latest = max(latest, invoke[transaction])
    return True


@kernel
def _is_legal(order: Column, status: Column, actions: _Actions, last: Column, previous: Column) -> bool:
    """Run the transactions. A list is its `last` append, and each append knows the `previous` one."""
    for transaction in order:
        for action in range(actions.first[transaction], actions.first[transaction + 1]):
            key = actions.key[action]
            if actions.appends[action]:
                previous[action] = last[key]
                last[key] = action
            # The reads of a transaction that timed out were never seen, so any list will do.
            elif status[transaction] == OK and not _finds(actions, action, last[key], previous):
                return False
    return True


@part
def _finds(actions: _Actions, read: int, append: int, previous: Column) -> bool:
    """Return whether a read found exactly the list that ends with this append."""
    for place in range(actions.length[read] - 1, -1, -1):
        if append == _NONE:
            return False
        if actions.elements[actions.start[read] + place] != actions.elements[actions.start[append]]:
            return False
        append = previous[append]
    return append == _NONE

"""Finds the first violation of a register, because the faults near a witness get the blame.

The general searches stop at the first return that no order explains. The algorithms for unique values look at
the whole key, and name any contradiction. A refuted prefix stays refuted as it grows, so bisection finds the
shortest.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING, Any

from ..calls import FOREVER, Calls, Kinds
from ..dispatch import decide
from ..outcome import Decided, Refutation

if TYPE_CHECKING:
    from ...budget import Budget
    from ...models import Model

MAX_VISITED_CALLS = 4_000_000
"""A few seconds. It is enough for the whole bisection of a key with 200,000 calls."""


def end_of(calls: Calls, refutation: Refutation) -> int:
    """Return the position by which a contradiction has shown, or `FOREVER` if none of its calls returned."""
    if refutation.cut is not None:
        return calls.returns[refutation.cut.stuck]
    returns = (calls.returns[call] for call in refutation.core)
    return max((returned for returned in returns if returned != FOREVER), default=FOREVER)


def earlier_refutation(
    calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget, *, before: int
) -> Decided | None:
    """Return the refutation of the shortest refuted prefix that ends before a position, if there is one."""
    earliest = None
    low = 0
    high = before
    end = high - 1  # most keys have one violation, and then this trial is the only one
    visited = 0
    while low < high and visited < MAX_VISITED_CALLS and not budget.ended:
        invoked = range(bisect_right(calls.invokes, end))
        running = {call for call in invoked if calls.returns[call] > end}
        members = [call for call in invoked if call not in running or not kinds.observer[calls.kinds[call]]]
        visited += len(members)
        prefix = calls.restricted(members, running)
        outcome, algorithm, _ = decide(prefix, kinds, model, initial, budget, method="fast")
        if isinstance(outcome, Refutation):
            earliest = Decided(Refutation(outcome.rule, [members[call] for call in outcome.core]), algorithm)
            high = end
        else:
            low = end + 1
        end = (low + high) // 2
    return earliest

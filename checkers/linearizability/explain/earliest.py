"""Finds the first violation of a key, because the faults near a witness get the blame.

The general searches stop at the first return that no order explains. The near-linear algorithms look at the
whole key, and name any contradiction. A refuted prefix stays refuted as it grows, so bisection finds the
shortest.
"""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING, Any

from ..calls import FOREVER, Calls, Kinds
from ..dispatch import decide
from ..outcome import Cut, Decided, Refutation
from .witness import CANDIDATE_CONFIGURATIONS, with_crashed

if TYPE_CHECKING:
    from ...budget import Budget
    from ...models import Model

MAX_VISITED_CALLS = 1_000_000
"""The most calls that the bisection for the earliest violation may visit in all: a second or two.

That is enough for the whole bisection of a key with 50,000 calls.
"""
MAX_SEARCHED_CALLS = 5_000
"""In a key with more calls than this, only the fast algorithms look for an earlier violation.

A search would cost more than finding the first violation did.
"""


def end_of(calls: Calls, refutation: Refutation) -> int:
    """Return the position in the history at which a violation became visible.

    That is the return at which the search got stuck, or else the latest return among the conflicting calls.
    It is `FOREVER` if none of them returned.
    """
    if refutation.cut is not None:
        return calls.returns[refutation.cut.stuck]
    returns = (calls.returns[call] for call in refutation.core)
    return max((returned for returned in returns if returned != FOREVER), default=FOREVER)


def earlier_refutation(
    calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget, *, before: int
) -> Decided | None:
    """Return the refutation of the shortest refuted prefix that ends before a position, if there is one."""
    earliest = None
    crash_shift = 0  # an access to a register is the same with and without its result
    if model.fast:
        crash_shift = len(kinds.calls)
        kinds = with_crashed(kinds)
    method = "fast" if model.fast or len(calls.kinds) > MAX_SEARCHED_CALLS else "auto"
    low = 0
    high = before
    end = high - 1  # most keys have one violation, and then this attempt is the only one
    visited = 0
    while low < high and visited < MAX_VISITED_CALLS and not budget.ended:
        invoked = range(bisect_right(calls.invokes, end))
        running = {call for call in invoked if end < calls.returns[call] != FOREVER}
        members = [call for call in invoked if call not in running or not kinds.observer[calls.kinds[call]]]
        visited += len(members)
        prefix = calls.restricted(members, running, crash_shift)
        share = budget.part(configurations=CANDIDATE_CONFIGURATIONS)
        outcome, algorithm, _ = decide(prefix, kinds, model, initial, share, method=method)
        if isinstance(outcome, Refutation) and (
            outcome.argument or (model.fast and outcome.rule.startswith("never-"))
        ):
            high = (
                end  # "never removed" may be untrue of the whole key. A register's sentences say "by then".
            )
        elif isinstance(outcome, Refutation) and outcome.prices is None:
            earliest = Decided(_renumbered(outcome, members), algorithm)
            high = end
        else:
            low = end + 1
        end = (low + high) // 2
    return earliest


def _renumbered(refutation: Refutation, members: list[int]) -> Refutation:
    """Return the refutation of a prefix, with its calls numbered as in the whole key."""
    cut = refutation.cut
    if cut is not None:
        cut = Cut(members[cut.stuck], cut.states, [members[call] for call in cut.open])
    return refutation._replace(core=[members[call] for call in refutation.core], cut=cut)

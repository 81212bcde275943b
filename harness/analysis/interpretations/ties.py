"""Breaks ties between time stamps, so that a valid history also keeps each client's own order.

Events with equal time stamps form a tie. A history is first read as if all operations in a tie overlapped
(`histories/time_order.py`). A violation found that way is real. But the history is valid only if it is valid
for some way to break the ties. Breaking a tie means ordering its handoffs, the points at which a client ends
one operation and begins its next.

There are too many orders to try them all. So `tie_guess.py` suggests one, and the checker decides it. If that
order is invalid, two weaker checks can prove that every order is. One keeps only a single client's order. The
other breaks the ties that the witness touches in every way, and lets the other ties overlap. Such a proof has
no certificate, because a certificate describes only one order of events.
"""

from __future__ import annotations

from bisect import bisect_left
from contextlib import suppress
from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.histories.time_order import Handoff, by_time, ties

from ..deciding import HistoryToDecide, decide
from .engine import withdrawn
from .tie_guess import guess_ranks

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.checkers.result import CheckResult
    from splitbrain.histories import History


MAX_CHECKED_OPERATIONS, MIN_CHECKS = 500_000, 3
"""The most operations that all checks of tie breaks may cover together, and the checks always allowed."""
CHECK_OVERHEAD_OPERATIONS = 100
MAX_TIES, MAX_HANDOFFS = 12, 7
"""The most tied time stamps whose orders are enumerated together, and the most clients' steps at one."""
UNDECIDED = (
    "The history is valid if operations with equal time stamps overlap, but no linearization was found that"
    " keeps each client's own order too. Log finer time stamps."
)


def keep_client_order(valid: CheckResult, case: HistoryToDecide) -> tuple[CheckResult, History]:
    """Recheck a history that is valid if equal time stamps overlap, now keeping each client's own order.

    Return the result, and the version of the history that the result refers to.
    """
    history = case.history
    tied = ties(case.history)

    checks_left = max(MIN_CHECKS, MAX_CHECKED_OPERATIONS // (len(history) + CHECK_OVERHEAD_OPERATIONS))

    def under(tie_breaks: Mapping[int, Sequence[Handoff]]) -> tuple[CheckResult, History]:
        nonlocal checks_left
        if (checks_left := checks_left - 1) < 0:
            raise BudgetExceeded("the limit on tie breaks")
        case.budget.check()
        broken = by_time(history, tie_breaks)
        return decide(case._replace(history=broken)), broken

    with suppress(BudgetExceeded):
        rank = guess_ranks(case, valid.certificate or {})
        guess = {time: sorted(each, key=lambda one: rank[one.operation]) for time, each in tied.items()}
        result, broken = under(guess)
        tried: set[int] = set()
        while result.valid is False:
            cited = _in_witness(result, broken)
            for process in dict.fromkeys(broken.process[index] for index in reversed(cited)):
                own = {
                    time: [each for each in handoffs if each.process == process]
                    for time, handoffs in tied.items()
                }
                if (alone := under({time: each for time, each in own.items() if each}))[0].valid is False:
                    return replace(alone[0], certificate=None), alone[1]
            suspects = {
                time[index] for index in cited for time in (broken.time, broken.end_time)
            } & tied.keys()
            if suspects <= tried:  # changing a few ties at a time did not help
                suspects = set(tied)
            tried |= suspects
            choices = _tie_breaks([(time, tied[time]) for time in sorted(suspects)])
            possible = next((each for each in choices if under(each)[0].valid is not False), None)
            if possible is None:
                result, broken = under({time: guess[time] for time in suspects})
                return replace(result, certificate=None), broken
            result, broken = under(guess := guess | possible)
        if result.valid is True:
            return valid, history
    return withdrawn(valid, UNDECIDED), history


def _in_witness(invalid: CheckResult, history: History) -> list[int]:
    cited = (each for violation in invalid.violations for each in violation.evidence.get("operations", ()))
    return [bisect_left(history.invoke, each["position"]) for each in cited]


def _tie_breaks(tied: Sequence[tuple[int, Sequence[Handoff]]]) -> Iterator[dict[int, list[Handoff]]]:
    """Yield each way to break some ties, or raise `BudgetExceeded` if they are far too many."""
    if len(tied) > MAX_TIES or any(len(handoffs) > MAX_HANDOFFS for _, handoffs in tied):
        raise BudgetExceeded("the limit on tie breaks")
    for orders in product(*(_orders(handoffs) for _, handoffs in tied)):
        yield {time: order for (time, _), order in zip(tied, orders, strict=True)}


def _orders(handoffs: Sequence[Handoff]) -> Iterator[list[Handoff]]:
    """Yield each order of the clients' steps at one time stamp that keeps every client's own order."""
    if not handoffs:
        yield []
        return
    for first in {each.process: each for each in reversed(handoffs)}.values():
        for rest in _orders([each for each in handoffs if each != first]):
            yield [first, *rest]

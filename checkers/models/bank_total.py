"""A bank model that checks only the total: transfers neither create nor destroy money.

Databases that promise less than linearizability still promise this. If the initial total isn't stated, any
total is allowed that all reads agree on.
"""

from __future__ import annotations

from functools import reduce
from typing import Any, ClassVar

from ..values import ANYTHING, show
from .amounts import are_balances, by_account, is_amount, plus
from .base import ILLEGAL, Call, Model, cannot_begin, unapplied_complaint


class BankTotal(Model):
    """`transfer` anything, and `read` -> {account: balance}: the sum is always the same."""

    name: ClassVar[str] = "bank-total"
    ignores_results: ClassVar[tuple[str, ...]] = ("transfer",)
    summary: ClassVar[str] = "accounts whose total never changes: transfer, read -> balances"
    functions: ClassVar[tuple[str, ...]] = ("transfer", "read")
    explained_by: ClassVar[str] = "splitbrain.checkers.linearizability.explain.bank_totals:BankTotals"
    preference: ClassVar[int] = -1  # it takes any transfer, and would pass what a bank refuses
    initial: Any = None

    def complaint(self, call: Call) -> str | None:
        problem = super().complaint(call) or unapplied_complaint(call)
        if problem is None and call.f == "read" and call.known and call.result is not ANYTHING:
            return (
                None
                if total(call.result) is not None
                else f"needs {{account: number}}, not {show(call.result)}"
            )
        return problem

    def starting(self, initial: Any) -> tuple[Model, Any]:
        """Accept a total, balances, or null if the total is unknown."""
        state = None if initial is None else plus(initial, 0) if is_amount(initial) else total(initial)
        if state is None and initial is not None:
            raise cannot_begin(self.name, initial, "give a total or balances")
        return self, state

    def is_observer(self, call: Call) -> bool:
        """Return whether a call leaves the model's state, the total, unchanged.

        A completed read may not, since the first read determines the total if it was unknown.
        """
        return call.f == "transfer" or not call.known

    def loosen(self, call: Call) -> Call:
        """Return the call, changed to match any state if it is a completed read of null.

        The base class does that only for the functions in `observers`, and reads are not among them here.
        """
        is_empty = call.f == "read" and call.known and call.result is None
        return call._replace(result=ANYTHING) if is_empty else call

    def step(self, state: Any, call: Call) -> Any:
        """Return the bank's total after `call`, or `ILLEGAL` if the call read balances with another total."""
        if call.f == "transfer" or not call.known or call.result is ANYTHING:
            return state
        found = total(call.result)
        return found if state in (None, found) else ILLEGAL


def total(balances: Any) -> float | None:
    """Return the sum of the balances that are not null, or None if the value is something else."""
    if not are_balances(balances):
        return None
    amounts: list[float] = [0, *filter(None, by_account(balances).values())]
    return reduce(plus, amounts)

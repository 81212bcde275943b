"""Isolation levels of a bank, decided by the sum of its balances.

Transfers preserve the total, so every snapshot of all accounts has the same one. A read with another total
saw half of a transfer, or an update was lost. Parallel snapshot isolation and all stronger levels forbid
both. Correct totals prove no level, because balances don't show which transfers a read saw. So a history is
valid only if it is linearizable, and otherwise unknown.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..linearizability.check import check_linearizable
from ..models.bank_total import BankTotal, total
from ..result import CheckResult, Violation
from ..values import name_of_key
from . import levels
from .evidence import described

if TYPE_CHECKING:
    from splitbrain.histories.history import History, Operation

    from ..budget import Budget
    from ..models import Model


def check_bank(history: History, model: Model, level: str, initial: Any, budget: Budget) -> CheckResult:
    """Decide whether reads of balances and transfers have an isolation level.

    Raises:
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    linear = check_linearizable(history, model, initial=initial, budget=budget)
    if linear.valid is True:
        return replace(linear, checker=level)
    found = _wrong_total(history, initial)
    totals = check_linearizable(history, BankTotal(), initial=initial, budget=budget) if found else None
    # The search over totals gives the certificate, and is a second opinion on the sums.
    if not found or totals is None or totals.valid is True or "G-single" not in levels.forbidden(level):
        reason = (
            f"The level {level} can't be decided, because balances don't show which transfers a read saw. "
            f"The history is not strictly serializable: {linear.reason}"
            if linear.valid is False
            else linear.reason
        )
        return replace(linear, checker=level, valid="unknown", reason=reason, violations=(), certificate=None)
    summary, operation = found
    evidence = {"operations": [described(operation)], "edges": [], "circle": [], "explanation": []}
    violation = Violation("ISO", summary, {"anomaly": "G-single", **evidence})
    return CheckResult(
        level, False, "totals", summary, (violation,), totals.certificate, operations=len(history)
    )


def _wrong_total(history: History, initial: Any) -> tuple[str, Operation] | None:
    """Return a description and the operation of the first read whose balances have a wrong sum, or None.

    The right sum is that of `initial`, or that of the key's first read if no initial balances are given.
    """
    totals: dict[int, float | None] = {}
    for index, operation in enumerate(history):
        if operation.f != "read" or operation.status != "ok":
            continue
        found = total(operation.result)
        start = total(initial) if isinstance(initial, (dict, list)) else found
        expected = totals.setdefault(history.key[index], start)
        if found != expected:
            of = "" if operation.key is None else f" of {name_of_key(operation.key)}"
            summary = (
                f"G-single (read skew): the read at position {operation.invoke} found balances{of} that add "
                f"up to {found:,}, but the total should be {expected:,}."
            )
            return summary, operation
    return None

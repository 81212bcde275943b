"""Isolation levels of a grow-only set, decided by translating it to transactions on registers.

Each element is a register that counts its occurrences. An add writes one register, and a read reads them all.
Two reads that each lack an element of the other are then a long fork.

That is costly: unless the history is linearizable, the number of reads times the number of elements may be at
most five million.
"""

from __future__ import annotations

import json
from array import array
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..linearizability.check import check_linearizable
from ..models.transactions import RwRegister
from .check import check_isolation
from .evidence import described

if TYPE_CHECKING:
    from splitbrain.histories.history import History

    from ..budget import Budget
    from ..models import Model
    from ..result import CheckResult

MAX_READS_TIMES_ELEMENTS = 5_000_000
"""The limit on reads times elements. This many take about two gigabytes."""


def check_set(history: History, model: Model, level: str, budget: Budget) -> CheckResult:
    """Decide whether adds and reads of sets that began empty have an isolation level.

    Raises:
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    linear = replace(check_linearizable(history, model, budget=budget), checker=level)
    # A linearizable set has every level, and that check is far cheaper than the translation.
    if linear.valid is not False:
        return linear
    added: list[dict[str, int]] = [{} for _ in history.keys]
    for each in history:
        if each.f == "add":
            added[history.key[each.index]][_register(each.value)] = 0
    if (
        sum(len(added[history.key[each.index]]) for each in history if each.f != "add")
        > MAX_READS_TIMES_ELEMENTS
    ):
        reason = f"There are too many reads of too many elements to decide {level}: read less often."
        reason += f" The history is not strictly serializable: {linear.reason}"
        return replace(linear, valid="unknown", reason=reason, violations=(), certificate=None)
    actions: list[list[Any]] = []
    for each in history:
        if each.f != "add" and each.status == "ok":
            counts = added[history.key[each.index]] | Counter(map(_register, each.result or ()))
            actions.append([["r", name, count] for name, count in counts.items()])
        else:
            actions.append([["w", _register(each.value), 1]] if each.f == "add" else [])
    one_function = array("q", bytes(8 * len(history)))
    transactions = replace(history, f=one_function, functions=("txn",), values=actions, results=actions)
    empty = {name: 0 for names in added for name in names}
    result = check_isolation(transactions, RwRegister, consistency=level, initial=empty, budget=budget)
    return _of_operations(result, history, model)


def _register(element: Any) -> str:
    return f"count({json.dumps(element, sort_keys=True)})"


def _of_operations(result: CheckResult, history: History, model: Model) -> CheckResult:
    """Rewrite the evidence and the certificate in terms of the original adds and reads."""
    violations = []
    for violation in result.violations:
        about = {each["position"] for each in violation.evidence["operations"]}
        operations = [described(each) for each in history if each.invoke in about]
        violations.append(replace(violation, evidence={**violation.evidence, "operations": operations}))
    proof = result.certificate and {**result.certificate, "model": model.name, "initial": None}
    return replace(result, violations=tuple(violations), certificate=proof)

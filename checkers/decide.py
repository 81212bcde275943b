"""`check_history`, which selects the checker for a history's model and consistency level.

Transactions whose dependencies can be inferred (`Model.dependencies`) are decided from those, at any
isolation level. Other histories, and transactions for which inference is inconclusive, are searched for a
linearization.
"""

from __future__ import annotations

import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal

from splitbrain.histories.conventions import is_transaction
from splitbrain.histories.history import OK, History

from .budget import Budget
from .isolation.levels import (
    BANKS,
    CAUSAL,
    LEVELS,
    LINEARIZABLE,
    OF_REGISTERS,
    REGISTERS,
    SEQUENTIAL,
    SEQUENTIAL_TRANSACTIONS,
    SESSIONS,
    SETS,
    is_strong,
)
from .isolation.levels import DEFAULT as STRICT
from .linearizability.check import UNSET, check_linearizable
from .models.base import Model, ModelMismatch, WorkloadModel
from .models.predicates import ClosedPredicate
from .models.register import MultiRegister
from .models.variants import Variant, to_decide

if TYPE_CHECKING:
    from collections.abc import Callable

    from .result import CheckResult


def check_history(  # noqa: C901, PLR0911, PLR0912, PLR0915 - one branch for each way to decide
    history: History,
    model: Model | type[Model],
    *,
    consistency: str | None = None,
    assume: str | None = None,
    max_staleness: float | None = None,
    initial: Any = UNSET,
    nil_reads: Literal["exact", "any"] = "exact",
    method: str = "auto",
    timeout: float | None = None,
    max_memory_mb: float | None = None,
    clock: Callable[[], float] = time.monotonic,
    budget: Budget | None = None,
    **options: Any,
) -> CheckResult:
    """Decide whether a history has a consistency level, and prove it.

    The default level is linearizability, which for transactional models is called strict serializability.
    `assume` is a guarantee that each register of the transactions has by itself
    (`isolation/stated_order.py`). With `max_staleness`, a read may be stale by that many seconds
    (`staleness/`). The other arguments are those of `check_linearizable`.

    Raises:
        ModelMismatch: the model doesn't support an operation's shape, or the level.
        ModelError: the model contradicts itself.
    """
    model = to_decide(model)
    budget = budget or Budget(timeout, max_memory_mb, clock)
    if max_staleness:
        from .staleness.check import check_staleness

        _refuse_other_levels(consistency, assume)
        options |= {"initial": initial, "nil_reads": nil_reads, "method": method, "budget": budget}
        return check_staleness(history, model, round(max_staleness * 1e9), **options)
    if isinstance(model, WorkloadModel):
        model.refuse_unused_rules()
    if isinstance(model, ClosedPredicate):
        has_start = options.get("initials") or (initial is not UNSET and initial)
        is_usual = not (assume or has_start) and nil_reads == "exact" and method == "auto"
        level = _level(history, model, consistency)
        return _check_predicates(history, model, level, budget, options.get("keyed"), is_usual=is_usual)
    if isinstance(model, WorkloadModel):
        stated = consistency or assume or options.get("initials") or (initial is not UNSET and initial)
        is_usual = not stated and nil_reads == "exact" and method == "auto"
        return _check_workload(history, model, budget, options.get("keyed", "auto"), is_usual=is_usual)
    level = _level(history, model, consistency)
    if isinstance(initial, dict) and type(model).places is not Model.places:
        initial = _by_cell(history, initial)
    if isinstance(model, Variant) and level not in (STRICT, LINEARIZABLE):
        raise ModelMismatch(
            f"{type(model.model).__name__} overrides the rules of a built-in model, but {level} can only be "
            f"checked with the built-in rules: use --consistency {LINEARIZABLE}."
        )
    if (model.dependencies or model.name in SETS) and level == SEQUENTIAL:
        level = SEQUENTIAL_TRANSACTIONS
    if assume and not model.dependencies:
        raise ModelMismatch(f"--assume is for transactions on registers; leave it out for a {model.name}.")
    weaker = level not in (STRICT, LINEARIZABLE)
    usual = nil_reads == "exact" and method == "auto"
    plain = usual and (initial is UNSET or not initial)
    if weaker and model.name in SETS and level != SESSIONS and plain and not options.get("initials"):
        from .isolation.set_reads import check_set

        return check_set(history, model, level, budget)
    is_causal_bank = level == CAUSAL and model.name in BANKS
    if level in OF_REGISTERS and not model.dependencies and usual and not is_causal_bank:
        from .isolation.single_operations import check_operations

        start = model.initial if initial is UNSET else initial
        return check_operations(
            history,
            model,
            level,
            budget,
            start,
            options.get("initials", ()),
            options.get("failed_cas", "ignored"),
        )
    if weaker and model.name in BANKS and method == "auto":
        from .isolation.bank import check_bank

        return check_bank(history, model, level, initial, budget)
    if level == SESSIONS or (weaker and not model.dependencies):
        raise ModelMismatch(_no_such_level(model, level))
    remark = advice = ""
    tested = OK in history.status  # where nothing completed, the search says that nothing was tested
    if model.dependencies and tested and (plain or (usual and isinstance(model, MultiRegister))):
        from .isolation.check import OVERRULED, check_isolation

        cells = {} if plain else model.starting(initial)[1]
        asked = STRICT if level == LINEARIZABLE else level
        result = check_isolation(
            history, model, consistency=asked, initial=cells, assume=assume, budget=budget
        )
        # The search knows only strict serializability, so it can't stand in for a weaker level.
        if weaker or result.valid != "unknown":
            return result
        remark = f" {OVERRULED}" * result.is_overruled
        advice = f" {result.advice}".rstrip()
    elif weaker and tested:
        raise ModelMismatch(
            f"With --nil-reads, --method, or lists that are not initially empty, only {STRICT} can be "
            f"checked, not {level}."
        )
    result = check_linearizable(
        history, model, initial=initial, nil_reads=nil_reads, method=method, budget=budget, **options
    )
    if result.valid == "unknown":
        remark += advice
    return replace(result, checker=level, reason=result.reason + remark)


def _refuse_other_levels(consistency: str | None, assume: str | None) -> None:
    if consistency not in (None, LINEARIZABLE, STRICT) or assume:
        raise ModelMismatch(
            "A bound on staleness weakens linearizability, and no other level. Leave out either "
            "--max-staleness, or --consistency and --assume."
        )


def is_transactional(model: Model) -> bool:
    """Return whether a model is one of transactions, so that isolation levels apply to it."""
    return bool(model.dependencies) or isinstance(model, ClosedPredicate)


def _level(history: History, model: Model, asked: str | None) -> str:
    """Return the level to decide: the one asked for, else the one that was tested, else the strongest.

    Raises:
        ModelMismatch: it is about real time, and the history has no clock.
    """
    tested = history.tested
    has_levels = is_transactional(model)
    named = tested.levels if tested and has_levels else ()
    level = asked or next((each for each in reversed(LEVELS) if each in named), None)
    level = level or (STRICT if has_levels else LINEARIZABLE)
    if tested and not tested.real_time and (level == LINEARIZABLE or (level in LEVELS and is_strong(level))):
        raise ModelMismatch(
            f"The level {level} depends on real time, which the file does not record. The strongest level "
            f"that can be checked is {SEQUENTIAL_TRANSACTIONS}."
        )
    return level


def _check_workload(
    history: History, model: WorkloadModel, budget: Budget, keyed: object, *, is_usual: bool
) -> CheckResult:
    from .workloads.check import check_workload

    if not is_usual:
        raise ModelMismatch(
            f"The model {model.name} checks its own guarantee: leave out --consistency, --assume, "
            "--initial, --nil-reads and --method, or name another model."
        )
    return check_workload(history, model, budget, keyed=history.keyed and keyed not in ("no", False))


def _check_predicates(
    history: History, model: Model, level: str, budget: Budget, keyed: object, *, is_usual: bool
) -> CheckResult:
    from .isolation.predicates.check import check_predicates

    level = {LINEARIZABLE: STRICT, SEQUENTIAL: SEQUENTIAL_TRANSACTIONS}.get(level, level)
    if level == SESSIONS:
        raise ModelMismatch(f"The level {level} applies to registers, not to transactions.")
    if not is_usual:
        raise ModelMismatch(
            f"The model {model.name} takes its first rows from an operation `init`: leave out --initial,"
            " --assume, --nil-reads and --method."
        )
    return check_predicates(history, model, level, budget, keyed=history.keyed and keyed not in ("no", False))


def _no_such_level(model: Model, level: str) -> str:
    """Return the error message for a level that a data type does not support."""
    if level in OF_REGISTERS and not model.dependencies:
        return f"With --nil-reads or --method only {LINEARIZABLE} can be checked, not {level}."
    if model.dependencies:
        return f"The level {level} applies to registers, not to transactions; the nearest is {CAUSAL}."
    registers = f", {', '.join(OF_REGISTERS)}" if model.name in REGISTERS else ""
    return f"The level {level} applies to transactions; a {model.name} supports {LINEARIZABLE}{registers}."


def _by_cell(history: History, initial: dict[Any, Any]) -> dict[Any, Any]:
    """Return the initial values `initial`, keyed by the names that the history uses for its registers.

    The keys of a JSON object are always strings. So "1" is converted to 1 if the history has a register 1.
    """
    if not any(isinstance(name, str) and name.lstrip("-").isdigit() for name in initial):
        return initial
    cells = [cell for value in filter(is_transaction, history.values) for _, cell, _ in value]
    numbers = {str(cell): cell for cell in cells if type(cell) is int}
    texts = {cell for cell in cells if type(cell) is str}
    numbered = {numbers[name]: value for name, value in initial.items() if name in numbers}
    return numbered | {name: value for name, value in initial.items() if name in texts or name not in numbers}

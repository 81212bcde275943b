"""The checks that a Jepsen or Maelstrom store asks for: each consistency level it names, and a bank's total.

Levels are only partially ordered, so no single one stands for a list. Each is a check of its own, unless
another level in the list implies it. Options given by the caller replace what the store says.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.isolation.level_names import LevelError, not_implied
from splitbrain.checkers.isolation.levels import BANKS, SESSIONS
from splitbrain.checkers.models.bank_total import BankTotal
from splitbrain.checkers.models.transactions import RwRegister
from splitbrain.checkers.result import CheckResult

from ..errors import UsageError
from .options import Initial

if TYPE_CHECKING:
    from collections.abc import Callable

    from .deciding import Case


def check_claims(case: Case, check: Callable[[Case], CheckResult]) -> list[CheckResult]:
    """Run `check` on everything that the history's store names. The worst result comes first."""
    tested, options = case.history.tested, case.options
    assert tested is not None
    if tested.assume and isinstance(case.model, RwRegister):
        assumptions = dict.fromkeys(filter(None, (options.assume, *tested.assume)))
        case = case._replace(options=replace(options, assume=",".join(assumptions)))
    if tested.levels and options.consistency is None and case.model.dependencies:
        results = [_check_level(case, name, check) for name in not_implied(tested.levels)]
    elif (
        tested.total is not None
        and case.model.name in (*BANKS, BankTotal.name)
        and not options.states_initial
    ):
        stated = replace(options, initial_values=(Initial(None, tested.total),), consistency=None)
        total = replace(check(case._replace(model=BankTotal(), options=stated)), checker=BankTotal.name)
        results = [total] if case.model.name == BankTotal.name else [check(case), total]
    else:
        results = [check(case)]
    return sorted(results, key=lambda result: (False, "unknown", True).index(result.valid))


def _check_level(case: Case, name: str, check: Callable[[Case], CheckResult]) -> CheckResult:
    try:
        return check(case.at_level(name))
    except UsageError as error:
        if not isinstance(error.__cause__, LevelError) and name != SESSIONS:
            raise
        reason = f"The test names the level {name}, which was not checked. {error.__cause__}"
        return CheckResult(name, "unknown", "none", reason, operations=len(case.history))

"""Runs the checks that a Jepsen or Maelstrom test folder names: consistency levels, and a bank's total.

Consistency levels are only partially ordered, so one level can't stand for a whole list. Each level is
checked separately, unless another level in the list implies it. Options given by the caller override what the
folder says.

The workload, the levels and Elle's assumptions about keys come from `jepsen.log`, `test.jepsen` or the
folder's name, or from the checker that `results.edn` shows.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.decide import is_transactional
from splitbrain.checkers.isolation.level_names import LevelError, not_implied
from splitbrain.checkers.isolation.levels import BANKS, SESSIONS
from splitbrain.checkers.models.bank_total import BankTotal
from splitbrain.checkers.models.transactions import RwRegister
from splitbrain.checkers.result import CheckResult

from ..errors import UsageError
from .options import Initial

if TYPE_CHECKING:
    from collections.abc import Callable

    from .deciding import HistoryToDecide

WORST_FIRST = (False, "unknown", True)


def check_claims(case: HistoryToDecide, check: Callable[[HistoryToDecide], CheckResult]) -> list[CheckResult]:
    """Run `check` for each claim in the history's Jepsen folder. Return the results, worst first."""
    tested = case.history.tested
    options = case.options
    assert tested is not None
    if tested.assume and isinstance(case.model, RwRegister):
        case = _assuming(case, tested.assume)
    is_bank = case.model.name in (*BANKS, BankTotal.name)
    if tested.levels and options.consistency is None and is_transactional(case.model):
        results = [_check_level(case, name, check) for name in not_implied(tested.levels)]
    elif is_bank and tested.total is not None and not options.states_initial:
        results = [_check_total(case, tested.total, check)]
        if case.model.name != BankTotal.name:
            results.insert(0, check(case))
    else:
        results = [check(case)]
    return sorted(results, key=lambda result: WORST_FIRST.index(result.valid))


def _assuming(case: HistoryToDecide, assumed_by_store: tuple[str, ...]) -> HistoryToDecide:
    """Return `case` with the assumptions from the Jepsen test's folder added to the caller's."""
    assumptions = list(assumed_by_store)
    if case.options.assume:
        assumptions.insert(0, case.options.assume)
    each_once = dict.fromkeys(assumptions)
    return case._replace(options=replace(case.options, assume=",".join(each_once)))


def _check_total(
    case: HistoryToDecide, total: float, check: Callable[[HistoryToDecide], CheckResult]
) -> CheckResult:
    """Check that every read adds up to the total. A bank alone would accept any opening balances."""
    options = replace(case.options, initial_values=(Initial(None, total),), consistency=None)
    result = check(case._replace(model=BankTotal(), options=options))
    return replace(result, checker=BankTotal.name)


def _check_level(
    case: HistoryToDecide, name: str, check: Callable[[HistoryToDecide], CheckResult]
) -> CheckResult:
    """Check one consistency level that a Jepsen test names. If it is unsupported, the result is unknown.

    That is not a usage error, because the caller did not ask for the level.
    """
    try:
        return check(case.at_level(name))
    except UsageError as error:
        is_unsupported = isinstance(error.__cause__, LevelError) or name == SESSIONS
        if not is_unsupported:
            raise
        reason = f"The test names the level {name}, which was not checked. {error.__cause__}"
        return CheckResult(name, "unknown", "none", reason, operations=len(case.history))

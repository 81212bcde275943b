"""Adds to the verdict on a file how stale its reads were."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from splitbrain.checkers.budget import BudgetExceeded
from splitbrain.checkers.staleness.conclusions import with_lags, with_least_bound

from .deciding import answering_for, search_options
from .interpretations.engine import share_of

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult

    from .deciding import HistoryToDecide

SHARE = 0.8
"""Its share of the time that is left after a violation. The story still has to follow."""


def with_staleness(result: CheckResult, case: HistoryToDecide) -> tuple[CheckResult, list[str]]:
    """Return a violation of linearizability, or a pass under a bound, with its lags and any remark."""
    history, model, options, budget, _ = case
    with answering_for(model), share_of(budget, result, SHARE) as share:
        if result.valid is True and options.max_staleness:
            assumed = search_options(case)
            return with_lags(result, history, model, options.max_staleness, budget=share, **assumed), []
        with suppress(BudgetExceeded):
            assumed = search_options(case._replace(budget=share))
            return with_least_bound(result, history, model, options.max_staleness, budget=share, **assumed)
    return result, []

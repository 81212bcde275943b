"""Adds to the violation of a stored run how stale its reads were, if nothing else is wrong with them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.budget import Budget
from splitbrain.checkers.staleness.conclusions import with_least_bound

from ..plugins import registry

if TYPE_CHECKING:
    from .draft import Draft, StoredRun


def add_least_bound(run: StoredRun, draft: Draft, *, is_verbose: bool) -> None:
    """Give a violation of linearizability the lags of its reads, and remark on their least bound."""
    model = run.resolved.model
    initial = run.resolved.workload.initial
    options = {} if initial is None else {"initial": initial}
    budget = Budget(is_brief=not is_verbose)
    for place, result in enumerate(draft.results):
        if model is not None and result.checker == "linearizable" and result.violations:
            time_left = budget.follow_up(result.seconds, result.operations)
            with registry.answering_for(type(model)), time_left as share:
                bound = run.resolved.max_staleness
                draft.results[place], remarks = with_least_bound(
                    result, run.history, model, bound, budget=share, **options
                )
            draft.remarks += remarks

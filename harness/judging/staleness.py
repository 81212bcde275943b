"""Adds to the violation of a stored run how stale its reads were, if nothing else is wrong with them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.checkers.budget import Budget, follow_up_seconds
from splitbrain.checkers.staleness.conclusions import with_least_bound

from ..plugins import registry

if TYPE_CHECKING:
    from .draft import Draft, StoredRun


def add_least_bound(run: StoredRun, draft: Draft) -> None:
    """Give a violation of linearizability the lags of its reads, and remark on their least bound."""
    model = run.resolved.model
    initial = run.resolved.workload.initial
    options = {} if initial is None else {"initial": initial}
    for place, result in enumerate(draft.results):
        if model is not None and result.checker == "linearizable" and result.violations:
            seconds = follow_up_seconds(result.seconds, result.operations)
            with registry.answering_for(type(model)), Budget().follow_up(seconds) as budget:
                bound = run.resolved.max_staleness
                draft.results[place], remarks = with_least_bound(
                    result, run.history, model, bound, budget=budget, **options
                )
            draft.remarks += remarks

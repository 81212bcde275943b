"""Says which endpoints of a running system a violation was seen through, and what the run has left."""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.values import listed
from splitbrain.histories.errors import Caveat

from ...judging.context import context_of
from ...judging.rules.attempts import READS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from splitbrain.checkers.result import CheckResult, Violation
    from splitbrain.histories import History

    from ...judging.draft import Draft, StoredRun
    from ...spec.record import Outcome

POSITIONS_SHOWN = 3


def with_endpoints(result: CheckResult, history: History, endpoints: Mapping[str, str]) -> CheckResult:
    """Add to a result's reason the endpoints of its first witness, or of the nodes that it names."""
    if result.valid is True:
        return result
    sentence = _of_witness(result.violations[0], history, endpoints) if result.violations else ""
    named = [
        f"{node} is {url}" for node, url in endpoints.items() if re.search(rf"\b{node}\b", result.reason)
    ]
    sentence = sentence or (f"{listed(named)}." if named else "")
    if not sentence:
        return result
    violations = list(result.violations)
    if violations:
        violations[0] = replace(violations[0], summary=f"{violations[0].summary} {sentence}")
    reason = f"{result.reason} {sentence}"
    if result.violations and result.violations[0].summary in result.reason:
        reason = result.reason.replace(result.violations[0].summary, violations[0].summary)
    return replace(result, reason=reason, violations=violations)


def _of_witness(violation: Violation, history: History, endpoints: Mapping[str, str]) -> str:
    by_node = defaultdict(list)
    stale = _stale_call(violation.evidence)
    for operation in context_of([violation], history)["operations"]:
        position = operation["position"]
        f = history[bisect_left(history.invoke, position)].f
        if operation["node"] in endpoints:
            by_node[operation["node"]].append(
                f"the {'stale ' * (position == stale and f in READS)}{f} at {position}"
            )
    parts = []
    for node, calls in by_node.items():
        shown = calls if len(calls) <= POSITIONS_SHOWN else [*calls[:POSITIONS_SHOWN], "others"]
        parts.append(f"{listed(shown)} went to {endpoints[node]} ({node})")
    return f"Of the operations that prove the violation, {'; '.join(parts)}." if parts else ""


def _stale_call(evidence: Mapping[str, Any]) -> int | None:
    """Return the position of a call that found a value which had been replaced before it began."""
    stuck: int | None = evidence.get("stuck")
    circle = evidence.get("circle", ())
    found_old = any(edge["from"] == stuck and edge["why"] == "value" for edge in circle)
    began_later = any(edge["to"] == stuck and edge["why"] == "real-time" for edge in circle)
    return stuck if found_old and began_later else None


def remarks_on_what_is_left(outcome: Outcome) -> Iterator[str]:
    """Say what the inspection before the run found, and what the run could not undo."""
    yield from map(Caveat, outcome.inspection)
    if outcome.left_behind:
        yield " ".join(outcome.left_behind)


def judge_endpoints(run: StoredRun, draft: Draft) -> None:
    """Name the endpoints in a verdict, and warn first of what the run has left behind."""
    draft.results = [with_endpoints(result, run.history, run.spec.endpoints) for result in draft.results]
    remarks = remarks_on_what_is_left(run.outcome)
    draft.warnings += sorted(remarks, key=lambda remark: remark in run.outcome.inspection)

"""Rewords "the set has lost elements" if only one node answered a final read.

The other nodes may still have those elements. The checker can't tell, since a history names no nodes.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.values import some_of
from splitbrain.checkers.workloads.report import counted
from splitbrain.checkers.workloads.sets import LOST, MISSING

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult

    from ..rules.facts import Facts


def unless_one_node_was_read(facts: Facts, result: CheckResult) -> CheckResult:
    """Report a set's lost elements only as "missing on a node" if just one of several nodes could be read.

    The other nodes did not answer the final read, and may still have the elements. The result is not changed
    if only the leader serves clients, since its answer is then that of the whole system.
    """
    answering = {
        attempt.node for attempt in facts.attempts.by_function["final-read"] if attempt.status == "ok"
    }
    if len(answering) != 1 or len(facts.system.served_by(facts.members)) == 1:
        return result
    (node,) = answering
    if _is_only_server(facts, node):
        return result
    reason = result.reason
    violations = []
    for violation in result.violations:
        if violation.kind != LOST or not (elements := violation.evidence.get("lost")):
            violations.append(violation)
            continue
        summary = (
            f"The set is missing {counted(len(elements), 'element')} on a node: at the end, {node} lacks "
            f"{some_of(elements)}. No other node answered a final read, so they may not be lost."
        )
        violations.append(replace(violation, kind=MISSING, summary=summary))
        reason = reason.replace(violation.summary, summary)
    return replace(result, reason=reason, violations=violations) if violations else result


def _is_only_server(facts: Facts, node: str) -> bool:
    """Return whether a node seems to be the only one that serves clients, as a leader with standbys is.

    That is so if the system has leaders, this node took the set's last add, and another node refused a final
    read.
    """
    adds = [attempt for attempt in facts.attempts.by_function["add"] if attempt.status == "ok"]
    elsewhere = [attempt for attempt in facts.attempts.by_function["final-read"] if attempt.node != node]
    is_refused = any(attempt.status == "fail" or attempt.is_prompt for attempt in elsewhere)
    took_last_write = bool(adds) and adds[-1].node == node
    return bool(facts.system.leaders) and took_last_write and is_refused

"""Says what the violations that a checker has found rest on, which only the facts of the run can tell.

A checker sees a history or some notes. It doesn't know which node has answered, or how busy the machine was.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.checkers.values import some_of
from splitbrain.checkers.workloads.report import counted
from splitbrain.checkers.workloads.sets import LOST, MISSING

from .excuses import NOT_SKIPPED
from .objections import Charge, Silence

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult, Violation

    from .facts import Facts
    from .objections import Finding

RESTING_ON_SILENCE = ("jobs-end", "workers-recover", "healthy-again")
"""The properties that fail when something doesn't happen in time. They have the excuses of an outage."""


def findings_of_checker(facts: Facts, check: CheckResult) -> list[Finding]:
    """Return one finding for each violation that a checker has found."""
    if check.checker not in RESTING_ON_SILENCE:
        return [_as_far_as_read(facts, violation) for violation in check.violations]
    last_job = max((ends[-1] for ends in facts.jobs.values()), default=0)
    excuse = NOT_SKIPPED if facts.now < facts.horizon else None
    return [Charge(violation, Silence(last_job, facts.now), excuse) for violation in check.violations]


def _as_far_as_read(facts: Facts, violation: Violation) -> Violation:
    """Call a set's lost elements only "missing on a node" if just one of several nodes could be read.

    The other nodes did not answer the final read, and may still have the elements. If only the leader serves
    clients, its answer is that of the whole system.
    """
    elements = violation.evidence.get("lost") if violation.kind == LOST else None
    if not (elements and facts.reads_keys_back) or len(facts.system.served_by(facts.members)) == 1:
        return violation
    reads = facts.attempts.by_function["final-read"]
    answering = [*{attempt.node for attempt in reads if attempt.status == "ok"}]
    if len(answering) != 1 or _is_only_server(facts, answering[0]):
        return violation
    summary = (
        f"The set is missing {counted(len(elements), 'element')} on a node: at the end, {answering[0]} lacks "
        f"{some_of(elements)}. No other node answered a final read, so they may not be lost."
    )
    return replace(violation, kind=MISSING, summary=summary)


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

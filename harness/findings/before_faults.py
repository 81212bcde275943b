"""Finds a violation that came before any fault, where the leading one came later.

The account of the leading violation names the faults around it. A reader would blame those, although the
system fails without them. Only a violation whose evidence is its whole story counts: the evidence of an
outage or of a lost job cites how it began, and a later fault may be its cause.
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Any

from .titles import INTERNAL

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from splitbrain.checkers.result import Violation
    from splitbrain.histories import History

SECOND = 10**9
WHOLLY_IN_NOTES = (*INTERNAL, "ATOM")


def earlier_in_run(violations: Sequence[Violation], context: Mapping[str, Any]) -> Violation | None:
    """Return it for a run, by the times in its context. A message that was lost or late is a fault too."""
    mishaps = context.get("mishaps", {})
    firsts = [mishaps.get("first_loss"), mishaps.get("first_copy")]
    firsts += [message["time"] - message["delay"] for message in mishaps.get("late", ())]
    faults = [fault["began"] for fault in context.get("faults", ())]
    faults += [time / SECOND for time in firsts if time is not None]
    ends = {op["position"]: op["end_time"] or inf for op in context.get("operations", ())}
    noted = {(note["node"], note["line"]): note["time"] for note in context.get("notes", ())}

    def shown_at(violation: Violation) -> float:
        evidence = violation.evidence
        if violation.kind == "CRASH":
            return float((evidence.get("time") or inf) / SECOND)
        times = [ends.get(op["position"], inf) for op in _answered_operations(violation)]
        if violation.kind in WHOLLY_IN_NOTES:
            times += [noted.get((note["node"], note["line"])) or inf for note in evidence.get("notes", ())]
        return float(max(times, default=inf))

    return _earlier(violations, shown_at, min(faults, default=inf))


def earlier_in_file(violations: Sequence[Violation], history: History) -> Violation | None:
    """Return it for a history, by the position of the first step of its nemesis."""

    def shown_at(violation: Violation) -> float:
        return float(max((op["complete"] for op in _answered_operations(violation)), default=inf))

    return _earlier(violations, shown_at, history.nemesis[0]["position"] if history.nemesis else inf)


def _answered_operations(violation: Violation) -> list[Mapping[str, Any]]:
    """Return the operations of a witness that got an answer. A stall's answers are not its whole story."""
    if "errors" in violation.evidence or "waiting" in violation.evidence:
        return []
    return [op for op in violation.evidence.get("operations", ()) if op.get("status") == "ok"]


def _earlier(
    violations: Sequence[Violation], shown_at: Callable[[Violation], float], first_fault: float
) -> Violation | None:
    earliest = min(violations, key=shown_at)
    is_before_faults = shown_at(earliest) < first_fault < inf
    return earliest if is_before_faults and shown_at(violations[0]) >= first_fault else None

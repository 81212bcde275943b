"""Finds a violation that came before any fault, in a run whose verdict opens with a later violation.

The report names the faults around the violation that the verdict lists first. A reader would blame those,
although the system fails without them. For example, the report leads with a lost write at 9 s, the first
fault began at 5 s, and a stale read had ended at 2 s. This module then returns the stale read.

A violation is dated by the last event in its evidence. That works only if the evidence shows its end. The
evidence of an outage or of a lost job cites how it began, and a later fault may be its cause. Such a
violation gets the time `inf`, so it is never the earlier one.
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
"""The kinds of violation that the nodes' notes alone prove, so that the last cited note dates them."""


def earlier_in_run(violations: Sequence[Violation], context: Mapping[str, Any]) -> Violation | None:
    """Return a violation that came before a run's first fault, if the first one listed came after it.

    Otherwise return None. The times are from the verdict's `context`. A message that the simulator lost,
    duplicated or delayed (`mishaps`) counts as a fault too. The times of mishaps and crashes are in
    nanoseconds, and all others in seconds.
    """
    mishaps = context.get("mishaps", {})
    mishap_times = [mishaps.get("first_loss"), mishaps.get("first_copy")]
    mishap_times += [message["time"] - message["delay"] for message in mishaps.get("late", ())]
    fault_times = [fault["began"] for fault in context.get("faults", ())]
    fault_times += [time / SECOND for time in mishap_times if time is not None]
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

    return _earlier(violations, shown_at, min(fault_times, default=inf))


def earlier_in_file(violations: Sequence[Violation], history: History) -> Violation | None:
    """Return a violation in a history file that came before any fault, if the first one listed came after.

    Otherwise return None. The order of the history's lines is used in place of times.
    """

    def shown_at(violation: Violation) -> float:
        return float(max((op["complete"] for op in _answered_operations(violation)), default=inf))

    return _earlier(violations, shown_at, history.nemesis[0]["position"] if history.nemesis else inf)


def _answered_operations(violation: Violation) -> list[Mapping[str, Any]]:
    """Return the operations in a violation's evidence that ended ok, by which the violation can be dated.

    For an outage the list is empty, since its evidence doesn't show when it ended.
    """
    if "errors" in violation.evidence or "waiting" in violation.evidence:
        return []
    return [op for op in violation.evidence.get("operations", ()) if op.get("status") == "ok"]


def _earlier(
    violations: Sequence[Violation], shown_at: Callable[[Violation], float], first_fault: float
) -> Violation | None:
    """Return the earliest violation if it came before any fault and `violations[0]` did not, or None."""
    earliest = min(violations, key=shown_at)
    is_before_faults = shown_at(earliest) < first_fault < inf
    return earliest if is_before_faults and shown_at(violations[0]) >= first_fault else None

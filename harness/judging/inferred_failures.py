"""Checks whether a violation rests on a write that splitbrain only inferred to have failed.

A refused connection counts as a failure if nothing was seen to be sent (`servers/connections.py`). If such a
write was read all the same, the adapter may have sent it in a way that can't be seen.

Only operations that add a value are doubted, since a read of that value is evidence against the inference.
A dequeue or a delete that may have happened would explain any loss, without any such evidence.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.history import INFO

from ..verdict import Cause
from .checks import check_consistency
from .rules.attempts import WRITES

if TYPE_CHECKING:
    from splitbrain.checkers.result import CheckResult

    from .finished_run import FinishedRun
    from .rules.facts import Facts


def unless_inferred(check: CheckResult, run: FinishedRun, facts: Facts, timeout: float) -> CheckResult:
    """Change a failed check of the history to UNKNOWN if it passes with the inferred failures as timeouts."""
    if check.valid is not False:
        return check
    inferred = [one for one in facts.attempts.all if one.is_inferred and one.kind in {*WRITES, "cas"}]
    if not inferred:
        return check
    status = array("q", run.history.status)
    for attempt in inferred:
        status[bisect_left(run.history.invoke, attempt.position)] = INFO
    if (
        check_consistency(check.checker, run.resolved, replace(run.history, status=status), timeout).valid
        is not True
    ):
        return check
    reason = (
        "The history has a violation, unless a write took effect although its connection was refused. If the "
        "adapter's method can't have written by then, let it raise `Failed` for that error, and otherwise an "
        f"error of its own after the `except` block. As it was recorded: {check.reason}"
    )
    return replace(check, valid="unknown", reason=reason, violations=(), certificate=None, cause=Cause.SET_UP)

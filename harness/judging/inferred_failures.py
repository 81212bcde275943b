"""Checks whether a violation rests on a write that splitbrain only inferred to have failed.

A refused connection counts as a failure if nothing was seen to be sent (`servers/connections.py`). If such a
write was read all the same, the adapter may have sent it in a way that can't be seen.

An operation that adds a value is always doubted, since a read of that value is evidence against the
inference. A dequeue, a delete or a transfer that may have happened would explain any loss, without such
evidence. So it is not doubted if a fault had already brought its node down.
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.history import INFO

from ..verdict import Cause
from .checks import check_consistency
from .rules.attempts import FOREVER, READS, WRITES
from .rules.objections import Excuse

if TYPE_CHECKING:
    from .finished_run import FinishedRun
    from .rules.attempts import Attempt
    from .rules.facts import Facts

ADDS_A_VALUE = WRITES - {"transfer"} | {"cas"}
NOT_SEEN_TO_BE_SENT = Excuse(
    Cause.SET_UP,
    "an operation may have taken effect although its connection was refused. If the adapter's method can't "
    "have sent it by then, let it raise `Failed` for that error, and otherwise an error of its own after the "
    "`except` block",
    headline="The history has a violation, unless an operation took effect on a refused connection.",
)


def excuse_of_inferred_failures(
    run: FinishedRun, facts: Facts, checker: str, timeout: float
) -> Excuse | None:
    """Return an excuse if a history that has failed a check passes with the inferred failures as timeouts."""
    if not (inferred := doubted_failures(facts)):
        return None
    status = array("q", run.history.status)
    for attempt in inferred:
        status[bisect_left(run.history.invoke, attempt.position)] = INFO
    lenient = check_consistency(checker, run.resolved, replace(run.history, status=status), timeout)
    return NOT_SEEN_TO_BE_SENT if lenient.valid is True else None


def doubted_failures(facts: Facts) -> list[Attempt]:
    """Return the operations that were inferred to have failed, but may have changed something."""
    return [
        one
        for one in facts.attempts.all
        if one.is_inferred and one.kind not in READS
        if one.kind in ADDS_A_VALUE or not _was_down(facts, one.node, one.invoked)
    ]


def _was_down(facts: Facts, node: str, time: int) -> bool:
    """Return whether a fault had hit a node by some time, and the node had not served since."""
    last = facts.attempts.by_node[node].last_served(time)
    return any(
        node in fault.nodes and (last.invoked if last else 0) <= (fault.began or FOREVER) <= time
        for fault in facts.faults
    )

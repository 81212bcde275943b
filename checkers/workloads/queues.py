"""Queues that deliver at least once and in any order: Jepsen's total-queue.

A queue is drained when a dequeue of the final phase finds nothing. Every element that was acknowledged
before that dequeue ended must have come out by the end of the history.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ..values import freeze, some_of
from .report import Anomaly, Report, Subject, counted, end_of, named, unexplained

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import Operation

MIN_REPEATS_OF_A_BLOCKER = 20
"""An element that is dequeued this often after the faults is taken to be stuck in the queue for good.

Faults alone may leave a few copies of an element.
"""


def check_total_queue(subject: Subject, unanswered: int = 0, since: int = -1) -> Report:
    """Check that every acknowledged element of a queue is dequeued, and that no unknown element is.

    Up to `unanswered` elements may be missing, since dequeues that timed out may have taken them. Only an
    empty dequeue that ended after the position `since` can show that the queue was drained.
    """
    subject.budget.charge(len(subject.operations))
    enqueues = [each for each in subject.operations if each.f == "enqueue"]
    dequeues = [each for each in subject.operations if each.f != "enqueue" and each.status == "ok"]
    attempts: dict[Hashable, Operation] = {}
    for enqueue in sorted(enqueues, key=lambda each: each.status == "fail"):
        attempts.setdefault(freeze(enqueue.value), enqueue)
    taken = [each for each in dequeues if each.result is not None]
    found = (unexplained(each, each.result, attempts.get(freeze(each.result)), each.result) for each in taken)
    anomalies = [anomaly for anomaly in found if anomaly is not None]
    acknowledged = [each for each in enqueues if each.status == "ok"]
    deliveries = Counter(freeze(each.result) for each in taken)
    missing = []
    for enqueue in sorted(acknowledged, key=end_of):
        deliveries[freeze(enqueue.value)] -= 1
        if deliveries[freeze(enqueue.value)] < 0:
            missing.append(enqueue)
    empty = [each for each in dequeues if each.result is None and each.index in subject.final]
    empty = [each for each in empty if end_of(each) > since]
    lost = [each for each in missing if empty and end_of(each) < empty[-1].invoke]
    if len(lost) > unanswered:
        values = [each.value for each in lost]
        allowed = f"; dequeues without an answer explain at most {unanswered:,}" if unanswered else ""
        sentence = (
            f"{len(lost):,} of {counted(len(acknowledged), 'acknowledged element')} never came out, although"
            f" {named(empty[-1])} found the queue empty at the end: {some_of(values)}{allowed}"
        )
        anomalies.insert(
            0, Anomaly("lost-write", sentence, empty[-1], [lost[0], empty[-1]], {"lost": values})
        )
    if not taken:
        return Report(anomalies, untested="no dequeue returned an element, so nothing was tested")
    if not empty and (blocker := _blocker([each for each in taken if each.index in subject.final])):
        element, times = blocker
        others = f" and blocks {counted(len(missing), 'other')}" if missing else ""
        repeats = f"the element {some_of([element])} came out {times:,} times at the end{others}"
        return Report(anomalies, untested=f"{repeats}, so the queue could not be drained")
    if len(missing) > min(unanswered, len(lost)):  # without a drain, they may as well be in the queue
        left = f"{counted(len(missing), 'acknowledged element')} never came out"
        return Report(anomalies, untested=f"{left}, and the queue was not drained afterwards")
    summary = f"{len(acknowledged) - len(missing):,} of {counted(len(acknowledged), 'acknowledged element')}"
    rest = " Dequeues without an answer may have taken the missing elements." if missing else ""
    return Report(anomalies, f"{summary} were dequeued, and no unknown element appeared.{rest}")


def _blocker(final: Sequence[Operation]) -> tuple[Any, int] | None:
    """Return the element that the last dequeues keep returning, and how often they did, if there is one."""
    deliveries = Counter(freeze(each.result) for each in final)
    most = max(final, key=lambda each: deliveries[freeze(each.result)], default=None)
    if most is None or deliveries[freeze(most.result)] < MIN_REPEATS_OF_A_BLOCKER:
        return None
    return most.result, deliveries[freeze(most.result)]


def check_drained_queue(subject: Subject) -> Report:
    """Like `check_total_queue`, but each dequeue without an answer may have taken one element.

    An empty answer that is followed by an element does not count as drained: a broker may delay elements.
    """
    dequeues = [each for each in subject.operations if each.f != "enqueue"]
    taken = [each.invoke for each in dequeues if each.status == "ok" and each.result is not None]
    return check_total_queue(subject, sum(each.status == "info" for each in dequeues), max(taken, default=-1))

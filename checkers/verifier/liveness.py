"""Verifies `stall` and `progress` certificates: whether service stopped while the system was healthy.

Written from the rule alone, without the checker's code. A certificate assumes that the named nodes were
healthy in the named spans, since a history can't show that. In a span from s on, with a bound L:

- an ok operation counts if it completed by the span's end, and was invoked at s or later, or completed
  L/2 or more after s;
- a stall from a to b lies inside the span, b is at least L after a, no operation that counts completed
  between a and b, and at each instant of the last L/2 an operation was open that was not ok before b,
  except for gaps of at most L/20.

A progress certificate holds if no stall begins at a span's start or at the completion of an operation
that counts, wherever it ends. Then none exists, since a stall can be extended backwards until it meets an
operation that counts. It may list timeouts as `lost`. It then assumes that they went down with their node,
so that no healthy node saw them, and they are not taken as open.

The certificates, with times in nanoseconds:

    {"kind": "stall", "bound": 9000000000, "span": {"start": ..., "end": ..., "nodes": ["n1", "n2"]},
     "from": 4200000000, "to": 13200000000, "operations": [61, 64, ...]}
    {"kind": "progress", "bound": 9000000000,
     "spans": [{"start": ..., "end": ..., "nodes": [...], "served": 34}, ...], "lost": [12, ...]}
"""

from __future__ import annotations

from math import inf
from typing import TYPE_CHECKING, Any, NamedTuple

from .answer import RejectedError, Verification, plural
from .fields import cited_operations
from .models.steps import show

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from splitbrain.histories.history import History, Operation

    from ..budget import Budget


MAX_TIME_NANOSECONDS = 2**62
"""The largest valid time, in nanoseconds."""
NODES_SHOWN = 9
"""Maximum node names in a message. More are shown as a count."""


class _Span(NamedTuple):
    start: int
    end: int


def verify_stall(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that the named operations waited throughout the interval and that none was served.

    Raises:
        RejectedError: the certificate is malformed, or one of the two claims is false.
    """
    bound = _bound(certificate)
    span = _span(certificate.get("span"))
    start = _time(certificate, "from")
    end = _time(certificate, "to")
    if not span.start <= start or not end <= span.end or end - start < bound:
        raise RejectedError(
            f"The time from {_seconds(start)} to {_seconds(end)} must lie in the healthy span and be at"
            f" least {_seconds(bound)} long."
        )
    waiting = cited_operations(certificate, history)
    for operation in waiting:
        if _ok_by(operation, end - 1) or not _open(operation, start, end):
            raise RejectedError(
                f"Operation {operation.invoke} did not wait from {_seconds(start)} to {_seconds(end)}."
            )
    for operation in history:
        if _counts(operation, span, bound) and start < _completion(operation) < end:
            raise RejectedError(
                f"Operation {operation.invoke} was served between {_seconds(start)} and {_seconds(end)}."
            )
    if not _is_under_load(waiting, end - bound // 2, end, bound // 20, budget):
        raise RejectedError(
            f"In the last {_seconds(bound // 2)} before {_seconds(end)}, there were gaps in which none of "
            "the listed operations was waiting, so the system may have been idle."
        )
    return Verification(
        holds=True,
        reason=f"No operation was served for {_seconds(end - start)}, though "
        f"{plural(len(waiting), 'operation')} waited; the limit is {_seconds(bound)}. Assumed: in that "
        f"time {_nodes(certificate.get('span'))} were healthy, which a history can't confirm.",
        checked=len(waiting),
    )


def verify_progress(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm the claimed number of served operations in each span, and that no span has a stall.

    Raises:
        RejectedError: the certificate is malformed, a count is wrong, or there is a stall.
    """
    bound = _bound(certificate)
    spans = certificate.get("spans")
    if not isinstance(spans, list) or not spans:
        raise RejectedError("The certificate's `spans` must be a list of at least one healthy span.")
    lost = _lost(certificate, history)
    operations = [operation for operation in history if operation.invoke not in lost]
    total = 0
    for each in spans:
        span = _span(each)
        budget.charge(1)
        served = [each for each in operations if _counts(each, span, bound)]
        claimed = each.get("served")
        if type(claimed) is not int or claimed != len(served):
            raise RejectedError(
                f"The certificate counts {show(claimed)} served operations from {_seconds(span.start)} to"
                f" {_seconds(span.end)}, and the history has {len(served)}."
            )
        total += len(served)
        ends = sorted(_completion(each) for each in served)
        for start, end in zip([span.start, *ends], [*ends, span.end], strict=True):
            stalled = _stalled(operations, start, end, bound, budget)
            if stalled is not None:
                raise RejectedError(
                    f"No operation was served from {_seconds(start)} to {_seconds(stalled)},"
                    " though operations waited."
                )
    if not total:
        raise RejectedError("No operation was served while enough nodes were healthy, so nothing was tested.")
    also = f", and {plural(len(lost), 'request')} never reached them" if lost else ""
    return Verification(
        holds=True,
        reason=(
            f"Operations were served in {plural(len(spans), 'period')} in which enough nodes were healthy, "
            f"and no outage reached the limit of {_seconds(bound)}. Assumed: the nodes really were healthy "
            f"then{also}, which a history can't confirm."
        ),
        checked=total,
    )


def _lost(certificate: Mapping[str, Any], history: History) -> set[int]:
    """Return the positions of the operations that the certificate assumes a fault has lost.

    Raises `RejectedError` unless all of them timed out, since one that got any answer was not lost.
    """
    listed = certificate.get("lost", [])
    timeouts = {operation.invoke for operation in history if operation.status == "info"} if listed else ()
    if not isinstance(listed, list) or not all(type(place) is int and place in timeouts for place in listed):
        raise RejectedError("The certificate's `lost` must list the positions of operations that timed out.")
    return set(listed)


def _stalled(operations: Iterable[Operation], start: int, end: int, bound: int, budget: Budget) -> int | None:
    """Return the end of a stall that begins at `start`, or None."""
    if end - start < bound:
        return None
    budget.charge(1)
    waiting = [each for each in operations if _open(each, start, end) and not _ok_by(each, end - 1)]
    # The load can only cease where a waiting operation completes, so no other end needs trying.
    for until in sorted({end, *(min(_completion(each), end) for each in waiting if _completed(each))}):
        if until - start >= bound and _is_under_load(waiting, until - bound // 2, until, bound // 20, budget):
            return until
    return None


def _is_under_load(waiting: Sequence[Operation], start: int, end: int, gap: int, budget: Budget) -> bool:
    """Return whether some operation was waiting from `start` to `end`, except for gaps up to `gap`."""
    reached = _reach(waiting, start)
    while reached is not None and reached < end:
        budget.charge(1)
        further = _reach(waiting, reached + gap)
        if further is None or further <= reached:
            return False
        reached = further
    return reached is not None


def _reach(waiting: Iterable[Operation], time: float) -> float | None:
    """Return the latest completion of the operations invoked by `time`, or None if there are none."""
    begun = (each for each in waiting if each.time is not None and each.time <= time)
    return max((_completion(each) if _completed(each) else inf for each in begun), default=None)


def _counts(operation: Operation, span: _Span, bound: int) -> bool:
    if operation.status != "ok" or operation.time is None or operation.end_time is None:
        return False
    if operation.end_time > span.end:
        return False
    # An answer soon after the span began may have been on its way before, and shows no service within the
    # span.
    return operation.time >= span.start or operation.end_time >= span.start + bound // 2


def _open(operation: Operation, start: int, end: int) -> bool:
    """Whether the operation was open at some time after `start` and by `end`, and its times are known."""
    if operation.time is None or operation.time > end:
        return False
    return not _completed(operation) or (operation.end_time is not None and operation.end_time > start)


def _ok_by(operation: Operation, time: int) -> bool:
    return operation.status == "ok" and operation.end_time is not None and operation.end_time <= time


def _completed(operation: Operation) -> bool:
    return operation.complete is not None


def _completion(operation: Operation) -> int:
    assert operation.end_time is not None
    return operation.end_time


def _bound(certificate: Mapping[str, Any]) -> int:
    bound = _time(certificate, "bound")
    if bound <= 0:
        raise RejectedError(f"The certificate's `bound` must be positive, not {bound}.")
    return bound


def _span(each: Any) -> _Span:
    if not isinstance(each, dict):
        raise RejectedError(
            f"A healthy span must be an object with `start`, `end` and `nodes`, not {show(each)}."
        )
    _nodes(each)
    return _Span(_time(each, "start"), _time(each, "end"))


def _nodes(each: Any) -> str:
    nodes = each.get("nodes")
    if not isinstance(nodes, list) or not all(isinstance(node, str) for node in nodes):
        raise RejectedError(f"The `nodes` of a healthy span must be a list of names, not {show(nodes)}.")
    return ", ".join(nodes) if len(nodes) <= NODES_SHOWN else f"{len(nodes)} nodes"


def _time(fields: Mapping[str, Any], name: str) -> int:
    value = fields.get(name)
    if type(value) is not int or not -MAX_TIME_NANOSECONDS <= value <= MAX_TIME_NANOSECONDS:
        raise RejectedError(f"`{name}` must be a time in nanoseconds, not {show(value)}.")
    return value


def _seconds(nanoseconds: int) -> str:
    return f"{nanoseconds / 1e9:g} s"

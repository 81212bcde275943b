"""Checks bounded liveness: while enough of the cluster is healthy, waiting clients are served in time.

A finite history can't refute "eventually", so the property has a time limit. Take a span in which enough
nodes were up, running, mutually connected and reachable by clients. Some operation must complete ok in every
interval of length `bound` during whose second half a client is always waiting. The first half is the time to
notice that a fault has ended and to elect a leader; the second is the time to serve a client that asks then.

A violation is a stall, from a to b inside the span:

- a is the span's start, or an operation completed ok at a. None did between a and b, which is at least
  `bound` later. An operation invoked before the span that completes ok within half the bound is ignored,
  since its answer may already have been in flight. Any other ok operation counts as served.
- During the last bound / 2 before b, some operation is always open, except for pauses of at most bound / 20,
  such as a client makes between two operations. So the end of the load is not mistaken for a stall.
  Operations that were refused or timed out count as waiting until then.

Times are nanoseconds on the history's clock. A history doesn't show which nodes were healthy. The caller
supplies that, which is certain only in simulation, and the certificate assumes it.

The check first finds the silences: the intervals of at least `bound` in a span in which nothing was served.
It then looks in each silence for a load, a period of continuous waiting, that makes it a stall.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from itertools import chain, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column
from splitbrain.histories.history import NEVER, NO_TIME, OK, History
from splitbrain.systems.contract import SECOND

from .result import CheckResult, Violation

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence


CHECKER = "liveness"
METHOD = "healthy spans"
KIND = "LIVE"
PAUSE_DIVISOR = 20
"""A pause of at most the bound divided by this, between two operations, does not end the load."""
MAX_DESCRIBED_OPERATIONS = 16
"""The number of waiting operations that the evidence describes. It lists the positions of all."""


@dataclass(frozen=True, slots=True)
class HealthySpan:
    """From `start` to `end` (nanoseconds) these nodes were healthy and required to serve."""

    start: int
    end: int
    nodes: tuple[str, ...]


class _TimedCall(NamedTuple):
    """The `number`-th operation of the history, open from `begin` to `end` (None: to the end of the run)."""

    number: int
    begin: int
    end: int | None
    ok: bool


class _Silence(NamedTuple):
    """From `start` to `end` in a healthy span nothing was served, whether or not a client waited."""

    span: HealthySpan
    start: int
    end: int


class _Load(NamedTuple):
    """From `start` to `end` one of these operations was always waiting, except for short pauses."""

    start: int
    end: int
    operations: tuple[int, ...]


class _Stall(NamedTuple):
    """From `start` to `end` in a healthy span these operations waited and none was served."""

    span: HealthySpan
    start: int
    end: int
    waiting: tuple[int, ...]


def check_liveness(
    healthy: Iterable[HealthySpan],
    history: History,
    bound: int,
    waits: Sequence[str] = (),
    *,
    lost: Collection[int] = (),
) -> CheckResult:
    """Decide whether operations were served within `bound` nanoseconds whenever the nodes were healthy.

    `waits` are sentences on which node waits for which; they are copied into the evidence. The result is
    unknown if nothing was served and no client waited long enough, since nothing was tested.

    `lost` has the indexes of operations that timed out, and that may never have reached a healthy node. A
    stall counts only if it is still one without them. A pass that rests on this says so, and its certificate
    lists them.

    Raises:
        ValueError: the bound is not positive.
    """
    if bound <= 0:
        raise ValueError(f"The liveness bound must be positive, not {bound} ns.")
    spans = [span for span in healthy if span.start < span.end]
    successes = _successes(history)
    served_by_span = [_served(span, successes, history, bound) for span in spans]
    silences: list[_Silence] = []
    for span, served in zip(spans, served_by_span, strict=True):
        silences += _long_silences(span, served, history, bound)
    calls = _timed_calls(history) if silences else []  # few runs have a silence, and the list is large

    suspected = _find_stalls(silences, calls, bound)
    proved = suspected
    if lost:
        proved = _find_stalls(silences, [call for call in calls if call.number not in lost], bound)
    # A proved stall is reported with all operations that waited in it, the lost ones too.
    proved_starts = {(stall.span, stall.start) for stall in proved}
    stalls = _drop_nested(stall for stall in suspected if (stall.span, stall.start) in proved_starts)
    if stalls:
        violations = [_violation(stall, history, bound, waits) for stall in stalls]
        return CheckResult(
            CHECKER,
            valid=False,
            method=METHOD,
            reason=violations[0].summary,
            violations=violations,
            certificate=violations[0].evidence["certificate"],
            operations=len(history),
        )

    served_in_all = _count_distinct(served_by_span, len(history))
    if not served_in_all:
        reason = _explain_untested(spans, bound)
        return CheckResult(CHECKER, "unknown", METHOD, reason, operations=len(history))

    certificate: dict[str, Any] = {
        "kind": "progress",
        "bound": bound,
        "spans": [
            {**_as_json(span), "served": len(served)}
            for span, served in zip(spans, served_by_span, strict=True)
        ],
    }
    if suspected:
        certificate["lost"] = sorted(history.invoke[index] for index in lost)
    reason = _explain_pass(served_in_all, suspected, len(lost), bound)
    return CheckResult(
        CHECKER, valid=True, method=METHOD, reason=reason, certificate=certificate, operations=len(history)
    )


def _explain_pass(served: int, unproved: Sequence[_Stall], lost: int, bound: int) -> str:
    """Return the sentence that explains why the liveness check passed.

    `unproved` are the outages that would be violations only if requests that a fault may have lost
    counted as waiting. `lost` is the number of such requests.
    """
    operations_were = "1 operation was" if served == 1 else f"{served} operations were"
    reason = f"{operations_were} served while enough nodes were healthy"
    if not unproved:
        return f"{reason}, and no outage reached the limit of {_seconds(bound)}."
    longest = max(stall.end - stall.start for stall in unproved)
    return (
        f"{reason}. An outage of {_seconds(longest)} proves no stall, since requests that a fault may "
        f"have lost don't count as waiting ({lost:,} in this run)."
    )


def _timed_calls(history: History) -> list[_TimedCall]:
    """Return the operations whose times are known, by invocation."""
    found: list[_TimedCall] = []
    rows = zip(history.status, history.complete, history.time, history.end_time, strict=True)
    for index, (status, complete, time, end) in enumerate(rows):
        if time != NO_TIME and (complete == NEVER or end != NO_TIME):
            found.append(_TimedCall(index, time, None if complete == NEVER else end, status == OK))
    return sorted(found, key=lambda call: call.begin)


def _successes(history: History) -> Sequence[int]:
    """Return the indexes of the ok operations whose times are known, by completion."""
    rows = enumerate(zip(history.status, history.time, history.end_time, strict=True))
    indexes = (index for index, (status, time, end) in rows if status == OK and NO_TIME not in (time, end))
    return column(sorted(indexes, key=history.end_time.__getitem__))


def _served(span: HealthySpan, successes: Sequence[int], history: History, bound: int) -> Sequence[int]:
    """Return those of the successful operations that count as service during the healthy `span`.

    They completed within the span. One that was invoked before the span counts only if it completed at least
    half of `bound` into it, since its answer may already have been in flight.
    """
    end_of = history.end_time.__getitem__
    # Until then, an answer to an earlier request may have been in flight when the span began.
    settled = span.start + bound // 2
    first = bisect_left(successes, span.start, key=end_of)
    within = successes[first : bisect_right(successes, span.end, key=end_of)]
    return column(index for index in within if history.time[index] >= span.start or end_of(index) >= settled)


def _count_distinct(served: Iterable[Sequence[int]], operations: int) -> int:
    """Count the operations that were served in any span. Spans overlap if they are of different nodes."""
    was_served = bytearray(operations)
    for index in chain.from_iterable(served):
        was_served[index] = True
    return sum(was_served)


def _long_silences(
    span: HealthySpan, answers: Sequence[int], history: History, bound: int
) -> Iterator[_Silence]:
    """Yield each interval of at least `bound` within the healthy `span` in which nothing was served."""
    times = chain([span.start], map(history.end_time.__getitem__, answers), [span.end])
    return (_Silence(span, start, end) for start, end in pairwise(times) if end - start >= bound)


def _find_stalls(silences: Sequence[_Silence], calls: Sequence[_TimedCall], bound: int) -> list[_Stall]:
    return [stall for silence in silences if (stall := _stall_in(silence, calls, bound))]


def _stall_in(silence: _Silence, calls: Sequence[_TimedCall], bound: int) -> _Stall | None:
    """Return the liveness violation within a period in which nothing was served, or None if there is none.

    It is a violation if the period has lasted for `bound`, with a client waiting throughout the last half of
    that.
    """
    waiting = [call for call in calls if _waits_during(silence, call)]
    for load in _loads(waiting, silence, bound // PAUSE_DIVISOR):
        # The stall would last from the start of the silence to the end of the load.
        is_long_enough = load.end - silence.start >= bound
        has_load_for_last_half = load.start <= load.end - bound // 2
        if is_long_enough and has_load_for_last_half:
            return _Stall(silence.span, silence.start, load.end, load.operations)
    return None


def _waits_during(silence: _Silence, call: _TimedCall) -> bool:
    """Return whether an operation is open at some time of a silence, and doesn't succeed before its end."""
    if call.begin >= silence.end:
        return False
    if call.end is None:
        return True
    was_answered = call.ok and call.end < silence.end
    return call.end > silence.start and not was_answered


def _loads(waiting: Sequence[_TimedCall], silence: _Silence, pause: int) -> Iterator[_Load]:
    """Yield the periods within `silence` during which some client was always waiting for an answer.

    Gaps of up to `pause` are ignored. With a `pause` of 1, operations that are open during 0-4, 5-7 and 9-12
    make the periods 0-7 and 9-12. `waiting` must be sorted by when the operations began.
    """
    load_start = load_end = silence.start
    operations: list[int] = []
    for call in waiting:
        begin = max(call.begin, silence.start)
        end = silence.end if call.end is None else min(call.end, silence.end)
        if operations and begin > load_end + pause:
            yield _Load(load_start, load_end, tuple(operations))
            operations = []
        if not operations:
            load_start = load_end = begin
        operations.append(call.number)
        load_end = max(load_end, end)
    if operations:
        yield _Load(load_start, load_end, tuple(operations))


def _drop_nested(stalls: Iterable[_Stall]) -> list[_Stall]:
    """Leave out the stalls that lie within another, as several sets of nodes may be healthy at a time."""
    kept: list[_Stall] = []
    for stall in sorted(stalls, key=lambda stall: (stall.start, -stall.end)):
        if not any(other.start <= stall.start and stall.end <= other.end for other in kept):
            kept.append(stall)
    return kept


def _violation(stall: _Stall, history: History, bound: int, waits: Sequence[str]) -> Violation:
    count = len(stall.waiting)
    nodes = stall.span.nodes
    positions = [history.invoke[index] for index in stall.waiting]
    summary = (
        f"No operation was served from {_seconds(stall.start)} to {_seconds(stall.end)}, though"
        f" {', '.join(nodes)} {'was' if len(nodes) == 1 else 'were'} up and connected and"
        f" {count} {'operation' if count == 1 else 'operations'} waited."
    )
    certificate = {
        "kind": "stall",
        "bound": bound,
        "span": _as_json(stall.span),
        "from": stall.start,
        "to": stall.end,
        "operations": positions,
    }
    evidence = {
        "span": _as_json(stall.span),
        "from": stall.start,
        "to": stall.end,
        "bound": bound,
        "waiting": positions,
        "operations": [
            _operation_as_json(history, index) for index in stall.waiting[:MAX_DESCRIBED_OPERATIONS]
        ],
        "waits": list(waits),
        "explanation": list(waits),
        "certificate": certificate,
    }
    return Violation(KIND, summary, evidence)


def _operation_as_json(history: History, index: int) -> dict[str, Any]:
    operation = history[index]
    return {
        "position": operation.invoke,
        "process": operation.process,
        "f": operation.f,
        "key": operation.key,
        "value": operation.value,
        "result": operation.result,
        "status": operation.status,
        "invoke": operation.invoke,
        "complete": operation.complete,
        "applied": operation.applied,
    }


def _explain_untested(spans: Sequence[HealthySpan], bound: int) -> str:
    if not spans:
        return "Liveness was not tested: there were never enough healthy nodes at the same time."
    longest = max(span.end - span.start for span in spans)
    if longest < bound:
        return (
            "Liveness was not tested: nothing was served, but enough nodes were healthy for at most "
            f"{_seconds(longest)}, less than the {_seconds(bound)} allowed for recovery."
        )
    return (
        "Liveness was not tested: nothing was served while enough nodes were healthy, but too few requests "
        f"were spread over the {_seconds(bound)} allowed for recovery to prove an outage."
    )


def _as_json(span: HealthySpan) -> dict[str, Any]:
    return {"start": span.start, "end": span.end, "nodes": list(span.nodes)}


def _seconds(nanoseconds: int) -> str:
    return f"{nanoseconds / SECOND:.1f} s"

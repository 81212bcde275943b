"""Measures throughput, latency, availability, outages and recovery, and evaluates `--require`.

Times in a history, and these figures, are only for display: real-time order comes from line positions alone.
An *outage* is a period with no ok completion. The first and last timed lines bound the run, so a system that
never answered has one outage over the whole run. *Recovery* is the time from a fault's start, or its end, to
the next ok completion of an operation invoked after that instant. An operation that was already open proves
nothing about the time after.

Measurements matter only for requirements such as `--require "availability>=0.99,p99<=50ms"`. A missed
requirement has its own exit code. It is not a violation, since a measurement on one machine proves nothing
about another.
"""

from __future__ import annotations

import math
import operator
import re
from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from itertools import accumulate, chain, pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.histories.columns import column
from splitbrain.histories.history import FAIL, NO_TIME, OK, STATUSES
from splitbrain.systems.contract import SECOND
from splitbrain.systems.errors import was_decided

from ..errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories import History

MILLISECOND = 1_000_000
SLICE = SECOND // 10
"""Length of the time slices of which `served` is a share, in nanoseconds."""

FINAL_READS = ("final-read", "final-dequeue")

REQUIRABLE = {
    "availability": "",
    "throughput": "",
    "p50": "ms",
    "p95": "ms",
    "p99": "ms",
    "longest-outage": "s",
    "recovery": "s",
    "messages-per-operation": "",
    "stable-p50": "ms",
    "stable-p95": "ms",
    "stable-p99": "ms",
    "stable-max": "ms",
}
"""What can be required, and the unit that each is measured in."""

COMPARISONS = {">=": operator.ge, "<=": operator.le, ">": operator.gt, "<": operator.lt}
UNITS = {("ms", "ms"): 1.0, ("s", "ms"): 1000.0, ("s", "s"): 1.0, ("ms", "s"): 0.001}
FORM = re.compile(r"^\s*([\w-]+)\s*(>=|<=|>|<)\s*(\d+(?:\.\d+)?)\s*(ms|s)?\s*$")


def measure(history: History, windows: Sequence[tuple[int, int | None]]) -> dict[str, Any]:
    """Return the measurements of a run, JSON-native; what can't be measured is null.

    Args:
        history: the run's history, with times in nanoseconds since the run began.
        windows: begin and end of each fault in nanoseconds; an end of None is one that never came.

    Returns:
        `operations`; `seconds` (length of the run); `throughput` (ok operations a second); `p50`, `p95`,
        `p99`, `max` (milliseconds that ok operations took); `availability` (share of ok among all
        operations but those that the system aborted); `served` (share of 100 ms slices with an ok
        completion); `longest_outage` and `recovery` (seconds, the worst after any fault's begin or end, null
        if nothing succeeded after one had ended); `recoveries` (seconds, one entry a fault with `begin`,
        `end` and `outage`, the longest that touches the fault's time); `functions` (outcomes by function).
    """
    final_reads_begin = _final_reads_begin(history)
    starts, ends = _ok_times(history, final_reads_begin)
    first, last = _span(history, final_reads_begin)
    seconds = (last - first) / SECOND
    # Columns, since a list of numbers takes five times as much memory.
    latencies = column(sorted(end - start for start, end in zip(starts, ends, strict=True)))
    completions = column(sorted(ends))
    outcomes = _outcomes(history)
    ok = sum(counts["ok"] for counts in outcomes.values())
    final_ok = sum(outcomes[f]["ok"] for f in FINAL_READS if f in outcomes)
    asked = len(history) - _count_aborts(history)
    recoveries = _recoveries(starts, ends, windows)
    recovery_times = [recovery[edge] for recovery in recoveries for edge in ("begin", "end")]
    known_times = [seconds for seconds in recovery_times if seconds is not None]
    ended = [recovery for recovery, (_, end) in zip(recoveries, windows, strict=True) if end is not None]
    has_recovered = all(recovery["end"] is not None for recovery in ended)
    return {
        "operations": len(history),
        "seconds": round(seconds, 3),
        "throughput": round((ok - final_ok) / seconds, 1) if seconds else None,
        "p50": _percentile(latencies, 50),
        "p95": _percentile(latencies, 95),
        "p99": _percentile(latencies, 99),
        "max": _percentile(latencies, 100),
        "availability": round(ok / asked, 6) if asked else None,
        "served": _share_of_time_served(completions, first, last),
        "longest_outage": _longest_outage(completions, first, last),
        "recovery": max(known_times) if known_times and has_recovered else None,
        "recoveries": [
            {**recovery, "outage": outage}
            for recovery, outage in zip(recoveries, _outages(completions, first, last, windows), strict=True)
        ],
        "functions": outcomes,
    }


def _final_reads_begin(history: History) -> float:
    """Return when the first final read began. The wait before it is no outage, so timings end there."""
    final = {number for number, f in enumerate(history.functions) if f in FINAL_READS}
    if not final:
        return math.inf
    times = (time for f, time in zip(history.f, history.time, strict=True) if f in final and time != NO_TIME)
    return min(times, default=math.inf)


def _ok_times(history: History, before: float) -> tuple[Sequence[int], Sequence[int]]:
    """Return invocation and completion times of the ok operations that have both."""
    starts = column(())
    ends = column(())
    for status, start, end in zip(history.status, history.time, history.end_time, strict=True):
        if status == OK and NO_TIME not in (start, end) and start < before:
            starts.append(start)
            ends.append(end)
    return starts, ends


def _span(history: History, before: float) -> tuple[int, int]:
    all_times = chain(history.time, history.end_time)
    times = column(time for time in all_times if time != NO_TIME and time < before)
    return (min(times), max(times)) if times else (0, 0)


def _percentile(ordered: Sequence[int], percent: int) -> float | None:
    """Return the smallest latency that that percentage of operations did not exceed, in milliseconds."""
    if not ordered:
        return None
    rank = -(-percent * len(ordered) // 100)
    return round(ordered[rank - 1] / MILLISECOND, 3)


def _outcomes(history: History) -> dict[str, dict[str, int]]:
    outcomes = {function: {"ok": 0, "fail": 0, "info": 0} for function in history.functions}
    for function, status in zip(history.f, history.status, strict=True):
        outcomes[history.functions[function]][STATUSES[status]] += 1
    return {function: counts for function, counts in sorted(outcomes.items()) if any(counts.values())}


def _count_aborts(history: History) -> int:
    """Count the operations that the system aborted. An abort is an answer, not an outage."""
    return sum(
        history.status[index] == FAIL and was_decided(error) for index, error in history.errors.items()
    )


def _share_of_time_served(completions: Sequence[int], first: int, last: int) -> float | None:
    slices = -(-(last - first) // SLICE)
    if not slices:
        return None
    hit = {min((time - first) // SLICE, slices - 1) for time in completions}
    return round(len(hit) / slices, 6)


def _longest_outage(completions: Sequence[int], first: int, last: int) -> float | None:
    if first == last:
        return None
    times = chain([first], completions, [last])
    return round(max(after - before for before, after in pairwise(times)) / SECOND, 3)


def _outages(
    completions: Sequence[int], first: int, last: int, windows: Sequence[tuple[int, int | None]]
) -> list[float]:
    """Return for each fault the longest outage that touches its time, in seconds."""
    times = column(chain([first], completions, [last]))
    outages = []
    for begin, end in windows:
        before = max(0, bisect_right(times, begin) - 1)
        after = bisect_left(times, last if end is None else end)
        gaps = [later - earlier for earlier, later in pairwise(times[before : after + 1])]
        outages.append(round(max(gaps, default=0) / SECOND, 3))
    return outages


def _recoveries(
    starts: Sequence[int], ends: Sequence[int], windows: Sequence[tuple[int, int | None]]
) -> list[dict[str, float | None]]:
    """For each fault, find the seconds from its begin and its end to the next success."""
    order = column(sorted(range(len(starts)), key=starts.__getitem__))
    invoked = column(starts[index] for index in order)
    # earliest[i]: the first completion among the operations invoked i-th or later.
    earliest = column(accumulate((ends[index] for index in reversed(order)), min))[::-1]

    def until_success(instant: int | None) -> float | None:
        if instant is None:
            return None
        position = bisect_left(invoked, instant)
        return round((earliest[position] - instant) / SECOND, 3) if position < len(earliest) else None

    return [{"begin": until_success(begin), "end": until_success(end)} for begin, end in windows]


@dataclass(frozen=True)
class Requirement:
    """One bound on one measurement, in the measurement's own unit."""

    text: str
    measurement: str
    comparison: str
    bound: float

    def held(self, measurements: Mapping[str, Any]) -> bool:
        """Return whether the measurements meet the bound. A missing measurement does not."""
        value = measurements.get(self.measurement.replace("-", "_"))
        return value is not None and bool(COMPARISONS[self.comparison](value, self.bound))


def parse_requirements(text: str | None) -> tuple[Requirement, ...]:
    """Read a comma-separated list of requirements.

    Raises:
        UsageError: one of them can't be read; the message shows the form and the measurements.
    """
    if text is None:
        return ()
    # Reject an empty text: it is probably an unset variable in a script, and must not count as met.
    return tuple(_parse_requirement(part) for part in text.split(","))


def _parse_requirement(part: str) -> Requirement:
    match = FORM.match(part)
    if match is None or match[1] not in REQUIRABLE:
        raise UsageError(
            f"The requirement {part.strip()!r} can't be read; write it like availability>=0.99 or p99<=50ms, "
            f"of {', '.join(REQUIRABLE)}."
        )
    name, comparison, number, unit = match.groups()
    own_unit = REQUIRABLE[name]
    if unit is not None and not own_unit:
        raise UsageError(f"The requirement {part.strip()!r} has a unit, but {name} is a number without one.")
    factor = UNITS[(unit, own_unit)] if unit else 1.0
    return Requirement(part.strip(), name, comparison, float(number) * factor)

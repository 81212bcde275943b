"""Measures throughput, latency, availability, outages and recovery, and evaluates `--require`.

Times in a history, and these figures, are only for display: real-time order comes from line positions alone.
An outage is a period with no ok completion. The first and last timed lines bound the run, so a system that
never answered has one outage over the whole run. Recovery is the time from a fault's start, or its end, to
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
from collections import Counter
from dataclasses import dataclass
from itertools import accumulate, chain, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column
from splitbrain.histories.history import FAIL, NO_TIME, OK, STATUSES
from splitbrain.systems.contract import SECOND
from splitbrain.systems.errors import was_decided

from ..errors import UsageError
from ..support.durations import UNIT_SECONDS, seconds_in

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from splitbrain.histories import History

MILLISECOND = 1_000_000
SLICE = SECOND // 10
"""The length in nanoseconds of the time slots for `served`, which is the share of slots with a success."""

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
"""The measurements that `--require` can bound, each with its unit."""

COMPARISONS = {">=": operator.ge, "<=": operator.le, ">": operator.gt, "<": operator.lt}
FORM = re.compile(r"^\s*([\w-]+)\s*(>=|<=|>|<)\s*(\d.*?)\s*$")


def measure(
    history: History, windows: Sequence[tuple[int, int | None]], load_end: int | None = None
) -> dict[str, Any]:
    """Return the measurements of a run, JSON-native; what can't be measured is null.

    Args:
        history: the run's history, with times in nanoseconds since the run began.
        windows: begin and end of each fault in nanoseconds; an end of None is one that never came.
        load_end: when the load ended. Afterwards the clients that were served ask no more, so the run's last
            operations count only for `operations`, `functions` and the times to recover.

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
    recoveries = _measure_recoveries(starts, ends, windows)
    measured_until = min(final_reads_begin, load_end or math.inf)
    if measured_until < final_reads_begin:
        starts, ends = _ok_times(history, measured_until)
    first, last = _first_and_last_time(history, measured_until)
    seconds = (last - first) / SECOND
    # Columns, since a list of numbers takes five times as much memory.
    latencies = column(sorted(end - start for start, end in zip(starts, ends, strict=True)))
    completions = column(sorted(ends))
    outcomes = _count_outcomes(history)
    outages = _longest_outage_of_each(completions, first, last, windows)
    return {
        "operations": len(history),
        "seconds": round(seconds, 3),
        "throughput": round(len(ends) / seconds, 1) if seconds else None,
        "p50": _percentile(latencies, 50),
        "p95": _percentile(latencies, 95),
        "p99": _percentile(latencies, 99),
        "max": _percentile(latencies, 100),
        "availability": _availability(history, measured_until),
        "served": _share_of_time_served(completions, first, last),
        "longest_outage": _longest_outage(completions, first, last),
        "recovery": _slowest_recovery(recoveries, windows),
        "recoveries": [
            {"begin": recovery.after_begin, "end": recovery.after_end, "outage": outage}
            for recovery, outage in zip(recoveries, outages, strict=True)
        ],
        "functions": outcomes,
    }


def _final_reads_begin(history: History) -> float:
    """Return when the reads at the end of a run began, or infinity if it has none.

    Latency and outages are measured only up to this time, since the wait before these reads is no outage.
    """
    final = {number for number, f in enumerate(history.functions) if f in FINAL_READS}
    if not final:
        return math.inf
    times = (time for f, time in zip(history.f, history.time, strict=True) if f in final and time != NO_TIME)
    return min(times, default=math.inf)


def _ok_times(history: History, before: float) -> tuple[Sequence[int], Sequence[int]]:
    """Return the start times and the end times of the ok operations that began before the time `before`.

    Operations that lack either time are left out.
    """
    starts = column(())
    ends = column(())
    for status, start, end in zip(history.status, history.time, history.end_time, strict=True):
        if status == OK and NO_TIME not in (start, end) and start < before:
            starts.append(start)
            ends.append(end)
    return starts, ends


def _first_and_last_time(history: History, before: float) -> tuple[int, int]:
    all_times = chain(history.time, history.end_time)
    times = column(time for time in all_times if time != NO_TIME and time < before)
    return (min(times), max(times)) if times else (0, 0)


def _percentile(ordered: Sequence[int], percent: int) -> float | None:
    """Return a percentile of some sorted latencies, in milliseconds."""
    if not ordered:
        return None
    rank = _divide_rounding_up(percent * len(ordered), 100)
    return round(ordered[rank - 1] / MILLISECOND, 3)


def _divide_rounding_up(dividend: int, divisor: int) -> int:
    return -(-dividend // divisor)


def _count_outcomes(history: History) -> dict[str, dict[str, int]]:
    outcomes = {function: {"ok": 0, "fail": 0, "info": 0} for function in history.functions}
    for function, status in zip(history.f, history.status, strict=True):
        outcomes[history.functions[function]][STATUSES[status]] += 1
    return {function: counts for function, counts in sorted(outcomes.items()) if any(counts.values())}


def _availability(history: History, before: float) -> float | None:
    """Return the share of ok among the operations that began before a time. An abort is no outage."""
    timely = Counter(
        status for status, time in zip(history.status, history.time, strict=True) if time < before
    )
    aborts = sum(
        history.status[index] == FAIL and history.time[index] < before and was_decided(error)
        for index, error in history.errors.items()
    )
    not_aborted = timely.total() - aborts
    return round(timely[OK] / not_aborted, 6) if not_aborted else None


def _share_of_time_served(completions: Sequence[int], first: int, last: int) -> float | None:
    slices = _divide_rounding_up(last - first, SLICE)
    if not slices:
        return None
    hit = {min((time - first) // SLICE, slices - 1) for time in completions}
    return round(len(hit) / slices, 6)


def _longest_outage(completions: Sequence[int], first: int, last: int) -> float | None:
    if first == last:
        return None
    times = chain([first], completions, [last])
    return round(max(after - before for before, after in pairwise(times)) / SECOND, 3)


def _longest_outage_of_each(
    completions: Sequence[int], first: int, last: int, windows: Sequence[tuple[int, int | None]]
) -> list[float]:
    """Return for each fault the longest time without a success that overlaps the fault, in seconds."""
    times = column(chain([first], completions, [last]))
    outages = []
    for begin, end in windows:
        before = max(0, bisect_right(times, begin) - 1)
        after = bisect_left(times, last if end is None else end)
        gaps = [later - earlier for earlier, later in pairwise(times[before : after + 1])]
        outages.append(round(max(gaps, default=0) / SECOND, 3))
    return outages


class _Recovery(NamedTuple):
    """The seconds from a fault's begin, and from its end, to the next success. None if there was none."""

    after_begin: float | None
    after_end: float | None


def _measure_recoveries(
    starts: Sequence[int], ends: Sequence[int], windows: Sequence[tuple[int, int | None]]
) -> list[_Recovery]:
    """Return the recovery from each fault. `starts` and `ends` are the times of the ok operations."""
    by_start = column(sorted(range(len(starts)), key=starts.__getitem__))
    sorted_starts = column(starts[index] for index in by_start)
    # earliest_end[i] is the first completion among the operations that were invoked i-th or later.
    ends_backwards = (ends[index] for index in reversed(by_start))
    earliest_end = column(accumulate(ends_backwards, min))[::-1]

    def seconds_until_success(instant: int | None) -> float | None:
        if instant is None:
            return None
        first_invoked = bisect_left(sorted_starts, instant)
        if first_invoked == len(earliest_end):
            return None
        return round((earliest_end[first_invoked] - instant) / SECOND, 3)

    return [_Recovery(seconds_until_success(begin), seconds_until_success(end)) for begin, end in windows]


def _slowest_recovery(
    recoveries: Sequence[_Recovery], windows: Sequence[tuple[int, int | None]]
) -> float | None:
    """Return the longest time from a fault's begin or end to the next success, in seconds.

    Return None if nothing succeeded after some fault had ended.
    """
    for recovery, (_, fault_end) in zip(recoveries, windows, strict=True):
        if fault_end is not None and recovery.after_end is None:
            return None
    times = (time for recovery in recoveries for time in (recovery.after_begin, recovery.after_end))
    return max((time for time in times if time is not None), default=None)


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
    number = None if match is None else seconds_in(match[3])
    if match is None or number is None or match[1] not in REQUIRABLE:
        raise UsageError(
            f"The requirement {part.strip()!r} can't be read; write it like availability>=0.99 or p99<=50ms, "
            f"of {', '.join(REQUIRABLE)}."
        )
    name, comparison, bound = match.groups()
    if bound[-1].isdigit():  # without a unit, it is in the measurement's own
        return Requirement(part.strip(), name, comparison, number)
    if not REQUIRABLE[name]:
        raise UsageError(f"The requirement {part.strip()!r} has a unit, but {name} is a number without one.")
    return Requirement(part.strip(), name, comparison, round(number / UNIT_SECONDS[REQUIRABLE[name]], 9))

"""Evidence that a file holds several runs, as when a test appends to the same log each time.

Each run begins with new objects, so what the first one wrote seems lost in the second. Two things show it:

- the time stamps of a process begin again;
- a pause is longer than everything else together, and the same kind of work follows it. A test that waits for
  its system to recover only reads afterwards, so what it loses in that pause is still lost.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise

from splitbrain.histories.columns import filled, is_rising, places_in_order
from splitbrain.histories.event_times import idle_times
from splitbrain.histories.history import NO_TIME, OK, History

MIN_RUN_OPERATIONS = 20
"""Minimum operations in a run that is separated from another only by a pause."""


def joined_runs(history: History, *, by_pauses: bool = True) -> list[History]:
    """Return the runs that a file holds one after the other; none if it seems to hold only one."""
    if not len(history) or NO_TIME in history.time:
        return []
    cuts = _new_clocks(history) or (_pauses(history) if by_pauses else [])
    if not cuts:
        return []
    ends = [0, *cuts, len(history)]
    runs = [_part(history, begin, end) for begin, end in pairwise(ends)]
    return runs if all(_returned(run) < after.invoke[0] for run, after in pairwise(runs)) else []


def _returned(history: History) -> int:
    """Return the position of the last ok completion."""
    ends = zip(history.complete, history.status, strict=True)
    return max((end for end, status in ends if status == OK), default=0)


def _new_clocks(history: History) -> list[int]:
    """Return the operations at which a process's time stamps restart."""
    if is_rising(history.time):
        return []
    cuts = []
    latest = dict[int, int]()
    first = last = history.time[0]
    for index, (process, time) in enumerate(zip(history.process, history.time, strict=True)):
        if time < latest.get(process, time) and time - first < last - time:
            cuts.append(index)
            latest.clear()
            first = last = time
        latest[process] = time
        last = max(last, time)
    return cuts


def _pauses(history: History) -> list[int]:
    """Return the operations that follow a pause that is longer than all the time spent on operations."""
    gaps = filled(len(history), 0)
    latest = idle_times(history.time, history.end_time, history.status, gaps)
    longest = places_in_order(gaps)[::-1][: len(history) // MIN_RUN_OPERATIONS]
    busy = latest - history.time[0]
    count = 0
    for number, index in enumerate(longest, 1):
        busy -= gaps[index]
        if gaps[index] > max(busy, 0):
            count = number
    if not count:
        return []
    cuts = sorted(longest[:count])
    parts = [history.f[begin:end] for begin, end in pairwise([0, *cuts, len(history)])]
    return (
        cuts if all(len(part) >= MIN_RUN_OPERATIONS and set(part) == set(history.f) for part in parts) else []
    )


def _part(history: History, begin: int, end: int) -> History:
    """Return a slice of the history, keeping the original positions."""
    within = range(begin, end)
    columns = ("process", "f", "key", "status", "invoke", "complete", "time", "end_time", "values", "results")
    return replace(
        history,
        **{name: getattr(history, name)[begin:end] for name in columns},
        unapplied=frozenset(index - begin for index in history.unapplied if index in within),
        final=frozenset(index - begin for index in history.final if index in within),
        versions={index - begin: told for index, told in history.versions.items() if index in within},
        errors={index - begin: error for index, error in history.errors.items() if index in within},
        nemesis=(),
        actions=None,
    )

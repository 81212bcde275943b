"""Several runs in one file, as a test leaves them that adds to its log each time.

Each run begins with new objects, so what the first one wrote seems to be lost in the second. Two things tell:

- time stamps that count from the beginning of a run: those of a process begin anew;
- a pause that is longer than all else together, with work like before behind it. (A test that waits for its
  system to recover only reads then, and what is lost there is lost.)
"""

from __future__ import annotations

from dataclasses import replace
from itertools import pairwise
from typing import TYPE_CHECKING

from .history import NO_TIME, OK

if TYPE_CHECKING:
    from .history import History

FEWEST = 20
"""Operations of a run that only a pause tells from another one."""


def joined_runs(history: History) -> list[History]:
    """Return the runs that a file holds one behind the other; none if it seems to hold only one."""
    if not len(history) or NO_TIME in history.time:
        return []
    cuts = _new_clocks(history) or _pauses(history)
    ends = [0, *cuts, len(history)]
    runs = [_part(history, begin, end) for begin, end in pairwise(ends)]
    return runs if cuts and all(_returned(run) < after.invoke[0] for run, after in pairwise(runs)) else []


def _returned(history: History) -> int:
    """Return the position at which the last answer came."""
    ends = zip(history.complete, history.status, strict=True)
    return max((end for end, status in ends if status == OK), default=0)


def _new_clocks(history: History) -> list[int]:
    """Return the operations at which a process is back at times that it had left behind."""
    cuts, latest = [], dict[int, int]()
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
    """Return the operations before which nothing happened for longer than all operations took together."""
    pauses, latest = [], history.time[0]
    columns = zip(history.time, history.end_time, history.status, strict=True)
    for index, (time, end, status) in enumerate(columns):
        pauses.append((time - latest, index))
        latest = max(latest, time, end if status == OK else time)
    pauses.sort(reverse=True)
    busy, count = latest - history.time[0], 0
    for number, (pause, _) in enumerate(pauses, 1):
        busy -= pause
        if pause > busy:
            count = number
    cuts = sorted(index for _, index in pauses[:count])
    parts = [history.f[begin:end] for begin, end in pairwise([0, *cuts, len(history)])]
    return cuts if all(len(part) >= FEWEST and set(part) == set(history.f) for part in parts) else []


def _part(history: History, begin: int, end: int) -> History:
    """Return some operations that follow each other, at the positions where they are."""
    within = range(begin, end)
    columns = ("process", "f", "key", "status", "invoke", "complete", "time", "end_time", "values", "results")
    return replace(
        history,
        **{name: getattr(history, name)[begin:end] for name in columns},
        unapplied=frozenset(index - begin for index in history.unapplied if index in within),
        versions={index - begin: told for index, told in history.versions.items() if index in within},
        errors={index - begin: error for index, error in history.errors.items() if index in within},
        nemesis=(),
        actions=None,
    )

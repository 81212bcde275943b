"""Remarks on what never succeeded in a history, or no longer did.

An operation without success contradicts nothing. So a system that has died passes every check of safety, and
the pass has to say so. These remarks change no verdict.
"""

from __future__ import annotations

from itertools import compress
from typing import TYPE_CHECKING

from splitbrain.histories.clock import SECOND, has_real_times, origin_of
from splitbrain.histories.errors import Caveat
from splitbrain.histories.history import NO_TIME, OK

from .values import listed, show_name

if TYPE_CHECKING:
    from splitbrain.histories import History

MIN_LAST_OPERATIONS = 3
"""A verdict remarks on unsuccessful operations that end a history only if there are at least this many."""
MIN_LAST_SHARE = 0.1
"""Those last unsuccessful operations must also make up this share of all operations, or of the time.

Time counts as well, because clients that wait for timeouts send few operations.
"""


def never_succeeded(history: History) -> str:
    """Name the kinds of operation that were tried and never completed with ok."""
    missing = set(range(len(history.functions)))
    for f in compress(history.f, map(OK.__eq__, history.status)):
        missing.discard(f)
        if not missing:
            return ""
    counts = {show_name(history.functions[f]): history.f.count(f) for f in sorted(missing)}
    kinds = [f"{name} ({count:,} tried)" for name, count in counts.items() if count]
    return Caveat(f"These kinds of operation never succeeded: {listed(kinds)}.") if kinds else ""


def no_longer_succeeded(history: History) -> str:
    """Say when the last success was, if nothing succeeded in the last part of a history."""
    if history.tested is not None and not history.tested.real_time:
        return ""  # the file doesn't record which operations were the last
    last = next((index for index in reversed(range(len(history))) if history.status[index] == OK), None)
    if last is None or (later := len(history) - last - 1) < MIN_LAST_OPERATIONS:
        return ""
    times = history.time
    is_timed = has_real_times(history) and NO_TIME not in (times[last], times[-1])
    is_long = is_timed and times[-1] - times[last + 1] > MIN_LAST_SHARE * (times[-1] - times[0])
    if later < MIN_LAST_SHARE * len(history) and not is_long:
        return ""
    place = history[last].place
    when = f"{(times[last] - origin_of(history)) / SECOND:,.1f} s ({place})" if is_timed else place
    return Caveat(
        f"None of the last {later:,} operations succeeded, so this does not show that the system still "
        f"worked at the end. The last one that succeeded began at {when}."
    )

"""Finds, by experiment, the files whose lost data makes a plan with power cuts fail.

The last file that was damaged, or the one that a log mentions, is only a guess. Files are named when the plan
fails while nothing else can lose data, and passes while nothing at all can.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

CONTROL_RUNS = 4
"""How many runs must pass when the power cuts lose no data.

A shrunk plan fails at least every other time, so four passes are luck one time in sixteen at most.
"""
TRIES = 3
"""How many runs each set of files gets to cause the failure, since what a power cut loses is random."""


def harmful_files(
    fails_losing: Callable[[Sequence[str]], bool | None], lost: Sequence[str], *, suffices: str = ""
) -> list[str] | None:
    """Find the files whose lost data causes a failure, and return as few of their patterns as possible.

    `lost` has the patterns of all files that lost data, the best guess first. `fails_losing(patterns)` runs
    the plan so that only those files lose data, and returns None if that decided nothing.
    `suffices` is a pattern whose loss alone has already made the plan fail.

    The result is None if no patterns were shown to suffice, and empty if the plan fails with no loss at all.
    """
    for _ in range(CONTROL_RUNS):
        failed = fails_losing(())
        if failed is None:
            return None
        if failed:
            return []
    if suffices:
        return [suffices]
    shown = None
    candidates = list(lost)
    while True:
        half = len(candidates) // 2
        parts = dict.fromkeys(map(tuple, (candidates[:1], candidates[:half], candidates[half:])))
        tries = (part for _ in range(TRIES) for part in parts if part and list(part) != shown)
        enough = next((part for part in tries if fails_losing(part)), None)
        if enough is None:
            return shown
        shown = candidates = list(enough)

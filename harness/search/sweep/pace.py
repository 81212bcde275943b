"""How long each operation took without faults. Trials need that to tell a slow one from one that waits."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from .lessons import REPEATS, Purpose

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...faults.trials import Trial
    from .grid import Script
    from .operation_runs import OperationRun

SECOND_TRY_SECONDS = 0.5
"""A second try allows for an operation that is this much slower than it has ever been."""


class Pace:
    """The timing of the operations in a lesson. `has_jobs` if the workload itself follows their work."""

    def __init__(self, runs: Sequence[OperationRun] = (), *, has_jobs: bool = False) -> None:
        self._warm: dict[str, float] = defaultdict(float)
        self._cold: dict[str, float] = defaultdict(float)
        """The seconds that each operation took on a new cluster."""
        for run in runs:
            longest = self._cold if run.purpose is Purpose.FIRST else self._warm
            name, seconds = run.script.operation, (run.record.completed - run.record.began) / SECOND
            longest[name] = max(longest[name], seconds)
        alone = [run for run in runs if run.purpose is Purpose.ALONE and not has_jobs]
        self._with_background = {
            run.script.operation for run in runs if run.background_roles and not has_jobs
        }
        self.has_to_settle = bool(_usual(run for run in alone if run.background_roles - run.workers))
        """Whether a service works on after it has answered. That would be taken for the next call's steps."""

    def timed(self, trial: Trial, *, is_first: bool = False, is_second_try: bool = False) -> Trial:
        """Return a trial that knows how long its calls take, and waits for their work in the background."""
        names = {call.f for call in (trial.operation, trial.rival) if call is not None}
        seconds = max(self._warm[name] for name in names)
        if is_first:
            seconds = max(seconds, *(self._cold[name] for name in names))
        if is_second_try:
            seconds += SECOND_TRY_SECONDS
        listens = self.has_to_settle or not names.isdisjoint(self._with_background)
        return replace(trial, takes=round(seconds, 3), listens=listens)

    def seconds_of(self, script: Script) -> float:
        """Return about how long the calls of a trial take."""
        per_key = (*script.before, *script.reads, *script.then, *script.reads)
        names = (script.operation, script.rival or "", *per_key * (1 + script.has_two_keys))
        return sum(self._warm[name] for name in names)


def _usual(runs: Iterable[OperationRun]) -> set[str]:
    """Return the operations that have most of their runs on a fresh key among these."""
    counts = Counter(run.script.operation for run in runs)
    return {name for name, count in counts.items() if 2 * count > REPEATS}

"""Carries out a campaign's runs on this machine: simulated ones on all cores, real ones in batches."""

from __future__ import annotations

import contextlib
from functools import cached_property
from math import inf
from time import monotonic
from typing import TYPE_CHECKING

from ..support.workers import Pool

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..store.run_journals import RunResult
    from .real import Report, Searches, Slice
    from .runs import Runs

LATE_SECONDS = 30.0
"""For so long after a campaign's end, a worker that gives no result is waited for."""


class _TooLateError(Exception):
    """A worker has not ended its run in time for the campaign's end."""


class ThisMachine:
    """Executes runs locally, and stops those in progress when it is closed."""

    machines = 1

    def __init__(self, runs: Runs, cores: int, searches: Searches) -> None:
        self._runs = runs
        self.cores = cores
        self._searches = searches
        self.deadline = inf
        """The monotonic time at which the campaign ends."""
        self._open = contextlib.ExitStack()

    def close(self) -> None:
        """End the processes that simulate."""
        self._open.close()

    def simulated(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield simulated runs as they end."""
        with contextlib.suppress(_TooLateError):
            for _, run in self._pool.results(numbers, self._give_up_if_late):
                yield run

    def _give_up_if_late(self) -> None:
        if monotonic() > self.deadline + LATE_SECONDS:
            raise _TooLateError

    def real(self, slices: Iterable[Slice], report: Report) -> Iterator[Slice]:
        """Run batches of real runs in turn, and yield each batch once all its runs have been reported."""
        for piece in slices:
            self._searches.run_slice(self._runs, piece, report)
            yield piece

    @cached_property
    def _pool(self) -> Pool:
        return self._open.enter_context(Pool(self._runs, self.cores, lost=self._runs.begun))

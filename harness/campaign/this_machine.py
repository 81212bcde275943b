"""Carries runs out on this machine: simulated ones on all cores, real ones one at a time."""

from __future__ import annotations

import contextlib
from functools import cached_property
from typing import TYPE_CHECKING

from ..support.workers import Pool

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..store.run_journals import RunResult
    from .runs import Runs


class ThisMachine:
    """Executes runs locally, and stops those in progress when it is closed."""

    machines = 1

    def __init__(self, runs: Runs, cores: int) -> None:
        self._runs, self.cores = runs, cores
        self._open = contextlib.ExitStack()

    def close(self) -> None:
        """End the processes that simulate."""
        self._open.close()

    def simulated(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield simulated runs as they end."""
        for _, run in self._pool.results(numbers):
            yield run

    def real(self, numbers: Iterable[int]) -> Iterator[RunResult]:
        """Yield real runs. Each has the machine to itself, since its latencies are measured."""
        for number in numbers:
            yield self._runs.carry_out(number)

    @cached_property
    def _pool(self) -> Pool:
        return self._open.enter_context(Pool(self._runs, self.cores, lost=self._runs.begun))

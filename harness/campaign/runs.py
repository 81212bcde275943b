"""The worker task of a campaign: executes the run with a given number, on any machine."""

from __future__ import annotations

import shutil
import tempfile
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from time import perf_counter
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..plugins import registry
from ..runner.run import FAILED_START
from ..store.run_journals import RunResult
from .leftovers import WORK
from .real import deploy_one
from .simulated import simulate_one

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .plan import Test


@dataclass(frozen=True)
class Runs:
    """All runs that a campaign could have, as plain data: run `n` is of test `n % len(tests)`."""

    tests: tuple[Test, ...]
    first: int
    """The first seed of each test."""
    revisions: Mapping[str, str]
    """By system."""
    work: Path
    """Where runs leave their directories."""

    def prepare(self) -> Callable[[int], RunResult]:
        """Return the function from a number to its run, once that is over."""
        return self.carry_out

    def carry_out(self, number: int) -> RunResult:
        """Carry out a run. If it is kept, `where` is its directory below `work`."""
        begun, run, test = perf_counter(), self.begun(number), self.tests[number % len(self.tests)]
        self.work.mkdir(parents=True, exist_ok=True)
        store = Path(tempfile.mkdtemp(prefix=f"{number}-", dir=self.work))
        if test.shares_machine:
            is_first = run.seed == self.first
            run = simulate_one(test, run, store, check_determinism=is_first and not test.canary)
        else:
            run = self._keep_failed_start(deploy_one(test, run, store), store)
        if run.verdict == "valid" and run.seed != self.first:
            run = replace(run, where=None)  # one real pass of each test is kept, for trends and comparisons
        if run.where is None:
            shutil.rmtree(store, ignore_errors=True)
        return replace(run, seconds=round(perf_counter() - begun, 4))

    def _keep_failed_start(self, run: RunResult, store: Path) -> RunResult:
        """Move the logs of nodes that did not come up to the campaign's folder. Each test keeps its first."""
        # A worker on another machine has no such folder.
        for left in store.glob(f"*/{FAILED_START}") if self.work.name == WORK else ():
            kept = self.work.parent / FAILED_START / f"test-{run.number % len(self.tests) + 1}"
            with suppress(OSError):
                kept.parent.mkdir(exist_ok=True)
                left.rename(kept)
            return replace(run, reason=run.reason.replace(str(left), str(kept)))
        return run

    def begun(self, number: int, reason: str = "") -> RunResult:
        """Return a run that was not carried out, and why not."""
        test = self.tests[number % len(self.tests)]
        return RunResult(
            number=number,
            system=registry.find("systems", test.system).value.name,
            backend=test.on,
            workload=test.workload or "",
            faults=test.faults or (),
            reason=reason,
            seed=self.first + number // len(self.tests),
            bugs=test.bugs,
            revision=self.revisions.get(test.system, ""),
            started=datetime.now(UTC).isoformat(timespec="milliseconds"),
        )

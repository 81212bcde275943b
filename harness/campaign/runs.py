"""Maps the number of a campaign's run to its test and seed, and carries out simulated runs."""

from __future__ import annotations

import tempfile
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from time import perf_counter
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..errors import HarnessError
from ..plugins import registry
from ..plugins.loaded_code import keep_one_version
from ..spec.code_identity import CodeIdentity, difference
from ..store.findings.known import NO_MARKS, Marks
from ..store.run_journals import RunResult
from .code import identity_of
from .simulated import simulate_one

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .plan import Test


@dataclass(frozen=True, repr=False)  # it holds secrets, and may be logged as the argument of a task
class Runs:
    """Describes all possible runs of a campaign, as plain data that can be sent to a worker.

    Runs are numbered, and run `n` belongs to the test at index `n % len(tests)`.
    """

    tests: tuple[Test, ...]
    first: int
    """The first seed of each test."""
    revisions: Mapping[str, str]
    """The revision of each system's code, by system."""
    work: Path
    """Where runs leave their directories."""
    marks: Marks = NO_MARKS
    code: CodeIdentity | None = None
    """The code that the campaign tests, if that is known."""
    secrets: Mapping[str, str] = field(default_factory=dict)
    """Those of the tests' settings, which a worker borrows (`support/kept_secrets.py`)."""

    def prepare(self) -> Callable[[int], RunResult]:
        """Return a function that carries out the run with a given number. A new process calls this first.

        Raises:
            HarnessError: the code was edited after the campaign had loaded it.
        """
        keep_one_version()
        if self.code and (changed := difference(self.code, identity_of(self.tests, only_loaded=True))):
            raise HarnessError(
                f"The code under test was edited during the campaign ({changed}); start it again."
            )
        return self.carry_out

    def seed_of(self, number: int) -> int:
        return self.first + number // len(self.tests)

    def number_of(self, test: int, seed: int) -> int:
        return (seed - self.first) * len(self.tests) + test

    def scratch(self, number: int) -> Path:
        """Create and return a temporary store for the run with this number.

        The folder's name begins with the number, so that `leftovers.py` can identify the run after a crash.
        """
        self.work.mkdir(parents=True, exist_ok=True)
        return Path(tempfile.mkdtemp(prefix=f"{number}-", dir=self.work))

    def carry_out(self, number: int) -> RunResult:
        """Carry out a simulated run. If it is kept, `where` is its directory below `work`."""
        begun = perf_counter()
        run = self.begun(number)
        test = self.tests[number % len(self.tests)]
        marks = NO_MARKS if test.canary else self.marks
        is_first = run.seed == self.first and not test.canary
        run = simulate_one(test, run, partial(self.scratch, number), marks, check_determinism=is_first)
        return replace(run, seconds=round(perf_counter() - begun, 4))

    def begun(self, number: int, reason: str = "") -> RunResult:
        """Return a `RunResult` with the options and the seed of the run `number`, but no verdict yet.

        `reason` is an error message, for a run that could not be carried out.
        """
        test = self.tests[number % len(self.tests)]
        return RunResult(
            number=number,
            system=registry.find("systems", test.system).value.name,
            backend=test.on,
            workload=test.workload or "",
            faults=test.faults or (),
            reason=reason,
            seed=self.seed_of(number),
            bugs=test.bugs,
            is_canary=test.canary,
            revision=self.revisions.get(test.system, ""),
            started=datetime.now(UTC).isoformat(timespec="milliseconds"),
        )

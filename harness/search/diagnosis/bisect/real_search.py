"""Bisection on real processes: repeats one fault plan on each revision, as often as its failure rate needs.

A real run is not deterministic, so each run is a random sample for the Bayesian model in `suspects.py`.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from math import ceil, log
from time import monotonic
from typing import TYPE_CHECKING

from ....errors import UsageError
from ....store.findings.fingerprint import fingerprints
from .search import LEARNING_FAILURES, LEARNING_TIME_SHARE, MIN_CONFIDENCE, Answer, Tested, likely_suspects

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....store.findings.catalog import Finding
    from ....store.findings.fingerprint import Fingerprint
    from ....store.stored_verdict import StoredVerdict
    from .real_runs import RealRevisions
    from .suspects import Suspects

DEFAULT_TIME = 1800.0
MAX_RUNS_WITHOUT_EVIDENCE = 5
"""A revision is skipped after this many runs in a row that neither passed nor showed the failure."""


@dataclass
class RealBisection:
    """A search, with runs on real processes, for the commit that introduced the failure `wanted`.

    `progress` is called with the number of runs, the number of commits that are still likely, and the elapsed
    seconds.
    """

    revisions: RealRevisions
    suspects: Suspects
    wanted: Fingerprint | Finding
    seconds: float
    interrupted: Callable[[], bool]
    progress: Callable[[int, int, float], object]

    def __post_init__(self) -> None:
        self._began = monotonic()
        self._failed: Counter[int] = Counter()
        self._passed: Counter[int] = Counter()
        self._broken: dict[int, str] = {}

    def find(self) -> Answer:
        """Search for about `seconds`, and return the commits that most likely introduced the failure.

        Raises:
            UsageError: the bad revision doesn't show the failure, or it was introduced more than once.
        """
        self._learn()
        while not self._is_over() and (place := self._next()) is not None:
            for _ in range(ceil(1 / self.suspects.rate)):  # a build may take longer than a run
                if self._is_over() or self._run(place) is not False:
                    break
        ids = self.suspects.ids
        places = sorted({*self._failed, *self._passed, *self._broken})
        return Answer(
            suspects=likely_suspects(self.suspects),
            good=ids[0],
            of=len(ids) - 1,
            tested=tuple(
                Tested(
                    ids[at], self._failed[at] + self._passed[at], self._failed[at], self._broken.get(at, "")
                )
                for at in places
            ),
            rate=self.suspects.rate,
            seconds=self._elapsed,
            replay=None,
            is_real=True,
        )

    @property
    def _elapsed(self) -> float:
        return monotonic() - self._began

    def _is_over(self) -> bool:
        return self.interrupted() or self._elapsed >= self.seconds

    def _learn(self) -> None:
        """Learn from the bad revision how often the plan fails."""
        bad = len(self.suspects.ids) - 1
        name = self.suspects.ids[bad][:12]
        while self._run(bad) is not None and self._failed[bad] < LEARNING_FAILURES:
            if self._is_over() or self._elapsed >= LEARNING_TIME_SHARE * self.seconds:
                break
        if bad in self._broken:
            raise UsageError(f"{name} can't be run: {self._broken[bad]}")
        if self.interrupted() and not self._failed[bad]:
            raise KeyboardInterrupt
        if not self._failed[bad]:
            raise UsageError(
                f"{name} did not show the failure in {self._passed[bad]:,} runs of its plan. Name a failing "
                "revision with --bad, or allow more --time-limit if the failure is rare."
            )

    def _next(self) -> int | None:
        """Return the revision to run next, or None if the search is over."""
        suspects = self.suspects
        chances = self.suspects.chances()
        best = chances.index(max(chances))
        if not chances[best]:
            raise UsageError(
                "No single commit explains the failure: the failing revisions share no commit after the "
                "good one. Name an older revision with --good."
            )
        if chances[best] < MIN_CONFIDENCE:
            return suspects.telling(ceil(1 / suspects.rate), without=self._broken)
        # Whatever was believed before, the parent has to pass more often than luck would explain.
        parent = suspects.before[best]
        enough = log(1 - MIN_CONFIDENCE) / log(1 - suspects.rate)
        return parent if best and parent not in self._broken and self._passed[parent] < enough else None

    def _run(self, place: int) -> bool | None:
        """Run the plan on the revision with index `place`, and return whether it shows the failure.

        Return None if the revision can't be built, its runs give no evidence, or the time is up.
        """
        try:
            self.revisions.check_out(self.suspects.ids[place])
        except UsageError as error:
            if not self.interrupted():
                self._broken[place] = " ".join(str(error).split())
            return None
        for _ in range(MAX_RUNS_WITHOUT_EVIDENCE):
            verdict = self.revisions.run()
            fails = self._shows_it(verdict)
            if fails or verdict.valid is True:  # another failure may hide this one
                (self._failed if fails else self._passed)[place] += 1
                self.suspects.saw(place, fails=fails, by_chance=True)
                runs = self._failed.total() + self._passed.total()
                self.progress(runs, len(likely_suspects(self.suspects)), self._elapsed)
                return fails
            if self._is_over():
                return None
        self._broken[place] = verdict.reason
        return None

    def _shows_it(self, verdict: StoredVerdict) -> bool:
        """Return whether a verdict shows the failure that is being bisected.

        Only the kind of violation is compared, since the witness of one bug differs from run to run. A crash
        must also have the same cause.
        """
        return any(
            finding.kind == self.wanted.kind
            and (finding.kind != "CRASH" or finding.shape == self.wanted.shape)
            for finding in fingerprints("", verdict.found)
        )

"""Tells a known bug from a second one with the same symptom and the same faults, by repeating marked seeds.

When a finding is declared known, the cases of the first seeds are simulated. Its mark keeps one character for
each: `FAILS` if the case showed the finding, and otherwise a letter that stands for its history. Later the
same cases are simulated again. A case that fails only now has one of two explanations:

- A change of the code has moved the timing, so that the known bug shows in other cases. Then about as many
  cases have stopped failing, and cases that still pass have other histories.
- There is a second bug, or the known one has got worse.

The second is suspected if the change has made cases fail, has mended none, and has left nearly all others
exactly as they were. It is also suspected if a sign test leaves the first less than `CHANCE_OF_FALSE_ALARM`.
Nothing proves it, so the result is a doubt and not a new finding.

The first rule notices a single case, but only as long as the timing has not moved. So a campaign that finds
nothing suspect adds its outcomes to the mark, and the next one compares with those too. Outcomes of another
release of splitbrain are compared only by the sign test, and are then replaced.
"""

from __future__ import annotations

import datetime as dt
from math import comb, inf
from string import ascii_letters
from time import monotonic, process_time
from typing import TYPE_CHECKING, Any, NamedTuple
from zlib import crc32

from .. import __version__
from ..backends.capabilities import ONE_WORKLOAD, can
from ..backends.sim.watchdog import StuckError
from ..plugins import registry
from ..simulation.check_case import assess
from ..simulation.simulate import simulate
from ..simulation.stored_run import keep_case
from ..store.findings.configuration import chosen_settings, configuration_of, in_words
from ..store.findings.marks import SeedResults
from .generate.cases import draw
from .generate.space import Limits, open_space

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from ..store.findings.known import Marks
    from .generate.space import Space

FAILS, OTHER = "!", "?"
"""The outcomes of a case that showed the finding, and of one that failed in another way."""
MOST_SEEDS, LEAST_SEEDS = 200, 20
CPU_SECONDS = 10.0
"""No further seed is marked after this much processor time, once there are `LEAST_SEEDS`."""
CHANCE_OF_FALSE_ALARM = 0.001
MOST_SHARE_TOUCHED = 0.1
"""A change that gives more of the passing cases another history is taken to have moved the timing."""


class MarkedSeeds(NamedTuple):
    """The cases that are compared for one known `finding`, with one configuration of its system."""

    finding: str
    marks: Marks
    space: Space

    @staticmethod
    def of(
        finding: str, marks: Marks, system: str, workload: str | None, settings: Mapping[str, Any]
    ) -> MarkedSeeds:
        """Return the cases for the system of a test or of a run. Raises UsageError if it can't be loaded."""
        described = registry.find("systems", system).value
        limits = Limits(workload=workload if can(described, ONE_WORKLOAD) else None)
        space = open_space(system, (), limits).with_settings(chosen_settings(described, settings))
        return MarkedSeeds(finding, marks, space)

    @property
    def settings(self) -> tuple[str, ...]:
        return configuration_of(self.space.described, self.space.settings)

    @property
    def stored(self) -> list[SeedResults]:
        """What the cases gave since the finding was last declared known, the earliest first."""
        since = self.marks.mark_of(self.finding).marked_at
        remark = self.marks.remarks.get(self.finding)
        if remark is None:
            return []
        fitting = (controls for controls in remark.controls if controls.settings == self.settings)
        return [controls for controls in fitting if controls.at.astimezone(dt.UTC) >= since]

    def mark(self, deadline: float = inf) -> SeedResults:
        """Return what the cases give, as a mark keeps it. Raises TimeoutError at the monotonic `deadline`."""
        began = process_time()
        outcomes = ""
        for outcome in self._outcomes(MOST_SEEDS, deadline):
            outcomes += outcome
            if len(outcomes) >= LEAST_SEEDS and process_time() - began > CPU_SECONDS:
                break
        return SeedResults(
            settings=self.settings, at=dt.datetime.now(dt.UTC), outcomes=outcomes, splitbrain=__version__
        )

    def repeat(self, deadline: float = inf) -> SeedResults:
        """Do as `mark` does, with as many cases as are `stored`."""
        outcomes = "".join(self._outcomes(len(self.stored[0].outcomes), deadline))
        return SeedResults(
            settings=self.settings, at=dt.datetime.now(dt.UTC), outcomes=outcomes, splitbrain=__version__
        )

    def doubt(self, now: SeedResults, store: Path) -> str:
        """Return why a second bug is suspected, or "" if none is.

        One case that fails only `now` is kept in the store, and the sentence names it.
        """
        for before in reversed(self.stored):
            is_exact = before.splitbrain == now.splitbrain
            if seeds := newly_failing(before.outcomes, now.outcomes, is_exact=is_exact):
                _, run = keep_case(draw(self.space, seeds[0]), store, dt.datetime.now(dt.UTC))
                with_settings = f" with {in_words(self.settings)}" if self.settings else ""
                return (
                    f"A second bug may hide behind the known finding {self.finding}. Of {len(now.outcomes)} "
                    f"simulated tests{with_settings}, {before.outcomes.count(FAILS)} showed it on "
                    f"{before.at:%Y-%m-%d}, and {now.outcomes.count(FAILS)} do now. One that used to pass is "
                    f"{run.path}. If that is the known bug too, repeat `splitbrain findings known`."
                )
        return ""

    def _outcomes(self, count: int, deadline: float) -> Iterator[str]:
        for seed in range(count):
            if monotonic() >= deadline:
                raise TimeoutError
            yield self._outcome(seed)

    def _outcome(self, seed: int) -> str:
        case = draw(self.space, seed)
        resolved = self.space.resolve(case)
        try:
            outcome = simulate(case, resolved)
        except StuckError:
            return OTHER
        violations = assess(resolved, outcome).violations
        found = self.marks.findings_in(resolved.system.name, violations, case.faults, self.settings)
        if found:
            return FAILS if any(finding.id == self.finding for finding in found) else OTHER
        return ascii_letters[crc32(repr(outcome.lines).encode()) % len(ascii_letters)]


def newly_failing(before: str, now: str, *, is_exact: bool = True) -> list[int]:
    """Return the seeds that fail only `now`, if other timing doesn't explain them, and otherwise none.

    `is_exact` says that unchanged code would have given each seed the same outcome.
    """
    changed = [
        (seed, old, new)
        for seed, (old, new) in enumerate(zip(before, now, strict=False))
        if old != new and OTHER not in (old, new)
    ]
    worse = [seed for seed, _, new in changed if new == FAILS]
    better = sum(old == FAILS for _, old, _ in changed)
    flips = len(worse) + better
    passing = sum(not {old, new} & {FAILS, OTHER} for old, new in zip(before, now, strict=False))
    has_only_harmed = is_exact and not better and len(changed) - flips <= MOST_SHARE_TOUCHED * passing
    chance = sum(comb(flips, count) for count in range(len(worse), flips + 1)) / 2**flips
    return worse if has_only_harmed or chance <= CHANCE_OF_FALSE_ALARM else []

"""The scheduler of a campaign: decides which run comes next.

Tests share core time by weight: the next run belongs to the test that has used the least of its share. A real
run has the machine to itself, since its latencies are measured, so simulated and real runs take turns.
Canaries come before everything else, until each is detected.

Each test goes through the seeds from the first one on. A run is a number: `number % tests` is its test, and
`number // tests` its place among the seeds. So the remaining work follows from the finished numbers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ..store.run_journals import RunResult
    from .plan import CampaignPlan, Test

ASSUMED_SIMULATED_SECONDS = 0.2
"""Assumed seconds of a simulated run, until one has been measured."""
ASSUMED_OVERHEAD_SECONDS = 10.0
"""Assumed seconds of a real run beyond its time limit, until one has been measured."""
ASSUMED_TIME_LIMIT_SECONDS = 30.0
MIN_RUNS_FOR_ESTIMATE = 10
"""Number of runs needed before the remaining time is estimated."""


class Share:
    """The resources that one test has used so far. Each of its runs takes `cores` cores."""

    def __init__(self, test: Test, cores: float) -> None:
        self.test = test
        self.cores = cores
        self.runs = 0
        self.seconds = 0.0
        self.under_way = 0
        self.detected = False
        self.done: set[int] = set()
        """Places among the seeds that are done, from `next_place` on."""
        self.next_place = 0

    @property
    def each(self) -> float:
        """Seconds that a run of it takes."""
        if self.runs:
            return self.seconds / self.runs
        real = (self.test.time_limit or ASSUMED_TIME_LIMIT_SECONDS) + ASSUMED_OVERHEAD_SECONDS
        return ASSUMED_SIMULATED_SECONDS if self.test.shares_machine else real

    @property
    def used(self) -> float:
        """Core seconds used, including an estimate for runs in progress, divided by the weight."""
        return self.cores * (self.seconds + self.under_way * self.each) / self.test.weight

    @property
    def is_open(self) -> bool:
        """Whether it wants more runs."""
        if self.test.canary and self.detected:
            return False
        return self.test.runs is None or self.runs + self.under_way < self.test.runs

    def take(self) -> int:
        """Return the next place among the seeds."""
        while self.next_place in self.done:
            self.done.discard(self.next_place)
            self.next_place += 1
        self.next_place += 1
        self.under_way += 1
        return self.next_place - 1


class Schedule:
    """Hands out run numbers, and records finished runs.

    Args:
        tests: the tests of the plan.
        plan: gives the budget in runs and hours.
        cores: the number of concurrent simulated runs.
        machines: the number of concurrent real runs.
        clock: returns seconds since any fixed time.
    """

    def __init__(
        self, tests: Sequence[Test], plan: CampaignPlan, cores: int, machines: int, clock: Callable[[], float]
    ) -> None:
        self._cores, self._clock, self._begun = cores, clock, clock()
        self._most_runs = plan.runs
        self._most_seconds = None if plan.hours is None else plan.hours * 3600
        self._seconds_before = 0.0
        self.shares = [Share(test, 1 if test.shares_machine else cores / machines) for test in tests]
        self.runs = 0
        self.stopped = False
        self.why_stopped = ""
        """Empty if the user interrupted it."""

    def test_of(self, number: int) -> int:
        """Return which test a run is of."""
        return number % len(self.shares)

    def over(self, run: RunResult, *, before: bool = False) -> None:
        """Record a finished run. `before` means that it finished before this process began."""
        share = self.shares[self.test_of(run.number)]
        share.runs += 1
        share.seconds += run.seconds
        share.detected = share.detected or run.verdict == "invalid"
        self.runs += not share.test.canary
        if before:
            self._seconds_before += run.seconds * share.cores / self._cores
            share.done.add(run.number // len(self.shares))
        else:
            share.under_way -= 1

    def give_back(self, number: int) -> None:
        """Let a run that was handed out be made again."""
        share, place = self.shares[self.test_of(number)], number // len(self.shares)
        share.under_way -= 1
        share.done.update(range(place + 1, share.next_place))
        share.done.discard(place)
        share.next_place = min(place, share.next_place)

    def numbers(self, *, simulated: bool) -> Iterator[int]:
        """Yield runs of one sort for as long as it is their turn."""
        while (share := self._neediest()) is not None and share.test.shares_machine == simulated:
            yield share.take() * len(self.shares) + self.shares.index(share)

    def turn(self) -> bool | None:
        """Return True if simulated runs come next, False for real ones, and None if all are done."""
        share = self._neediest()
        return None if share is None else share.test.shares_machine

    @property
    def seconds_used(self) -> float:
        """Seconds that the campaign has run so far, excluding the time before it was resumed."""
        return self._seconds_before + self._clock() - self._begun

    @property
    def seconds_left(self) -> float | None:
        """Seconds until the budget is used up, or None if there is no estimate."""
        by_time = None if self._most_seconds is None else self._most_seconds - self.seconds_used
        most = self._most_runs
        if most is None and all(share.test.runs is not None for share in self.shares):
            most = sum(share.test.runs or 0 for share in self.shares if not share.test.canary)
        by_runs = None
        if most is not None and self.runs >= MIN_RUNS_FOR_ESTIMATE:
            by_runs = (most - self.runs) * self.seconds_used / self.runs
        known = [each for each in (by_time, by_runs) if each is not None]
        return max(0.0, min(known)) if known else None

    def _neediest(self) -> Share | None:
        if self.stopped:
            return None
        for share in self.shares:
            if share.test.canary and share.is_open:
                return share
        under_way = sum(share.under_way for share in self.shares if not share.test.canary)
        if self._most_runs is not None and self.runs + under_way >= self._most_runs:
            return None
        if self._most_seconds is not None and self.seconds_used >= self._most_seconds:
            return None
        wanting = [share for share in self.shares if share.is_open and not share.test.canary]
        return min(wanting, key=lambda share: share.used, default=None)

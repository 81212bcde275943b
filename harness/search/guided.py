"""Hypothesis chooses what a case is drawn from, and steers towards what no run has reached yet.

Plain seeds are the better search for bulk: every core can have its own. Hypothesis is the better one where
something rare has to happen twice: `target()` makes it vary the cases that reached most. Each part of a case
(its load, its network, its fault plan, ...) is drawn from a number of its own, so it can change one and keep
the others.

`cases` is a strategy for anyone's own property tests; `explore` is what `splitbrain explore --guided` does.
Hypothesis is imported with this module alone, and only its search is used: violations are shrunk by
`explore.shrink`, which knows what a case is.
"""

from __future__ import annotations

from dataclasses import replace
from time import monotonic
from typing import TYPE_CHECKING, Any

from hypothesis import HealthCheck, Phase, given, settings, target
from hypothesis import seed as seeded
from hypothesis import strategies as st

from ..simulation.coverage import milestones_of
from .explore import SearchResult, Tally, Task, summarise
from .extent import states_of
from .generate.cases import draw
from .generate.distributions import PARTS

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..runner.spec import RunSpec
    from .generate.space import Space

ROUND = 1_000
"""Cases that Hypothesis makes before it begins anew from another seed."""

LARGEST = 2**16 - 1
"""What a part is drawn from is at most this: small numbers are varied more."""


class FoundError(Exception):
    """Ends Hypothesis's search: a violation was found, or the time is up."""


def cases(space: Space) -> st.SearchStrategy[RunSpec]:
    """Return cases of a space, each part drawn from a number of its own."""
    numbers = st.fixed_dictionaries({part: st.integers(0, LARGEST) for part in PARTS})
    return numbers.map(lambda seeds: draw(space, seeds))


features = states_of
"""What a run reached, which the search steers by."""


def explore(
    task: Task,
    *,
    first: int = 0,
    seeds: int | None = None,
    seconds: float | None = None,
    keep_going: bool = False,
    progress: Callable[[Tally], object] = lambda _tally: None,
) -> tuple[SearchResult, dict[int, RunSpec]]:
    """Search with Hypothesis in this process; return the campaign and its failing cases.

    Instead of seeds its findings name the numbers of the cases, counted from `first`.

    Raises:
        HarnessError: a run could not be carried out.
    """
    search = _Search(task, first, seeds, seconds, progress, keep_going=keep_going)
    begun = 0
    try:
        while not search.over:
            search.round(first + begun)
            begun += 1
    except KeyboardInterrupt:
        return search.tally.campaign(interrupted=True), search.failing
    return search.tally.campaign(interrupted=False), search.failing


class _Search:
    """Rounds of Hypothesis over one space; what is new is new to all rounds."""

    def __init__(
        self,
        task: Task,
        first: int,
        runs: int | None,
        seconds: float | None,
        progress: Callable[[Tally], object],
        *,
        keep_going: bool,
    ) -> None:
        self.tally = Tally(task, first)
        self.failing: dict[int, RunSpec] = {}
        self._task = task
        self._first, self._runs, self._keep_going = first, runs, keep_going
        self._until = None if seconds is None else monotonic() + seconds
        self._progress = progress
        self._space = task.space()
        self._patterns = milestones_of(self._space.described)
        self._seen: set[tuple[Any, ...]] = set()

    @property
    def over(self) -> bool:
        """Whether the search ends."""
        spent = self._runs is not None and self.tally.runs >= self._runs
        late = self._until is not None and monotonic() >= self._until
        return spent or late or (self.tally.successful and not self._keep_going)

    def round(self, number: int) -> None:
        """Let Hypothesis make up to `ROUND` cases."""
        left = ROUND if self._runs is None else min(ROUND, self._runs - self.tally.runs)

        @seeded(number)
        @settings(
            max_examples=left,
            database=None,
            deadline=None,
            phases=(Phase.generate, Phase.target),
            suppress_health_check=list(HealthCheck),
        )
        @given(cases(self._space))
        def attempt(case: RunSpec) -> None:
            if self.over:
                raise FoundError
            self._try(case)

        try:
            attempt()
        except FoundError:
            return

    def _try(self, case: RunSpec) -> None:
        number = self._first + self.tally.runs
        covered = self._task.sample > 0 and number % self._task.sample == 0
        summary, _ = summarise(self._space, case, self._patterns, covered=covered)
        self.tally.add(replace(summary, seed=number))
        if summary.broken or summary.undecided:
            self.failing[number] = case
        reached = summary.states
        new = len(reached - self._seen)
        self._seen |= reached
        target(float(len(reached)), label="notes and their order")
        target(float(new), label="new to the search")
        self._progress(self.tally)

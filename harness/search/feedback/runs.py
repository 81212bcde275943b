"""The runs of a search with feedback. Every other one is an ordinary seed, the rest continue from the corpus.

Run `n` is chosen from what the runs up to `n - LAG` have reached, whether or not later ones have ended. So
the search is the same for any number of processes, and up to `LAG` of them can work at a time.
"""

from __future__ import annotations

from collections import deque
from contextlib import closing
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND

from ...simulation.coverage import milestones_of
from ...support.workers import in_order
from ..generate.cases import draw
from ..generate.distributions import draws
from .continuations import continuation, last_point
from .corpus import Corpus
from .features import FeatureRecorder

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable, Iterator

    from ...runner.spec import RunSpec
    from ..task import RunSummary, Task
    from .corpus import Point
    from .features import Sighting

LAG = 16


@dataclass(frozen=True, eq=False)
class Trial:
    """A run to make: that of the seed `number`, or a continuation from `point`."""

    number: int
    point: Point | None

    def __str__(self) -> str:
        return str(self.number)


class Observed(NamedTuple):
    """A run, and the features that it reached after the prefix that it shares with another."""

    summary: RunSummary
    case: RunSpec
    sightings: list[Sighting]


@dataclass(frozen=True)
class Trials:
    """The worker task of a guided search."""

    task: Task

    def prepare(self) -> Callable[[Trial], Observed]:
        """Return the function that makes a run."""
        space = self.task.space()
        patterns = milestones_of(space.described)

        def run(trial: Trial) -> Observed:
            number, recorder = trial.number, FeatureRecorder()
            if trial.point is None:
                case, shared = draw(space, number), 0
            else:
                case, shared = continuation(space, trial.point, draws(number, "continuation"), str(number))
            summary = self.task.run(space, patterns, number, case, recorder.attach)
            if trial.point is not None and (summary.broken or summary.undecided):
                summary = replace(summary, case=case)
            # A continuation of a failed run would only repeat its violation.
            last = 0 if summary.broken else last_point(space, case) * SECOND
            return Observed(
                summary, case, [each for each in recorder.sightings if shared < each.time <= last]
            )

        return run


def guided_runs(task: Task, numbers: Iterable[int], jobs: int) -> Generator[RunSummary, None, None]:
    """Yield the summaries of the runs with these numbers, in order."""
    corpus, ended = Corpus(), deque[Observed]()

    def trials() -> Iterator[Trial]:
        for position, number in enumerate(numbers):
            if position >= LAG:
                _, case, sightings = ended.popleft()
                corpus.add(case, sightings)
            yield Trial(number, corpus.choose(draws(number, "point")) if position % 2 else None)

    with closing(in_order(Trials(task), trials(), min(jobs, LAG), LAG)) as results:
        for observed in results:
            ended.append(observed)
            yield observed.summary

"""Searches each mutant of a system with the seeds of `explore`, and says which ones survive.

The unchanged system runs first: if it failed by itself, every mutant would seem to be detected. A mutant that
raises or hangs is counted apart. Any test would notice it, so it says nothing about the search.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from ...errors import HarnessError, UsageError
from ...judging.conclusion.summary import conclude_runs
from ...support.workers import Pool
from ..explore import explore, search_task
from ..generate.space import Limits, open_space
from .mutants import Mutant, mutants_of

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..task import Task

CRASH = "CRASH"


class Result(NamedTuple):
    """The result for a mutant. `undecided` means that its search ended early or tested too little."""

    outcome: Literal["detected", "crashed", "survived", "undecided"]
    seed: int | None = None
    reason: str = ""


def select(
    system: str, limits: Limits, *, only: Sequence[str] = (), sample: int | None = None
) -> list[Mutant]:
    """Return a system's mutants: those whose file or method contains a text of `only`, or a sample of them.

    Raises:
        UsageError: there are none.
    """
    space = open_space(system, (), limits)
    mutants = mutants_of({node for each in space.resolved.values() for node in each.classes.values()})
    if not mutants:
        raise UsageError(
            f"{system} has nothing to mutate: only the Python methods of node classes are changed."
        )
    if only:
        mutants = [m for m in mutants if any(text in Path(m.file).name or text in m.method for text in only)]
    if not mutants:
        raise UsageError(f"No mutant's file or method contains {' or '.join(only)}; --list shows them all.")
    if sample is not None and sample < len(mutants):
        mutants = [mutants[at] for at in sorted(Random(0).sample(range(len(mutants)), sample))]
    return mutants


@dataclass(frozen=True)
class _Job:
    """Searches one mutant at a time, in a forked worker."""

    task: Task
    mutants: Sequence[Mutant]
    seeds: int
    seconds: float

    def prepare(self) -> Callable[[int], Result]:
        return self._search

    def _search(self, number: int) -> Result:
        with self.mutants[number].applied():
            try:
                campaign = explore(self.task, seeds=self.seeds, seconds=self.seconds)
            except HarnessError as error:
                return Result("crashed", reason=str(error))
        if campaign.findings:
            found = campaign.findings[0]
            outcome: Literal["crashed", "detected"] = "crashed" if CRASH in found.kinds else "detected"
            return Result(outcome, found.seed, ", ".join(found.kinds))
        if campaign.stuck:
            return Result("crashed", reason=campaign.stuck)
        if campaign.runs < self.seeds:
            return Result("undecided", reason=f"only {campaign.runs} seeds ran within --time-limit")
        summary = conclude_runs(campaign, bugs=campaign.task.bugs)
        return Result("survived") if summary.valid is True else Result("undecided", reason=summary.reason)


def search(
    system: str,
    limits: Limits,
    mutants: Sequence[Mutant],
    *,
    seeds: int,
    seconds: float,
    jobs: int,
    progress: Callable[[int], object] = lambda _done: None,
) -> dict[str, Any]:
    """Search each mutant within `seeds` and `seconds`. An interrupt returns the results so far.

    Raises:
        UsageError: the unchanged system fails, or decides nothing, with these seeds.
    """
    task = search_task(system, (), limits, sample=0)
    _check_unchanged(task, seeds, jobs)
    results: dict[int, Result] = {}
    job = _Job(task, mutants, seeds, seconds)
    try:
        with Pool(job, min(jobs, len(mutants)), lost=_lost, start="fork", handful=1, longest=None) as pool:
            for number, result in pool.results(range(len(mutants))):
                results[number] = result
                progress(len(results))
    except KeyboardInterrupt:
        pass
    counts = Counter(each.outcome for each in results.values())
    return {
        "system": system,
        "seeds": seeds,
        **{outcome: counts[outcome] for outcome in ("detected", "crashed", "survived", "undecided")},
        "interrupted": len(results) < len(mutants),
        "mutants": [{**describe(mutants[at]), **results[at]._asdict()} for at in sorted(results)],
    }


def describe(mutant: Mutant) -> dict[str, Any]:
    """Return where a mutant is and what it changes, as plain data."""
    named = {name: getattr(mutant, name) for name in ("line", "method", "operator", "description")}
    return {"file": str(Path(mutant.file).resolve()), **named}


def _lost(_number: int, reason: str) -> Result:
    return Result("undecided", reason=reason)


def _check_unchanged(task: Task, seeds: int, jobs: int) -> None:
    campaign = explore(task, seeds=seeds, jobs=jobs)
    if campaign.interrupted:
        raise KeyboardInterrupt
    failing = [*(each.seed for each in campaign.findings), *campaign.unrepeated]
    if failing:
        raise UsageError(
            f"{task.system} fails with seed {failing[0]} without any mutation. Fix that first: "
            "`splitbrain explore` shows it."
        )
    summary = conclude_runs(campaign)
    if summary.valid is not True:
        raise UsageError(f"{task.system} is UNKNOWN without any mutation. {summary.reason}")

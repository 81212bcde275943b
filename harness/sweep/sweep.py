"""Schedules a sweep's experiments into runs, and works out from each run's verdict which of them passed.

Starting a cluster takes far longer than an experiment, so experiments share a run. Its verdict is read so:

- If it is valid, each experiment that reached its step has passed.
- If it was checked after each experiment, and those checks found just what the verdict has, they stand.
  For each finding, one broken experiment is then run alone on a fresh cluster.
- Otherwise nothing is concluded. The likeliest experiment is run alone, or the run is split in two.

An `Experiment` is what the manual calls a trial; the search loop's `CaseRun` is a whole run. The workload's
plain load comes first, then the baseline runs from which the steps are learned, and then the tiers in turn.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from dataclasses import dataclass, replace
from itertools import count
from typing import TYPE_CHECKING

from ..judging.context import first_seen
from ..search.real.cases import RealCase
from ..store.directory import RunDirectory
from ..support.typed_json import to_json
from .grid import Experiment, Found, Grid, Result

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from ..faults.plan import Plan
    from ..runner.prepare import RunOptions
    from ..search.real.progress import CaseRun
    from ..search.real.space import RealSpace
    from ..store.stored_verdict import StoredVerdict
    from .steps import Observed, Steps

SHORT_BATCH = 12
ATTEMPTS = 3
"""How often an experiment may stay undecided, or strike nothing. No later pass cancels a violation."""
MAX_MISSES = 6
"""How often an experiment's fault may miss its step. It may hit a periodic task's message by chance."""
MAX_TRIES_FOR_ANOTHER_WORKER = 6
"""The most tries of an experiment to hit a second worker.

Workers may differ, as during a release, so two are tested. But a standby never takes any work.
"""


@dataclass(frozen=True, kw_only=True)
class PlannedCase(RealCase):
    """A case of a sweep, whose fault plan is given instead of being generated."""

    given: Plan
    rate: float | None = None

    def options(self, space: RealSpace) -> RunOptions:
        options = super().options(space)
        return options if self.rate is None else replace(options, rate=self.rate)

    def plan(self, space: RealSpace) -> Plan:  # noqa: ARG002  nothing is left to choose
        return self.given


class Sweep:
    """Runs one sweep of the first workload in `space`, and saves its results to `file` after every run.

    With `fails_fast`, the most promising experiment gets a run of its own, since a finding then needs no
    second run to confirm it.
    """

    def __init__(
        self, space: RealSpace, steps: Steps, grid: Grid, file: Path, seed: int, *, fails_fast: bool = False
    ) -> None:
        self._tries_one_alone = fails_fast
        self.steps = steps
        self.grid = grid
        self.is_learning = True
        self.failed_baseline: str | None = None
        """The last run without faults that was not valid."""
        self._space = space
        self._file = file
        self._seeds = count(seed)
        self._running: dict[int, list[Experiment]] = {}
        self._queued: deque[list[Experiment]] = deque()
        """Batches that have to run exactly as they are, to narrow down a shared run that failed."""
        self._other_ways: dict[Experiment, list[Experiment]] = {}
        """For an experiment with two faults, fallbacks with another first fault that leads to the same step.

        They are tried if its own first fault doesn't lead there again.
        """
        self._load: int | None = None
        """The seed of the run with the plain load."""
        for name in grid.baselines:
            run = RunDirectory(file.parent / name)
            self._add(steps.learn(run, run.read_verdict()))

    # Choosing runs

    def next_case(self, seconds: float) -> RealCase | None:  # noqa: ARG002  its trials are planned
        """Return the next case, or None if there is none until a run has ended."""
        if self._load is None and not self.grid.has_run_load and (load := self.steps.load()) is not None:
            case = replace(self._case(load[0], []), rate=load[1])
            self._load = case.seed
            return case
        if self.is_learning:
            if self._running.keys() - {self._load}:
                return None
            if (baseline := self.steps.next_baseline()) is not None:
                return self._case(baseline, [])
            self.is_learning = False
        experiments = self._to_confirm() or self._next_batch()
        if not experiments:
            return None
        return self._case(self.steps.plan(experiments), experiments)

    def _case(self, plan: Plan, experiments: list[Experiment]) -> PlannedCase:
        space = self._space
        seed = next(self._seeds)
        self._running[seed] = experiments
        return PlannedCase(seed, space.workloads[0], space.fixed.nodes, {}, is_heavy=False, given=plan)

    def _busy(self) -> set[Experiment]:
        return {experiment for batch in (*self._running.values(), *self._queued) for experiment in batch}

    def _to_confirm(self) -> list[Experiment]:
        """Return a list with one failed experiment that should be run again alone, to confirm its finding.

        The list is empty if each finding was already shown by an experiment that ran alone, or such a run is
        under way.
        """
        busy = self._busy()
        experiments = self.grid.experiments
        confirmed = {
            found.finding
            for experiment in experiments
            if experiment.was_alone or experiment in busy
            for found in experiment.found
        }
        for experiment in experiments:
            if any(found.finding not in confirmed for found in experiment.found):
                return [experiment]
        return []

    def _next_batch(self) -> list[Experiment]:
        if self._queued:
            return self._queued.popleft()
        busy = self._busy()
        waiting = [
            experiment
            for experiment in self.grid.experiments
            if experiment.result is Result.NOT_TRIED and experiment not in busy
        ]
        if not waiting:
            return []
        broken = [experiment for experiment in self.grid.experiments if experiment.found]
        busy_groups = Counter(
            experiment.group for experiment in (*broken, *(run[0] for run in self._running.values() if run))
        )
        by_step = Counter((experiment.group, experiment.step) for experiment in broken)
        by_fault = Counter((experiment.group, experiment.fault) for experiment in broken)

        def staleness(experiment: Experiment) -> tuple[int, ...]:
            """Return a sort key that puts first the experiment that is most likely to show a new bug.

            One with the same step or fault as a failed experiment mostly fails by the same bug, so it comes
            later.
            """
            group = experiment.group
            neighbours = by_step[group, experiment.step] + by_fault[group, experiment.fault]
            tries = experiment.attempts + experiment.misses + len(experiment.workers)
            return experiment.tier, tries, neighbours, not experiment.is_promising, busy_groups[group]

        waiting.sort(key=staleness)
        is_alone, self._tries_one_alone = self._tries_one_alone, False
        if is_alone and waiting[0].is_promising:
            return waiting[:1]
        batch = [other for other in waiting if self.steps.may_share_a_run(waiting[0], other)]
        # Where runs keep ending early, a long batch would only withhold experiments from other clusters.
        if any(experiment.group == batch[0].group for experiment in broken):
            del batch[SHORT_BATCH:]
        return self.steps.first_batch(batch)

    # Reading their verdicts

    def keeps(self, case_run: CaseRun) -> bool:
        """Return whether to keep a run's directory: steps were learned from it, or a result rests on it."""
        experiments = self._running[case_run.case.seed]
        verdict = case_run.result.verdict
        if not experiments:
            return case_run.case.seed != self._load or verdict != "valid"
        return verdict == "invalid" or (len(experiments) <= 1 and verdict != "valid")

    def learn(self, case_run: CaseRun, verdict: StoredVerdict, run: Path | None) -> None:
        """Update the sweep with the verdict of a finished run. `run` is its directory, if it has one."""
        experiments = self._running.pop(case_run.case.seed)
        if case_run.case.seed == self._load:
            self.grid.has_run_load = True
            if case_run.result.verdict not in ("valid", "invalid"):
                self.steps.remarks.append(f"The workload's plain load proved nothing: {verdict.reason}")
            self._note_baseline(case_run)
        elif experiments and run is not None:
            self._conclude(experiments, self.steps.observe(experiments, RunDirectory(run)), case_run, verdict)
        elif experiments:
            self._leave_open(experiments, Result.NOT_JUDGED, verdict.reason, case_run)
        elif run is not None:
            self._add(self.steps.learn(RunDirectory(run), verdict))
            self.grid.baselines.append(run.name)
            self._note_baseline(case_run)
        else:
            self.is_learning = False
            self.steps.doubts.append(f"The steps could not be learned: {case_run.result.reason}")
        self.steps.arrange(self.grid.experiments)
        self.grid.save(self._file)

    def _note_baseline(self, case_run: CaseRun) -> None:
        if case_run.run is not None and case_run.result.verdict != "valid":
            self.failed_baseline = str(case_run.run)
        # Trials call operations in an order that the workload may never produce. So only a violation under
        # the workload's own load counts here.
        if not case_run.plan.trials:
            self.grid.in_shared_runs += _found_in(
                case_run, is_certain=True, has_faults=bool(case_run.plan.faults)
            )

    def _add(self, experiments: Sequence[Experiment]) -> None:
        known = {experiment.name for experiment in self.grid.experiments}
        self.grid.experiments += [experiment for experiment in experiments if experiment.name not in known]

    def _conclude(
        self,
        planned: list[Experiment],
        observed: list[Observed],
        case_run: CaseRun,
        verdict: StoredVerdict,
    ) -> None:
        begun = dict(zip(planned, observed, strict=False))
        found = _found_in(case_run, is_certain=all(seen.is_certain for seen in observed))
        if len(planned) == 1 and found and observed and observed[0].has_struck:
            _break(planned[0], found, observed[0], was_alone=True)
            return
        self.grid.in_shared_runs += found
        if begun and not found and self._is_decided(verdict):
            for experiment, seen in begun.items():
                self._settle(experiment, seen, case_run)
        elif len(planned) == 1 and observed and (observed[0].unjudged or not observed[0].has_struck):
            self._settle(planned[0], observed[0], case_run)
        elif len(planned) == 1 or not begun:
            self._leave_open(planned, Result.NOT_JUDGED, verdict.reason, case_run)
        else:
            self._narrow_down(begun, found, case_run, verdict)

    def _is_decided(self, verdict: StoredVerdict) -> bool:
        """Return whether all checks of a run were decided, and its sanity checks held.

        A fault that missed its step is ignored, since that concerns one experiment only.
        """
        failed = {sanity_check.gate for sanity_check in verdict.gates if not sanity_check.held}
        return failed <= {self.steps.own_sanity_check} and all(
            check.valid != "unknown" for check in verdict.checks
        )

    def _settle(self, experiment: Experiment, seen: Observed, case_run: CaseRun) -> None:
        """Record the result of an experiment that caused no violation, or leave it to be tried again."""
        if not seen.is_reached and self._other_ways.get(experiment) and not experiment.found:
            other, *rest = self._other_ways.pop(experiment)
            self._other_ways[other] = rest
            self.grid.experiments.remove(experiment)
            self._add([other])
        elif not seen.is_reached and not (seen.has_struck and seen.unjudged) and not experiment.found:
            self._note_miss(experiment, seen, case_run)
        elif seen.unjudged or experiment.found:
            experiment.attempts = ATTEMPTS  # a silence may be a bug that a luckier try would hide
            self._leave_open([experiment], Result.NOT_JUDGED, seen.unjudged, case_run)
        elif seen.is_turned_away and not experiment.was_turned_away:
            experiment.was_turned_away = True
        elif seen.is_tentative and not experiment.attempts:
            experiment.attempts += 1
        elif _note_worker(experiment, seen):
            experiment.result = Result.OK
            experiment.why = ""
            experiment.run = None
            experiment.rival_failed, experiment.struck_reply = seen.rival_failed, seen.struck_reply
            self._follow_up(seen.follow_ups)

    def _note_miss(self, experiment: Experiment, seen: Observed, case_run: CaseRun) -> None:
        """Count that an experiment's fault missed its step. After too many misses, mark it as not reached."""
        experiment.misses += 1
        if experiment.misses >= (MAX_MISSES if seen.has_struck else ATTEMPTS):
            experiment.result = Result.NOT_REACHED
            experiment.run = str(case_run.run) if case_run.run else None

    def _follow_up(self, second_faults: Sequence[Experiment]) -> None:
        """Add experiments that inject a second fault while the system recovers from a first.

        If another first fault has already led to the same experiments, the new ones are kept only as
        fallbacks.
        """
        groups: dict[str, dict[tuple[str, str], Experiment]] = defaultdict(dict)
        for experiment in self.grid.experiments:
            groups[experiment.group][experiment.step, experiment.fault] = experiment
        cells = {(experiment.step, experiment.fault): experiment for experiment in second_faults}
        same = next((group for group in groups.values() if group.keys() == cells.keys()), None)
        if same is None:
            self._add(second_faults)
            return
        for cell, experiment in cells.items():
            self._other_ways.setdefault(same[cell], []).append(experiment)

    def _narrow_down(
        self,
        begun: dict[Experiment, Observed],
        found: list[Found],
        case_run: CaseRun,
        verdict: StoredVerdict,
    ) -> None:
        """Work out which experiments are to blame for a run of several that was not valid.

        If the checks between the experiments don't tell, the likeliest one is run alone, or the run is split
        in two.
        """
        seen_between = {kind for seen in begun.values() for kind in seen.broken}
        were_checked = all(seen.passed or (seen.broken and seen.has_struck) for seen in begun.values())
        is_explained = {violation.kind for violation in found} == seen_between
        if were_checked and is_explained and self._is_decided(verdict):
            for experiment, seen in begun.items():
                if own := [violation for violation in found if violation.kind in seen.broken]:
                    _break(experiment, own, seen, was_alone=False)
                else:
                    self._settle(experiment, seen, case_run)
        elif (suspect := _suspect(begun, verdict)) is not None:
            self._queued.appendleft([suspect])
        else:
            half = len(begun) // 2
            self._queued += [list(begun)[:half], list(begun)[half:]]

    def _leave_open(
        self, experiments: Sequence[Experiment], result: Result, why: str, case_run: CaseRun
    ) -> None:
        """Count an undecided attempt for each of `experiments`. After too many attempts, give it `result`."""
        for experiment in experiments:
            experiment.attempts += 1
            if experiment.found:
                experiment.why = (
                    f"{experiment.found[0].kind} showed after it on a shared cluster, but not alone"
                )
                experiment.result = Result.NOT_JUDGED
                experiment.found = []
            elif experiment.attempts >= ATTEMPTS:
                experiment.result = result
                experiment.why = why
                if case_run.run is not None:
                    experiment.run = str(case_run.run)


def _found_in(case_run: CaseRun, *, is_certain: bool, has_faults: bool = True) -> list[Found]:
    return [
        Found(
            finding.kind,
            finding.id,
            finding.sentence,
            str(case_run.run),
            round(case_run.ended, 1),
            is_certain,
            has_faults,
        )
        for finding in case_run.findings
    ]


def _note_worker(experiment: Experiment, seen: Observed) -> bool:
    """Record which worker the fault hit in a passing try, and return whether the experiment is done.

    An experiment is repeated, a limited number of times, until its fault has hit two different workers.
    """
    if seen.worker is None:
        return True
    experiment.workers.append(seen.worker)
    return len(set(experiment.workers)) > 1 or len(experiment.workers) >= MAX_TRIES_FOR_ANOTHER_WORKER


def _break(experiment: Experiment, found: list[Found], seen: Observed, *, was_alone: bool) -> None:
    experiment.result = Result.BROKEN
    experiment.found = found
    experiment.run = found[0].run
    experiment.was_alone = was_alone
    experiment.struck_reply = seen.struck_reply


def _suspect(begun: Mapping[Experiment, Observed], verdict: StoredVerdict) -> Experiment | None:
    """Guess which experiment caused a run's failure, so that it can be run alone.

    A wrong guess only costs one run.
    """
    *earlier, last = begun
    for experiment, seen in begun.items():
        if seen.is_suspect or not earlier:
            return experiment
    if not verdict.violations:
        return None
    moment = first_seen(verdict.violations[0].found, to_json(verdict.context))
    if moment is None or moment >= begun[last].began:  # an audit at the end says nothing about the time
        return None
    return next((experiment for experiment in reversed(earlier) if begun[experiment].began <= moment), None)

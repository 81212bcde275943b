"""Runs the cases of many seeds over all cores, and adds up what they show.

A run is a pure function of its seed, so a campaign is too: which seeds fail does not depend on how many
processes share the work. Whether that holds for a system is seen first: the first seed's run is repeated in
another process, and if it differs there nothing else is run. A violation counts once it was seen again: the
worker that met it repeats the run with the trace kept.

What it all proves is decided in `verdict.py`.
"""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import dataclass, field
from itertools import count
from time import monotonic
from typing import TYPE_CHECKING

from splitbrain.histories.gc_pause import collection_rare

from ..backends.external_nodes import prepare_nodes
from ..backends.sim.watchdog import StuckError, after, time_limit
from ..errors import HarnessError
from ..runner.prepare import named_bugs
from ..simulation.check_case import assess
from ..simulation.coverage import Coverage, is_initial, measure, merge, milestones_of
from ..simulation.determinism import HASH_SEEDS, compare_here, compare_traces, has_programs
from ..simulation.simulate import simulate
from ..support.workers import results
from .extent import Extent, State, states_of
from .generate.cases import PILOTS, draw, surveyed
from .generate.space import Limits, Space, open_space

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from contextlib import AbstractContextManager

    from splitbrain.systems.system import NotePattern

    from ..runner.spec import RunSpec
    from ..simulation.check_case import Assessment
    from ..simulation.determinism import Divergence
    from ..simulation.simulate import Outcome
    from .generate.space import Vocabulary

SAMPLE = 16
"""One run in so many is measured for coverage: counting calls makes it twice as long."""

PROGRAM_REPEATS = 5
"""How many runs of lockstep programs are repeated before the search."""

PILOT_SECONDS = 10.0
STARTUP_SECONDS = 30.0
"""What a short time limit still allows for the pilot runs, and for starting other processes."""

LAST_RUN_SECONDS = 1.0
"""How long a search waits for its last run after the time is over."""


@dataclass(frozen=True)
class RunSummary:
    """What one run showed. `ended` is virtual nanoseconds, `undecided` why nothing was decided, if so.

    `broken` has a sentence for each kind of violation.
    """

    seed: int
    ended: int
    steps: int
    broken: Mapping[str, str] = field(default_factory=dict)
    finding: str = ""
    """The ID of the finding that it belongs to."""
    repeated: bool = True
    undecided: str = ""
    milestones: tuple[str, ...] = ()
    coverage: Coverage | None = None
    stuck: str = ""
    """Where a step did not end, if one did not. Then the run showed nothing else."""
    nodes: int = 0
    states: frozenset[State] = frozenset()
    faults: frozenset[str] = frozenset()


@dataclass(frozen=True)
class Task:
    """Which campaign: everything that a worker needs, as plain data."""

    system: str
    bugs: tuple[str, ...]
    limits: Limits
    vocabulary: Vocabulary
    sample: int = SAMPLE

    def space(self) -> Space:
        """Return the space that the campaign draws from."""
        return open_space(self.system, self.bugs, self.limits).with_vocabulary(self.vocabulary)

    def prepare(self) -> Callable[[int], RunSummary]:
        """Return the function from a seed to what its run shows."""
        space, patterns = self.space(), milestones_of(self.space().described)

        def run(seed: int) -> RunSummary:
            covered = self.sample > 0 and seed % self.sample == 0
            try:
                return summarise(space, draw(space, seed), patterns, covered=covered)[0]
            except StuckError as error:
                return RunSummary(seed, 0, 0, stuck=str(error))

        return run


@dataclass(frozen=True)
class Finding:
    """A seed whose run broke promises, twice the same way: a sentence for each of their kinds."""

    seed: int
    broken: Mapping[str, str]
    id: str = ""
    """Of the finding in the store that it belongs to."""

    @property
    def kinds(self) -> tuple[str, ...]:
        """The kinds of violations, in the order of the checks."""
        return tuple(self.broken)


@dataclass(frozen=True)
class SearchResult:
    """What all runs showed together. `virtual` is nanoseconds, `seconds` real ones.

    `milestones` counts the runs that reached each. `unrepeated` are seeds whose violation did not come back.
    """

    task: Task
    first: int
    runs: int = 0
    virtual: int = 0
    steps: int = 0
    seconds: float = 0.0
    findings: tuple[Finding, ...] = ()
    unrepeated: tuple[int, ...] = ()
    undecided: Mapping[int, str] = field(default_factory=dict)
    milestones: Mapping[str, int] = field(default_factory=dict)
    coverage: Coverage = field(default_factory=Coverage)
    interrupted: bool = False
    divergence: str = ""
    """How the first run differed when it was repeated in another process."""
    stuck: str = ""
    """Why the search was abandoned, if a run did not end."""
    unrepeated_violation: str = ""
    """What the first of the `unrepeated` seeds showed."""
    extent: Extent = field(default_factory=Extent, compare=False)

    def by_kind(self) -> dict[str, list[Finding]]:
        """Return the findings by kind, each list by seed; a run that broke several promises is under each."""
        kinds: dict[str, list[Finding]] = {}
        for finding in self.findings:
            for kind in finding.kinds:
                kinds.setdefault(kind, []).append(finding)
        return kinds

    @property
    def missed(self) -> tuple[str, ...]:
        """The milestones that no run reached."""
        return tuple(name for name, seen in self.milestones.items() if not seen)

    @property
    def restricted(self) -> bool:
        """Whether the user left so much out that a milestone may be out of reach."""
        return self.task.limits != Limits()


class Tally:
    """A campaign as it grows."""

    def __init__(self, task: Task, first: int) -> None:
        self._task, self._first = task, first
        self._begun = monotonic()
        self._coverage: list[Coverage] = []
        self._extent = Extent()
        system = task.space().described
        self._milestones = dict.fromkeys(milestones_of(system), 0)
        self._wanted = {kind for bug in named_bugs(system, task.bugs) for kind in bug.verdicts}
        self.runs = self.virtual = self.steps = 0
        self.findings: list[Finding] = []
        self.unrepeated: list[int] = []
        self.undecided: dict[int, str] = {}
        self.stuck = self._unrepeated_violation = ""

    @property
    def seconds(self) -> float:
        """Real seconds since it began."""
        return monotonic() - self._begun

    @property
    def successful(self) -> bool:
        """Whether a violation was found; if a bug was seeded, one that convicts it."""
        return any(not self._wanted or self._wanted & found.broken.keys() for found in self.findings)

    def add(self, summary: RunSummary) -> None:
        """Count a run."""
        if summary.stuck:
            self.stuck = summary.stuck
            return
        self.runs += 1
        self.virtual += summary.ended
        self.steps += summary.steps
        self._extent.add(summary.seed - self._first + 1, summary.nodes, summary.states, summary.faults)
        for name in summary.milestones:
            self._milestones[name] += 1
        if summary.coverage is not None:
            self._coverage.append(summary.coverage)
        if len(self._coverage) > SAMPLE:
            self._coverage = [merge(self._coverage)]
        if summary.undecided:
            self.undecided[summary.seed] = summary.undecided
        if summary.broken and summary.repeated:
            self.findings.append(Finding(summary.seed, summary.broken, summary.finding))
        elif summary.broken:
            self.unrepeated.append(summary.seed)
            self._unrepeated_violation = self._unrepeated_violation or " ".join(summary.broken.values())

    def campaign(self, *, interrupted: bool) -> SearchResult:
        """Return what there is so far."""
        return SearchResult(
            task=self._task,
            first=self._first,
            runs=self.runs,
            virtual=self.virtual,
            steps=self.steps,
            seconds=self.seconds,
            findings=tuple(sorted(self.findings, key=lambda each: each.seed)),
            unrepeated=tuple(sorted(self.unrepeated)),
            undecided=dict(sorted(self.undecided.items())),
            milestones=self._milestones,
            coverage=merge(self._coverage),
            interrupted=interrupted,
            stuck=self.stuck,
            unrepeated_violation=self._unrepeated_violation,
            extent=self._extent,
        )


def plan_campaign(
    system: str, bugs: tuple[str, ...], limits: Limits, *, sample: int = SAMPLE, seconds: float | None = None
) -> Task:
    """Return the task of a campaign, its vocabulary learnt. `seconds` is the time limit of the campaign.

    Raises:
        UsageError: something that it names does not exist.
        StuckError: a step did not end, or the runs are too slow for the time limit.
    """
    # Building a program may take any time.
    for resolved in open_space(system, bugs, limits).resolved.values():
        prepare_nodes(resolved.classes.values())
    with within(None if seconds is None else max(seconds, PILOT_SECONDS), f"The {PILOTS} pilot runs"):
        return Task(system, bugs, limits, surveyed(system, bugs, limits).vocabulary, sample)


def within(seconds: float | None, what: str) -> AbstractContextManager[None]:
    """Return a context that raises `StuckError` if `what` takes longer than `seconds`, if they are given."""
    if seconds is None:
        return nullcontext()
    return time_limit(after(seconds), f"{what} took more than {seconds:g} s: raise --time.")


def explore(
    task: Task,
    *,
    first: int = 0,
    seeds: int | None = None,
    seconds: float | None = None,
    jobs: int = 1,
    keep_going: bool = False,
    progress: Callable[[Tally], object] = lambda _tally: None,
) -> SearchResult:
    """Run seeds from `first` on: so many, or for so many real seconds, or until something was found.

    With `keep_going` a violation doesn't end it. An interrupt ends it in order, with what there is.

    Raises:
        HarnessError: a run could not be carried out; the sentence names its seed.
    """
    tally = Tally(task, first)
    numbers = count(first) if seeds is None else iter(range(first, first + seeds))
    runs = results(task, numbers, jobs)
    until_time: float | None = None
    never_began = after((seconds or 0) + STARTUP_SECONDS)

    def is_overdue() -> bool:
        if seconds is None:
            return False
        return never_began() if until_time is None else monotonic() >= until_time + LAST_RUN_SECONDS

    try:
        with time_limit(is_overdue, "No run ended in time: raise --time."):
            for _, summary in runs:
                if seconds is not None and until_time is None:
                    # Processes take a while to start on a busy machine: that is no time to search.
                    until_time = monotonic() + seconds
                tally.add(summary)
                progress(tally)
                out_of_time = until_time is not None and monotonic() >= until_time
                if out_of_time or tally.stuck or (tally.successful and not keep_going):
                    break
    except StuckError as error:
        tally.stuck = "" if tally.runs else str(error)
    except KeyboardInterrupt:
        return tally.campaign(interrupted=True)
    finally:
        runs.close()
    return tally.campaign(interrupted=False)


@collection_rare()
def summarise(
    space: Space, case: RunSpec, patterns: Mapping[str, NotePattern], *, covered: bool = False
) -> tuple[RunSummary, Outcome]:
    """Run a case and say what it showed; a violation is looked for once more, with the trace kept.

    Raises:
        HarnessError: a node did not come up at all.
    """
    resolved, coverage = space.resolve(case), None
    try:
        if covered:
            outcome, coverage = measure(case, resolved)
        else:
            outcome = simulate(case, resolved)
    except HarnessError as error:
        raise type(error)(f"seed {case.seed}: {error}") from error
    assessment = assess(resolved, outcome)
    kinds, repeated = assessment.kinds, True
    if kinds:
        again = assess(resolved, simulate(case, resolved, trace=True)).kinds
        repeated = set(kinds) <= set(again)
    summary = RunSummary(
        seed=case.seed,
        ended=outcome.ended,
        steps=outcome.steps,
        broken={each.kind: each.summary for each in reversed(assessment.violations)},
        finding=assessment.finding(resolved.system.name),
        repeated=repeated,
        undecided=undecided(assessment),
        milestones=reached(outcome, patterns),
        coverage=coverage,
        nodes=len(case.members),
        states=states_of(outcome),
        faults=case.faults,
    )
    return summary, outcome


def undecided(assessment: Assessment) -> str:
    """Return why a run decided nothing, or nothing if it did."""
    if assessment.valid != "unknown":
        return ""
    return next(each.reason for each in assessment.checks if each.valid == "unknown")


def repeats(task: Task, seed: int) -> Divergence | None:
    """Return where the run of a seed differs when it is repeated in another process, None if nowhere.

    Raises:
        HarnessError: a node did not come up at all.
    """
    space = task.space()
    case = draw(space, seed)
    resolved = space.resolve(case)
    if has_programs(resolved):
        # They are other processes anyway, so repeating costs little; and one run may not reach the cause.
        for later in (draw(space, seed + number) for number in range(PROGRAM_REPEATS)):
            divergence = compare_here(later, space.resolve(later))
            if divergence is not None:
                return divergence
    return compare_traces(case, resolved, hash_seeds=HASH_SEEDS[:1])


def reached(outcome: Outcome, patterns: Mapping[str, NotePattern]) -> tuple[str, ...]:
    """Return the milestones that a run reached."""
    return tuple(
        name
        for name, pattern in patterns.items()
        if any(
            note.kind == pattern.kind
            and pattern.matches(note.kind, note.fields)
            and not is_initial(note, notes)
            for notes in outcome.notes.values()
            for note in notes
        )
    )

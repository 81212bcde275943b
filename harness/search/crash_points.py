"""Systematic crash testing: a kill and a power cut after each effect of a small scenario.

A node may crash after any effect: a write, a sync, a message or a reply. The window in which a crash does
harm may be one effect wide, and random times rarely hit it. So the scenario runs once to count its effects,
and then once for each point, identically up to a crash there. Points with small ordinals come first. They
include the rare effects of every node, such as votes and snapshots, so a search that is cut short has still
tried every kind.
"""

from __future__ import annotations

from contextlib import closing
from dataclasses import dataclass
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ..backends.sim.environment import Disk, Environment, Network
from ..backends.sim.overrides import CrashPoint
from ..faults.plan import Plan
from ..judging.conclusion.tally import Tally
from ..judging.repeats.requests import OF_A_RUN, OF_A_SEARCH
from ..simulation.check_case import assess, settle
from ..simulation.determinism import HASH_SEEDS, compare_traces
from ..simulation.run_result import result_of
from ..simulation.simulate import simulate
from ..spec.resolve import Resolved, resolve
from ..spec.run_spec import RunSpec, places
from ..support.workers import results

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..store.run_journals import RunResult
    from .generate.space import Space

MILLISECOND = 1_000_000
DOWN = 60 * MILLISECOND
"""How long a crashed node stays down. It is back before the others have held an election."""

SCENARIO_SECONDS = 2.0
SCENARIO_RATE = 15.0
"""Duration and operations per second of the default scenario."""

WARY = 3
"""Cluster size of the default scenario, if the system allows it.

Each of three nodes is in all majorities but one.
"""


class Crash(NamedTuple):
    """The result of a crash at one point. `kinds` is empty if there was no violation."""

    point: CrashPoint
    kinds: tuple[str, ...]
    summary: str
    run: RunResult
    case: RunSpec
    """What was run: the case with this crash point, or its longer repeat if it had an unproved outage."""


@dataclass(frozen=True)
class CrashSearch:
    """The result of running one case many times, each time with a crash at another point.

    `points` is the number of all crash points, and `tried` the number of those that were run. `harmful` has
    the crashes that led to a violation.
    """

    case: RunSpec
    points: int
    tally: Tally
    harmful: tuple[Crash, ...]
    seconds: float

    @property
    def tried(self) -> int:
        return self.tally.runs

    @property
    def divergence(self) -> str:
        """How a run of the case differed when it was repeated in another process."""
        return self.tally.divergence


@dataclass(frozen=True)
class CrashTask:
    """A worker task that makes one run for each crash point."""

    case: RunSpec
    points: tuple[CrashPoint, ...]

    def prepare(self) -> Callable[[int], Crash]:
        """Return a function that runs the crash point with a given index."""
        resolved = resolve(self.case)
        # An outage that the case has without any crash needs no follow-up at each point.
        follows_up = not assess(resolved, simulate(self.case, resolved)).outage
        return lambda number: crash_at(self.case, resolved, self.points[number], follows_up=follows_up)


def scenario(space: Space, seed: int = 0) -> RunSpec:
    """Return a short case without faults, long enough for an election and some operations."""
    sizes = {role: WARY if WARY in allowed else allowed[0] for role, allowed in space.sizes().items()}
    case = RunSpec(
        system=space.system,
        bugs=space.bugs,
        promises=space.limits.promises,
        members=places(space.described.members(sizes)),
        settings=space.settings,
        workload=next(iter(space.workloads)),
        seed=seed,
        plan=Plan(seed, SCENARIO_SECONDS, space.described.recovery / 3),
        concurrency=3,
        rate=SCENARIO_RATE,
        patience=3 * space.described.recovery,
        environment=Environment(
            network=Network(latency=2 * MILLISECOND, spread=4 * MILLISECOND),
            disk=Disk(sync=2 * MILLISECOND, spread=2 * MILLISECOND),
        ),
    )
    return space.with_mix(case)


def crash_points(
    case: RunSpec, resolved: Resolved, *, ways: Sequence[bool] = (False, True)
) -> list[CrashPoint]:
    """Simulate a case once, and return a crash point for the moment after each effect of each node.

    Each point is returned once for each item of `ways`, in which True means a power cut and False a kill.
    """
    census = simulate(case, resolved, census=True).census or {}
    return [
        CrashPoint(node, label, ordinal, power, DOWN, seed=ordinal)
        for ordinal in range(max(census.values(), default=0))
        for (node, label), count in sorted(census.items())
        if ordinal < count
        for power in ways
    ]


def crash_at(case: RunSpec, resolved: Resolved, point: CrashPoint, *, follows_up: bool = True) -> Crash:
    """Simulate a case with an added crash at `point`, and return the judged result.

    With `follows_up`, a run with a suspected outage is repeated for longer, to prove or clear the outage.
    """
    outcome = simulate(replace(case, crash_points=(*case.crash_points, point)), resolved)
    outcome, assessment, *_ = settle(resolved, outcome, OF_A_SEARCH if follows_up else OF_A_RUN)
    summary = assessment.violations[0].summary if assessment.kinds else ""
    return Crash(
        point, assessment.kinds, summary, result_of(resolved, outcome, assessment, case.seed), outcome.case
    )


def crash_everywhere(
    case: RunSpec,
    *,
    jobs: int = 1,
    seconds: float | None = None,
    stop_at_first: bool = False,
    ways: Sequence[bool] = (False, True),
    progress: Callable[[int, int, int], object] = lambda _tried, _points, _harmful: None,
) -> CrashSearch:
    """Run a case once for each of its crash points, with a crash at that point, and return the results.

    The search stops after `seconds` of real time. No crash is tried if the case turns out to be
    nondeterministic.
    """
    begun = monotonic()
    resolved = resolve(case)
    divergence = compare_traces(case, resolved, hash_seeds=HASH_SEEDS[:1])
    if divergence is not None:
        return CrashSearch(case, 0, Tally(divergence=divergence.sentence()), (), monotonic() - begun)
    points = crash_points(case, resolved, ways=ways)
    runs = results(CrashTask(case, tuple(points)), range(len(points)), jobs)
    tally = Tally()
    harmful = dict[int, Crash]()
    try:
        with closing(runs):
            for number, crash in runs:
                tally.add(replace(crash.run, seed=number))  # all runs have the seed of the case
                if crash.kinds:
                    harmful[number] = crash
                progress(tally.runs, len(points), len(harmful))
                if (harmful and stop_at_first) or (seconds is not None and monotonic() - begun >= seconds):
                    break
    except KeyboardInterrupt:
        tally.interrupted = True
    in_order = tuple(harmful[number] for number in sorted(harmful))
    return CrashSearch(case, len(points), tally, in_order, monotonic() - begun)

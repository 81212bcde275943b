"""Finds the steps at which a run's failure became inevitable, by rerunning it from many steps.

Each rerun, called a future, repeats everything up to one step of the cluster and has new randomness from
there on. `futures.py` has three ways to continue a run. For each of them, the share of reruns that still fail
forms a curve over the steps (`curves.py`). A lasting rise of a curve marks a turning point. The curves are
sampled coarsely at first, and then more finely where they rise.
"""

from __future__ import annotations

from contextlib import closing, suppress
from dataclasses import dataclass
from time import monotonic
from typing import TYPE_CHECKING, NamedTuple

from ....errors import HarnessError, UsageError
from ....simulation.check_case import assess
from ....simulation.edits import cut_off, spelled_out
from ....simulation.repetition import check_case
from ....simulation.simulate import SimulatedOutcome, simulate
from ....spec.resolve import resolve
from ....support.resources import workers
from ....support.workers import results
from .curves import FUTURES_PER_BATCH, Curve
from .executed import HandledEvent, execute
from .futures import KINDS, Continuation, another_chance, future

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from splitbrain.checkers.result import Violation

    from ....judging.assessment import Assessment
    from ....spec.run_spec import RunSpec

STEPS = frozenset({"start", "receive", "timer", "synced"})
"""The entries of a trace with which a step of a node begins."""
NUMBERS_PER_STEP = 1 << 16
"""Maximum futures per step. A task's number is `step * NUMBERS_PER_STEP + draw`."""
TAIL_NANOSECONDS = 10_000_000
"""Nanoseconds of the run that are kept after the violation was complete."""
MAX_TURNING_POINTS = 3
"""Turning points that are looked for."""
DEFAULT_TIME = 50.0


class TurningPoint(NamedTuple):
    """Two steps of a failing run between which the failure became more likely, and stayed so.

    The chance is measured by reruns that are random after a step. `continuation` says whether faults and
    messages go on in those reruns, and `by` is how much the chance rose.
    """

    before: int
    after: int
    continuation: Continuation
    by: float


@dataclass(frozen=True)
class Cause:
    """The result of a search for the step at which a run's failure became inevitable.

    It has the failing run with its trace. `curves` has, for each step, how often the run still fails if it is
    random from there on. `futures` counts those reruns.
    """

    case: RunSpec
    outcome: SimulatedOutcome
    assessment: Assessment
    kind: str
    curves: Mapping[Continuation, Curve]
    futures: int
    seconds: float
    steps: Sequence[HandledEvent] = ()
    """The code that ran in each step, from step 1 on."""

    @property
    def times(self) -> list[int]:
        """When each step was taken, in nanoseconds; the run begins with step 0."""
        return step_times(self.outcome)

    @property
    def turning_points(self) -> list[TurningPoint]:
        """The places in the run at which the failure became more likely, and stayed so.

        The largest rise of each curve comes first, and then the other rises.
        """
        ranked = [
            (place, TurningPoint(rise.before, rise.after, continuation, rise.by))
            for continuation, curve in self.curves.items()
            for place, rise in enumerate(curve.rises())
        ]
        ranked.sort(key=lambda pair: (pair[0], -pair[1].by))
        found: dict[tuple[int, int], TurningPoint] = {}
        for _, point in ranked:
            found.setdefault((point.before, point.after), point)
        return list(found.values())[:MAX_TURNING_POINTS]


@dataclass(frozen=True)
class Futures:
    """A worker task that reruns a failing case up to some step, and lets it go on randomly from there.

    Each rerun, called a future, is a pure function of its number.
    """

    case: RunSpec
    kind: str

    def prepare(self) -> Callable[[int], bool]:
        """Return the function from the number of a rerun to whether it shows the kind of violation."""
        resolved = resolve(self.case)
        outcome = simulate(self.case, resolved, trace=True)
        times = step_times(outcome)

        def fails(number: int) -> bool:
            step, draw = divmod(number, NUMBERS_PER_STEP)
            continuation = KINDS[draw % len(KINDS)]
            other = future(self.case, outcome, times[step], continuation, draw)
            with suppress(UsageError, HarnessError):  # the future has an invalid fault, or no node came up
                check_case(other, resolved)
                seen = simulate(other, resolved, prepare=another_chance(self.case, step, continuation, draw))
                return self.kind in assess(resolved, seen).kinds
            return False

        return fails


def find_cause(
    case: RunSpec,
    kind: str | None = None,
    *,
    seconds: float = DEFAULT_TIME,
    jobs: int | None = None,
    progress: Callable[[int, float], object] = lambda _futures, _seconds: None,
) -> Cause:
    """Find when a case's failure became inevitable, within `seconds`.

    The case is rerun up to various steps, and goes on randomly from there. `kind` is the violation, by
    default the case's first. `progress` gets the number of reruns so far and the elapsed seconds.

    Raises:
        UsageError: the case can't be run, or shows no violation (of that kind).
        HarnessError: a node raised before it was first ready.
    """
    began = monotonic()
    case, outcome, assessment, kind = failing_case(case, kind)
    curves = {continuation: Curve(outcome.steps) for continuation in KINDS}
    done = 0
    with closing(results(Futures(case, kind), _numbers(curves), workers(jobs))) as tries:
        for number, fails in tries:
            step, draw = divmod(number, NUMBERS_PER_STEP)
            curves[KINDS[draw % len(KINDS)]].add(step, fails=fails)
            done += 1
            progress(done, monotonic() - began)
            if monotonic() - began >= seconds:
                break
    _, steps = execute(case, resolve(case))
    return Cause(case, outcome, assessment, kind, curves, done, monotonic() - began, steps)


def _numbers(curves: Mapping[Continuation, Curve]) -> Iterator[int]:
    """Yield the numbers of the reruns to try, each chosen lazily from the results so far."""
    drawn: dict[tuple[int, int], int] = {}
    rises = 1
    idle = 0
    while rises <= MAX_TURNING_POINTS:
        for place, curve in enumerate(curves.values()):
            step = curve.ask(rises)
            idle = idle + 1 if step is None else 0
            for _ in range(FUTURES_PER_BATCH if step is not None else 0):
                assert step is not None
                nth = drawn[step, place] = drawn.get((step, place), -1) + 1
                yield step * NUMBERS_PER_STEP + nth * len(curves) + place
        if idle >= len(curves):
            rises = rises + 1
            idle = 0


def failing_case(case: RunSpec, kind: str | None) -> tuple[RunSpec, SimulatedOutcome, Assessment, str]:
    """Return a failing case with its operations listed, and cut off after its violation if possible.

    Its outcome, its assessment and the kind of its violation are returned with it.
    """
    case, resolved = case.with_all_steps(), resolve(case)
    check_case(case, resolved)
    outcome = simulate(case, resolved, trace=True)
    assessment = assess(resolved, outcome)
    if not assessment.violations:
        raise UsageError("it violates no property, so there is nothing to explain.")
    if kind is not None and kind not in assessment.kinds:
        raise UsageError(f"it has no violation {kind!r}, only {', '.join(assessment.kinds)}.")
    broken = next(violation for violation in assessment.violations if kind in (None, violation.kind))
    if case.operations is None:
        case = spelled_out(case, outcome)
    end = completed_at(broken, outcome)
    candidates = (
        [case] if end is None else [cut_off(case, end + TAIL_NANOSECONDS, awaits_recovery=False), case]
    )
    for candidate in candidates:
        outcome = simulate(candidate, resolved, trace=True)
        assessment = assess(resolved, outcome)
        if broken.kind in assessment.kinds:
            return candidate, outcome, assessment, broken.kind
    raise UsageError("its violation does not recur when the recorded operations are replayed as a script.")


def completed_at(violation: Violation, outcome: SimulatedOutcome) -> int | None:
    """Return the time of a violation's last piece of evidence, or None if it cites none."""
    lines = [
        at
        for operation in violation.evidence.get("operations", ())
        for at in (operation["position"], operation.get("complete"))
        if at is not None
    ]
    notes = [(note["node"], note["line"]) for note in violation.evidence.get("notes", ())]
    times = [outcome.lines[at]["time"] for at in lines]
    times += [violation.evidence["time"]] if "word" in violation.evidence else []
    return max([*times, *(outcome.notes[node][line].time for node, line in notes)], default=None)


def step_times(outcome: SimulatedOutcome) -> list[int]:
    """Return the time of each step of a traced run, preceded by a 0 for the start of the run."""
    assert outcome.trace is not None
    return [0, *(entry.time for entry in outcome.trace.entries if entry.kind in STEPS)]

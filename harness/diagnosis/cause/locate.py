"""Point at the functions behind a simulated failure.

Two kinds of evidence count: the lines that set it apart from passing runs near it (`spectrum.py`), and small
alterations of the code under which it does not happen (`remedies.py`).
"""

from __future__ import annotations

import sys
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice, takewhile
from random import Random
from time import process_time
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.contract import SECOND
from splitbrain.systems.external import External

from ...backends.sim.watchdog import time_limit
from ...errors import HarnessError, UsageError
from ...replay.neighbours import Neighbourhood
from ...replay.replay import check_case
from ...runner.resolve import resolve
from ...simulation.check_case import assess
from ...simulation.edits import incidents, with_incidents, with_operations, with_overrides
from .executed import execute
from .ordinary import busy, calm
from .probes import Probes
from .remedies import Background, Others, attempt, best_of, candidates
from .search import completed_at, failing_case
from .spectrum import Spectrum
from .trials import Subject

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from types import CodeType, ModuleType

    from ...runner.resolve import Resolved
    from ...runner.spec import RunSpec
    from ...simulation.check_case import Assessment
    from ...simulation.simulate import Outcome
    from .executed import HandledEvent, Visit
    from .remedies import Remedy
    from .spectrum import Contrast

RUNS, SECONDS = 40, 10.0
"""The most neighbours, and the processor time for everything. With enough of it the answer repeats."""
NEIGHBOURS, TRIALS = 0.2, 0.75
"""The shares of the time after which no more neighbours are run, and no more alterations are tried."""
LONGER, MARGIN, MORE_STEPS = 1.3, 200_000_000, 50
"""Runs go on so much longer than the failure took, and so many nanoseconds or steps."""
FAILING = 5
"""Neighbours on which a remedy is tried."""
EXCESS = 1.2
"""The score of a line that all failing runs execute and no passing one; see `remedies.py` for the others."""


class Place(NamedTuple):
    """A function to look at, with one kind of evidence or both."""

    code: CodeType
    remedy: Remedy | None
    contrast: Contrast | None

    @property
    def line(self) -> int:
        """The line that the evidence is about."""
        if self.remedy is not None:
            return self.remedy.trial.site.line
        assert self.contrast is not None
        return self.contrast.line


@dataclass(frozen=True)
class Located:
    """A failing run with its steps, the places to look at (best first), and how many runs they rest on."""

    case: RunSpec
    outcome: Outcome
    assessment: Assessment
    steps: Sequence[HandledEvent]
    places: Sequence[Place]
    failing: int
    passing: int
    tried: int
    """Alterations."""
    complete: bool
    """Whether there was time for all of them."""


def locate(case: RunSpec, *, seconds: float = SECONDS) -> Located:
    """Run a failing case, its neighbours and its alterations, and rank the functions of the system.

    Raises:
        UsageError: the case can't be run, or shows no violation.
        HarnessError: a node raised before it was first ready.
    """
    began, resolved = process_time(), resolve(case)

    def after(share: float) -> Callable[[], bool]:
        return lambda: process_time() - began >= share * seconds

    search = _Search(case, resolved)
    outcome, steps = execute(case, resolved, trace=True)
    assessment = assess(resolved, outcome)
    search.run_neighbours(after(NEIGHBOURS))
    contrasts = search.spectrum.contrasts()
    scores = {code: EXCESS * each.excess for code, each in contrasts.items()}
    remedies = search.remedies(scores, after(TRIALS), after(1))
    scores.update((code, each.score) for code, each in remedies.items() if each.score > scores.get(code, 0))
    ranked = sorted(scores, key=lambda code: -scores[code])
    places = [Place(code, remedies.get(code), contrasts.get(code)) for code in ranked]
    counts = search.spectrum.failing, search.spectrum.passing, search.tried, search.complete
    return Located(case, outcome, assessment, steps, places, *counts)


class _Search:
    """A failure without what follows its violation: that is an effect, not a cause."""

    def __init__(self, case: RunSpec, resolved: Resolved) -> None:
        self._resolved = resolved
        self._case, outcome, assessment, self._kind = failing_case(case, None)
        steps = execute(self._case, resolved)[1]
        self._steps = self._up_to_violation(steps, outcome, assessment)
        self._until = self._horizon(steps)
        self._failing: list[RunSpec] = []
        self.spectrum = Spectrum(self._steps)
        self.tried, self.complete = 0, True

    def run_neighbours(self, is_late: Callable[[], bool]) -> None:
        for other in takewhile(lambda _: not is_late(), islice(_neighbours(self._case), RUNS)):
            with suppress(UsageError, HarnessError):  # the cluster can't have that variation
                check_case(other, self._resolved)
                outcome, steps = execute(other, self._resolved, until=self._until)
                assessment = assess(self._resolved, outcome)
                if self._kind in assessment.kinds:
                    self.spectrum.add(self._up_to_violation(steps, outcome, assessment), failed=True)
                    self._failing.append(other)
                elif not assessment.kinds:
                    self.spectrum.add(steps, failed=False)

    def remedies(
        self, suspicion: Mapping[CodeType, float], enough: Callable[[], bool], is_late: Callable[[], bool]
    ) -> dict[CodeType, Remedy]:
        # A wrapped library or program may use real files, which altered code must not get at.
        if any(issubclass(each, External) for each in self._resolved.classes.values()):
            return {}
        if enough():
            self.complete = False
            return {}
        codes = {visit.code for path in {step.path for step in self._steps} for visit in path}
        probes = Probes(self._modules({each.co_filename for each in codes}), codes)

        failure = Subject(self._case, self._resolved, probes, self._until)
        possible = failure.possible(enough)
        ordinary, paths = self._ordinary(probes, enough)
        known = Background(
            suspicion,
            [self.spectrum.commonness(each) for each in self._steps],
            [each.path not in paths for each in self._steps],
            ordinary[0].possible(enough) if ordinary else {},
        )
        waiting = candidates(possible, known)
        results = [attempt(each, failure) for each in takewhile(lambda _: not enough(), waiting)]
        self.complete = not enough()
        if not results or not failure.repeats():
            return {}
        self.tried = len(results)
        failing = [
            Subject(each, self._resolved, probes, self._until)
            for each in self._failing[-FAILING:]
            if not is_late()
        ]
        return best_of([each for each in results if each is not None], Others(ordinary, failing), is_late)

    def _ordinary(
        self, probes: Probes, is_late: Callable[[], bool]
    ) -> tuple[list[Subject], set[tuple[Visit, ...]]]:
        """Return the calm and the busy run, as far as they can be run, and the paths of the calm one."""
        runs: list[Subject] = []
        paths: set[tuple[Visit, ...]] = set()
        cases = calm(self._case), busy(self._case)
        until = round(cases[0].plan.duration * SECOND) + MARGIN
        # Other operations may meet another bug, such as a step that never ends.
        with suppress(UsageError, HarnessError), time_limit(is_late, "It took too long."):
            paths.update(step.path for step in execute(cases[0], self._resolved, until=until)[1])
            runs.extend(Subject(each, self._resolved, probes, until) for each in cases)
        return runs, paths

    def _up_to_violation(
        self, steps: Sequence[HandledEvent], outcome: Outcome, assessment: Assessment
    ) -> list[HandledEvent]:
        violation = next(each for each in assessment.violations if each.kind == self._kind)
        end = None if self._kind == "LIVE" else completed_at(violation, outcome)  # silence lasts
        return [each for each in steps if end is None or each.time <= end]

    def _horizon(self, steps: Sequence[HandledEvent]) -> int | None:
        """Return a virtual time soon after the violation at which runs may stop, if it shows by then."""
        if not 0 < len(self._steps) < len(steps):
            return None
        beyond = steps[round(LONGER * len(self._steps)) + MORE_STEPS :]
        until = min([round(LONGER * self._steps[-1].time) + MARGIN, *(each.time for each in beyond[:1])])
        outcome, _ = execute(self._case, self._resolved, until=until)
        return until if self._kind in assess(self._resolved, outcome).kinds else None

    def _modules(self, files: set[str]) -> list[ModuleType]:
        """Return the modules of these files, without installed packages that the system only uses."""
        classes = self._resolved.classes.values()
        packages = {base.__module__.partition(".")[0] for each in classes for base in each.__mro__}
        return [
            module
            for name, module in list(sys.modules.items())
            if (file := getattr(module, "__dict__", {}).get("__file__")) in files
            and (name.partition(".")[0] in packages or "-packages/" not in file)
        ]


def _neighbours(case: RunSpec) -> Iterator[RunSpec]:
    """Yield in turn the case without one of its parts, which mostly passes, and the case at other times."""
    random, around = Random(0), Neighbourhood(case)
    parts = ((with_incidents, incidents(case)), (with_overrides, case.overrides))
    removals = [
        (edit, each, at)
        for edit, each in (*parts, (with_operations, case.operations or ()))
        for at in range(len(each))
    ]
    random.shuffle(removals)
    while True:
        if removals:
            edit, each, at = removals.pop()
            yield edit(case, (*each[:at], *each[at + 1 :]))
        variation = around.recorded
        if random.random() < 0.25:
            variation = around.reseeded(variation, random)
        for _ in range(random.randint(1, 6)):
            variation = around.varied(variation, random)
        yield around.case(variation)

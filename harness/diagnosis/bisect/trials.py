"""Runs of one revision that may show what a replay file shows.

Number 0 is the very same. Even numbers are *near* it: operations and faults move a little, network, disks and
nodes draw anew. They fail often where the code is nearly the same, and may never fail where another change
made the run take another course. So a failure of them is proof, and that they pass says nothing.

Odd numbers are *drawn* as `explore` draws them. How often these fail depends little on what else was changed:
where enough of them pass, the failure isn't.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ...backends.external_nodes import prepare_nodes
from ...errors import HarnessError, UsageError
from ...replay.replay import check_case, record
from ...runner.resolve import resolve
from ...search.generate.cases import draw, surveyed
from ...search.generate.distributions import draws
from ...search.generate.space import Limits
from ...simulation.check_case import assess
from ...simulation.edits import with_faults, with_operations
from ...simulation.simulate import simulate
from ..cause.futures import natural

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...faults.plan import PlannedFault
    from ...replay.file import Replay
    from ...runner.spec import RunSpec
    from ...search.generate.distributions import Draws
    from ...search.generate.space import Space
    from .tree import Tree

LEAST, MOST = 0.0003, 0.3
"""Seconds by which things move: each variation has a scale of its own between these."""
LONGER = 1.0
"""Seconds that a variation goes on for: what shows later should have the time."""


class Shown(NamedTuple):
    """What a run showed: its finding, and its kinds of violation; or why there was no run."""

    finding: str = ""
    kinds: tuple[str, ...] = ()
    reason: str = ""


@dataclass(frozen=True)
class Trials:
    """Runs of the revision that is checked out in `tree`."""

    tree: Tree
    case: RunSpec

    def prepare(self) -> Callable[[int], Shown]:
        """Return the function from a number to what its run shows."""
        self.tree.use()
        try:
            resolved = resolve(self.case)
            self.tree.check(resolved)
            prepare_nodes(resolved.classes.values())  # a revision that doesn't build has not passed
            check_case(self.case, resolved)
        except UsageError as error:
            refused = Shown(reason=str(error))
            return lambda _number: refused

        def shows(number: int) -> Shown:
            case, needed = self.number(number), resolved
            try:
                if is_drawn(number):
                    needed = self.space().resolve(case)
                else:
                    check_case(case, needed)
                outcome = simulate(case, needed)
            except UsageError:  # one that is near the replay, and that the cluster can't have
                return Shown()
            except HarnessError as error:
                return Shown(reason=str(error))
            assessment = assess(needed, outcome)
            return Shown(assessment.finding(resolved.system.name), assessment.kinds)

        return shows

    def number(self, number: int) -> RunSpec:
        """Return the case of a number."""
        if is_drawn(number):
            return draw(self.space(), number)
        return near(self.case, number) if number else self.case

    def space(self) -> Space:
        """Return what is drawn from: all runs of the system under the workload of the replay."""
        limits = Limits(workload=self.case.workload, promises=self.case.promises)
        return surveyed(self.case.system, self.case.bugs, limits)


@dataclass(frozen=True)
class Recording:
    """The same runs, to be kept."""

    trials: Trials

    def prepare(self) -> Callable[[int], Replay]:
        """Return the function from a number to the replay of its run."""
        self.trials.tree.use()
        return lambda number: record(self.trials.number(number))


def is_drawn(number: int) -> bool:
    """Tell whether the run of a number has nothing to do with the replay."""
    return number % 2 == 1


def near(case: RunSpec, number: int) -> RunSpec:
    """Return the case with everything moved a little."""
    these = draws(number, "variation")
    scale, kept = these.spread(LEAST, MOST), these.choice([1.0, 1.0, 0.9])
    environment = natural(case.environment) if these.sometimes(0.5) else case.environment
    faults = [_moved(fault, these, scale) for fault in case.plan.faults if these.sometimes(kept)]
    points = (replace(each, ordinal=_near(each.ordinal, these)) for each in case.crash_points)
    varied = replace(
        case,
        seed=case.seed + number if these.sometimes(0.5) else case.seed,
        environment=environment,
        overrides=case.overrides if these.sometimes(0.5) else (),
        crash_points=tuple(dict.fromkeys(points)),
        plan=replace(case.plan, duration=case.plan.duration + LONGER),
    )
    if case.operations is not None:
        operations = (
            replace(each, at=max(0, each.at + round(these.gauss(0.0, scale) * SECOND)))
            for each in case.operations
            if these.sometimes(kept)
        )
        varied = with_operations(varied, sorted(operations, key=lambda each: each.at))
    return with_faults(varied, faults)


def _moved(fault: PlannedFault, these: Draws, scale: float) -> PlannedFault:
    lasts = fault.lasts * these.uniform(0.6, 1.5) if these.sometimes(0.5) else fault.lasts
    if fault.when is None:
        return replace(fault, at=max(0.0, fault.instant + these.gauss(0.0, scale)), lasts=lasts)
    return replace(fault, when=replace(fault.when, skip=_near(fault.when.skip, these)), lasts=lasts)


def _near(ordinal: int, these: Draws) -> int:
    return max(0, ordinal + these.choice([-1, 0, 0, 0, 1]))

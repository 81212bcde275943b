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

from ...backends.external_nodes import prepare_nodes
from ...errors import HarnessError, UsageError
from ...replay.neighbours import near
from ...replay.replay import check_case, record
from ...runner.resolve import resolve
from ...search.generate.cases import draw, surveyed
from ...search.generate.space import Limits
from ...simulation.check_case import assess
from ...simulation.simulate import simulate
from ..cause.futures import natural

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...replay.file import Replay
    from ...runner.spec import RunSpec
    from ...search.generate.space import Space
    from .tree import Tree

EXTRA_SECONDS = 1.0
"""How much longer than the replay a nearby run lasts, since another revision may fail later."""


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
        if number == 0:
            return self.case
        case = replace(
            self.case, plan=replace(self.case.plan, duration=self.case.plan.duration + EXTRA_SECONDS)
        )
        if number % 4 == 0:  # the exact latencies of a shrunk replay may suit one revision only
            case = replace(case, environment=natural(case.environment), overrides=())
        return near(case, number)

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

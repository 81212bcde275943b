"""The numbered runs that test one revision for a replay file's failure.

Number 0 is the replay itself. Even numbers are slight variations of it: operations and faults move a little,
and network, disks and nodes get new randomness. They fail often if the code is nearly the same, but may never
fail after an unrelated change alters the run. So their failure is proof, while their passing is no evidence.

Odd numbers are random cases, drawn as `explore` draws them. Their failure rate depends little on unrelated
changes, so enough passes show that the bug is absent.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from ....backends.external_nodes import prepare_nodes
from ....errors import HarnessError, UsageError
from ....simulation.check_case import settle
from ....simulation.repetition import check_case, record
from ....simulation.run_result import result_of
from ....simulation.simulate import simulate
from ....spec.resolve import resolve
from ...generate.cases import draw, surveyed
from ...generate.space import Limits, Space
from ...replay.neighbours import near
from ..cause.futures import natural

if TYPE_CHECKING:
    from collections.abc import Callable

    from ....simulation.replay_file import Replay
    from ....spec.run_spec import RunSpec
    from ....store.run_journals import RunResult
    from .tree import Tree

EXTRA_SECONDS = 1.0
"""How much longer than the replay a nearby run lasts, since another revision may fail later."""


class Shown(NamedTuple):
    """What one run of a revision showed: its finding and kinds of violation, or why it couldn't be run."""

    finding: str = ""
    kinds: tuple[str, ...] = ()
    reason: str = ""
    objection: str = ""
    """Why a run that was carried out did not pass: a violation, or what left it undecided."""
    run: RunResult | None = None


@dataclass(frozen=True)
class RevisionRuns:
    """A worker task that simulates numbered variants of `case` with the revision checked out in `tree`."""

    tree: Tree
    case: RunSpec

    def prepare(self) -> Callable[[int], Shown]:
        """Load the revision's code, and return a function that runs the case with a given number."""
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
            case = self.number(number)
            needed = resolved
            try:
                if is_drawn(number):
                    needed = self.space().resolve(case)
                else:
                    check_case(case, needed)
                outcome = simulate(case, needed)
            except UsageError:  # a neighbour of the replay that is invalid for the cluster
                return Shown()
            except HarnessError as error:
                return Shown(reason=str(error))
            outcome, assessment, *_ = settle(needed, outcome)
            objections = [check.reason for check in assessment.checks if check.valid is not True]
            objection = next(iter(objections), "")
            finding = assessment.finding(resolved.system.name)
            run = result_of(needed, outcome, assessment, number)
            return Shown(finding, assessment.kinds, objection=objection, run=run)

        return shows

    def number(self, number: int) -> RunSpec:
        """Return the case with this number: the replay itself for 0, or else a variation or a random case."""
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
        """Return the search space of the system under the replay's workload."""
        limits = Limits(workload=self.case.workload, promises=self.case.promises)
        return surveyed(self.case.system, self.case.bugs, limits)


@dataclass(frozen=True)
class Recording:
    """A worker task that makes the runs of a `RevisionRuns` again, and returns each as a replay."""

    revision_runs: RevisionRuns

    def prepare(self) -> Callable[[int], Replay]:
        """Return the function from a number to the replay of its run."""
        self.revision_runs.tree.use()
        return lambda number: record(self.revision_runs.number(number))


def is_drawn(number: int) -> bool:
    """Return whether the run with this number is drawn independently of the replay."""
    return number % 2 == 1

"""Cases that are plain runs of `splitbrain run`, for campaign tests that specify their runs exactly."""

from __future__ import annotations

from dataclasses import dataclass, replace
from itertools import cycle
from typing import TYPE_CHECKING

from ...runner.prepare import Prepared, RunOptions, prepare
from .cases import RealCase
from .random_cases import RandomCases
from .space import RealSpace

if TYPE_CHECKING:
    from ...faults.plan import Plan
    from .progress import Progress


@dataclass(frozen=True, kw_only=True)
class UsualCase(RealCase):
    """A case that is exactly the run that `splitbrain run` would make with the options `asked`."""

    asked: RunOptions
    prepared: Prepared

    @property
    def fault_seconds(self) -> float:
        return self.prepared.spec.plan.duration

    @property
    def draws_its_plan(self) -> bool:
        # `run` leaves out the default faults that a host lacks, and knows a seeded bug's own plan.
        spec = self.prepared.spec
        return bool(spec.hosts or spec.bugs or spec.endpoints)

    def options(self, space: RealSpace) -> RunOptions:  # noqa: ARG002  nothing is left to choose
        return self.asked

    def plan(self, space: RealSpace) -> Plan:  # noqa: ARG002  as above
        return self.prepared.spec.plan


def usual_space(options: RunOptions) -> RealSpace:
    """Return a search space in which only the seed varies."""
    prepared = prepare(replace(options, seed=0))
    workload = prepared.spec.workload
    return RealSpace(
        fixed=options,
        system=prepared.resolved.system,
        workloads=(workload,),
        rooms={},
        variations={},
        faults={},
        usual={workload: prepared},
        varies_load=False,
        has_named_faults=True,
    )


class UsualCases(RandomCases):
    """A source of cases that are plain runs of `splitbrain run`, with each workload in turn.

    If the search may vary more than the seed, randomly generated cases get half of the time. No generated
    case is longer than the time limit in `options`.
    """

    def __init__(self, options: RunOptions, space: RealSpace, seed: int, progress: Progress) -> None:
        super().__init__(space, seed, progress)
        self._options = options
        self._workloads = cycle(space.workloads[: 1 if options.bugs else None])
        self._seconds_ahead = 0.0
        """How many more seconds the plain runs have had than the generated cases."""

    @property
    def is_urgent(self) -> bool:
        """Whether the next case should not wait. A campaign has time for all of them."""
        return False

    def next_case(self, seconds: float) -> RealCase:
        if self._space.rooms and self._seconds_ahead > 0:
            longest = min(seconds, self._options.time_limit or seconds)
            case = super().next_case(longest)
            self._seconds_ahead -= case.plan(self._space).duration
            return case
        seed = next(self._generator.seeds)
        workload = next(self._workloads)
        asked = replace(self._options, seed=seed, workload=workload)
        case = UsualCase(
            seed, workload, asked.nodes, {}, is_heavy=False, asked=asked, prepared=prepare(asked)
        )
        self._seconds_ahead += case.fault_seconds
        return case

"""The sweep of a store: a crash at each kind of call on its disk (`agent/disk/crash_points.py`).

The points are learned under the workload's load: first alone, then with each maintenance task. Each of those
runs ends with a kill, which shows the points of recovery. Code that runs seldom has most of the bugs, so the
points of maintenance and recovery come first, and calls that change names before those that write.

A store that never syncs breaks at every point. So each fault first strikes at no point at all, as a control.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from ...agent.disk.crash_points import ANY_POINT, FAILING_CALLS, MAX_WAIT_SECONDS, RISKIEST_FIRST
from ...errors import UsageError
from ...faults.crash_points import DOWN_SECONDS, FAILING_SECONDS, throughout
from ...faults.kinds.disk import DiskError
from ...faults.kinds.process import Blackout, Kill, PowerCut
from ...faults.plan import Plan, PlannedFault, Trigger
from ...faults.targets import TRIGGERED, split_aim
from ...judging.remarks.disk_faults import describe_point, point_of
from ...spec.record import read_record
from .grid import Crash, Experiment
from .steps import Observed, Steps

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...backends.events import DiskPoint
    from ...store.directory import RunDirectory
    from ..real.space import Space

ALSO_AFTER = ("rename", "unlink", "truncate")
"""These destroy something, and the next call may be a common one at which crashes seldom follow them."""
LOAD, RECOVERY, CONTROL = "under load", "in recovery from a first crash", "as a control"
CONTROL_STRIKES = 6
"""More than the series at a point has, so that the control is no less likely to fail by chance."""
LEAD_SECONDS = 0.5
"""Before a point is armed, so that there is something to lose."""
TASK_LEAD_SECONDS = 0.7
"""Maintenance begins when the point is armed, since some calls come only in its first round."""
LESSON_SECONDS = 5.0
STRIKING_SECONDS = 1.0
"""A point is struck again and again for this long, since what a power cut loses is drawn each time."""


class DiskSteps(Steps):
    """The crash points of a search's first workload, with those of its faults that can strike there.

    Raises:
        UsageError: there is no such fault, or no faulty disk.
    """

    per_run = 1
    """Whatever a crash has damaged stays on the disk, where a later one could be blamed for it or mend it."""
    own_gate = "triggers-fired"

    def __init__(self, space: Space) -> None:
        crashes = {
            name: fault
            for name, fault in space.faults.items()
            if isinstance(fault, Kill | PowerCut | DiskError)
        }
        if not crashes:
            raise UsageError("A sweep of the disk needs kill, a power cut or disk-error among its --faults.")
        super().__init__({name: fault.summary for name, fault in crashes.items()})
        self._space = space
        self._lessons: list[str | None] = [None, *space.tasks]
        self._known: set[tuple[str, str, bool]] = set()
        self._experiments: list[Experiment] = []

    def next_lesson(self) -> Plan | None:
        if not self._lessons:
            return None
        # A trigger brings the faulty disk. This one fires also if that is idle.
        when = Trigger(ANY_POINT, after=LESSON_SECONDS)
        kill = PlannedFault("kill-1", Kill.name, DOWN_SECONDS, when=when, target=TRIGGERED)
        plan = self._plan(kill, self._lessons[0], LESSON_SECONDS)
        return replace(plan, duration=plan.duration + 2 * MAX_WAIT_SECONDS)

    def learn(self, run: RunDirectory, verdict: Mapping[str, Any]) -> list[Experiment]:
        task, outcome = self._lessons.pop(0), read_record(run).outcome
        assert outcome is not None
        self.learned_from.append(str(run.path))
        if verdict["valid"] == "unknown":
            self.doubts.append(
                f"Points may be missing, since a run that learned them was undecided: {verdict['reason']}"
            )
        for point in sorted(outcome.crash_points, key=lambda point: point.seen):
            if point.serving:
                self._add(point, task, in_recovery=False)
            if point.recovering:
                self._add(point, task, in_recovery=True)
        if self._lessons:
            return []
        controls = [
            Experiment(group=CONTROL, step="any moment", fault=name, how=Crash(name, None))
            for name in self.faults
        ]
        if not self._experiments:
            self.doubts.append("The server changed nothing in its data folder, so it has no crash points.")
        return controls + sorted(
            self._experiments, key=lambda experiment: (experiment.group == LOAD, _call_rank(experiment))
        )

    def _add(self, point: DiskPoint, task: str | None, *, in_recovery: bool) -> None:
        if (point.effect, point.follows, in_recovery) not in self._known:
            self._known.add((point.effect, point.follows, in_recovery))
            self._experiments += self._experiments_at(point, task, in_recovery=in_recovery)

    def _experiments_at(
        self, point: DiskPoint, task: str | None, *, in_recovery: bool
    ) -> Iterator[Experiment]:
        call, group, where = point.effect.partition(" ")[0], LOAD, dict[str, Any](follows=point.follows)
        if in_recovery:
            group, where["recovery"] = RECOVERY, True
        elif task is not None:
            group = f"during {task}"
        phases = ["before"]
        if call in ALSO_AFTER:
            phases.append("after")
        for phase in phases:
            step = describe_point(point.effect, {"phase": phase, "follows": point.follows}).replace("`", "")
            for name in self.faults:
                conditions = {**where, "phase": phase}
                if isinstance(self._space.faults[name], DiskError):
                    if call not in FAILING_CALLS or phase == "after" or in_recovery:
                        continue
                    conditions["failing"] = True
                when = Trigger(point.effect, conditions, node=split_aim(name)[1] or "any")
                yield Experiment(group=group, step=step, fault=name, how=Crash(name, when, task))

    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        """Return a series of strikes at the point. One that was missed is awaited earlier and longer."""
        (experiment,) = experiments
        crash = _crash_of(experiment)
        fault, name = self._space.faults[crash.fault], split_aim(crash.fault)[0]
        lasts, target = DOWN_SECONDS, TRIGGERED
        if isinstance(fault, DiskError):
            lasts = FAILING_SECONDS
        elif isinstance(fault, Blackout):
            target = "all"
        if crash.when is None:
            return self._control(crash.fault, lasts)
        until = LEAD_SECONDS + STRIKING_SECONDS + experiment.attempts * LESSON_SECONDS
        when = replace(crash.when, after=LEAD_SECONDS, until=until)
        if experiment.attempts:
            when = replace(when, after=0.0)
        return self._plan(
            PlannedFault(f"{fault.name}-1", name, lasts, when=when, target=target), crash.task, until
        )

    def _control(self, fault: str, lasts: float) -> Plan:
        name, role = split_aim(fault)
        period, target = lasts + LEAD_SECONDS, role and f"one of {role}"
        strikes = tuple(
            PlannedFault(f"control-{number}", name, lasts, at=round(number * period, 3), target=target)
            for number in range(1, CONTROL_STRIKES + 1)
        )
        return Plan(0, (CONTROL_STRIKES + 1) * period, self._space.system.recovery, strikes, paced=True)

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:
        return [
            f"{experiment.fault} shows {kind} at any moment, so a step that has {kind} need not be its cause."
            for experiment in experiments
            if experiment.group == CONTROL
            for kind in sorted({found.kind for found in experiment.found})
        ]

    def _plan(self, crash: PlannedFault, task: str | None, seconds: float) -> Plan:
        faults = [crash]
        if task is not None:
            upkeep = PlannedFault(
                f"{task}-1", split_aim(task)[0], seconds - TASK_LEAD_SECONDS, at=TASK_LEAD_SECONDS
            )
            faults.append(throughout(upkeep, self._space.faults[task]))
        return Plan(0, seconds + LEAD_SECONDS, self._space.system.recovery, tuple(faults), paced=True)

    def observe(self, experiments: Sequence[Experiment], run: RunDirectory) -> list[Observed]:
        outcome = read_record(run).outcome
        assert outcome is not None
        (experiment,) = experiments
        when = _crash_of(experiment).when
        if when is None or any(point_of(record) and record.began for record in outcome.faults):
            return [Observed(is_reached=any(record.began for record in outcome.faults))]
        seen = {(point.effect, point.follows): point.serving for point in outcome.crash_points}
        # Faults wait until the nodes are at work, so they are too late for the first write to a new file.
        came_once = (
            0 < seen.get((when.effect, when.where["follows"]), 0) <= len(read_record(run).spec.members)
        )
        if experiment.group != LOAD or not experiment.attempts or not came_once:
            return [Observed(is_reached=False)]
        self.remarks.append(f"Not swept: `{experiment.step}` came only before a fault could be armed.")
        return [Observed(is_reached=False, is_impossible=True)]


def _crash_of(experiment: Experiment) -> Crash:
    assert isinstance(experiment.how, Crash)
    return experiment.how


def _call_rank(experiment: Experiment) -> int:
    when = _crash_of(experiment).when
    assert when is not None
    return RISKIEST_FIRST.index(when.effect.partition(" ")[0])

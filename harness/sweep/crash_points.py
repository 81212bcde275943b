"""The sweep of a store: a crash at each kind of call on its disk (`agent/disk/crash_points.py`).

The points are learned under the workload's load: first alone, then with each maintenance task. Only calls
that come once the clients are at work count, so those of the set-up are no steps. Each of those runs ends
with a kill, which shows the points of recovery, and how long the server takes to start.

Code that runs seldom has most of the bugs, so the points of maintenance and recovery come first, and calls
that change names before those that write. A store that never syncs breaks at every point. So each fault first
strikes at no point at all, as a control.

The load lasts five seconds, of which the first half second is left out. File names that differ only by a
number or a hash count as one name. The tiers:

    1  the controls, and the harshest fault after each rename, deletion or truncation of data
    2  that fault at the other steps
    3  the other faults
    4  text logs, such as `LOG.old.*`
    5  faults whose control has failed
"""

from __future__ import annotations

import re
from enum import IntEnum
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..agent.disk.crash_points import ANY_POINT, FAILING_CALLS, RISKIEST_FIRST
from ..errors import UsageError
from ..faults.crash_points import DOWN_SECONDS, FAILING_SECONDS
from ..faults.kinds.disk import DiskError
from ..faults.kinds.process import Blackout, Kill, PowerCut
from ..faults.plan import Plan, PlannedFault, Trigger
from ..faults.steering import read_steering
from ..faults.targets import TRIGGERED, split_aim
from ..judging.remarks.disk_faults import describe_point, point_of
from ..servers.faults.administration import throughout
from ..spec.record import read_record
from .grid import Crash, Experiment, Result
from .steps import Observed, Steps, counted

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ..backends.events import DiskPoint
    from ..search.real.space import RealSpace
    from ..store.directory import RunDirectory
    from ..store.stored_verdict import StoredVerdict

ALSO_AFTER = ("rename", "unlink", "truncate")
"""The disk calls at which a crash is also tried afterwards, and not only before.

They destroy something, and the next call may be a common one, at which a crash would seldom come right after
them.
"""
LOAD, RECOVERY, CONTROL = "under load", "in recovery from a first crash", "as a control"
CONTROL_STRIKES = 6
"""How many crashes at arbitrary moments a control run has.

That is more than a run has at one crash point, so the control is at least as likely to fail by chance.
"""
LEAD_SECONDS = 0.5
"""The seconds of load before the first crash at a disk call, so that there is data to lose."""
TASK_LEAD_SECONDS = 0.7
"""When a maintenance task begins: only once the crash is waiting for its disk call.

Some calls come only in the task's first round.
"""
WATCH_SECONDS = 5.0
START_MARGIN = 2
"""A restart is awaited for this many times as long as the slowest start so far took."""
STRIKING_SECONDS = 1.0
"""The seconds for which a node is crashed again and again at the same disk call.

One crash is not enough, since what a power cut loses is random.
"""
_TEXT_LOG = re.compile(r"(?:^|/)(?:LOG(?:\.old.*)?|[^/*]*[a-z][^/]*\.(?:log|out|err|pid)(?:\.[^/]*)?)$")
"""Matches the names of text logs, such as `LOG.old.*` and `server.log`.

A write-ahead log differs in that it has a number for a name, or is synced.
"""


class Tier(IntEnum):
    """The stages in which a sweep tries its faults at disk calls, the most promising first.

    The harshest fault goes first: a power cut, or else a kill. A fault that also breaks the server away from
    any crash point goes last.
    """

    DESTROYING = 1
    HARSHEST = 2
    OTHERS = 3
    TEXT_LOGS = 4
    ANY_MOMENT = 5


TIERS = {
    Tier.DESTROYING: "the controls, and the harshest fault after each rename or deletion",
    Tier.HARSHEST: "that fault at the other steps",
    Tier.OTHERS: "the other faults",
    Tier.TEXT_LOGS: "text logs",
    Tier.ANY_MOMENT: "faults whose control has failed",
}


class DiskSteps(Steps):
    """The disk calls at which a sweep injects faults, and the faults that can be injected there.

    They are learned under the search's first workload.

    Raises:
        UsageError: there is no such fault, or no faulty disk.
    """

    per_run = 1
    """Each experiment gets its own cluster.

    What a crash has damaged stays on the disk, where a later crash could be blamed for it, or could repair
    it.
    """
    own_sanity_check = "triggers-fired"
    tiers = tuple(TIERS.values())

    def __init__(self, space: RealSpace) -> None:
        crashes = {
            name: fault
            for name, fault in space.faults.items()
            if isinstance(fault, Kill | PowerCut | DiskError)
        }
        if not crashes:
            raise UsageError("A sweep of the disk needs kill, a power cut or disk-error among its --faults.")
        super().__init__({name: fault.summary for name, fault in crashes.items()})
        self._space = space
        self._harshest_first = sorted(
            crashes,
            key=lambda name: (not isinstance(crashes[name], PowerCut), not isinstance(crashes[name], Kill)),
        )
        self._tasks: list[str | None] = [None, *space.tasks]
        """The maintenance task of each baseline run that is still to come."""
        self._points: dict[tuple[str, str, bool], tuple[DiskPoint, str | None]] = {}
        """Each crash point, and the maintenance task during which it was seen.

        The key is the disk call, the call before it, and whether the server was recovering.
        """
        self._start_seconds = 0.0
        self._node_count = 1

    def next_baseline(self) -> Plan | None:
        if not self._tasks:
            return None
        # A trigger brings the faulty disk. This one fires also if that is idle.
        when = Trigger(ANY_POINT, {"watch": WATCH_SECONDS}, after=LEAD_SECONDS)
        kill = PlannedFault("kill-1", Kill.name, DOWN_SECONDS, when=when, target=TRIGGERED)
        plan = self._plan(kill, self._tasks[0], LEAD_SECONDS + WATCH_SECONDS)
        return replace(plan, duration=plan.duration + STRIKING_SECONDS)

    def learn(self, run: RunDirectory, verdict: StoredVerdict) -> list[Experiment]:
        task = self._tasks.pop(0)
        outcome = read_record(run).outcome
        assert outcome is not None
        self.learned_from.append(str(run.path))
        if verdict.valid == "unknown":
            self.doubts.append(
                f"Points may be missing, since a run that learned them was undecided: {verdict.reason}"
            )
        self._node_count = len(outcome.nodes)
        restarts = (incarnation for node in outcome.nodes for incarnation in node.lives[1:])
        seconds = [
            (incarnation.up - incarnation.started) / SECOND
            for incarnation in restarts
            if incarnation.up is not None
        ]
        self._start_seconds = max([self._start_seconds, *seconds])
        for point in sorted(outcome.crash_points, key=lambda point: point.seen):
            for in_recovery, count in ((False, point.watched), (True, point.recovering)):
                if count:
                    self._points.setdefault((point.effect, point.follows, in_recovery), (point, task))
        return [] if self._tasks else self._experiments()

    def _experiments(self) -> list[Experiment]:
        controls = [
            Experiment(group=CONTROL, step="any moment", fault=name, how=Crash(name, None))
            for name in self.faults
        ]
        at_points = [
            experiment
            for (*_, in_recovery), (point, task) in self._points.items()
            for experiment in self._experiments_at(point, task, in_recovery=in_recovery)
        ]
        if not at_points:
            self.doubts.append("The server changed nothing in its data folder, so it has no crash points.")
        self.arrange(at_points)
        return controls + sorted(
            at_points, key=lambda one: (one.tier == Tier.TEXT_LOGS, one.group == LOAD, _call_rank(one))
        )

    def _experiments_at(
        self, point: DiskPoint, task: str | None, *, in_recovery: bool
    ) -> Iterator[Experiment]:
        call = point.effect.partition(" ")[0]
        group = LOAD
        where = dict[str, Any](follows=point.follows)
        if in_recovery:
            group = RECOVERY
            where["recovery"] = True
        elif task is not None:
            group = f"during {task}"
        if besides := self._narrower_patterns(point):
            where["besides"] = besides
        period = 0.0 if in_recovery else WATCH_SECONDS * self._node_count / point.watched
        for phase in ("before", "after") if call in ALSO_AFTER else ("before",):
            step = describe_point(point.effect, {"phase": phase, "follows": point.follows}).replace("`", "")
            for name in self.faults:
                conditions = {**where, "phase": phase}
                if isinstance(self._space.faults[name], DiskError):
                    if call not in FAILING_CALLS or phase == "after" or in_recovery:
                        continue
                    conditions["failing"] = True
                when = Trigger(point.effect, conditions, node=read_steering(name).target or "any")
                how = Crash(name, when, task, min(period, WATCH_SECONDS))
                yield Experiment(group=group, step=step, fault=name, how=how)

    def _narrower_patterns(self, point: DiskPoint) -> list[str]:
        """Return the file patterns of other crash points that this point's pattern matches too.

        A fault on one of those files doesn't count for this point.
        """
        others = {effect for effect, _, _ in self._points if effect != point.effect}
        narrower = (
            one for one in others if fnmatchcase(one, point.effect) and not fnmatchcase(point.effect, one)
        )
        return sorted(effect.partition(" ")[2] for effect in narrower)

    def arrange(self, experiments: Sequence[Experiment]) -> None:
        """Assign each experiment to the stage of the sweep in which it is tried.

        A fault that also breaks the server at an arbitrary moment would fail at every disk call, so it goes
        last.
        """
        failed = {one.fault for one in experiments if one.group == CONTROL and one.found}
        harshest = next((name for name in self._harshest_first if name not in failed), None)
        for experiment in experiments:
            if (when := _crash_of(experiment).when) is None:
                continue
            # A file that was just created has nothing to lose.
            destroys = when.where["phase"] == "after" and (when.effect.split()[0], when.where["follows"]) != (
                "truncate",
                "create",
            )
            if experiment.fault in failed:
                experiment.tier = Tier.ANY_MOMENT
            elif self._is_at_text_log(when):
                experiment.tier = Tier.TEXT_LOGS
            elif experiment.fault != harshest:
                experiment.tier = Tier.OTHERS
            else:
                experiment.tier = Tier.DESTROYING if destroys else Tier.HARSHEST

    def _is_at_text_log(self, when: Trigger) -> bool:
        pattern = when.effect.partition(" ")[2]
        return bool(_TEXT_LOG.search(pattern)) and all(
            effect != f"fsync {pattern}" for effect, _, _ in self._points
        )

    def plan(self, experiments: Sequence[Experiment]) -> Plan:
        """Return a plan that injects the fault repeatedly at the experiment's crash point.

        The plan waits longer for a point that is rare, or was missed before.
        """
        (experiment,) = experiments
        crash = _crash_of(experiment)
        fault = self._space.faults[crash.fault]
        name = split_aim(crash.fault)[0]
        lasts = DOWN_SECONDS
        target = TRIGGERED
        if isinstance(fault, DiskError):
            lasts = FAILING_SECONDS
        elif isinstance(fault, Blackout):
            target = "all"
        if crash.when is None:
            return self._control(crash.fault, lasts)
        wait = START_MARGIN * self._start_seconds if experiment.group == RECOVERY else crash.period
        until = LEAD_SECONDS + STRIKING_SECONDS + wait + experiment.misses * WATCH_SECONDS
        is_rare = experiment.misses or crash.period > STRIKING_SECONDS
        when = replace(crash.when, after=0.0 if is_rare else LEAD_SECONDS, until=round(until, 3))
        return self._plan(
            PlannedFault(f"{fault.name}-1", name, lasts, when=when, target=target), crash.task, until
        )

    def _control(self, fault: str, lasts: float) -> Plan:
        name = split_aim(fault)[0]
        role = read_steering(fault).target or None
        period = lasts + LEAD_SECONDS
        target = role and f"one of {role}"
        strikes = tuple(
            PlannedFault(f"control-{number}", name, lasts, at=round(number * period, 3), target=target)
            for number in range(1, CONTROL_STRIKES + 1)
        )
        return Plan(0, (CONTROL_STRIKES + 1) * period, self._space.system.recovery, strikes, paced=True)

    def extent(self, experiments: Sequence[Experiment]) -> str:
        steps = {(one.group, one.step) for one in experiments if one.group != CONTROL}
        missed = {(one.group, one.step) for one in experiments if one.result is not Result.OK}
        return (
            f"{len(steps - missed):,} of {counted(len(steps), 'crash point')} were hit by a fault. They are "
            f"the disk calls seen during {WATCH_SECONDS:g} s of load, of each maintenance task and of one "
            "restart."
        )

    def caveats(self, experiments: Sequence[Experiment]) -> list[str]:
        return [
            f"{kind} also appeared when {experiment.fault} struck at times unrelated to any disk call, so "
            "the disk calls listed with that violation need not be its cause."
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
        has_struck = any(record.began and (when is None or point_of(record)) for record in outcome.faults)
        return [Observed(is_reached=has_struck, has_struck=has_struck)]


def _crash_of(experiment: Experiment) -> Crash:
    assert isinstance(experiment.how, Crash)
    return experiment.how


def _call_rank(experiment: Experiment) -> int:
    when = _crash_of(experiment).when
    assert when is not None
    return RISKIEST_FIRST.index(when.effect.partition(" ")[0])

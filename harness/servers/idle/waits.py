"""Decides when a run with `--skip-idle` skips time. `idle/` does the skipping.

Time moves only while no operation is open, but only operations can show that a system is back. So a long
wait alternates: clients are held back for a part of the skipped time (a leg), and then ask for a moment in
true time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...backends.events import Skip
from ...faults.occurrence import Phase
from ...runner.loop import NEVER, EventLoop
from .restarts import late_from, needs_true_time

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...backends.process_cluster import ProcessCluster
    from ...faults.status import PlanStatus

TRUE_START = 5 * SECOND
"""Nothing is skipped for this long at the start of a wait or of a long fault.

Most waits are over by then, and the fault has met some load.
"""
TRUE_END = SECOND
"""Nothing is skipped for this long before a long fault ends, so that its end meets open operations."""
LONG_OUTAGE = 120 * SECOND
"""Time is skipped during a fault only if the fault lasts at least this long.

A shorter fault is meant to be under load throughout, so that a replica falls behind.
"""
MIN_LEG, MAX_LEG = 20 * SECOND, 300 * SECOND
"""The shortest and the longest period of skipping during which the clients are held back.

Within these limits, a period is as long as the wait has been so far. A run may notice that much too late
that the system is back.
"""
ASKING = SECOND // 3
TURN = SECOND // 20
"""The real time after which skipping returns to the run's loop, to show progress and notice an interrupt."""
GIVE_UP_AFTER, MIN_SKIPPED = 60 * SECOND, 6 * SECOND
"""A run ends as UNKNOWN if less than `MIN_SKIPPED` is skipped within `GIVE_UP_AFTER` of real time.

At that pace, a wait of an hour would take most of a real hour.
"""


class IdleTime:
    """Skips the idle time of one run, in periods during which the clients are held back.

    Without `--skip-idle` it does nothing. Times are counted on the run's clock.
    """

    def __init__(self, loop: EventLoop, cluster: ProcessCluster) -> None:
        self._loop = loop
        self._cluster = cluster
        self._skipper = cluster.skipper
        self._leg: Skip | None = None
        """The current period of skipping: its start, its planned end, and the total skipped before it."""
        self._next_leg = 0
        self._progress: tuple[int, int] | None = None
        """When the current wait last made progress, and the total that had been skipped by then."""

    @property
    def is_skipping(self) -> bool:
        """Whether a period of skipping is under way, as opposed to a moment in which the clients may ask."""
        return self._leg is not None

    def turn(self, since: int, until: int, *, under_fault: bool = False) -> None:
        """Skip a little idle time during a wait that began at `since`, but not beyond `until`.

        The caller calls this again and again while it waits.
        """
        skipper = self._skipper
        interpreter = self._loop.interpreter
        now = self._cluster.now()
        if skipper is None:
            return
        if not since + TRUE_START <= now < until:
            self.stop()
            return
        self._check_progress(now)
        if self._leg is None:
            if now < self._next_leg or skipper.obstacle:
                return
            # Under a fault, packets are meant to be lost.
            if not under_fault and skipper.is_retransmitting():
                self._next_leg = now + ASKING
                return
            self._leg = Skip(now, now + min(max(now - since, MIN_LEG), MAX_LEG), skipper.skipped)
            interpreter.is_held = True
        if now >= self._leg.end or skipper.obstacle:
            self._end_leg()
        elif interpreter.open_operations:
            self._progress = None  # they end by their own timeout
        else:
            self._skip(min(self._leg.end, until))

    def during_fault(self, plan_ends: int = NEVER) -> None:
        """Skip a little idle time during a long partition, pause or kill, or a slow start after one."""
        if self._skipper is None:
            return
        status = self._loop.nemesis.status
        outages = {on.entry.fault for on in status.in_phase(Phase.ON) if not on.fault.needs_true_time}
        lull = lull_of(status, outages)
        if lull is not None and lull[1] - lull[0] >= LONG_OUTAGE:
            self.turn(lull[0], min(lull[1], plan_ends) - TRUE_END, under_fault=True)
            return
        late = max(filter(None, map(late_from, self._cluster.records.values())), default=None)
        next_fault = only_ending_until(status)
        if late is None or next_fault is None:
            self.stop()
        else:
            self.turn(late - TRUE_START, min(late + self._cluster.skippable, next_fault - TRUE_END))

    def stall(self, until: int) -> None:
        """Skip a little idle time, up to `until`, during a trial of a sweep.

        Unlike `turn`, this also skips while an operation is open, since a trial makes its operation wait on
        purpose.
        """
        if self._skipper is not None:
            now = self._cluster.now()
            self._leg = self._leg or Skip(now, until, self._skipper.skipped)
            self._check_progress(now)
            self._skip(until)

    def stop(self) -> None:
        """Stop skipping idle time, because the current wait is over."""
        self._end_leg()
        self._progress = None

    def _skip(self, until: int) -> None:
        """Skip idle time up to `until`, but return after `TURN` of real time or at a cluster event."""
        cluster = self._cluster
        skipper = self._skipper
        assert skipper is not None
        before = skipper.skipped
        give_up = cluster.clock() + TURN
        while (
            cluster.now() < until and cluster.clock() < give_up and not (cluster.events or skipper.obstacle)
        ):
            if any(needs_true_time(record, cluster.now()) for record in cluster.records.values()):
                break
            skipper.skip(
                cluster.origin + until, give_up - cluster.clock(), lambda: cluster.selector.select(0)
            )
            cluster.turn(0)
        self._loop.leave_out(skipper.skipped - before)

    def _end_leg(self) -> None:
        if self._leg is None or self._skipper is None:
            return
        now = self._cluster.now()
        if skipped := self._skipper.skipped - self._leg.skipped:
            self._cluster.skips.append(Skip(self._leg.start, now, skipped))
        self._skipper.rest()
        self._leg = None
        self._next_leg = now + ASKING
        self._loop.interpreter.is_held = False

    def _check_progress(self, now: int) -> None:
        assert self._skipper is not None
        skipper = self._skipper
        if self._progress is None or skipper.skipped - self._progress[1] >= MIN_SKIPPED:
            self._progress = now, skipper.skipped
            skipper.busy.clear()
        elif now - self._progress[0] >= GIVE_UP_AFTER:
            why = "the nodes kept restarting, retransmitting or setting very short timers"
            if skipper.busy:
                why = f"{skipper.busy.most_common(1)[0][0]} hardly ever slept"
            self._loop.lost = (
                "The run gave up a long wait, because it could not move the nodes' clocks ahead: "
                f"{skipper.obstacle or why}. Leave out --skip-idle, and shorten the system's timers instead."
            )


def lull_of(status: PlanStatus, kinds: Collection[str]) -> tuple[int, int] | None:
    """Return the start and the planned end of the current period in which the active faults stay the same.

    Returns None if no fault is on, if one is not among `kinds`, or if one is beginning or ending.
    """
    on = status.in_phase(Phase.ON)
    is_changing = status.is_acting or status.in_phase(Phase.ARMED, Phase.BEGINNING, Phase.ENDING, Phase.ENDED)
    if not on or is_changing or any(each.entry.fault not in kinds for each in on):
        return None
    changes = [each.due or 0 for each in on]
    changes.append(_next_fault(status))
    changes += filter(None, (series.next_wake() for series in status.series))
    return status.last_change or 0, min(changes)


def only_ending_until(status: PlanStatus) -> int | None:
    """Return the time of the next planned fault, or None if some fault is still armed or active.

    A fault that is just being ended doesn't count as active.
    """
    if status.in_phase(Phase.ARMED, Phase.BEGINNING, Phase.ON, Phase.ENDED):
        return None
    return _next_fault(status)


def _next_fault(status: PlanStatus) -> int:
    planned = NEVER if status.next_planned is None else status.next_planned
    return min([planned, *(fault.wake for fault in status.in_phase(Phase.WAITING))])

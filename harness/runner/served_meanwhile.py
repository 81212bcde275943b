"""Keeps a fault on until the nodes that it spares have served for a while.

A system claims to serve within `recovery`, so only a fault that lasts longer can prove that it doesn't. But
most systems serve far sooner, and the run has better uses for that time. So a plan's entry with
`until_served` lasts for its `for`, and for up to that many seconds more.

The long cut of a run goes on until the outage is proved. But a majority is assumed to be enough even if the
author never meant that, as with three nodes whose failover is manual. So it goes on for that long only if
something shows that the system means to fail over: it defines `serves`, or its leader names a term. Otherwise
it ends soon after `recovery`, and silence under it leaves the run UNKNOWN. Times are nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND
from splitbrain.systems.system import defines_serves

from ..faults.nemesis import EndFault
from ..faults.occurrence import Phase
from ..faults.plan import PAST_RECOVERY_SECONDS

if TYPE_CHECKING:
    from splitbrain.systems.system import System

    from ..faults.nemesis import Nemesis
    from ..faults.occurrence import Occurrence
    from ..faults.plan import PlannedFault
    from ..judging.rules.attempts import Attempts

SERVICE = SECOND
"""For so long the spared nodes must have served each kind of operation."""
LOOK_INTERVAL = SECOND // 10


class ServedMeanwhile:
    """Ends the faults with `until_served` as soon as they have lasted for long enough."""

    def __init__(self, nemesis: Nemesis, attempts: Attempts, system: type[System]) -> None:
        self._system = system
        self._nemesis = nemesis
        self._attempts = attempts
        self._planned_ends: dict[str, int] = {}
        """By id, when each such fault would end if the system served all along."""
        self._next_look = 0

    def take(self, entry: PlannedFault) -> PlannedFault:
        """Return a plan's entry as the nemesis has to get it: with its longest duration."""
        if not entry.until_served:
            return entry
        self._planned_ends[entry.id] = round(entry.planned_end * SECOND)
        return replace(entry, lasts=round(entry.lasts + entry.until_served, 3))

    def end_faults(self, now: int) -> None:
        """End those faults if their time has come and the system has served. They keep their order."""
        ends = self._planned_ends
        if not ends or now < max(self._next_look, min(ends.values())):
            return
        self._next_look = now + LOOK_INTERVAL
        faults = [fault for fault in self._nemesis.status.in_phase(Phase.ON) if fault.entry.id in ends]
        if all(self._is_settled(fault, now) for fault in faults if not fault.fault.is_maintenance):
            late = now - min(ends.values())
            for fault in faults:
                self._nemesis.deliver(EndFault(fault.entry.id, ends[fault.entry.id] + late), now)
            ends.clear()

    def _is_settled(self, fault: Occurrence, now: int) -> bool:
        """Return whether the other nodes have served, or have had their time and may not mean to."""
        means_to_fail_over = defines_serves(self._system) or self._nemesis.has_seen_a_term()
        is_time_up = now - (fault.began or now) >= (self._system.recovery + PAST_RECOVERY_SECONDS) * SECOND
        is_given_up = bool(fault.entry.basic) and is_time_up and not means_to_fail_over
        return is_given_up or self._has_served_beside(fault, now)

    def _has_served_beside(self, fault: Occurrence, now: int) -> bool:
        """Return whether other nodes than a fault's have long served each kind that was ever served."""
        began = fault.began or now
        return all(
            any(
                attempt.served and attempt.ended <= now - SERVICE and attempt.last_node not in fault.nodes
                for attempt in track.invoked_during(began, now)
            )
            for track in self._attempts.by_function.values()
            if track.last_served(began)
        )

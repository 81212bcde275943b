"""Keeps a fault on until the nodes that it spares have served for a while.

A system claims to serve within `recovery`, so only a fault that lasts longer can prove that it doesn't. But
most systems serve far sooner, and the run has better uses for that time. So a plan's entry with
`until_served` lasts for its `for`, and for up to that many seconds more. Times are nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..faults.nemesis import EndFault
from ..faults.occurrence import Phase

if TYPE_CHECKING:
    from ..faults.nemesis import Nemesis
    from ..faults.occurrence import Occurrence
    from ..faults.plan import PlannedFault
    from ..judging.rules.attempts import Attempts

SERVICE = SECOND
"""For so long the spared nodes must have served each kind of operation."""
LOOK_INTERVAL = SECOND // 10


class ServedMeanwhile:
    """Ends the faults with `until_served` as soon as they have lasted for long enough."""

    def __init__(self, nemesis: Nemesis, attempts: Attempts) -> None:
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
        if all(self._has_served_beside(fault, now) for fault in faults if not fault.fault.is_maintenance):
            late = now - min(ends.values())
            for fault in faults:
                self._nemesis.deliver(EndFault(fault.entry.id, ends[fault.entry.id] + late), now)
            ends.clear()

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

"""Provides the records of a run's faults and processes while it is under way: all, or only the recent ones.

Between two faults the controller judges the run so far many times, to decide whether to go on, and meanwhile
sends no request. The answer depends on how the system behaved before the faults, and on how it does now. So
only the recent faults are judged, with one merged record for all earlier ones. That keeps the cost constant
however long the run is.

An earlier fault may excuse a failure. So any result that would end the run is confirmed with all faults.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import chain
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ..faults.occurrence import FaultRecord
from ..judging.rules.attempts import FOREVER

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..backends.incarnations import NodeRecord
    from ..faults.status import PlanStatus

RECENT_FAULTS = 32
"""How many past faults keep their own record in `FaultRecords.recent`. That is about a minute of faults."""


class FaultRecords:
    """Makes the judge's records of a run's faults from the nemesis's status, while the run goes on.

    The record of a fault that is over is made only once.
    """

    def __init__(self, status: PlanStatus) -> None:
        self._status = status
        self._past: list[FaultRecord] = []
        self._earlier: FaultRecord | None = None
        """One merged record for all faults before the last `RECENT_FAULTS`, or None if there are none."""

    def all(self) -> list[FaultRecord]:
        """Return the record of each fault so far."""
        self._catch_up()
        return [*self._past, *self._current()]

    def recent(self) -> list[FaultRecord]:
        """Return the records of the latest faults, preceded by one merged record for all earlier faults."""
        self._catch_up()
        earlier = [] if self._earlier is None else [self._earlier]
        return [*earlier, *self._past[-RECENT_FAULTS:], *self._current()]

    def recent_incarnations(self, nodes: Mapping[str, NodeRecord]) -> Mapping[str, NodeRecord]:
        """Return the nodes' records, without the processes that began and ended before the latest faults.

        The processes from before the first fault are kept.
        """
        self._catch_up()
        if self._earlier is None:
            return nodes
        began = self._earlier.began or 0
        cleared = self._earlier.cleared or 0
        recent = {}
        for name, node in nodes.items():
            first_hit = bisect_left(node.lives, began, key=lambda incarnation: incarnation.started)
            last_hit = bisect_left(node.lives, cleared, key=lambda incarnation: incarnation.started) - 1
            recent[name] = replace(
                node, lives=node.lives[:first_hit] + node.lives[max(first_hit, last_hit) :]
            )
        return recent

    def exits_settled_until(self) -> int:
        """Return the time before which nodes' exits need not be checked again while the run goes on.

        That is the start of the middle one of the last `RECENT_FAULTS` faults. An older exit may be excused
        by a fault that `recent` no longer lists, so checking it would need all faults at every step.
        """
        self._catch_up()
        return -FOREVER if self._earlier is None else self._past[-RECENT_FAULTS // 2].began or 0

    def _current(self) -> list[FaultRecord]:
        return [fault.record() for fault in self._status.current]

    def _catch_up(self) -> None:
        for fault in self._status.past[len(self._past) :]:
            self._past.append(fault.record())
            if len(self._past) > RECENT_FAULTS:
                oldest = self._past[-RECENT_FAULTS - 1]
                self._earlier = _merged(self._earlier or oldest, oldest)


def _merged(*faults: FaultRecord) -> FaultRecord:
    """Return one fault record that spans several faults.

    It has the id of the earliest of them, because the time of a fault's injection is looked up by id.
    """
    first = min(faults, key=lambda fault: fault.began or 0)
    nodes = {node for fault in faults for node in chain(fault.nodes, *fault.impaired)}
    return FaultRecord(
        first.id,
        "earlier faults",
        tuple(sorted(nodes)),
        began=first.began,
        ended=max(fault.ended or 0 for fault in faults),
        cleared=max(fault.cleared or 0 for fault in faults),
        dead=tuple(node for fault in faults for node in fault.dead),
    )

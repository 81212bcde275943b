"""Plans a partition that keeps moving to whichever node serves, for a search on real processes.

`faults/chase.py` carries it out. Fewer other faults accompany it than in simulation. In a real run each fault
must be seen to take effect, and a leader that is cut off never confirms the removal of a member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...errors import UsageError
from ...faults.base import check_usable
from ...faults.kinds.partition import Partition
from ...faults.plan import MOVED, SERVED, PlannedFault, Trigger
from .cases import Episode

if TYPE_CHECKING:
    from random import Random

    from .space import RealSpace

CHASE = "chase"
WAITS = 3
"""A partition keeps moving to the node that serves for this many of the system's recovery times.

It mostly stays at one node for far less than one recovery time.
"""
MAX_WAIT_SECONDS = 10.0


def chase(space: RealSpace, random: Random) -> Episode | None:
    """Return a partition that follows the serving node, or None if the search has no partitions."""
    if Partition.name not in space.faults:
        return None
    wait = min(space.system.recovery, MAX_WAIT_SECONDS)
    how = {"majority": random.choice([0.0, 0.2]), "heal": random.choice([0.0, 0.4])}
    faults = [PlannedFault("", Partition.name, wait, when=Trigger(SERVED, how, until=WAITS * wait))]
    if _can_hold(space) and random.random() < 0.5:
        when = Trigger(MOVED, {"share": 0.5}, until=WAITS * wait)
        faults.append(PlannedFault("", Partition.name, wait, when=when, parameters={"hold": True}))
    return Episode(tuple(faults), CHASE)


def _can_hold(space: RealSpace) -> bool:
    try:
        check_usable(Partition.name, Partition(hold=True), str(space.fixed.on), space.system)
    except UsageError:
        return False
    return True

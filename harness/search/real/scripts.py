"""Plans the faults that react to what a cluster does, for a search on real processes (`faults/script.py`).

Fewer other faults accompany a chase than in simulation. In a real run each fault must be seen to take effect,
and a leader that is cut off never confirms the removal of a member. The simulator needs neither contests nor
brief leaders, since it can strike right after a single message.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...errors import UsageError
from ...faults.base import check_usable
from ...faults.contest import FEWEST_NODES
from ...faults.kinds.network import Slow
from ...faults.kinds.partition import Partition
from ...faults.kinds.process import Kill, Pause, PowerCut
from ...faults.plan import MOVED, SERVED, PlannedFault, Trigger
from .cases import BRIEF_LEADERS, CHASE, CONTEST, Episode

if TYPE_CHECKING:
    from collections.abc import Mapping
    from random import Random

    from .space import RealSpace

WAITS = 3
"""A partition keeps moving to the node that serves for this many of the system's recovery times.

It mostly stays at one node for far less than one recovery time.
"""
MAX_WAIT_SECONDS = 10.0
ELECTION_WAIT_SECONDS = 5.0
"""A contest and brief leaders count on an election within `recovery`, and within this time at most."""
CONTEST_WAITS, UNSEEN_CONTEST_WAITS, BRIEF_LEADERS_WAITS = 2.0, 3.6, 3.0
"""How many such waits those last. A contest takes longer if the system names no leader."""
DELAYS = (0.07, 0.1)
"""Their delay must exceed the time to notice a new leader, and fit into an election timeout three times."""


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


def has_contests(space: RealSpace) -> bool:
    """Return whether a search can hold contested elections."""
    return _can_delay_elections(space) and bool(_crash_of(space))


def contest(space: RealSpace, random: Random) -> Episode | None:
    """Return elections whose voter is restarted (`faults/contest.py`), or None if there can be none."""
    if not has_contests(space):
        return None
    companions = _crash_of(space)
    if Pause.name in space.faults:
        companions[Pause.name] = {}
    waits = CONTEST_WAITS if space.system.leaders else UNSEEN_CONTEST_WAITS
    return Episode(_script(space, random, "contest", waits, companions), CONTEST)


def has_brief_leaders(space: RealSpace) -> bool:
    """Return whether a search can cut leaders off as soon as they have won."""
    return _can_delay_elections(space) and bool(space.system.leaders)


def brief_leaders(space: RealSpace, random: Random) -> Episode | None:
    """Return leaders that are cut off early (`faults/brief_leaders.py`), or None if there can be none."""
    if not has_brief_leaders(space):
        return None
    return Episode(_script(space, random, "brief", BRIEF_LEADERS_WAITS, _crash_of(space)), BRIEF_LEADERS)


def _script(
    space: RealSpace, random: Random, name: str, waits: float, companions: Mapping[str, Mapping[str, Any]]
) -> tuple[PlannedFault, ...]:
    """Return a script's entries: its partition, a delay, and other companions with their parameters."""
    wait = min(space.system.recovery, ELECTION_WAIT_SECONDS)
    until = round(waits * wait, 3)
    moved = Trigger(MOVED, until=until)
    delay = {"delay": round(random.uniform(*DELAYS), 3)}
    return (
        PlannedFault("", Partition.name, wait, when=Trigger(SERVED, {name: True}, until=until)),
        *(
            PlannedFault("", fault, wait, when=moved, parameters=parameters)
            for fault, parameters in {Slow.name: delay, **companions}.items()
        ),
    )


def _can_delay_elections(space: RealSpace) -> bool:
    faults = {**space.weather, **space.faults}
    has_faults = type(faults.get(Partition.name)) is Partition and type(faults.get(Slow.name)) is Slow
    has_voter = space.is_cluster and len(next(iter(space.rooms.values()))[0].nodes) >= FEWEST_NODES
    return has_faults and has_voter and space.system.recovery <= MAX_WAIT_SECONDS


def _crash_of(space: RealSpace) -> dict[str, dict[str, Any]]:
    """Return the companion that restarts a node, if any. A power cut also shows what was not synced."""
    usable = space.faults.keys() & space.system.tolerated()
    if PowerCut.name in usable:
        return {PowerCut.name: {"keep": 0}}
    return {Kill.name: {}} if Kill.name in usable else {}


def _can_hold(space: RealSpace) -> bool:
    try:
        check_usable(Partition.name, Partition(hold=True), str(space.fixed.on), space.system)
    except UsageError:
        return False
    return True

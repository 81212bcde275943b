"""Scenes that cut the leader off, or the serving node if no leader is known. Most bugs show in a failover."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from ... import parts
from ..kinds.partition import Partition
from ..kinds.process import Pause
from ..plan import PAST_RECOVERY_SECONDS
from ..steering import Timing, is_unaimed
from ..targets import CUT_OFF, SERVING, split_aim
from .planner import planned
from .scene import ALONE_SECONDS, SHORTEST_SECONDS, Scene

if TYPE_CHECKING:
    from ..base import Room
    from ..plan import PlannedFault
    from .planner import Planner

LONG_CUT, FAILOVER, PAUSE_BEHIND_A_CUT = "long cut", "failover", "pause behind a cut"

DETECTOR_SECONDS = 6.0
"""A server is cut off for at least this long, whatever its `recovery`.

A node that is cut off may go on by itself once it has given up on its peers, which often takes four seconds.
"""
LONG_CUT_SHARE = 0.25
"""The long cut is planned for this share of a run at most, or for `DETECTOR_SECONDS` if that is more."""
FAILOVERS, FAILOVER_SECONDS = 3, 3.5
"""How many cuts of the leader a run or a search should have, and how long the brief ones last at most.

There is one for each way in which `runner/cut_off_reads.py` treats the clients of a node that is cut off.
"""
AT_ONCE_SECONDS = 0.02
"""How soon a leader that is cut off is paused, so that it has not noticed the partition yet."""


def long_cut(planner: Planner, duration: float, longest: float) -> Scene | None:
    """Cut the leader off until the others have served for a while, or else until their outage is proved.

    If the system doesn't claim to serve without that node, the others get `recovery`, so that a slow failover
    still happens. Maintenance goes on meanwhile. The run lasts `duration`, and `longest` is the time that can
    be spared for this scene.
    """
    names = [name for name, fault in planner.faults.items() if isinstance(fault, Partition)]
    if not names:
        return None
    name = min(names, key=planner.turns.__getitem__)
    whole = planner.recovery + PAST_RECOVERY_SECONDS
    wanted = max(whole, DETECTOR_SECONDS) if planner.abilities.are_servers else whole
    lasts = min(wanted, max(DETECTOR_SECONDS, LONG_CUT_SHARE * duration), longest)
    timing = planner.timings.get(name, Timing())
    lasts = timing.on or lasts
    # A task begins first and ends last, so that it can succeed even if the cut makes it fail.
    lead = ALONE_SECONDS if planner.tasks else 0.0
    cut = _cut(planner, lead, lasts, name)
    room = _serving_room(planner)
    is_of_leader = cut.parameters.get("shape") == "leader-alone"
    if not is_of_leader and is_unaimed(name) and cut.target in (None, room.target("one")):
        cut = replace(cut, target=room.target(SERVING), parameters={"shape": "one-node"})
    faults = [cut, *(_beside_the_cut(planner, task, lasts + 2 * lead) for task in planner.tasks)]
    rooms = planner.rooms if is_of_leader else [room]
    if any(each.spare for each in rooms):
        whole = max(whole, planner.abilities.seconds_to_prove)
    if not timing.on and any(len(each.nodes) > 1 for each in rooms) and whole > lasts:
        faults = [replace(fault, until_served=round(whole - lasts, 3)) for fault in faults]
    return Scene(tuple(faults), LONG_CUT, gap=timing.off)


def _beside_the_cut(planner: Planner, task: str, lasts: float) -> PlannedFault:
    if split_aim(task)[1] is not None:
        return planner.drawn(task, 0, lasts)
    return parts.throughout(planned(task, 0, lasts), planner.faults[task])


def seconds_of_cut(planner: Planner) -> float:
    """Return for how long a node that doesn't lead is cut off, so that it gives up on its peers."""
    is_replicated_server = planner.abilities.are_servers and planner.is_cluster
    longest = DETECTOR_SECONDS if is_replicated_server else FAILOVER_SECONDS
    return max(SHORTEST_SECONDS, min(longest, planner.recovery))


def failover(planner: Planner) -> Scene | None:
    """Cut the leader off for about as long as another takes to replace it."""
    if not _can_fail_over(planner):
        return None
    return Scene((_cut(planner, 0, min(FAILOVER_SECONDS, planner.recovery)),), FAILOVER)


def pause_behind_a_cut(planner: Planner) -> Scene | None:
    """Pause the leader, and wake it while it is still cut off.

    That shows a lease which outlives a pause. After a pause alone, a node first hears from its peers.
    """
    if not (_can_fail_over(planner) and planner.has(Pause)):
        return None
    seconds = min(FAILOVER_SECONDS, planner.recovery)
    pause = planned(Pause.name, AT_ONCE_SECONDS, seconds, CUT_OFF)
    return Scene((_cut(planner, 0, seconds + 2 * ALONE_SECONDS), pause), PAUSE_BEHIND_A_CUT)


def _can_fail_over(planner: Planner) -> bool:
    return planner.has(Partition) and (planner.is_cluster or bool(planner.cluster.leaders))


def _serving_room(planner: Planner) -> Room:
    """Return the role that is most likely to fail over: one that serves clients, and has a spare node."""
    serving = set(planner.abilities.serving)
    return max(
        planner.rooms,
        key=lambda room: (len(serving.intersection(room.nodes)) > 1, room.spare > 0, len(room.nodes) > 1),
    )


def _cut(planner: Planner, at: float, lasts: float, name: str = Partition.name) -> PlannedFault:
    room = _serving_room(planner)
    planner.turns[name] |= 1  # even turns are the leader's, so the next one hits other nodes
    return planner.drawn_in(room._replace(turn=0), name, at, lasts)

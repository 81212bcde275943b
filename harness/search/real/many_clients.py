"""Generates the case in which a leader that is cut off goes on getting requests.

With the usual load, each client of such a leader is soon stuck in a write, and gives up before the cut heals.
So the leader gets few entries that it can't commit, serves no late read, and has nobody left to answer. This
case has many clients that send little and wait long. The old leader's log then outgrows its successor's.

Nobody has claimed to serve so many clients, so only safety is tested, and a search can pass although this run
decided nothing.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...faults.kinds.partition import Partition
from ...faults.kinds.process import Kill
from ...faults.plan import PlannedFault
from ...faults.scenes.cuts import FAILOVER_SECONDS
from ...faults.scenes.scene import Scene
from ...faults.scenes.scripts import MAX_WAIT_SECONDS
from ...faults.targets import OTHERS
from .cases import DENSE, RealCase
from .drawn_scenes import SHORTEST_SECONDS
from .first_case import with_what_fits
from .simulators_cases import has_simulators_cases

if TYPE_CHECKING:
    from .generate import CaseGenerator
    from .space import RealSpace

CUT_SHARES = (0.5, 0.5, 0.7, 1.0)
"""The cuts last for these shares of the usual time, so that one of them ends soon after the election."""
DOWN_SECONDS, RESTART_SECONDS = 1.5, 0.1


def has_many_clients_case(space: RealSpace) -> bool:
    """Return whether a search chooses its own load and faults, and a cluster can fail over during a cut."""
    if space.has_named_faults or not space.varies_load or has_simulators_cases(space):
        return False
    can_cut = type(space.faults.get(Partition.name)) is Partition
    return can_cut and space.is_cluster and space.has_outages and space.system.recovery <= MAX_WAIT_SECONDS


def many_clients_case(generator: CaseGenerator, seconds: float) -> RealCase | None:
    """Return a case with many clients and the default settings, or None if no cut fits `seconds`."""
    space = generator.space
    empty = RealCase(
        0, space.workloads[0], next(iter(space.rooms)), {}, is_heavy=False, has_many_clients=True
    )
    case = with_what_fits(empty, _cuts(space), seconds)
    return replace(case, seed=next(generator.seeds)) if case.scenes else None


def _cuts(space: RealSpace) -> list[Scene]:
    """Return cuts of the leader, with kills if the system names it, or else cuts of any node."""
    usual = min(FAILOVER_SECONDS, space.system.recovery)
    lengths = [round(share * usual, 3) for share in CUT_SHARES]
    if "leader" not in space.system.leaders:
        return [Scene((_cut("one", seconds),), DENSE) for seconds in lengths]
    if type(space.faults.get(Kill.name)) is not Kill or Kill.name not in space.system.tolerated():
        return [Scene((_cut("leader", seconds),), DENSE) for seconds in lengths]
    first, *others = map(_successor_dies, lengths)
    return [first, _followers_restart(usual), *others, _followers_restart(usual)]


def _cut(target: str, seconds: float) -> PlannedFault:
    return PlannedFault("", Partition.name, seconds, 0.0, target=target)


def _successor_dies(seconds: float) -> Scene:
    """Return a cut at whose end the new leader dies, so that the old one has a say in the next election.

    The followers are down at first, which gives the old leader's log a head start.
    """
    lasts = DOWN_SECONDS + seconds
    followers = PlannedFault("", Kill.name, DOWN_SECONDS, 0.0, target=OTHERS)
    successor = PlannedFault("", Kill.name, DOWN_SECONDS, round(lasts - SHORTEST_SECONDS, 3), target="leader")
    return Scene((followers, _cut("leader", lasts), successor), DENSE)


def _followers_restart(seconds: float) -> Scene:
    """Return a cut that begins with a restart of the followers, who must remember the leader's lease."""
    kill = PlannedFault("", Kill.name, RESTART_SECONDS, 0.0, target=OTHERS)
    return Scene((kill, _cut("leader", seconds)), DENSE)

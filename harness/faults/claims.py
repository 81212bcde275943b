"""Which faults a system claims to survive, which follow from those, and which of them a default run has.

A system that is safe when all messages of a link are lost must be safe when some are lost or late, and one
that is safe when a process stalls must be safe when its disk does. It has not promised to serve meanwhile.

A system that must serve while a node is killed must also serve if that node stays dead. A search tests that.
But the system has not promised that a dead node's data exists elsewhere. So the fault is not implied under a
workload whose final operations ask for all data, and a single run has it only if `crash-stop` is listed.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from splitbrain.systems.system import claims_service_with

from ..backends.capabilities import OWN_FILES, can
from .kinds.disk import SlowDisk
from .kinds.network import Duplicate, Lossy, Reorder, Slow
from .kinds.process import Blackout, CrashStop, Kill, PowerCut
from .lookup import roles_exposed_to

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.systems.contract import Member
    from splitbrain.systems.system import System

    from .base import Fault
    from .plan import Target

WEATHER = {fault.name: fault.implied_by for fault in (Lossy, Slow, SlowDisk)}
"""The faults that a search keeps active on all nodes for a long time: loss, delay and slow disks.

Each maps to a harsher fault. A system that tolerates the harsher fault must survive this one too.
"""

USUAL_FAULTS = ("move-shards", "partition", "kill", "pause")
"""Each default run has these, as far as the system tolerates them and has enough nodes."""
MAX_USUAL_FAULTS = 3
"""How many of `USUAL_FAULTS` a default run has at most. Each then fits into ten seconds twice."""
SECONDS_FOR_MORE = 20.0
"""A default run of at least this many seconds also gets a power cut, and one more fault at random."""
ACCOMPANYING = (PowerCut.name, Lossy.name, Slow.name, SlowDisk.name, Duplicate.name, Reorder.name)
"""The further faults that the scenes of such a run use, if the system tolerates them."""


def implied_weather(system: type[System]) -> list[str]:
    """Return the mild faults that a system doesn't list, but must survive since it lists harsher ones.

    Under these faults only its safety is tested, and not whether it serves.
    """
    claimed = system.tolerated()
    return [name for name, harsher in WEATHER.items() if harsher in claimed and name not in claimed]


def implies_crash_stop(
    system: type[System], members: Sequence[Member], *, has_final_operations: bool
) -> bool:
    """Return whether a system has to survive `crash-stop` under a workload, although it lists only `kill`."""
    claimed = system.tolerated()
    is_implied = Kill.name in claimed and CrashStop.name not in claimed
    has_to_serve = "served-after-faults" not in system.skipped_gates
    return is_implied and has_to_serve and not has_final_operations and bool(_spare_nodes(system, members))


def draw_lost_node(system: type[System], members: Sequence[Member], random: Random, turn: int) -> Target:
    """Choose the node that a `crash-stop` fault kills for good, and return it as a plan's target.

    It is a random node that the system can do without, or None if there is none. If the system has a leader,
    and each single node can be spared, every other `turn` targets the leader instead.
    """
    spare = _spare_nodes(system, members)
    if system.leaders and turn % 2 == 0 and len(spare) == len(members):
        return next(iter(system.leaders))
    return (random.choice(spare),) if spare else None


def _spare_nodes(system: type[System], members: Sequence[Member]) -> list[str]:
    """Return the nodes that may be killed, and of which the system claims to survive the loss of any one."""
    roles = roles_exposed_to(system, Kill.name, Kill)
    names = {member.name for member in members}
    mortal = (member.name for member in members if member.role in roles)
    return [name for name in mortal if claims_service_with(system, members, names - {name})]


def default_faults(
    possible: Mapping[str, Fault], *, nodes: int, seconds: float, seed: int
) -> tuple[list[str], list[str]]:
    """Choose the faults for a run whose user named none: those that it must have, and those that it may.

    The usual faults come first. A run that is long enough also gets a power cut of all nodes at once, since
    nothing else shows that a replicated store doesn't sync, and all maintenance tasks. It gets one more fault
    at random too, so that each is used with some seed. Its scenes may add those of `ACCOMPANYING`.
    """
    chosen = [name for name in USUAL_FAULTS if name in possible][:MAX_USUAL_FAULTS]
    if not chosen:
        return list(possible), []
    if CrashStop.name in possible:
        chosen.append(CrashStop.name)
    if seconds < SECONDS_FOR_MORE:
        return chosen, []
    if PowerCut.name in possible:
        chosen.append(Blackout.name if nodes > 1 else PowerCut.name)
    chosen += [name for name, fault in possible.items() if fault.is_maintenance]
    if others := [name for name in possible if name not in chosen]:
        chosen.append(Random(f"faults/{seed}").choice(others))
    return chosen, [
        name for name in (*USUAL_FAULTS, *ACCOMPANYING) if name in possible and name not in chosen
    ]


def needs_of(fault: Fault, system: type[System]) -> set[str]:
    """Return the capabilities that a fault needs on a system's hosts."""
    # Only our file system knows what a process has not synced.
    loses_files = isinstance(fault, PowerCut) and can(system, OWN_FILES)
    return {*fault.capabilities(), *(["disks"] if loses_files else [])}


def left_out_in_words(faults: Collection[str], why: str) -> str:
    """Return a sentence which says that a test goes on without some of its default faults."""
    return f"Going on without {' and '.join(sorted(faults))}. {why}"

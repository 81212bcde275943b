"""Scenes whose faults react to what the cluster does (`faults/script.py`).

No membership change accompanies a chase here, as it does in a simulated search. Each fault must be seen to
take effect, and a leader that is cut off never confirms the removal of a member.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..contest import FEWEST_NODES
from ..kinds.network import Duplicate, Lossy, Reorder, Slow
from ..kinds.partition import Partition
from ..kinds.process import Pause, PowerCut
from ..plan import MOVED, SERVED, Trigger
from .planner import planned
from .scene import Scene

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ..base import Fault
    from ..plan import PlannedFault
    from .planner import Planner

CHASE, CONTEST, BRIEF_LEADERS = "chase", "contest", "brief leaders"

MAX_WAIT_SECONDS = 10.0
"""A system that may take longer to recover gets no contest and no brief leaders."""
CHASE_WAITS, CONTEST_WAITS, UNSEEN_CONTEST_WAITS, BRIEF_LEADERS_WAITS = 3.0, 2.0, 3.6, 3.0
"""How long each script lasts, in waits for an election. A contest takes longer if no leader is named."""
DELAYS = (0.07, 0.1)
"""Their delay must exceed the time to notice a new leader, and fit into an election timeout three times."""
BAD_LINKS: Mapping[type[Fault], Mapping[str, Any]] = {
    Lossy: {"loss": 0.15},
    Duplicate: {"probability": 0.5},
    Reorder: {"probability": 0.3, "lateness": 1.0},
}


class Companion(NamedTuple):
    """A fault that a script may use, at a `share` of its moves."""

    name: str
    share: float = 1.0
    parameters: Mapping[str, Any] = {}
    lasts: float | None = None


def scripted(
    how: Mapping[str, Any], companions: Iterable[Companion], *, wait: float, until: float, hold: bool = False
) -> tuple[PlannedFault, ...]:
    """Return the entries of a script: its partition with the conditions `how`, and its companions.

    It waits for `wait` seconds at most for another node to serve, and ends at the second `until`.
    """
    until = round(until, 3)
    cut = planned(Partition.name, Trigger(SERVED, how, until=until), wait, **({"hold": True} if hold else {}))
    others = (
        planned(name, Trigger(MOVED, {"share": share}, until=until), lasts or wait, **parameters)
        for name, share, parameters, lasts in companions
        if share
    )
    return (cut, *others)


def chase(
    planner: Planner, wait: float, waits: float = CHASE_WAITS, *, is_harsh: bool = False
) -> Scene | None:
    """Let a partition follow the node that serves (`faults/chase.py`).

    If it `is_harsh`, nodes restart between the moves, and messages are lost, late or doubled.
    """
    if not (planner.has(Partition) and len(planner.cluster.nodes) >= FEWEST_NODES):
        return None
    random = planner.random
    how = {"majority": random.choice([0.0, 0.2]), "heal": random.choice([0.0, 0.4])}
    holds = planner.abilities.hold_messages and random.random() < 0.5
    companions = [Companion(Partition.name, 0.5 * holds, {"hold": True})]
    if is_harsh and planner.crash:
        companions.append(Companion(planner.crash, 0.3))
    weather = planner.on_all(waits * wait, BAD_LINKS) if is_harsh else []
    return Scene((*scripted(how, companions, wait=wait, until=waits * wait), *weather), CHASE)


def has_contests(planner: Planner) -> bool:
    """Return whether contested elections can be held."""
    return _can_delay_elections(planner) and planner.crash is not None


def contest(planner: Planner, wait: float) -> Scene | None:
    """Hold elections whose voter is restarted between two candidates (`faults/contest.py`)."""
    if not has_contests(planner):
        return None
    companions = [*_delay_and_crash(planner), Companion(Pause.name, float(planner.has(Pause)))]
    waits = CONTEST_WAITS if planner.cluster.leaders else UNSEEN_CONTEST_WAITS
    return Scene(scripted({"contest": True}, companions, wait=wait, until=waits * wait), CONTEST)


def has_brief_leaders(planner: Planner) -> bool:
    """Return whether leaders can be cut off as soon as they have won."""
    return _can_delay_elections(planner) and bool(planner.cluster.leaders)


def brief_leaders(planner: Planner, wait: float, waits: float = BRIEF_LEADERS_WAITS) -> Scene | None:
    """Cut leaders off before they have done much (`faults/brief_leaders.py`)."""
    if not has_brief_leaders(planner):
        return None
    entries = scripted({"brief": True}, _delay_and_crash(planner), wait=wait, until=waits * wait)
    return Scene(entries, BRIEF_LEADERS)


def _can_delay_elections(planner: Planner) -> bool:
    has_voter = planner.is_cluster and len(planner.cluster.nodes) >= FEWEST_NODES
    return planner.has(Partition) and planner.has(Slow) and has_voter and planner.recovery <= MAX_WAIT_SECONDS


def _delay_and_crash(planner: Planner) -> list[Companion]:
    delay = Companion(Slow.name, parameters={"delay": round(planner.random.uniform(*DELAYS), 3)})
    if planner.crash is None:
        return [delay]
    return [delay, Companion(planner.crash, parameters={"keep": 0} if planner.crash == PowerCut.name else {})]

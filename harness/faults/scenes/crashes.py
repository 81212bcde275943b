"""Scenes that restart nodes: all at once, or right after they have done something."""

from __future__ import annotations

from itertools import cycle
from typing import TYPE_CHECKING

from ... import parts
from ..kinds.disk import SlowDisk
from ..kinds.network import Slow
from ..kinds.process import Blackout, Kill, PowerCut
from ..plan import Trigger
from ..targets import OTHERS, TRIGGERED
from .planner import planned
from .scene import BLINK_SECONDS, Scene

if TYPE_CHECKING:
    from .planner import Planner

RESTART_OF_ALL, LEADER_STAYS_DOWN = "restart of all nodes", "restart without the leader"
VOLLEY, CRASH_POINTS = "volley of crashes", "series of crashes at disk calls"

VOLLEY_PAUSES = (0.4, 0.7)
SHORTEST_CRASH_SECONDS = 0.02
SLOW_LINKS, SLOW_DISKS = {"delay": 0.03, "jitter": 0.015}, {"delay": 0.05}
"""In a volley, these widen the time in which an answer has gone out, but a sync or a copy is under way."""


def restart_of_all(planner: Planner, *, cuts_power: bool = True) -> Scene | None:
    """Take all nodes down at once, for a moment.

    A single node that stayed up would repair whatever the others get wrong when they start. The fault is a
    power cut if possible. Without `cuts_power` a kill is preferred, which needs no faulty file system.
    """
    is_possible = len(planner.cluster.nodes) > 1 and planner.abilities.start_together
    can_kill = is_possible and planner.has(Kill) and Kill.name not in planner.abilities.untolerated
    if Blackout.name in planner.faults and planner.is_free(Blackout.name) and (cuts_power or not can_kill):
        return Scene((planner.drawn(Blackout.name, 0, BLINK_SECONDS),), RESTART_OF_ALL)
    name = planner.crash if cuts_power and is_possible else Kill.name if can_kill else None
    return Scene((planned(name, 0, BLINK_SECONDS, "all"),), RESTART_OF_ALL) if name else None


def leader_stays_down(planner: Planner) -> Scene | None:
    """Cut the power of all nodes, and let the others go on without the leader.

    After a plain blackout, the leader mostly restores what its followers had acknowledged without a sync.
    """
    has_followers = planner.is_cluster and planner.spare and "leader" in planner.cluster.leaders
    if not (has_followers and planner.crash == PowerCut.name):
        return None
    followers = planned(PowerCut.name, 0, BLINK_SECONDS, OTHERS, keep=0)
    return Scene((followers, planned(PowerCut.name, 0, planner.unit, "leader", keep=0)), LEADER_STAYS_DOWN)


def volley(planner: Planner) -> Scene | None:
    """Crash nodes again and again, each time when they have just done something.

    A server is crashed at the calls on its disk, where that is possible. A node that reports its effects is
    mostly crashed right after an answer or a message, while disks and links are slow.
    """
    length = planner.unit + 1.5
    if strikes := [name for name in planner.abilities.at_crash_points if planner.is_free(name)]:
        return at_crash_points(planner, min(strikes, key=planner.turns.__getitem__), length)
    if not (planner.crash and planner.abilities.report_effects):
        return None
    random = planner.random
    is_alone = len(planner.cluster.nodes) == 1
    crashes = []
    at = VOLLEY_PAUSES[0]
    for effect in cycle(("answer", "answer" if is_alone else "send", "")):
        if at > length - 2 * BLINK_SECONDS:
            break
        down = random.uniform(SHORTEST_CRASH_SECONDS, BLINK_SECONDS)
        when = Trigger(effect, skip=random.randrange(3), after=round(at, 3))
        crashes.append(
            planned(planner.crash, when, down, TRIGGERED)
            if effect
            else planner.drawn(planner.crash, at, down)
        )
        at += random.uniform(*VOLLEY_PAUSES)
    return Scene((*crashes, *planner.on_all(length, {Slow: SLOW_LINKS, SlowDisk: SLOW_DISKS})), VOLLEY)


def at_crash_points(planner: Planner, name: str, lasts: float) -> Scene:
    """Strike with one kind of fault at one disk call after another (`crash_points.py`).

    A maintenance task goes on meanwhile, since it makes a server's rarest calls.
    """
    faults = [planner.drawn(name, 0, lasts)]
    if tasks := list(filter(planner.is_free, planner.tasks)):
        task = min(tasks, key=planner.turns.__getitem__)
        planner.turns[task] += 1
        faults.append(parts.throughout(planned(task, 0, lasts), planner.faults[task]))
    return Scene(tuple(faults), CRASH_POINTS, at_crash_points=True)

"""What scenes are drawn from: a cluster, the kinds of fault that it may get, and its time to recover."""

from __future__ import annotations

import dataclasses
from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple

from ...errors import UsageError
from ..base import Draw
from ..kinds.process import Kill, PowerCut
from ..plan import PlannedFault, Trigger
from ..targets import split_aim

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence
    from random import Random

    from ..base import Fault, Room
    from ..plan import Target
    from ..steering import Timing
    from ..targets import Cluster

WILD_PROBABILITY = 0.3
"""How often a fault that is alone hits more nodes than the system can spare, except at its first time."""
BRIEF_SECONDS = 3.0
"""Most scenes count on a failover within `recovery`, and within this time at most. The claim is for the worst
case, and most failovers come much sooner."""


class Abilities(NamedTuple):
    """What can be done to the nodes of a run, beyond its kinds of fault."""

    are_servers: bool = False
    """Whether they are unmodified servers, whose failure detectors take seconds."""
    report_effects: bool = False
    """Whether a fault can wait until a node has sent a message or an answer."""
    hold_messages: bool = False
    """Whether a partition can keep messages back, and deliver them later."""
    at_crash_points: Collection[str] = ()
    """The faults that can wait for a call on a node's disk."""
    untolerated: Collection[str] = ()
    """The faults that the system doesn't claim to survive. No scene aims those at all nodes."""
    start_together: bool = True
    """Whether all nodes may start at once. Unlike a first start, a restart waits for no other role."""
    serving: Collection[str] = ()
    """The nodes that clients talk to."""
    seconds_to_prove: float = 0.0
    """For how long a fault has to be on to prove an outage under it."""


@dataclass
class Planner:
    """Draws the faults of scenes. Successive occurrences of a kind hit other nodes, and other roles."""

    faults: Mapping[str, Fault]
    """The kinds of fault, by the names under which they were asked for."""
    rooms: Sequence[Room]
    """The nodes of each role that may be hit, in the order in which the roles take turns."""
    recovery: float
    random: Random
    abilities: Abilities = field(default_factory=Abilities)
    timings: Mapping[str, Timing] = field(default_factory=dict)
    """The kinds whose times the user has fixed."""
    turns: Counter[str] = field(default_factory=Counter)
    """How often each kind has been drawn."""

    @property
    def cluster(self) -> Cluster:
        return self.rooms[0].cluster

    @property
    def is_cluster(self) -> bool:
        """Whether the system is several nodes of one role."""
        return not self.rooms[0].aim and len(self.cluster.nodes) > 1

    @property
    def spare(self) -> int:
        """How many nodes of any one role the system can do without."""
        return min(room.spare for room in self.rooms)

    @property
    def unit(self) -> float:
        """The time that a scene gives a failover."""
        return min(self.recovery, BRIEF_SECONDS)

    @property
    def tasks(self) -> list[str]:
        """The names of the maintenance tasks."""
        return [name for name, fault in self.faults.items() if fault.is_maintenance]

    @property
    def crash(self) -> str | None:
        """The fault that restarts any node, if there is one. A power cut also shows what was not synced."""
        usable = (kind.name for kind in (PowerCut, Kill) if self.has(kind))
        return next((name for name in usable if name not in self.abilities.untolerated), None)

    def has(self, kind: type[Fault]) -> bool:
        """Return whether a scene may aim a built-in fault at any node, with any parameters."""
        return type(self.faults.get(kind.name)) is kind and kind.name not in self.timings

    def is_free(self, name: str) -> bool:
        """Return whether the user has fixed nothing of a fault, or at most the role that it hits."""
        return name not in self.timings and split_aim(name)[1] in (None, *self.cluster.sets)

    def drawn(
        self, name: str, at: float, lasts: float, *, may_be_wild: bool = False, has_leader: bool = True
    ) -> PlannedFault:
        """Plan the next occurrence of a kind, with a target and parameters of its own choice.

        Without `has_leader` it aims at no leader, for which it might wait in vain.
        """
        turn = self.turns[name]
        self.turns[name] += 1
        lap, step = divmod(turn, len(self.rooms) + bool(self.cluster.leaders))
        # The kinds begin at roles far apart, so that even a short run hits many roles.
        first = list(self.faults).index(name) * max(1, len(self.rooms) // len(self.faults))
        room = self.rooms[(first + step) % len(self.rooms)]
        if self.cluster.leaders:  # the leader comes first, and then each role: a fault takes it on even turns
            turn = 2 * lap + bool(step)
        if not has_leader:
            room = room._replace(cluster=dataclasses.replace(room.cluster, leaders=()))
        is_wild = may_be_wild and turn > 0 and self.random.random() < WILD_PROBABILITY
        return self.drawn_in(room._replace(turn=turn, wild=is_wild), name, at, lasts)

    def drawn_in(self, room: Room, name: str, at: float, lasts: float) -> PlannedFault:
        """Plan a fault that chooses its target and its parameters in a given room."""
        spare = len(room.nodes) if room.wild else max(1, room.spare)
        drawn = self.faults[name].draw(self.random, room._replace(spare=spare))
        if not isinstance(drawn, Draw):
            raise UsageError(f"The fault {name}: `draw` must return a Draw, not {drawn!r}.")
        return planned(name, at, lasts, drawn.target, **drawn.parameters)

    def on_all(self, lasts: float, parameters: Mapping[type[Fault], Mapping[str, Any]]) -> list[PlannedFault]:
        """Plan those of some mild faults that are available, on all nodes and from the start."""
        return [
            planned(kind.name, 0, lasts, "all", **how) for kind, how in parameters.items() if self.has(kind)
        ]


def planned(
    name: str, start: float | Trigger, lasts: float, target: Target = None, /, **parameters: Any
) -> PlannedFault:
    """Return a fault of a scene, which has no id yet. It begins at a second, or at a trigger."""
    if isinstance(start, Trigger):
        return PlannedFault("", name, round(lasts, 3), when=start, target=target, parameters=parameters)
    return PlannedFault("", name, round(lasts, 3), round(start, 3), target=target, parameters=parameters)

"""A fault that sends an administrator's request to a node, such as one to add a member.

The request is modelled as a fault so that it is stored in the fault plan, from which the test can be
replayed.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from ..backends.base import Request
from ..errors import UsageError
from ..faults.base import Draw, Fault, Injection
from ..faults.targets import resolve

if TYPE_CHECKING:
    from random import Random

    from ..faults.base import Room
    from ..faults.plan import PlannedFault
    from ..faults.targets import ClusterView


@dataclass(frozen=True)
class Administration(Fault):
    """An administrator sends a node one `request`, and waits `within` so many seconds for its answer."""

    name = "administration"
    summary = "send a node an administrator's request"
    request: dict[str, Any] = field(default_factory=dict)
    within: float = 1.0

    def draw(self, random: Random, room: Room) -> Draw:
        """Raise `UsageError`: this fault can't be chosen at random, since only a test knows what to ask."""
        del random, room
        raise UsageError("An administrator's request can't be drawn; use `Cluster.administer`.")

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Send the request to the target. Nothing has to be undone."""
        nodes = resolve(entry, view, random, default=1)
        requests = tuple(Request(node, self.request, self.within) for node in nodes)
        return Injection(nodes=nodes, begin=requests, end=())

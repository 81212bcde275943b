"""A rolling upgrade of real servers: each occurrence restarts one more node on another build."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...backends.base import ChangeBuild, Kill, Restart
from ...faults.base import Draw, Fault, Injection, Room
from ...faults.evidence import Evidence, processes_run
from ...faults.targets import ClusterView, resolve

if TYPE_CHECKING:
    from random import Random

    from ...faults.plan import PlannedFault


@dataclass(frozen=True)
class Upgrade(Fault):
    """Stop a server with SIGTERM, as an operator would, and start it on the build of `--upgrade-to`.

    The node keeps the new version, so later faults hit a cluster of mixed versions. With `back`, the node is
    moved back to the old version instead.
    """

    name = "upgrade"
    summary = "restart servers one by one on the program or image of --upgrade-to"
    acts_like = ("kill",)
    by_hand = ("stop {nodes}", "start it on the other version")
    stops_nodes = True
    changes_version = True
    back: bool = False

    def draw(self, random: Random, room: Room) -> Draw:
        """Take the nodes in order. Once all are upgraded, further occurrences only restart them."""
        del random
        nodes = room.cluster.nodes
        return Draw((nodes[room.turn % len(nodes)],), {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Stop the target, a random node by default. The kill ends whatever SIGTERM has left."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(
            nodes=nodes,
            begin=(*(ChangeBuild(node, upgraded=not self.back) for node in nodes), *map(Kill, nodes)),
            end=tuple(map(Restart, nodes)),
            has_ended=Evidence(processes_run),
        )

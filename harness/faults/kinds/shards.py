"""The `move-shards` fault: a group leaves the shard map, and joins it again at the end."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...errors import UsageError
from ..actions import Ask
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, answered

if TYPE_CHECKING:
    from random import Random

    from ..plan import PlannedFault
    from ..targets import Cluster, ClusterView


class MoveShards(Fault):
    """In a sharded store, one group of replicas hands its shards to the others, and later rejoins.

    No node or link fails: this tests that shards can move while clients use them. The requests to leave and
    to join are repeated until they are answered, so they must do no harm if they arrive twice.
    """

    name = "move-shards"
    summary = "a group leaves the shard map and joins it again, so that shards move twice"
    search_weight = 12.0
    minimum_nodes = 2
    needs = "placement"

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the group that hands over its shards: another one each time that the fault occurs."""
        del random
        groups = _groups(room.cluster)
        return Draw(groups[room.turn % len(groups)] if groups else None, {})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Check that the target is a group, and that there is another one."""
        groups = _groups(cluster)
        if len(groups) < 2 or not cluster.leaders:
            raise UsageError(f"{entry.id}: moving shards needs a system with at least two replica groups.")
        if entry.target not in (None, *groups):
            raise UsageError(
                f"{entry.id}: the target of {entry.fault} must be the group that leaves: one of "
                f"{', '.join(groups)}."
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Ask the target group, by default any, to hand its shards to the others."""
        group = entry.target or random.choice(_groups(view.cluster))
        leader = view.cluster.leaders[0]
        return Injection(
            nodes=view.cluster.sets[str(group)],
            begin=(Ask(leader, {"type": "leave", "group": group}, answered="leave_ok"),),
            end=(Ask(leader, {"type": "join", "group": group}, answered="join_ok"),),
            took_effect=Evidence(answered("begin")),
            has_ended=Evidence(answered("end")),
        )


def _groups(cluster: Cluster) -> list[str]:
    return list(dict.fromkeys(each.group for each in cluster.members if each.group))

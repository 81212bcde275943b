"""The fault `membership` of servers. `servers/member_changes.py` carries its requests out."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...backends.base import ChangeMembers, Kill, Restart, SpoilDisk
from ...errors import UsageError
from ...faults.base import Draw, Fault, Injection, Room
from ...faults.evidence import Evidence
from ...faults.kinds.membership import check_one_target
from ...faults.targets import UnresolvedTargetError, resolve

if TYPE_CHECKING:
    from collections.abc import Sequence
    from random import Random

    from ...faults.evidence import Observation
    from ...faults.plan import PlannedFault
    from ...faults.targets import Cluster, ClusterView


@dataclass(frozen=True)
class ServerMembership(Fault):
    """Kill a server and remove it from the cluster. At the end, empty its folder, add it and start it.

    With `live` it is removed first and killed afterwards. The folder is emptied only once the removal is
    confirmed: a member that forgets what it acknowledged would break any consensus protocol. If the cluster
    refuses or doesn't answer, the server comes back with its data.

    With `cut_off`, a server that a partition has cut off is asked to remove all the others. It can't get a
    majority for that, so it must not go on alone. No server is killed or loses its data.
    """

    name = "membership"
    summary = "remove a server from the cluster, and add it again with an empty folder"
    minimum_nodes = 3
    stops_nodes = True
    overlaps = False  # a server that can't reach its peers may refuse to join
    live: bool = False
    cut_off: bool = False

    def draw(self, random: Random, room: Room) -> Draw:
        """Draw the leader and a random server in turn."""
        leaders = room.cluster.leaders
        target = leaders[0] if room.turn % 2 == 0 and leaders else room.target("one")
        return Draw(target, {"live": True} if random.random() < 0.5 else {})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        del cluster
        check_one_target(entry)
        if self.cut_off and (self.live or entry.target is not None):
            raise UsageError(
                f"{entry.id}: `cut_off` sends the membership change to the server that a partition has cut "
                "off; leave out `target` and `live`."
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Remove the target, a random server by default."""
        if self.name in view.under_way:
            raise UnresolvedTargetError("another change of membership was still going on")
        if self.cut_off:
            return _through_cut_off_node(entry, view, random)
        (node,) = resolve(entry, view, random, default=1)
        kill = Kill(node)
        request = ChangeMembers(node, "request", within=entry.lasts)
        return Injection(
            nodes=(node,),
            begin=(request, kill) if self.live else (kill, request),
            end=(
                ChangeMembers(node, "remove"),
                SpoilDisk(node, "replace"),
                ChangeMembers(node, "add"),
                Restart(node),
                ChangeMembers(node, "await"),
            ),
            took_effect=Evidence(_was_removed),
            in_order=True,
        )


def _through_cut_off_node(entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
    candidates = sorted(view.cut_off - view.down - view.paused)
    if not candidates:
        raise UnresolvedTargetError("no partition had cut a running server off")
    leaders = [node for nodes in view.leading.values() for node in nodes if node in candidates]
    asked = random.choice(leaders or candidates)
    role = next(member.role for member in view.cluster.members if member.name == asked)
    peers = [node for node in view.cluster.sets[role] if node != asked]
    requests = (
        ChangeMembers(peer, "request", within=round(entry.lasts / len(peers), 3), through=asked)
        for peer in random.sample(peers, len(peers))
    )
    return Injection((asked,), tuple(requests), (), has_ended=Evidence(lambda _: True), in_order=True)


def _was_removed(observations: Sequence[Observation]) -> bool:
    return any(observation.outcome.get("removed") for observation in observations)

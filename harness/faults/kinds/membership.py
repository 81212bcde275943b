"""The `membership` fault: removes a server through the system's own protocol, and adds it back at the end."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal

from ...backends.base import Kill, Restart, SpoilDisk
from ...errors import UsageError
from ..actions import Ask
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, answered
from ..targets import Cluster, ClusterView, resolve
from .disk import WipedDisk

if TYPE_CHECKING:
    from random import Random

    from ...backends.base import Action
    from ..plan import PlannedFault

GROUP_TARGETS = ("all", "majority", "minority", "others")
"""Targets that are more than one server."""


@dataclass(frozen=True)
class Membership(Fault):
    """One node is removed from the cluster, and is added again when the fault ends.

    A node in Python keeps running meanwhile, so it may go on calling elections. The requests to remove it and
    to add it are repeated until they are answered, so they must do no harm if they arrive twice. A server's
    adapter needs the methods `remove_node` and `add_node`.

    With `empty_disk`, the machine of a node in Python is replaced: once the removal is confirmed, the node is
    killed, and started with an empty disk. That is within the fault model of a system with `membership`. The
    disk is kept if another change may be adding the same node.

    Among nodes in Python, the leader is asked first. If `add_through` is "cut-off", the addition goes first
    to a node that a partition has cut off, which may be a deposed leader. If the nodes note
    `members-committed` with an `index` and the `members`, their answers are checked against those notes, so a
    node has to note a change before it confirms it.
    """

    name = "membership"
    summary = "remove a server from the cluster and add it again"
    search_weight = 3.0
    by_hand = ("remove {nodes} from the cluster and empty its data folder", "add it again")
    minimum_nodes = 2
    needs = "membership"
    add_through: Literal["leader", "cut-off"] = "leader"
    empty_disk: bool = False

    def capabilities(self) -> tuple[str, ...]:
        """Return what the backend must support. With `empty_disk`, it has to be able to wipe a disk."""
        return WipedDisk.asks if self.empty_disk else self.asks

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the server to remove: by turns the leader and a random one."""
        del random
        return Draw(room.cluster.leaders[0] if room.turn % 2 == 0 and room.cluster.leaders else "one", {})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Check that there is one target, and a leader role to send the requests to."""
        check_one_target(entry)
        if not cluster.leaders:
            raise UsageError(
                f"{entry.id}: membership changes go through the leader, but this system has no leader."
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Remove the target, a random server by default."""
        nodes = resolve(entry, view, random, default=1)
        cut_off = min(view.cut_off, default=None) if self.add_through == "cut-off" else None

        def change(kind: str, server: str, first: str | None = None) -> Ask:
            return Ask(view.cluster.leaders[0], {"type": kind, "server": server}, f"{kind}_ok", first)

        removal: list[Action | Ask] = [change("remove_server", node) for node in nodes]
        may_be_added = self.name in view.under_way and not view.hit.isdisjoint(nodes)
        replaces_machine = self.empty_disk and not may_be_added
        if replaces_machine:
            (node,) = nodes
            removal += [Kill(node), SpoilDisk(node, "replace"), Restart(node)]
        return Injection(
            nodes=nodes,
            lost=nodes,
            begin=tuple(removal),
            end=tuple(change("add_server", node, cut_off) for node in nodes),
            took_effect=Evidence(answered("begin")),
            has_ended=Evidence(answered("end")),
            in_order=replaces_machine,
            stops_at_error=replaces_machine,
        )


def check_one_target(entry: PlannedFault) -> None:
    """Raise `UsageError` if a membership change aims at several servers."""
    several = isinstance(entry.target, tuple) and len(entry.target) > 1
    if several or str(entry.target).partition(" of ")[0] in GROUP_TARGETS:
        raise UsageError(f"{entry.id}: membership changes one server at a time; name one as the target.")

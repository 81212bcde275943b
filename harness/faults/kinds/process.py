"""Faults of a node's process: kills, pauses and power cuts.

Each fault has two methods. `draw` picks a target for a random plan. `begin` resolves that target to nodes
when the fault is due. It returns the actions that begin and end the fault, and how to see that they worked.
The nemesis carries them out.

`draw` is given a `Room`. Its `nodes` are the members of the role `aim`, and the system should keep serving
without `spare` of them. If `wild` is true, the fault may hit more. `turn` counts this fault's occurrences in
the plan, so that targets can alternate. A target is a tuple of nodes, or a word such as "one", "minority" or
"leader".

The class attributes describe a fault to the rest of the harness:

    search_weight     how often a search picks it, relative to the others
    acts_like         the basic faults that it can replace, as when a known finding needs one of them
    by_hand           how a bug report tells a person to begin and to end it
    makes_outage      it only keeps its nodes away from the others, so that they fall behind
    is_final          its nodes never come back, so a random plan has it last
    overlaps          other faults may be active at the same time
    adds_up           repeating it could exceed what the system tolerates
    needs_true_time   idle time may not be skipped while it is active
    implied_by        a system that tolerates that fault must tolerate this one
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends import base
from ...errors import UsageError
from ...support.typed_json import Count  # noqa: TC001  the type of a parameter, read when a plan is
from ..base import Draw, Fault, Injection, Room
from ..evidence import Evidence, Judge, processes_died, processes_run, processes_stopped
from ..targets import Cluster, ClusterView, UnresolvedTargetError, minority, read_aim, resolve

if TYPE_CHECKING:
    from random import Random

    from ...backends.base import Action
    from ..plan import PlannedFault


class ProcessFault(Fault):
    """A fault that takes nodes out of service, and brings them back at its end."""

    stops_nodes = True

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the fault's target for a random plan: by turns the leader and random nodes.

        If the fault may take more nodes than the system can spare (`room.wild`), choose all or a majority.
        """
        size = len(room.nodes)
        if room.wild and size > 1:
            return Draw(room.target(random.choice(["all", "majority"])), {})
        if room.turn % 2 == 0 and room.cluster.leaders:
            return Draw(room.cluster.leaders[0], {})
        return Draw(room.target("minority" if 1 < minority(size) <= room.spare else "one"), {})

    def _injection(
        self,
        nodes: tuple[str, ...],
        begin: tuple[Action, ...],
        end: type[base.Restart | base.Resume],
        took_effect: Judge,
    ) -> Injection:
        return Injection(
            nodes=nodes,
            begin=begin,
            end=tuple(end(node) for node in nodes),
            took_effect=Evidence(took_effect),
            has_ended=Evidence(processes_run),
        )


class Kill(ProcessFault):
    """Nodes are killed with SIGKILL, and started again when the fault ends.

    Whatever the nodes had written survives, even without a sync, because it is in the kernel's cache.
    """

    name = "kill"
    summary = "SIGKILL nodes and start them again; unsynced writes survive"
    acts_like = ("kill",)
    search_weight = 3.0
    by_hand = ("kill {nodes} with SIGKILL", "start it again")
    makes_outage = True
    needs_true_time = False

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Kill the target, a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        kills = tuple(base.Kill(node) for node in nodes)
        return self._injection(nodes, kills, base.Restart, processes_died)


class CrashStop(ProcessFault):
    """Nodes are killed with SIGKILL, and stay dead for the rest of the run.

    This is the only crash that a server can survive if it keeps its state in memory. The other nodes have to
    serve from then on, and to keep all that was acknowledged. So it never takes more nodes than the system's
    `serves` can spare. A random plan ends with it, and takes that many, one after another.
    """

    name = "crash-stop"
    implied_by = "kill"  # a node that is killed for long enough might as well be dead
    summary = "SIGKILL nodes for good, as many as the system can spare"
    by_hand = ("kill {nodes} with SIGKILL", "leave it down")
    minimum_nodes = 2
    search_weight = 3.0
    is_final = True
    overlaps = False
    adds_up = True
    needs_true_time = False

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the target for a random plan: the leader, a minority or one node.

        If the system can't do without any node of the targeted role, no target is set, so that a node of any
        role may be killed.
        """
        if room.spare == 0:
            return Draw(None, {})
        is_leaders_turn = not room.aim and room.turn % 2 == 0
        if room.cluster.leaders and is_leaders_turn:
            return Draw(room.cluster.leaders[0], {})
        may_take_several = 1 < minority(len(room.nodes)) <= room.spare
        return Draw(room.target("minority" if may_take_several and random.random() < 0.5 else "one"), {})

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Raise `UsageError` if the system doesn't claim to serve without the nodes that would be killed.

        That is so if it can spare no node at all, or not the nodes that the plan names as the target.
        """
        if isinstance(entry.target, tuple) and not cluster.can_spare(entry.target):
            needed = " and ".join(entry.target)
        elif not any(cluster.can_spare([node]) for node in cluster.nodes):
            needed = f"any of its {len(cluster.nodes)} nodes"
        else:
            return
        raise UsageError(
            f"{entry.id}: the system doesn't claim to serve without {needed}, so nothing could be tested "
            "after a crash for good. Say in `serves` which nodes it can spare, or use another fault."
        )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Kill the target's nodes as far as the system can spare them, by default a random node."""
        nodes = _nodes_to_lose(entry, view, random)
        if not nodes:
            raise UnresolvedTargetError("the system can't spare its target")
        kills = tuple(map(base.Kill, nodes))
        return Injection(nodes, kills, (), Evidence(processes_died), Evidence(lambda _seen: True), dead=nodes)


def _nodes_to_lose(entry: PlannedFault, view: ClusterView, random: Random) -> tuple[str, ...]:
    """Return the nodes to kill for good: those of the fault's target, as far as the system can spare them."""
    candidates = resolve(entry, view, random, default=1)
    wanted = len(candidates)
    target = entry.target or "one"
    aim = read_aim(target, view.cluster) if isinstance(target, str) else None
    if aim is not None and aim.kind is None:  # no leader is asked for, so any node of that set will do
        candidates += tuple(random.sample(aim.names, len(aim.names)))
    lost: list[str] = []
    for node in dict.fromkeys(candidates):
        is_wanted = len(lost) < wanted and node not in view.dead
        if is_wanted and view.cluster.can_spare({*view.dead, *lost, node}):
            lost.append(node)
    return tuple(lost)


class Stop(ProcessFault):
    """Stop a server as a deployment does: SIGTERM, SIGKILL after a grace period, and a restart."""

    name = "stop"
    summary = "SIGTERM one server after another, SIGKILL after its grace period, and start it again"
    acts_like = ("kill",)
    by_hand = ("stop {nodes} with SIGTERM", "start it again")
    needs_true_time = False

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose the next node each time, so that all are stopped one after another."""
        del random
        return Draw((room.nodes[room.turn % len(room.nodes)],), {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Signal the target, a random node by default. The fault is on while the server shuts down."""
        nodes = resolve(entry, view, random, default=1)
        awaited = (base.Terminate(node, wait=True) for node in nodes)
        return Injection(
            nodes=nodes,
            begin=tuple(map(base.Terminate, nodes)),
            end=(*awaited, *map(base.Kill, nodes), *map(base.Restart, nodes)),
            has_ended=Evidence(processes_run),
            lost=nodes,
        )


class Pause(ProcessFault):
    """Nodes are frozen with SIGSTOP, as by a long garbage collection, and go on when the fault ends."""

    name = "pause"
    summary = "SIGSTOP nodes, then resume them"
    acts_like = ("pause",)
    search_weight = 4.0
    by_hand = ("freeze {nodes} with SIGSTOP", "send SIGCONT")
    makes_outage = True
    needs_true_time = False

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Stop the target, a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        pauses = tuple(base.Pause(node) for node in nodes)
        return self._injection(nodes, pauses, base.Resume, processes_stopped)


@dataclass(frozen=True)
class PowerCut(ProcessFault):
    """Nodes are killed, and lose a random part of what they had written without a sync.

    `tear` says whether a write may survive in part, and is drawn at random if you leave it out. With `names`,
    a file's creation, rename or deletion can be lost too, unless its folder was synced. `keep` says how many
    unsynced writes survive, in place of chance. On real processes it can only be 0.
    """

    name = "power-cut"
    summary = "kill nodes and lose their latest unsynced writes; with tear, a record may be half written"
    acts_like = ("power-cut", "kill")
    search_weight = 6.0
    by_hand = (
        "cut the power of {nodes}: kill it with SIGKILL, and drop data that it had not synced",
        "start it again",
    )
    needs_true_time = False
    cuts_power = True
    tear: bool | None = None
    names: bool = False
    keep: Count | None = None

    def capabilities(self) -> tuple[str, ...]:
        """Require the faulty disk if `names` is set, and the simulator if `keep` is above 0."""
        of_disk = ("full-disk",) if self.names else self.asks
        return (*of_disk, "single-steps") if self.keep else of_disk

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Cut the power of the target, a random node by default; each node has a seed of its own."""
        nodes = resolve(entry, view, random, default=1)
        tear = self.tear if self.keep is None else False
        cuts = tuple(
            base.PowerCut(node, random.getrandbits(32), tear, self.names or None, self.keep) for node in nodes
        )
        return self._injection(nodes, cuts, base.Restart, processes_died)


@dataclass(frozen=True)
class StrictPowerCut(PowerCut):
    """A power cut that can also undo a file's creation, rename or deletion, unless its folder was synced."""

    name = "strict-power-cut"
    implied_by = "power-cut"
    summary = "a power cut that also loses creations, renames and deletions whose folder was not synced"
    search_weight = 1.0
    by_hand = (
        f"{PowerCut.by_hand[0]}, also renames and new files in folders that it had not synced",
        "start it again",
    )
    asks = ("full-disk",)
    names: bool = True


@dataclass(frozen=True)
class Blackout(PowerCut):
    """A power cut of all nodes at once, so that no replica can make up for what another had not synced."""

    name = "blackout"
    implied_by = "power-cut"
    summary = "cut the power of all nodes at once"
    search_weight = 1.0
    overlaps = False  # another fault would find every node down

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose all nodes, of every role, as the target in a random plan."""
        del random, room
        return Draw("all", {})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Cut the power of the target, all nodes by default."""
        return super().begin(replace(entry, target=entry.target or "all"), view, random)

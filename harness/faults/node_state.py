"""The nemesis's view of the nodes: process state, leadership, and clock and disk settings.

*Down and paused.* A fault holds a node down (kill, power cut) or paused, and the node comes back when the
last fault that holds it ends. Down is stronger: pausing a node that is down only prolongs its absence, and a
paused node that is killed is down until both faults have ended. Between the restart order and being ready, a
node is "returning". If another fault takes hold of it then, it must be killed again, because the restart is
in flight.

*Clocks and disks.* Several faults on one node add up, as policies on links do. Rates multiply, offsets and
delays add, and a disk loses syncs while any fault requires it. A fault that ends resets its own share to
neutral values, and the other shares stay.

*Leaders.* A node's newest note of a leader kind states whether it leads its group. Among several claimants
the highest rank (such as a term) wins, since a partitioned or stopped leader still claims to lead. Notes
expire with their incarnation. A node that is down or paused never counts as leader.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from math import prod
from typing import TYPE_CHECKING, Any, Literal, TypeAlias

from ..backends.base import Kill, Pause, PowerCut, Restart, Resume, SetClock, SetDisk

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.systems.system import Leader

    from ..backends.events import NodeNoted
    from .targets import Cluster

ProcessState: TypeAlias = Literal["up", "paused", "down", "returning", "resuming"]


@dataclass
class _Node:
    """One node's state. `clocks` and `disks` hold what each fault has set its clock and its disk to."""

    group: tuple[str, str]
    """The node's role and group. Each such pair has at most one current leader."""
    state: ProcessState = "up"
    held_by: set[str] = field(default_factory=set)
    stops: int = 0
    """The number of fault triggers at which the node is currently suspended."""
    changes: int = 0
    notes: dict[str, tuple[int, Mapping[str, Any]]] = field(default_factory=dict)
    """The node's newest note of each kind that announces a leader, with its number among all nodes' notes."""
    clocks: dict[str, SetClock] = field(default_factory=dict)
    disks: dict[str, SetDisk] = field(default_factory=dict)

    def become(self, state: ProcessState) -> None:
        self.state = state
        self.changes += 1


class Nodes:
    """The state of every node, as far as faults, notes and exits determine it."""

    def __init__(self, cluster: Cluster, leaders: Mapping[str, Leader]) -> None:
        self._nodes = {each.name: _Node((each.role, each.group)) for each in cluster.members}
        self._leaders = leaders
        self._told = {leader.kind for leader in leaders.values()}
        self._count = 0
        self.has_seen_a_term = False

    # Queries.

    @property
    def down(self) -> frozenset[str]:
        """The nodes whose process is dead, or not ready yet."""
        return frozenset(name for name, node in self._nodes.items() if node.state in ("down", "returning"))

    @property
    def paused(self) -> frozenset[str]:
        """The nodes whose process is stopped."""
        return frozenset(name for name, node in self._nodes.items() if node.state in ("paused", "resuming"))

    @property
    def silent(self) -> frozenset[str]:
        """The nodes that answer nothing: down, paused, or stopped at a trigger."""
        return frozenset(name for name, node in self._nodes.items() if node.state != "up" or node.stops)

    def changes(self, node: str) -> int:
        """Return how often a node's state has changed so far.

        Callers compare this before and after an observation, which proves nothing if the state changed.
        """
        return self._nodes[node].changes

    def leading(self) -> dict[str, tuple[str, ...]]:
        """Return the leaders by kind, one per group."""
        return {name: self._leading(leader) for name, leader in self._leaders.items()}

    def _leading(self, leader: Leader) -> tuple[str, ...]:
        claims: dict[tuple[str, str], tuple[Any, int, str]] = {}
        for name, node in self._nodes.items():
            number, fields = node.notes.get(leader.kind, (0, {}))
            if number and node.state == "up" and leader.matches(leader.kind, fields):
                claim = (fields.get(leader.rank_by, 0) if leader.rank_by else 0, number, name)
                claims[node.group] = max(claims.get(node.group, claim), claim)
        return tuple(claims[group][2] for group in sorted(claims))

    def askable(self, kind: str) -> list[str]:
        """Return the running nodes, leaders first."""
        silent = self.silent
        leading = self.leading().get(kind, ())
        return sorted(
            (name for name in self._nodes if name not in silent), key=lambda name: name not in leading
        )

    # Changes made by faults.

    def hold(self, fault: str, action: Kill | PowerCut | Pause) -> bool:
        """Record that a fault keeps a node down or paused; return False if the node is down already."""
        node = self._nodes[action.node]
        node.held_by.add(fault)
        if node.state == "down":
            return False
        # The actions on a node are performed in order: a kill overtakes no restart.
        if isinstance(action, Pause):
            node.become("paused")
        else:
            node.become("down")
            self.forget(action.node)
        return True

    def let_go(self, name: str, fault: str) -> Restart | Resume | None:
        """Record that a fault no longer keeps a node down or paused.

        Return the action that revives the node, or None if it needs none or another fault still keeps it so.
        """
        node = self._nodes[name]
        node.held_by.discard(fault)
        if node.held_by:
            return None
        if node.state in ("down", "returning"):
            node.become("returning")
            return Restart(name)
        if node.state in ("paused", "resuming"):
            node.become("resuming")
        return Resume(name)

    def set(self, fault: str, action: SetClock | SetDisk) -> SetClock | SetDisk:
        """Record how one fault sets a node's clock or disk; return the action that combines all faults."""
        node = self._nodes[action.node]
        if isinstance(action, SetClock):
            node.clocks[fault] = action
            clocks = node.clocks.values()
            return SetClock(
                action.node, prod(each.rate for each in clocks), sum(each.offset for each in clocks)
            )
        node.disks[fault] = action
        disks = node.disks.values()
        return SetDisk(
            action.node,
            any(each.lose_syncs for each in disks),
            sum(each.delay for each in disks),
            any(each.full for each in disks),
        )

    # Events from the nodes.

    def returned(self, name: str) -> None:
        """Record that a restart or resume has completed."""
        if self._nodes[name].state in ("returning", "resuming"):
            self._nodes[name].become("up")

    def came_up(self, name: str) -> None:
        """Record a start that no fault ordered, such as the restart after a crash point."""
        node = self._nodes[name]
        if node.state == "down" and not node.held_by:
            node.become("up")

    def failed(self, name: str) -> None:
        """Record that a node exited by itself, or failed to start."""
        self._nodes[name].become("down")
        self.forget(name)

    def forget(self, name: str) -> None:
        """Forget a node's reports of leadership, and that it waited at a trigger, since its process ended."""
        node = self._nodes[name]
        node.notes.clear()
        node.stops = 0

    def noted(self, event: NodeNoted) -> None:
        """Remember a node's note if it is of a kind that tells who leads."""
        if event.kind in self._told:
            self._count += 1
            self._nodes[event.node].notes[event.kind] = (self._count, event.fields)
            terms = (
                event.fields.get(leader.rank_by)
                for leader in self._leaders.values()
                if leader.rank_by and leader.matches(event.kind, event.fields)
            )
            # True says that a node leads, but names no term.
            self.has_seen_a_term |= any(term is not None and term is not True for term in terms)

    def stopped(self, name: str) -> None:
        """Record that a node stopped at a trigger."""
        self._nodes[name].stops += 1
        self._nodes[name].changes += 1

    def goes_on(self, name: str) -> bool:
        """Record that a node is let go on after it stopped at a fault's trigger.

        Return whether it was stopped at one. A node that has been killed meanwhile is not.
        """
        node = self._nodes[name]
        stood = node.stops > 0
        node.stops -= stood
        node.changes += stood
        return stood

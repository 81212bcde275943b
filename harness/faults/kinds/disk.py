"""Faults of a node's disk: slow, full, failing, ignoring syncs, corrupted or wiped."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated, ClassVar, Literal

from msgspec import Meta

from ...backends.base import FailCall, Kill, PowerCut, Restart, SetDisk, SpoilDisk
from ...errors import UsageError
from ..base import Draw, Fault, Injection, Room
from ..evidence import (
    Evidence,
    call_failed,
    calls_hit,
    every,
    processes_died,
    processes_run,
    records_spoiled,
    settings_applied,
    syncs_lost,
)
from ..targets import Cluster, ClusterView, draw_target, resolve
from .process import ProcessFault

if TYPE_CHECKING:
    from random import Random

    from ..plan import PlannedFault


@dataclass(frozen=True)
class SlowDisk(Fault):
    """Let each sync take `delay` seconds more."""

    name = "slow-disk"
    summary = "slow down each sync (delay, seconds)"
    acts_like = ("pause",)
    by_hand = ("delay each fsync of {nodes}", "end the delay")
    asks = ("disks",)
    implied_by = "pause"
    stall_parameter = "delay"
    delay: Annotated[float, Meta(gt=0)] = 0.05
    """The seconds added to each sync. The default is about the time between two heartbeats."""

    def draw(self, random: Random, room: Room) -> Draw:
        """Choose a target for a random plan, and a delay from 5 ms (a busy disk) to 200 ms (a dying one)."""
        return Draw(draw_target(random, room), {"delay": round(random.uniform(0.005, 0.2), 3)})

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Slow the disks of the target down, that of a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(
            nodes=nodes,
            begin=tuple(SetDisk(node, delay=self.delay) for node in nodes),
            end=tuple(SetDisk(node) for node in nodes),
            took_effect=Evidence(every(settings_applied("begin"), calls_hit)),
            has_ended=Evidence(settings_applied("end")),
        )


class FullDisk(ProcessFault):
    """The nodes' disks are full, so a node may exit. Then splitbrain frees the space and restarts it."""

    name = "full-disk"
    summary = "fill disks, then free the space and restart the nodes"
    acts_like = ("kill",)
    by_hand = ("fill the disk of {nodes}", "free the space, kill it with SIGKILL and start it again")
    asks = ("full-disk",)

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Fill the disks of the target, that of a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(
            nodes=nodes,
            lost=nodes,
            begin=tuple(SetDisk(node, full=True) for node in nodes),
            end=tuple(action for node in nodes for action in (SetDisk(node), Kill(node), Restart(node))),
            took_effect=Evidence(every(settings_applied("begin"), calls_hit)),
            has_ended=Evidence(every(settings_applied("end"), processes_run)),
        )


@dataclass(frozen=True)
class DiskError(ProcessFault):
    """One write, sync or rename fails. The node goes on, and is later restarted on a healthy disk.

    The node may exit when it sees the error, but it must lose nothing that it has acknowledged. `error` is
    `EIO` or `ENOSPC`, and is drawn at random if you leave it out.

    For maintainers: with a trigger on the disk, the call that fails is the one at which the trigger fired.
    """

    name = "disk-error"
    summary = "fail one write, sync or rename with an error, EIO or ENOSPC, and later restart the node"
    acts_like = ("kill",)
    by_hand = ("let one write, sync or rename of {nodes} fail", "kill it with SIGKILL and start it again")
    asks = ("full-disk",)
    overlaps = False  # a node that another fault has stopped makes no calls
    error: Literal["EIO", "ENOSPC"] | None = None

    def check(self, entry: PlannedFault, cluster: Cluster) -> None:
        """Refuse a plan whose trigger fires after a disk call, when it is too late to make that call fail."""
        del cluster
        if entry.when is not None and entry.when.where.get("phase") == "after":
            raise UsageError(
                f"{entry.id}: a call can't be made to fail after it has completed; leave out `phase`."
            )

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Make the next write, sync or rename fail on the target, a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(
            nodes=nodes,
            lost=nodes,
            begin=tuple(FailCall(node, self.error or random.choice(["EIO", "ENOSPC"])) for node in nodes),
            end=tuple(action for node in nodes for action in (Kill(node), FailCall(node), Restart(node))),
            took_effect=Evidence(call_failed),
            has_ended=Evidence(processes_run),
        )


class LostSync(ProcessFault):
    """The disk says that it has synced data which it has not, and then loses power.

    A random part of what was synced during the fault is lost.
    """

    name = "lost-sync"
    summary = "make disks acknowledge syncs without doing them, then cut the power"
    acts_like = ("power-cut", "kill")
    by_hand = ("let the disk of {nodes} ignore fsync", "cut its power and start it again")
    asks = ("disks",)
    stops_nodes = False
    overlaps = False

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Let the disks of the target ignore syncs, that of a random node by default."""
        nodes = resolve(entry, view, random, default=1)
        ends = [
            (PowerCut(node, random.getrandbits(32)), SetDisk(node, lose_syncs=False), Restart(node))
            for node in nodes
        ]
        return Injection(
            nodes=nodes,
            lost=nodes,
            begin=tuple(SetDisk(node, lose_syncs=True) for node in nodes),
            end=tuple(action for actions in ends for action in actions),
            took_effect=Evidence(every(settings_applied("begin"), syncs_lost)),
            has_ended=Evidence(every(settings_applied("end"), processes_run)),
        )


class _SpoiledDisk(ProcessFault):
    """Kill nodes, damage their disks while they are down, and start them again at the end."""

    how: ClassVar[str]
    """The value of `SpoilDisk.how`."""
    file: str | None = None
    """A glob pattern for the file to damage, relative to the data folder."""

    def capabilities(self) -> tuple[str, ...]:
        """Return what the backend must support. If `file` says which files to damage, it needs real files."""
        return self.asks if self.file is None else ("files",)

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Kill the target, a random node by default, and damage each disk with its own seed."""
        nodes = resolve(entry, view, random, default=1)
        begins = [
            (Kill(node), SpoilDisk(node, self.how, random.getrandbits(32), self.file)) for node in nodes
        ]
        return Injection(
            nodes=nodes,
            begin=tuple(action for actions in begins for action in actions),
            end=tuple(Restart(node) for node in nodes),
            took_effect=Evidence(every(processes_died, records_spoiled)),
            has_ended=Evidence(processes_run),
        )


@dataclass(frozen=True)
class BitRot(_SpoiledDisk):
    """While a node is down, one bit or record of its stored data is corrupted.

    On a server, each such fault hits another kind of file in its data folder, unless you choose the files
    with the glob pattern `file`. The node may refuse to start afterwards, but it must not serve wrong data.

    For maintainers: in a Python node's log, a corrupt last record looks like one that was torn, unless it is
    part of a snapshot. With any other one the node has to refuse to start, and then the fault is not seen to
    have ended.
    """

    name = "bit-rot"
    summary = "kill nodes, corrupt a record on their disks, and restart them"
    acts_like = ("kill",)
    by_hand = ("stop {nodes} and flip a bit in one of its files", "start it again")
    how = "bit-rot"
    file: str | None = None


@dataclass(frozen=True)
class TruncatedFile(_SpoiledDisk):
    """Cut the end off one file of each node while the node is down."""

    name = "truncated-file"
    summary = "kill nodes, truncate a file on their disks, and restart them"
    acts_like = ("kill",)
    by_hand = ("stop {nodes} and truncate one of its files", "start it again")
    asks = ("files",)
    how = "truncate"
    file: str | None = None


class WipedDisk(_SpoiledDisk):
    """Empty the disks of nodes that are down: they come back under their names, with nothing."""

    name = "wiped-disk"
    summary = "kill nodes, wipe their disks, and restart them"
    acts_like = ("kill",)
    by_hand = ("stop {nodes} and empty its data folder", "start it again")
    how = "wipe"

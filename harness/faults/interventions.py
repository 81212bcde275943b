"""Faults that only a test can inject by hand, as steps of a `splitbrain.testing.Cluster`.

Each such step becomes an entry in the run's plan of faults, so that the run can be replayed. No random plan
can have them, so the registry finds them by name but does not list them.

Like any fault, each only describes what to do. Its `begin` resolves the entry's target to nodes, and returns
an `Injection`: those nodes, the actions that begin it, and the actions that end it.

The class attributes are those of `Fault`. A system that tolerates the fault in `implied_by` has to tolerate
this one too. `acts_like` names the basic faults that it can replace, and `asks` the capabilities that it
needs of a backend.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar

from ..backends import base
from ..errors import UsageError
from ..support.typed_json import Count  # noqa: TC001  the type of a parameter, read when a plan is
from .base import Draw, Fault, Injection
from .evidence import Evidence, processes_died, processes_run
from .targets import resolve

if TYPE_CHECKING:
    from random import Random

    from .base import Room
    from .plan import PlannedFault
    from .targets import ClusterView


class Intervention(Fault):
    """Something that only a test can choose, and as a rule only the simulator can do."""

    asks: ClassVar[tuple[str, ...]] = ("single-steps",)

    def draw(self, random: Random, room: Room) -> Draw:
        """Raise `UsageError`, since this fault can only be a step of a test, never part of a random plan."""
        del random, room
        raise UsageError(
            f"{self.name} can't be injected at random. Leave it out of the faults, and use it as a step of a "
            "`Cluster` in a test."
        )


@dataclass(frozen=True)
class EarlyTimeout(Intervention):
    """A node's `timer` runs out now."""

    name = "early-timeout"
    summary = "let a node's timer run out before its time"
    implied_by = "clock-skew"
    timer: str = ""

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Fire the timer of the target. Nothing has to be undone."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(nodes, tuple(base.FireTimer(node, self.timer) for node in nodes), ())


@dataclass(frozen=True)
class Forgery(Intervention):
    """A message with this `body` goes to `dest` in the name of a node."""

    name = "forgery"
    summary = "send a message in a node's name"
    dest: str = ""
    body: dict[str, Any] = field(default_factory=dict)

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Send the message from the target. Nothing has to be undone."""
        nodes = resolve(entry, view, random, default=1)
        return Injection(nodes, tuple(base.Forge(node, self.dest, self.body) for node in nodes), ())


def _stopping(nodes: tuple[str, ...], actions: list[base.Action]) -> Injection:
    """Return an injection that stops nodes by some actions, and ends by restarting them.

    It took effect if their processes died, and has ended if they run again.
    """
    restarts = tuple(map(base.Restart, nodes))
    return Injection(nodes, tuple(actions), restarts, Evidence(processes_died), Evidence(processes_run))


@dataclass(frozen=True)
class ExactPowerCut(Intervention):
    """Nodes lose power, and `keep` so many of their unsynced writes.

    Stored replay files name it. New ones use `power-cut`, which has that parameter itself.
    """

    name = "exact-power-cut"
    summary = "kill nodes, and lose all but the first few of their unsynced writes"
    implied_by = "power-cut"
    acts_like = ("power-cut", "kill")
    stops_nodes = True
    cuts_power = True
    keep: Count = 0

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Cut the power of the target."""
        nodes = resolve(entry, view, random, default=1)
        return _stopping(nodes, [base.PowerCut(node, 0, tear=False, keep=self.keep) for node in nodes])


class NewDisk(Intervention):
    """Nodes come back with empty disks. Unlike a wiped disk, that is within the model of `membership`."""

    name = "new-disk"
    summary = "kill nodes, and start them again with empty disks"
    implied_by = "membership"
    acts_like = ("kill",)
    stops_nodes = True

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Kill the target, and replace its disk."""
        nodes = resolve(entry, view, random, default=1)
        swaps = [base.SpoilDisk(node, "replace") for node in nodes]
        return _stopping(nodes, [*map(base.Kill, nodes), *swaps])


class Span(Intervention):
    """A time in which the test does harm by other means than a fault. It has no actions of its own.

    Without it in the plan, the verdict would say that there were no faults, and the judge would expect a
    removed server to catch up.
    """

    asks = ()

    def begin(self, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
        """Return an injection without actions, which only records that the target's nodes are affected."""
        return Injection(resolve(entry, view, random, default=1), (), ())


class DroppedMessages(Span):
    """A rule of `Cluster.drop` is on."""

    name = "dropped-messages"
    summary = "lose the messages that a test chooses"
    implied_by = "partition"


class HeldMessages(Span):
    """A rule of `Cluster.hold` is on."""

    name = "held-messages"
    summary = "hold back the messages that a test chooses"
    implied_by = "partition"


class DuplicatedMessages(Span):
    """A rule of `Cluster.duplicate` is on."""

    name = "duplicated-messages"
    summary = "duplicate the messages that a test chooses"
    implied_by = "duplicate"


class Removal(Span):
    """A server may be outside the cluster, since an administrator has asked for that."""

    name = "removal"
    summary = "leave a server outside the cluster"
    implied_by = "membership"

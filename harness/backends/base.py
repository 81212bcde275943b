"""The `Backend` protocol and the actions that it performs, shared by real and simulated clusters.

The runner is single-threaded and polls. Anything that takes time (a restart, a probe) is started with
`perform`, which returns a ticket at once. The outcome arrives from `poll` as `ActionDone` (`events.py`).
The same runner and nemesis can therefore drive both real processes and a simulation whose `now` is virtual.

Times are integer nanoseconds since the run began.

Each action is a frozen dataclass. Its outcome is the dict in its `ActionDone`, which faults use as
evidence. The controller is the process that runs the test. A server is an unmodified program that is
tested through its adapter, a class which says how to start it and talk to it.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Protocol, TypeAlias

from ..agent.network.link_policy import CLIENTS as CLIENTS  # noqa: PLC0414  # re-exported for faults
from ..agent.network.link_policy import LinkPolicy as LinkPolicy  # noqa: PLC0414, TC001  # re-exported for faults

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .events import BackendEvent, HostClock


# Actions: what can be done to a cluster. Each is idempotent, unless it sends a message.


@dataclass(frozen=True)
class SetLinks:
    """An action that disturbs the messages on some links, each of which leads from one node to another.

    `links` gives each link (source, destination) a `LinkPolicy`, such as a cut or a delay. `fault` names the
    fault that these policies belong to. If two faults disturb the same link, both policies apply, so two
    delays add up. If one fault sets a link twice, its second policy replaces its first.
    """

    fault: str
    links: Mapping[tuple[str, str], LinkPolicy]


@dataclass(frozen=True)
class ClearLinks:
    """An action that undoes all `SetLinks` of a fault. Its result counts the links: {"links": n}.

    For real servers, the result also has `server_packets` and `client_packets`, the numbers of packets that
    the fault affected. If the fault breaks connections, `strikes` says how often it did, and `struck` lists
    the `time` and the `link` of each break.
    For other nodes on hosts, `packets` counts those that met a cut or a loss.
    """

    fault: str


@dataclass(frozen=True)
class Kill:
    """Kill a node with SIGKILL. Its unsynced writes survive. As a step, it is undone by a restart.

    For maintainers: the outcome is {"pid": old}.
    """

    node: str


@dataclass(frozen=True)
class PowerCut:
    """Kill a node with SIGKILL, and keep only a random prefix of the bytes that it had not synced.

    With `tear`, the kept prefix ends in the middle of a record, if possible. `keep` sets the number of
    unsynced writes that survive, which `seed` otherwise decides. On real processes it can only be 0.

    Outcome: {"pid": old, "unsynced": bytes, "kept": bytes, "torn": bool}. With `names`, unsynced creations,
    renames and deletions of files can be lost too, and "names_lost" lists those that were.
    """

    node: str
    seed: int
    tear: bool | None = None
    names: bool | None = None
    keep: int | None = None


@dataclass(frozen=True)
class Restart:
    """Start a dead node again and wait until it is ready. Outcome: {"pid": new}."""

    node: str


@dataclass(frozen=True)
class Terminate:
    """Send a server its stop signal once, and kill its remaining processes after its grace period.

    A `Kill` has to follow. Outcome: {"signal": name}, or with `wait` {"stopped": how it ended}.
    """

    node: str
    wait: bool = False


@dataclass(frozen=True)
class ChangeBuild:
    """Ask a server to stop (SIGTERM), and choose whether it restarts on the `upgraded` or the old build.

    A `Kill` has to follow. Outcome: {"build": what it will run, "stopped": how it ended, if it did}.
    """

    node: str
    upgraded: bool = True


@dataclass(frozen=True)
class Pause:
    """Send a node SIGSTOP, and wait until it has stopped. Outcome: {"pid": pid, "stopped": true}."""

    node: str


@dataclass(frozen=True)
class Resume:
    """Send a node SIGCONT, and wait until it runs. Outcome: {"pid": pid, "stopped": false}."""

    node: str


@dataclass(frozen=True)
class Arm:
    """Set a trigger in a node, which stops the node right after it has done something, such as send a vote.

    `effect` names what the node does, such as `send vote` (`systems/outbox.py`), and `where` has the required
    field values. The first `skip` matches are let pass. The stop is reported as `Triggered`. The node waits
    until `Release`, or until a fault kills it.
    """

    node: str
    trigger: str
    effect: str
    where: Mapping[str, Any] = field(default_factory=dict)
    skip: int = 0


@dataclass(frozen=True)
class Disarm:
    """Remove a trigger that `Arm` has set in a node, so that the node no longer stops there."""

    node: str
    trigger: str


@dataclass(frozen=True)
class Release:
    """An action that lets a node continue after it has stopped at a fault's trigger (see `Arm`)."""

    node: str


@dataclass(frozen=True)
class Probe:
    """Send a test message from one node to another. Outcome: {"arrived": bool, "seconds": s or null}.

    The probe passes the same policies as a protocol message, and counts as lost after `within` seconds.
    Between hosts, the controller's estimated latency to them is subtracted and reported as "margin": the
    probe may have taken that much longer than "seconds".
    """

    source: str
    destination: str
    within: float = 0.5


@dataclass(frozen=True)
class LinkCounters:
    """Count the messages that all links have carried so far, and what faults did to them.

    Outcome: {"lines", "dropped", "lost", "duplicated", "delayed", "held", "reordered"}.
    """


@dataclass(frozen=True)
class SetClock:
    """Run a node's clocks at `rate` (1 is normal), with its wall clock `offset` seconds ahead.

    The monotonic clock never jumps; both clocks drift. Outcome: the current {"rate", "offset"}.
    """

    node: str
    rate: float = 1.0
    offset: float = 0.0


@dataclass(frozen=True)
class SetDisk:
    """Make a node's disk lose syncs, slow down or fill up.

    With `lose_syncs`, a sync succeeds although a power cut can still lose the data. Each sync takes `delay`
    extra seconds. A `full` disk accepts no more data. Outcome: the current {"lose_syncs", "delay", "full"}.
    """

    node: str
    lose_syncs: bool = False
    delay: float = 0.0
    full: bool = False


@dataclass(frozen=True)
class SpoilDisk:
    """Damage the disk of a node that is down: `how` is "bit-rot" (one record), "truncate" or "wipe" (all).

    "replace" gives an empty disk to a server that was removed from its cluster, and does not count as damage.
    Outcome: {"records": the number before, "spoiled": the number now missing or unreadable}.
    """

    node: str
    how: str
    seed: int = 0
    file: str | None = None
    """A glob pattern for the file to damage."""


@dataclass(frozen=True)
class FailCall:
    """Let the disk's next write, sync or rename fail with `error`, the name of an errno; "" cancels that.

    Outcome: {"failed": the call that failed since the last such action, or ""}.
    """

    node: str
    error: str = ""


@dataclass(frozen=True)
class Request:
    """Send one administrative request to a node, in a client session of its own.

    Outcome: {"answer": the body of the reply, or null if none came `within` seconds}.
    """

    node: str
    body: Mapping[str, Any]
    within: float = 1.0


@dataclass(frozen=True)
class FireTimer:
    """Let a simulated node's clock jump to the time of one timer, and fire it. Outcome: {"fired": bool}."""

    node: str
    timer: str


@dataclass(frozen=True)
class Forge:
    """An action that injects a message to `dest` as if the simulated `node` had sent it."""

    node: str
    dest: str
    body: Mapping[str, Any]


@dataclass(frozen=True)
class Harass:
    """An action that starts a deliberately misbehaving client against a node, or stops it.

    The client is stopped if `bodies` is empty. Otherwise each of its sessions sends all `bodies` twice. If
    nodes have ports, the client also misuses those. Outcome, counted since the client started: {"tried":
    attempts, "refused": attempts that got an error or a closed connection}.
    """

    node: str
    bodies: tuple[Mapping[str, Any], ...] = ()


ONLY_FOR_SERVERS = "The steps `Call` and `Run` work only on the servers of an adapter."


@dataclass(frozen=True)
class Call:
    """A step that calls a method of a server's adapter with a new connection to a node, and some `arguments`.

    The arguments must be JSON. If the method has a parameter `random`, it also gets a `random.Random` that
    follows from the run's seed. It is called again while it raises or returns False, for up to ten seconds.
    A call that doesn't return is given up after 30 s and twice the adapter's `startup`.
    `undo` names a method that is called without arguments when the fault ends.

    For maintainers: the outcome is that of a `Maintain` with one call.
    """

    node: str
    method: str
    arguments: Sequence[Any] = ()
    undo: str | None = None


@dataclass(frozen=True)
class MayExit:
    """A step that allows a server to exit by itself from now on, as after its removal from a cluster.

    Put it before the step that makes the server exit. The server need not answer meanwhile, and is started
    again when the fault ends. A crash, such as a segmentation fault, is still a violation.
    """

    node: str


@dataclass(frozen=True)
class Maintain:
    """Start or `stop` an operator's task on a server, such as a compaction, for the fault named `fault`.

    `task` names a task of the server's adapter. It is called as by `Call`, and then again after each `every`
    seconds. Outcome of stopping: {"successes": n, "calls": [...]}. Each successful call has {"time":
    nanoseconds, "on": node, "attempts": n, "result": what it returned}, and the last one's stand beside them.
    """

    node: str
    fault: str
    task: str
    every: float | None = None
    stop: bool = False


@dataclass(frozen=True)
class ChangeMembers:
    """An action that takes one step in removing a server from its cluster and adding it again.

    `step` is one of:

        request   try to remove the node for at most `within` seconds. With `through`, ask that node once
        remove    keep asking until the node is removed
        add       if the node was removed, have the others add it again
        await     if the node was removed, wait until it serves

    Outcome: {"on": the node that was asked, "attempts": n, "result": what the adapter returned}. A removal
    also has {"removed": whether that was confirmed, "why": if not, "in_doubt": whether it may have happened}.
    """

    node: str
    step: str
    within: float | None = None
    through: str | None = None


@dataclass(frozen=True)
class RunCommand:
    """Run the command that begins or ends the user's own fault `name` on a server.

    `step` is "begin" or "end", and `fault` is the ID of this occurrence of the fault. Outcome: {"status": how
    it ended, "output": the end of what it printed}.
    """

    node: str
    fault: str
    name: str
    step: str
    damages: bool = False
    commands: Mapping[str, Sequence[str]] | None = None
    """The command of each step, if it is not one that the adapter has declared under `name`."""


Action: TypeAlias = (
    SetLinks
    | ClearLinks
    | Kill
    | PowerCut
    | Restart
    | Pause
    | Resume
    | Arm
    | Disarm
    | Release
    | Probe
    | LinkCounters
    | SetClock
    | SetDisk
    | SpoilDisk
    | FailCall
    | Request
    | FireTimer
    | Forge
    | Harass
    | Call
    | MayExit
    | Maintain
    | ChangeMembers
    | ChangeBuild
    | Terminate
    | RunCommand
)


class Backend(Protocol):
    """The interface by which the runner drives a cluster, whether of real processes or simulated."""

    nodes: Sequence[str]
    origin: int
    """The controller's monotonic time when `now` was 0, in nanoseconds."""

    @property
    def clocks(self) -> Sequence[HostClock]:
        """How the clock of each remote host compares with that of the machine that runs the test."""

    def open(self) -> None:
        """Deploy and wait until every node is ready.

        Raises:
            HarnessError: a node did not start. The message includes the end of its log, and the cluster
                is torn down.
        """

    def now(self) -> int:
        """Return nanoseconds since `open` returned (monotonic)."""

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        """Send a client's message on its own connection, opening it if need be. Never blocks."""

    def retire(self, client: str) -> None:
        """Close the connections of a client session that has ended."""

    def perform(self, action: Action) -> int:
        """Begin an action without blocking, and return the number (ticket) of its later `ActionDone`."""

    def poll(self, until: int) -> list[BackendEvent]:
        """Wait until something happened or `now() >= until`, and return what happened, in order."""

    def close(self) -> None:
        """Tear everything down: no process and no port outlives it. Idempotent."""

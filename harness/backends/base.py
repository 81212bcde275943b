"""Where nodes live, seen from the runner: one protocol for real processes and simulation alike.

The runner is single-threaded and polls. Everything that takes time (a restart, a probe) is asked
for with `perform`, which returns at once with a ticket; its outcome comes back from `poll` as
`ActionDone`. So the same runner and the same nemesis drive a cluster of processes and, later, a
simulated world whose `now` is virtual.

Times are integer nanoseconds since the run began.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol, TypeAlias

from ..agent.link_policy import LinkPolicy as LinkPolicy  # noqa: PLC0414, TC001  # whoever writes a fault finds it here

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

CLIENTS = "clients"
"""The name that stands for all clients as one end of a link."""


# Actions: what can be done to a cluster. Each is idempotent.


@dataclass(frozen=True)
class SetLinks:
    """Lay a policy on each directed link (source, destination), under the name of a fault.

    Policies of several faults on one link add up; those of one fault replace each other.
    """

    fault: str
    links: Mapping[tuple[str, str], LinkPolicy]


@dataclass(frozen=True)
class ClearLinks:
    """Take all policies of that fault off. Outcome: {"links": n}.

    Hosts of servers add how many `server_packets` and `client_packets` the policies hit.
    """

    fault: str


@dataclass(frozen=True)
class Kill:
    """SIGKILL; unsynced writes survive, as they do in a page cache. Outcome: {"pid": old}."""

    node: str


@dataclass(frozen=True)
class PowerCut:
    """SIGKILL, and of the unsynced bytes only a seeded prefix survives.

    `tear` asks that the kept prefix end inside a record where there is one to tear. Outcome:
    {"pid": old, "unsynced": bytes, "kept": bytes, "torn": bool}. With `names`, unsynced creations, renames
    and deletions can be lost too, and "names_lost" lists those that were.
    """

    node: str
    seed: int
    tear: bool | None = None
    names: bool | None = None


@dataclass(frozen=True)
class Restart:
    """Start a dead node again and wait until it is ready. Outcome: {"pid": new}."""

    node: str


@dataclass(frozen=True)
class ChangeBuild:
    """Ask a server to stop (SIGTERM), and have it restart on the upgraded build, or else on the first.

    A `Kill` has to follow. Outcome: {"build": what it will run, "stopped": how it ended, if it did}.
    """

    node: str
    upgraded: bool = True


@dataclass(frozen=True)
class Pause:
    """SIGSTOP, and wait until the process is seen stopped. Outcome: {"pid": pid, "stopped": true}."""

    node: str


@dataclass(frozen=True)
class Resume:
    """SIGCONT, and wait until the process runs. Outcome: {"pid": pid, "stopped": false}."""

    node: str


@dataclass(frozen=True)
class Arm:
    """Have the node stop right after the `skip + 1`-th effect that matches, before its next one.

    `effect` is a name such as `send vote` (`systems/outbox.py`), `where` what its fields must hold. The
    stop shows as `Triggered`; the node goes on at `Release`, or dies by what is done to it.
    """

    node: str
    trigger: str
    effect: str
    where: Mapping[str, Any] = field(default_factory=dict)
    skip: int = 0


@dataclass(frozen=True)
class Disarm:
    """Forget the trigger of that name on the node."""

    node: str
    trigger: str


@dataclass(frozen=True)
class Release:
    """Let a node that a trigger stopped go on."""

    node: str


@dataclass(frozen=True)
class Probe:
    """Send one probe line over the directed link. Outcome: {"arrived": bool, "seconds": s or null}.

    It takes the same way as a protocol message, through the same policies; it has not arrived
    when `within` seconds have passed. Between hosts, an estimate of the controller's own way to them is
    subtracted and given as "margin": the probe may have taken that much longer than "seconds".
    """

    source: str
    destination: str
    within: float = 0.5


@dataclass(frozen=True)
class LinkCounters:
    """Count whole lines over all links so far.

    Outcome: {"lines", "dropped", "lost", "duplicated", "delayed", "held", "reordered"}.
    """


@dataclass(frozen=True)
class SetClock:
    """Let a node's clocks run at `rate` (1: as they do by themselves), its wall clock `offset` seconds ahead.

    The steady reading never jumps; both readings drift. Outcome: {"rate", "offset"} as they are now.
    """

    node: str
    rate: float = 1.0
    offset: float = 0.0


@dataclass(frozen=True)
class SetDisk:
    """Let a node's disk lie or dawdle from now on.

    With `lose_syncs` it reports as durable what a power cut will still take; each sync takes `delay`
    seconds more; a `full` one has no room for more. Outcome: {"lose_syncs", "delay", "full"} as they are now.
    """

    node: str
    lose_syncs: bool = False
    delay: float = 0.0
    full: bool = False


@dataclass(frozen=True)
class SpoilDisk:
    """Spoil the disk of a node that is down: `how` is "bit-rot" (one record), "truncate" or "wipe" (all).

    "replace" gives a server that was removed from its cluster an empty disk, which is no damage.
    Outcome: {"records": how many were there, "spoiled": how many are gone or unreadable}.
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
    """Ask a node as its administrator would: a client session of its own, one request, one answer.

    Outcome: {"answer": the body of the reply, or null if none came `within` seconds}.
    """

    node: str
    body: Mapping[str, Any]
    within: float = 1.0


@dataclass(frozen=True)
class Harass:
    """Let a hostile client loose on a node, or call it off: then there is nothing to say.

    It sends `bodies`, each session all of them, twice. Where nodes have ports it also tries what strangers
    can do there. Outcome: {"tried": attempts, "refused": how many were answered by an error, or by a closed
    connection}, since it began.
    """

    node: str
    bodies: tuple[Mapping[str, Any], ...] = ()


@dataclass(frozen=True)
class Maintain:
    """Start a maintenance task of a server's adapter under the name of a fault, or `stop` it.

    It is called until it succeeds, and then again after each `every` seconds. Outcome of stopping:
    {"successes": n}, and of the last success {"on": node, "attempts": n, "result": what it returned}.
    """

    node: str
    fault: str
    task: str
    every: float | None = None
    stop: bool = False


@dataclass(frozen=True)
class ChangeMembers:
    """Have the other servers "remove" or "add" a node, or "await" that it serves again.

    Outcome: {"on": the node that was asked, "attempts": n, "result": what the adapter returned}.
    """

    node: str
    step: str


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
    | Harass
    | Maintain
    | ChangeMembers
    | ChangeBuild
)


# Events: what `poll` returns.


class ClientMessage(NamedTuple):
    """A reply for the client session of that name."""

    client: str
    src: str
    body: Mapping[str, Any]


class ClientUnreachable(NamedTuple):
    """A message of `client` to `node`, the one of that `msg_id`, was definitely not delivered."""

    client: str
    node: str
    msg_id: int | None = None


class ClientDisconnected(NamedTuple):
    """The connection from `client` to `node` broke."""

    client: str
    node: str


class NodeNoted(NamedTuple):
    """A watched note of a node, as it was emitted (`watch` names the kinds)."""

    node: str
    kind: str
    fields: Mapping[str, Any]


class NodeUp(NamedTuple):
    """A node became ready under that pid."""

    node: str
    pid: int


class NodeExited(NamedTuple):
    """A node's process ended outside any fault. `log` is the end of its log.

    It is a CRASH, unless `error` says what on the machine ended it: a full disk, or memory that ran out.
    """

    node: str
    status: str
    log: str
    error: str = ""
    time: int | None = None
    """When the controller learned of it, in nanoseconds since the run began."""


class NodeGaveUp(NamedTuple):
    """A node stopped deliberately on a disk that was "full", "failing" or "damaged". That is no crash.

    `reason` is the line of its log that says why.
    """

    node: str
    status: str = ""
    disk: str = "damaged"
    reason: str = ""


class HostLost(NamedTuple):
    """A host can't be reached any more, and what runs there is not known. The run can't go on."""

    host: str
    nodes: tuple[str, ...]
    why: str


class Aborted(NamedTuple):
    """The run can't go on, though no property was violated. `why` is a sentence."""

    why: str


class Triggered(NamedTuple):
    """A node stopped behind the effect that an armed trigger names, and waits.

    For a trigger on the disk, `where` has the rest of the crash point; it is empty if the disk was idle.
    """

    node: str
    trigger: str
    effect: str
    where: Mapping[str, Any] | None = None


class ActionDone(NamedTuple):
    """The action of that ticket is complete. `error` is a sentence where it failed."""

    ticket: int
    outcome: Mapping[str, Any]
    error: str | None


BackendEvent: TypeAlias = (
    ClientMessage
    | ClientUnreachable
    | ClientDisconnected
    | NodeNoted
    | NodeUp
    | NodeExited
    | NodeGaveUp
    | HostLost
    | Aborted
    | Triggered
    | ActionDone
)


@dataclass(frozen=True)
class DiskPoint:
    """A crash point of a server's disk: how often its call was `seen`, and how many faults `hit` it."""

    effect: str
    follows: str
    seen: int
    hit: int = 0


@dataclass(frozen=True)
class HostClock:
    """A host's clocks during a run, by the controller's.

    `origin` is what its steady clock said when the run began, give or take `margin`, in nanoseconds. `walls`
    are readings of its wall clock: seconds since the run began, by how many it was ahead, and how wrong that
    may be.
    """

    host: str
    nodes: tuple[str, ...]
    origin: int
    margin: int
    walls: tuple[tuple[float, float, float], ...]


@dataclass(frozen=True)
class ServerProgram:
    """What a node of a real server ran: the program's path on its host, and the version that it printed."""

    node: str
    path: str
    version: str = ""
    image: str = ""
    """The image that the path is in, with its digest."""


class Backend(Protocol):
    """A deployed cluster."""

    nodes: Sequence[str]
    origin: int
    """What the controller's steady clock said when `now` was 0, in nanoseconds."""

    @property
    def clocks(self) -> Sequence[HostClock]:
        """The clocks of all hosts but the controller's own."""
        ...

    def open(self) -> None:
        """Deploy and wait until every node is ready.

        Raises:
            HarnessError: a node did not come up; the sentence holds the end of its log, and
                everything is torn down.
        """
        ...

    def now(self) -> int:
        """Return nanoseconds since `open` returned (monotonic)."""
        ...

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        """Send a client's message on its own connection, opening it if need be. Never blocks."""
        ...

    def retire(self, client: str) -> None:
        """Close the connections of a client session that will not be heard of again."""
        ...

    def perform(self, action: Action) -> int:
        """Begin an action and return its ticket. Never blocks."""
        ...

    def poll(self, until: int) -> list[BackendEvent]:
        """Wait until something happened or `now() >= until`, and return what happened, in order."""
        ...

    def close(self) -> None:
        """Tear everything down: no process and no port outlives it. Idempotent."""
        ...

"""What a cluster reports: the events that `poll` returns, and what it has learnt of its hosts and disks.

Times are integer nanoseconds since the run began.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping

RESTARTED = "restarted-by-policy"
"""The kind of the note that a node exited by itself, and its restart policy started it again."""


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
    """A node has made a note, a report of its state, of a kind that the run watches (`watch`)."""

    node: str
    kind: str
    fields: Mapping[str, Any]


class NodeUp(NamedTuple):
    """A node became ready under that pid."""

    node: str
    pid: int


class NodeExited(NamedTuple):
    """A node's process exited without a fault causing it. `log` is the end of its log.

    `error` names a cause on the machine, such as lack of memory. `judging/rules/exits.py` says if it is a
    crash.
    """

    node: str
    status: str
    log: str
    error: str = ""
    time: int | None = None
    """When the controller learned of it, in nanoseconds since the run began."""


class NodeGaveUp(NamedTuple):
    """How a record without `nodes` tells of a deliberate stop on a "full", "failing" or "damaged" disk.

    `reason` is the log line that explains it.
    """

    node: str
    status: str = ""
    disk: str = "damaged"
    reason: str = ""


class HostLost(NamedTuple):
    """A host became unreachable, so the state of its nodes is unknown. The run cannot continue."""

    host: str
    nodes: tuple[str, ...]
    why: str


class Aborted(NamedTuple):
    """The run can't go on, though no property was violated. `why` is a sentence."""

    why: str


class Woken(NamedTuple):
    """An event that only wakes the runner's loop, because other code that shares its selector has work."""


class Triggered(NamedTuple):
    """A node has done what a fault's trigger waits for, such as sending a vote, and is now suspended.

    For a trigger on the disk, `where` has further details of the disk call. It is empty if the disk was idle.
    """

    node: str
    trigger: str
    effect: str
    where: Mapping[str, Any] | None = None


class ActionDone(NamedTuple):
    """An action has completed. `ticket` is the number that `perform` returned. `error` says why it failed."""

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
    | HostLost
    | Aborted
    | Triggered
    | ActionDone
    | Woken
)


class Skip(NamedTuple):
    """Idle time that a run skipped: between `start` and `end`, `skipped` nanoseconds did not truly pass."""

    start: int
    end: int
    skipped: int


@dataclass(frozen=True)
class DiskPoint:
    """A kind of disk call at which a server can be crashed: how often it was `seen`, and `hit` by a fault."""

    effect: str
    follows: str
    seen: int
    hit: int = 0
    serving: int = 0
    """How often the call was seen while the server was up."""
    recovering: int = 0
    """How often the call was seen during a restart. The remaining calls were in the first start."""
    watched: int = 0
    """How often the call was seen while a trigger with `where.watch` only counted calls."""


@dataclass(frozen=True)
class HostClock:
    """A host's clocks during a run, relative to the controller's.

    `origin` is its monotonic time at the start of the run, plus or minus `margin`, in nanoseconds. Each entry
    of `walls` is a wall clock reading in seconds: time since the run began, offset, and error bound.
    """

    host: str
    nodes: tuple[str, ...]
    origin: int
    margin: int
    walls: tuple[tuple[float, float, float], ...]


@dataclass(frozen=True)
class ServerProgram:
    """The program that a real server ran: its path on the host, and the version that it printed.

    An uploaded file is known by its path on the controller.
    """

    node: str
    path: str
    version: str = ""
    image: str = ""
    """The image that the path is in, with its digest."""
    stage: str = ""
    """In a run with an upgrade, whether it is the "old" or the "new" build."""
    digest: str = ""
    """The SHA-256 of the binary that listened on the node's port."""
    executed: dict[str, str] = field(default_factory=dict, hash=False)
    """The SHA-256 of each file that the node was seen to execute (`agent/servers/executed.py`)."""
    uploaded: tuple[str, ...] = ()
    """The executed files that were uploaded from the controller."""


def add_program(programs: list[ServerProgram], seen: ServerProgram) -> None:
    """Add an observation of the program that a node runs to the list `programs`.

    It is merged with an earlier observation of the same node and build, unless their files' digests conflict.
    """
    for number, known in enumerate(programs):
        is_same_build = (known.node, known.path, known.stage) == (seen.node, seen.path, seen.stage)
        if is_same_build and known.executed | seen.executed == seen.executed | known.executed:
            programs[number] = replace(
                known,
                digest=known.digest or seen.digest,
                executed=known.executed | seen.executed,
                uploaded=tuple(sorted({*known.uploaded, *seen.uploaded})),
            )
            return
    programs.append(seen)

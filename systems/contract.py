"""The sans-IO contract between a node and its driver: events in, effects out.

A node is deterministic: `step(event, now)` changes the node's own state and returns effects. It uses no
clock, file, socket, thread or unseeded randomness, and no decision depends on the iteration order of a set.
The process runtime and the simulator drive the same node, and a crash simply discards the object.

Systems are written one layer above this, with handlers (`node.py`). This module is the drivers' interface.

Durability is enforced by the driver. `Persist` appends a record under an id that the node chooses, increasing
by one. The driver answers `Persisted(id)` once that record and every earlier one is durable. A send, reply
or note names the record that it waits for in `after`, and is released once that is durable (`outbox.py`).

Events and effects are named tuples, which are immutable and cheap to create. Bodies are JSON-native values
and are never changed after they are sent. A record is JSON text, so a restarted node reads a decoded copy,
never an object that was changed after the write. Times are integer nanoseconds.

The design follows the sans-IO cores of h11 and etcd's raft, which return entries to persist and messages to
send as data.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

Json: TypeAlias = Any
"""A JSON-native value: null, boolean, number, string, list or string-keyed dict."""

Body: TypeAlias = "Mapping[str, Json]"
"""A message body: `type`, and `msg_id` or `in_reply_to` where a reply is expected or given."""

MILLISECOND = 1_000_000
SECOND = 1_000_000_000


class Now(NamedTuple):
    """The readings of a node's monotonic (`steady`) clock and of its wall clock, in nanoseconds.

    Clock faults move the two readings apart.
    """

    steady: int
    wall: int


class Member(NamedTuple):
    """One node of a deployed system: its name, role, group and settings.

    A group is a set of nodes that decides independently, such as a shard. `group` is "" if the role has only
    one group.
    """

    name: str
    role: str
    group: str
    settings: Mapping[str, Json]


# Events, from the driver to the node.


class Started(NamedTuple):
    """The first event after the process starts.

    `records` are the surviving records, oldest first. `torn` is the text of a partly written last record,
    which recovery left out of `records`; a node must not use it as data. `seed` seeds all randomness of the
    node until its next restart.
    """

    records: Sequence[Json]
    torn: str | None
    seed: int


class Received(NamedTuple):
    """The event that a message has arrived from the peer or client named `src`."""

    src: str
    body: Body


class TimerFired(NamedTuple):
    """The named timer expired and is no longer set."""

    name: str


class Persisted(NamedTuple):
    """The event that tells a node that its log record `id`, and all earlier ones, are synced to disk."""

    id: int


Event: TypeAlias = Started | Received | TimerFired | Persisted


# Effects, from the node to the driver. `after` is the id of the record that an effect waits for.


class Send(NamedTuple):
    """Send `body` to the peer (or client) named `dest`; it may be lost, delayed or duplicated."""

    dest: str
    body: Body
    after: int | None = None


class Reply(NamedTuple):
    """An effect that answers the request `msg_id` of `dest`; the harness fills in `in_reply_to`."""

    dest: str
    msg_id: int
    body: Body
    after: int | None = None


class SetTimer(NamedTuple):
    """Fire `TimerFired(name)` after `delay` nanoseconds. Setting the timer again reschedules it."""

    name: str
    delay: int


class CancelTimer(NamedTuple):
    """Cancel the named timer, if it is set."""

    name: str


class Persist(NamedTuple):
    """An effect that appends a record to the node's log on disk.

    `record` is a JSON object as text, and `type` is its type. The driver answers with `Persisted(id)` once
    the record is durable.
    """

    id: int
    type: str
    record: str


class Replace(NamedTuple):
    """Replace the whole log by `records`, atomically: a crash leaves the old log or the new."""

    id: int
    records: Sequence[str]


class Note(NamedTuple):
    """An effect by which a node tells the harness what it is doing, such as that it was elected.

    A note has no effect on the protocol. Properties, sanity checks ("an election happened") and coverage read
    notes, and faults use them to find the leader. Each system documents its kinds. `again` marks a note that
    is repeated when the log is replayed after a crash.
    """

    kind: str
    fields: Mapping[str, Json]
    after: int | None = None
    again: bool = False


Effect: TypeAlias = Send | Reply | SetTimer | CancelTimer | Persist | Replace | Note


class BaseNode(ABC):
    """One node of a system under test.

    Subclasses take exactly these arguments, so that any driver can build any node.
    """

    has_original_disk = False
    """Whether the node is known never to have lost its disk. A driver sets this before `Started`.

    An empty log alone can't tell the first start of a cluster from that of a replaced machine.
    """

    def __init__(self, me: Member, members: Sequence[Member]) -> None:
        """Store this member and the list of all members, which includes it and has a fixed order."""
        self.me = me
        self.name = me.name
        self.settings = me.settings
        self.members = tuple(members)
        self.peers = tuple(
            member.name
            for member in members
            if (member.role, member.group) == (me.role, me.group) and member.name != me.name
        )
        """The other members of this node's role and group."""

    @abstractmethod
    def step(self, event: Event, now: Now) -> list[Effect]:
        """Handle one event, update this node's state and return the effects, in order."""


# Clients are sans-IO too: the same client runs against processes and in simulation.


class Invoke(NamedTuple):
    """Tells a client to begin an operation, which must complete by `deadline` (steady nanoseconds)."""

    f: str
    key: Json
    value: Json
    deadline: int


class Unreachable(NamedTuple):
    """A message to `dest` definitely was not delivered (the connection was refused).

    `msg_id` identifies the message, if the driver knows it. The event may arrive late, after the session has
    sent another message over a new connection.
    """

    dest: str
    msg_id: int | None = None


class Disconnected(NamedTuple):
    """The connection to `dest` broke; what was sent on it may or may not have arrived."""

    dest: str


ClientEvent: TypeAlias = Invoke | Received | TimerFired | Unreachable | Disconnected


class Complete(NamedTuple):
    """What a `Client` returns to end the operation that it has in progress.

    `type` is "ok" (it happened and returned `value`), "fail" (it definitely did not happen) or "info" (it may
    or may not happen, at any later time). `fields` are copied into the operation's line in the history, such
    as `{"applied": False}` for a compare-and-set that found another value.
    """

    type: str
    value: Json = None
    error: Json = None
    fields: Mapping[str, Json] = {}


ClientEffect: TypeAlias = Send | SetTimer | CancelTimer | Complete


class Client(ABC):
    """One client session. Its name is the `src` of every request it sends.

    A client has one operation in progress at a time. If the outcome of one is unknown, as after a timeout,
    splitbrain replaces the client with a new one, and drops any late replies to the old one.
    """

    def __init__(self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]) -> None:
        """Store the session's name, the nodes that it may talk to, and the node that it tries first."""
        self.name = name
        self.nodes = tuple(nodes)
        self.preferred = preferred
        self.settings = settings

    @abstractmethod
    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        """Handle one event at steady time `now` and return the effects, in order."""

"""The ground under every system: events in, effects out.

A node is a deterministic value: `step(event, now)` changes the node's own state and
returns effects; it reads no clock, no file, no socket and no unseeded randomness, starts
no thread, and iterates over no set when it decides. The process runtime and the simulator
drive the same node, and a crash is simply the loss of the object.

Systems are written one layer above this, as handlers and verbs (`node.py`). What stands here is
what a driver has to know.

Persistence is structure, not discipline. `Persist` appends a record and carries an id of
the node's choosing, rising by one; the driver answers `Persisted(id)` once that record *and
every earlier one* is durable. A send, reply or note names in `after` the record that it
waits for, and leaves as soon as that is durable (`outbox.py`).

Events and effects are named tuples: immutable, cheap to make by the million, and plain data.
Bodies are JSON-native values and are never changed after they are sent. A record is JSON text: what
a later life reads is what JSON gives back, never an object that this life still changes. Times are
integer nanoseconds.

The shape follows the sans-IO cores of h11 and etcd's raft (entries to persist and messages
to send come out as data).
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
    """The two readings of a node's clock, in nanoseconds. Clock faults move them apart."""

    steady: int
    wall: int


class Member(NamedTuple):
    """One node of a deployed system: its name, its role, its group and its settings.

    A group is a set of nodes that decides by itself, such as a shard; "" where a role has only one.
    """

    name: str
    role: str
    group: str
    settings: Mapping[str, Json]


# Events: what a driver tells a node.


class Started(NamedTuple):
    """The first event after the process came up.

    `records` are those that survived, oldest first. `torn` is the text of a last record that
    was only partly written, which recovery left out of `records`: a node must not use it as
    data. `seed` feeds all randomness of this life of the node.
    """

    records: Sequence[Json]
    torn: str | None
    seed: int


class Received(NamedTuple):
    """A message from a peer or a client. `src` is its name."""

    src: str
    body: Body


class TimerFired(NamedTuple):
    """The timer of that name ran out; it is no longer set."""

    name: str


class Persisted(NamedTuple):
    """The record persisted under `id`, and every earlier one, is durable."""

    id: int


Event: TypeAlias = Started | Received | TimerFired | Persisted


# Effects: what a node asks of its driver. `after` names the persist that an effect waits for.


class Send(NamedTuple):
    """Send `body` to the peer (or client) named `dest`; it may be lost, late or doubled."""

    dest: str
    body: Body
    after: int | None = None


class Reply(NamedTuple):
    """Answer the request `msg_id` of `dest`; the driver fills in `in_reply_to`."""

    dest: str
    msg_id: int
    body: Body
    after: int | None = None


class SetTimer(NamedTuple):
    """Fire `TimerFired(name)` after `delay` nanoseconds; setting it again moves it."""

    name: str
    delay: int


class CancelTimer(NamedTuple):
    """Forget the timer of that name, if it is set."""

    name: str


class Persist(NamedTuple):
    """Append one record to the node's log under `id`: a JSON object as text, whose `type` it repeats."""

    id: int
    type: str
    record: str


class Replace(NamedTuple):
    """Replace the whole log by `records`, atomically: a crash leaves the old log or the new."""

    id: int
    records: Sequence[str]


class Note(NamedTuple):
    """Tell the outside what the node believes; it has no meaning to the protocol.

    Promises, gates ("an election happened") and coverage read notes, and faults learn from them who
    leads. Each system documents its kinds. `again` marks what was noted before a crash and is noted
    once more when the log is replayed.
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

    def __init__(self, me: Member, members: Sequence[Member]) -> None:
        """Know oneself and all members of the system, oneself included, in a fixed order."""
        self.me = me
        self.name = me.name
        self.settings = me.settings
        self.members = tuple(members)
        self.peers = tuple(
            each.name
            for each in members
            if (each.role, each.group) == (me.role, me.group) and each.name != me.name
        )
        """The other members of one's own role and group."""

    @abstractmethod
    def step(self, event: Event, now: Now) -> list[Effect]:
        """Take one event, change this node's state and return the effects, in order."""


# Clients are sans-IO too: the same client runs against processes and in simulation.


class Invoke(NamedTuple):
    """Begin one operation. It must be completed by `deadline` (steady nanoseconds)."""

    f: str
    key: Json
    value: Json
    deadline: int


class Unreachable(NamedTuple):
    """A message to `dest` definitely was not delivered (the connection was refused).

    `msg_id` is that of the message, where the driver knows it: the news may come late, when the session
    has sent another one over a new connection.
    """

    dest: str
    msg_id: int | None = None


class Disconnected(NamedTuple):
    """The connection to `dest` broke; what was sent on it may or may not have arrived."""

    dest: str


ClientEvent: TypeAlias = Invoke | Received | TimerFired | Unreachable | Disconnected


class Complete(NamedTuple):
    """End the open operation.

    `type` is "ok" (it happened, and `value` is what it returned), "fail" (it definitely did
    not happen) or "info" (it may or may not happen, at any later time). `fields` go into the
    history line as they are, such as `{"applied": False}` for a cas that compared unequal.
    """

    type: str
    value: Json = None
    error: Json = None
    fields: Mapping[str, Json] = {}


ClientEffect: TypeAlias = Send | SetTimer | CancelTimer | Complete


class Client(ABC):
    """One client session: its name is the `src` of every request it sends.

    One operation is open at a time. The driver that retires a session (after an info) drops
    the object; late replies to it are discarded.
    """

    def __init__(self, name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Json]) -> None:
        """Name the session, the nodes it may talk to and the one it tries first."""
        self.name = name
        self.nodes = tuple(nodes)
        self.preferred = preferred
        self.settings = settings

    @abstractmethod
    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        """Take one event at steady time `now` and return the effects, in order."""

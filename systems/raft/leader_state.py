"""A Raft leader's volatile state, which is discarded when it steps down.

The paper keeps `nextIndex` and `matchIndex` for each server (Ongaro & Ousterhout 2014, figure 2). The rest
supports ReadIndex (thesis, section 6.4) and the answers to clients.

A round is a numbered broadcast of the leader, and answers echo the number. It is confirmed once a
majority has answered it, which shows that no newer leader had been elected when it began. Only a `Newcomer`
has rounds of another kind: the passes in which a server that is being added is sent the log so far.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ..contract import Json
    from ..node import Request
    from .snapshots import Snapshot


NEVER = -(1 << 62)
"""A steady time before all others."""


class FollowerState(Enum):
    """How a leader brings a follower up to date. A follower goes through these in turn."""

    REPLICATING = auto()
    """The follower is sent entries from the log. No snapshot is being sent to it."""
    RECEIVING_SNAPSHOT = auto()
    """The follower lacks compacted entries, and is sent a snapshot. The leader keeps the later entries."""
    CATCHING_UP = auto()
    """The follower has the snapshot, but not yet all that is committed.

    The leader keeps the entries after the follower's `match`.
    """


@dataclass(slots=True)
class Transfer:
    """A snapshot that is being sent, and how much of its text has arrived."""

    snapshot: Snapshot
    offset: int = 0


class Application(NamedTuple):
    """An emptied server's request to be admitted, which waits for `round` to be confirmed (`joining.py`)."""

    nonce: int
    round: int


@dataclass(slots=True)
class Progress:
    """The leader's view of one follower. Times are steady nanoseconds.

    `match` is the highest index known to be durable there, and `next` the first index of the next message. At
    most one message of entries or one chunk is in flight: `flight` is its last index (0: none), and it was
    sent at `flight_time` in `flight_round`. `round` is the newest round answered, `confirmed` the time when
    that round was sent (for leases, see `reads.py`), and `heard` the time of the newest answer.

    Answers to rounds before `first_round` don't count: they may be from a machine that was since replaced.
    """

    next: int
    heard: int
    match: int = 0
    flight: int = 0
    flight_round: int = 0
    flight_time: int = 0
    round: int = 0
    confirmed: int = NEVER
    first_round: int = 0
    state: FollowerState = FollowerState.REPLICATING
    transfer: Transfer | None = None
    application: Application | None = None

    @property
    def needs_entries_after(self) -> int:
        """The log index after which this follower still needs entries, once any snapshot has arrived."""
        return self.match if self.transfer is None else self.transfer.snapshot.index

    def begin_transfer(self, snapshot: Snapshot) -> Transfer:
        self.state = FollowerState.RECEIVING_SNAPSHOT
        self.transfer = Transfer(snapshot)
        return self.transfer

    def update_state(self, commit_index: int) -> None:
        """Update the follower's `state` after it has acknowledged more of the log.

        It is REPLICATING once it has all committed entries, and CATCHING_UP once its snapshot has arrived.
        """
        if self.match >= commit_index:
            self.state = FollowerState.REPLICATING
            self.transfer = None
        elif self.transfer is not None and self.match >= self.transfer.snapshot.index:
            self.state = FollowerState.CATCHING_UP
            self.transfer = None


class PendingRead(NamedTuple):
    """A read that waits: for `round` to be confirmed, and for `read_index` to be applied."""

    request: Request
    operation: dict[str, Json]
    read_index: int
    round: int


class Newcomer(NamedTuple):
    """A server that is being caught up: its `round` ends at index `target` and began at `began`."""

    server: str
    request: Request
    target: int
    began: int
    round: int = 1


class Change(NamedTuple):
    """A request to add or remove a server, which waits for its answer at the leader.

    It is answered once the configuration at the index `at` is committed, and a majority has answered the
    heartbeat numbered `round`. Only a request that changes nothing needs that heartbeat, as a read does. For
    all others `round` is 0.
    """

    at: int
    request: Request
    round: int = 0


@dataclass(slots=True)
class Leadership:
    """A leader's volatile state.

    `followers` are the servers that it replicates to, and `voters` all of those but a `newcomer`. `start` is
    the first index of its own term. `round` counts its broadcasts, and `sent` has the start times of recent
    ones (for leases). `clients` maps an index to the request that waits for it. `unsaved` is the first index
    that is not yet persisted. `flushing` is true if a broadcast is due at the end of this turn.
    """

    start: int
    unsaved: int
    followers: dict[str, Progress]
    voters: tuple[Progress, ...] = ()
    newcomer: Newcomer | None = None
    change: Change | None = None
    round: int = 0
    sent: dict[int, int] = field(default_factory=dict)
    clients: dict[int, Request] = field(default_factory=dict)
    reads: deque[PendingRead] = field(default_factory=deque)
    flushing: bool = False

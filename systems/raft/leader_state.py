"""A Raft leader's volatile state, which is discarded when it steps down.

The paper keeps `nextIndex` and `matchIndex` for each server (Ongaro & Ousterhout 2014, figure 2). The rest
supports ReadIndex (thesis, section 6.4) and the answers to clients.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from ..contract import Json
    from ..node import Request
    from .snapshots import Snapshot


NEVER = -(1 << 62)
"""A steady time before all others."""


@dataclass(slots=True)
class Progress:
    """The leader's view of one follower. Times are steady nanoseconds.

    `match` is the highest index known to be durable there, and `next` the first index of the next message. At
    most one message of entries is in flight: `flight` is its last index (0: none), and it was sent at
    `flight_time` in `flight_round`. `round` is the newest round answered, `confirmed` the time when that
    round was sent (for leases, see `reads.py`), and `heard` the time of the newest answer.

    `sending` is the index of the snapshot being sent, and `offset` how much of its text has arrived.
    `catching_up` is true from the start of a snapshot until the follower reaches the commit index.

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
    snapshot: Snapshot | None = None
    """The snapshot that it was last sent."""
    sending: int = 0
    offset: int = 0
    catching_up: bool = False
    first_round: int = 0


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
    """A request that waits for the configuration `at` an index to commit, and for `round` to be confirmed."""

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

"""The trials of a plan: a few operations on a quiet cluster, with a fault at one of their messages.

    {"seed": 0, "duration": 0, "trials": [
      {"operation": {"f": "restock", "key": "k1"},
       "rival": {"f": "restock", "key": "k1"},
       "faults": [{"fault": "hold-request", "at": {"asker": "app", "asked": "db", "label": "COMMIT"}}]}]}

A *message point* names a step by roles, a label (`sweep/trials/labels`) and an occurrence. So it is the same
step in every run, whichever node and pooled connection carry it. `sweep/trials` carries trials out, and
`explore --sweep` makes one for each fault at each step.

The further fields of a trial, of its faults and of their points:

    before, then      lists of operations that run before and afterwards
    reads             operations that have to succeed afterwards; they run before and after `then`
    listens, settles  `listens` waits until the operation's work in the background has ended. With `settles`
                      as well, the trial also waits after each call in `before`
    takes             the seconds that the operation or its rival needs when nothing holds it up. A message is
                      held for twice that, unless the rival ends
    nodes             where the operation and its rival go: `[0, 1]` by default, `[1, 1]` for both on the
                      second node
    delay             the seconds between the start of a hold and that of the rival
    rest              the seconds for which the cluster is first heard at rest
    repeats           how often the operation may be called again until its fault strikes, and the rival until
                      it sends the held request
    stops_if_broken   leave out the later trials if a property is broken after this one
    seconds           the length of a `stall`
    asker, asked      roles; the asker may be `clients`
    occurrence        which message with that label, counted from the operation's start or the previous fault;
                      1 by default
    unlike            count only the messages whose reply has none of these shapes
    only              count only the messages with this mark. Without it, all count but those with
                      `names-other-key`

`sweep/trials/marks.py` lists the marks.
"""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, TypeAlias

from msgspec import Meta, Struct

from ..backends.base import CLIENTS
from ..support.typed_json import Count, Positive

FaultName: TypeAlias = Literal["hold-request", "hold-reply", "lose-request", "lose-reply", "kill", "stall"]
HOLD_REQUEST: Final = "hold-request"
HOLD_REPLY: Final = "hold-reply"
LOSE_REQUEST: Final = "lose-request"
LOSE_REPLY: Final = "lose-reply"
KILL: Final = "kill"
STALL: Final = "stall"
MESSAGE_FAULTS: dict[FaultName, str] = {
    HOLD_REQUEST: "the request waits while a rival operation runs",
    HOLD_REPLY: "the request takes effect, and its reply waits while a rival operation runs",
    LOSE_REQUEST: "the request is lost, and its connection is reset",
    LOSE_REPLY: "the request takes effect; its reply is lost, and its connection is reset",
    KILL: "the request takes effect; the asker is killed before it hears so, and started again",
    STALL: "the request waits until a lease has run out, and then while a rival operation runs",
}
HOLDS = (HOLD_REQUEST, HOLD_REPLY, STALL)
MAX_STALL_SECONDS = 86_400
MAX_REPEATS = 1_000
RIVAL_SECONDS = 5.0
"""The extra seconds to wait for a trial's competing operation, the rival, once it is overdue.

The wait ends early if the rival's messages show that it is blocked.
"""
OVERDUE_FACTOR = 2

NodePair: TypeAlias = tuple[Count, Count]
"""Two nodes, by their indices from 0. An index beyond the last node wraps around."""
FIRST_TWO_NODES: NodePair = (0, 1)

Mark: TypeAlias = Literal[
    "request-names-key",
    "reply-names-key",
    "reply-has-data",
    "names-other-key",
    "request-names-id",
    "request-is-new",
    "follows-operation",
]
"""The ways to tell an operation's own message from a background poll that looks the same.

See `sweep/trials/marks.py`.
"""
REQUEST_NAMES_KEY: Final = "request-names-key"
REPLY_NAMES_KEY: Final = "reply-names-key"
REPLY_HAS_DATA: Final = "reply-has-data"
NAMES_OTHER_KEY: Final = "names-other-key"
REQUEST_NAMES_ID: Final = "request-names-id"
REQUEST_IS_NEW: Final = "request-is-new"
FOLLOWS_OPERATION: Final = "follows-operation"


class MessagePoint(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A request from the role `asker`, or from "clients", to the role `asked`.

    `occurrence` counts from the start of the operation, or from the previous fault of the trial. With `only`,
    just the messages with that mark count. With `unlike`, just those whose reply has none of these shapes.
    """

    asker: str
    asked: str
    label: str
    occurrence: Positive = 1
    only: Mark | None = None
    unlike: tuple[str, ...] | None = None

    @property
    def is_known_by_reply(self) -> bool:
        """Whether only its reply shows that a request is the one meant, as for a poll that found work.

        The request itself has been delivered by then.
        """
        return self.only in (REPLY_NAMES_KEY, REPLY_HAS_DATA) or self.unlike is not None

    @property
    def kind(self) -> MessagePoint:
        """This request without what selects one occurrence of it: only its two roles and its label."""
        return MessagePoint(self.asker, self.asked, self.label)

    def __str__(self) -> str:
        text = f"{self.asker} > {self.asked}: {self.label}"
        if self.occurrence > 1:
            text += f" #{self.occurrence}"
        return text


class MessageFault(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A fault of a sweep, which hits one request or its reply. `seconds` is the length of a stall."""

    fault: FaultName
    at: MessagePoint
    seconds: Annotated[float, Meta(ge=0, le=MAX_STALL_SECONDS)] = 0.0

    def __post_init__(self) -> None:
        if self.fault in (HOLD_REQUEST, LOSE_REQUEST) and self.at.is_known_by_reply:
            raise ValueError(f"{self.fault} comes too late at a point that is known by its reply")
        if self.fault == KILL and self.at.asker == CLIENTS:
            raise ValueError("the clients can't be killed")
        if (self.fault == STALL) != bool(self.seconds):
            raise ValueError("a stall needs `seconds`, and no other fault takes them")

    @property
    def strikes_reply(self) -> bool:
        return self.fault in (HOLD_REPLY, LOSE_REPLY, KILL) or self.at.is_known_by_reply

    def __str__(self) -> str:
        return f"{self.fault} at `{self.at}`"


class TrialCall(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """An operation, as a workload's generator would yield it."""

    f: str
    key: Any = None
    value: Any = None


class Trial(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True):
    """One experiment of a sweep: an operation with faults at its messages, and the calls around it.

    The calls run in the order `before`, `operation`, `reads`, `then`, and `reads` again. The `rival` is a
    second operation that competes with the first.

    The `rival` runs while a message is held, or else after the operation. `reads` have to succeed for the
    trial to count. A trial that `listens` waits until the work that it caused in the background has ended.
    If it also `settles`, it waits likewise after each call `before` it, and at its end. The cluster is
    listened to at rest before the first trial that listens, and before any that gives the seconds as `rest`.
    `takes` is how many seconds the operation or the rival needs at most when nothing holds it up.
    `nodes` has the node to which the operation goes and that of the rival, among those that clients use.
    `delay` is how many seconds after the start of a hold the rival begins.
    `repeats` is for a step that comes only on some calls: how often the operation may be called again until
    its fault strikes, and the rival until it has sent the held request too.
    `stops_if_broken` leaves out the later trials if a property is broken after this one.
    """

    before: tuple[TrialCall, ...] = ()
    operation: TrialCall
    rival: TrialCall | None = None
    faults: tuple[MessageFault, ...] = ()
    reads: tuple[TrialCall, ...] = ()
    then: tuple[TrialCall, ...] = ()
    listens: bool = False
    settles: bool = False
    rest: Annotated[float, Meta(ge=0, le=MAX_STALL_SECONDS)] = 0.0
    takes: Annotated[float, Meta(ge=0, le=MAX_STALL_SECONDS)] = 0.0
    nodes: NodePair = FIRST_TWO_NODES
    delay: Annotated[float, Meta(ge=0, le=MAX_STALL_SECONDS)] = 0.0
    repeats: Annotated[int, Meta(ge=0, le=MAX_REPEATS)] = 0
    stops_if_broken: bool = False

    def __post_init__(self) -> None:
        if any(fault.fault in HOLDS for fault in self.faults[1:]):
            raise ValueError("only the first fault of a trial can hold a message")
        if self.settles and not self.listens:
            raise ValueError("`settles` needs `listens`")

    @property
    def overdue_after(self) -> float:
        """The seconds after which an operation of the trial counts as blocked, and not merely as slow."""
        return OVERDUE_FACTOR * self.takes

    @property
    def patience(self) -> float:
        """The client timeout in seconds that this trial needs.

        A client that gave up on an operation while its message is held back would hide that operation's
        result.
        """
        # The operation may run until it is overdue, then wait as long for its rival, and then go on.
        running = (3 + self.repeats) * self.overdue_after
        stalls = sum(fault.seconds for fault in self.faults)
        return stalls + self.delay + self.rest + running + 2 * RIVAL_SECONDS

    def threads(self, node_count: int) -> tuple[int, int]:
        """Return the client threads of the operation and of the rival. Thread i uses node i mod the count."""
        own, rivals = (place % node_count for place in self.nodes)
        return own, rivals + node_count * (own == rivals)

    @property
    def calls(self) -> list[TrialCall]:
        calls = (*self.before, self.operation, self.rival, *self.reads, *self.then)
        return [call for call in calls if call is not None]

"""`trials.json`: what happened in each trial of a run. It has labels, and none of the messages' values.

Times are nanoseconds since the run began.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, TypeAlias

from msgspec import Struct

from ...faults.trials import (
    NAMES_OTHER_KEY,
    REPLY_NAMES_KEY,
    REQUEST_NAMES_KEY,
    FaultName,
    Mark,
    MessagePoint,
)
from ...support.typed_json import from_json, to_json

if TYPE_CHECKING:
    from ...store.directory import RunDirectory

TRIALS = "trials.json"

Side: TypeAlias = Literal["operation", "rival", "either", "later"]
"""Whose message it is. It is "either" if both sides ran at once, and could not be told apart."""


class Message(Struct, kw_only=True, omit_defaults=True):
    """A recorded request from one role (`asker`) to another (`asked`), and its reply.

    `node` is the node that sent it.
    """

    asker: str
    asked: str
    label: str
    node: str
    sent: int
    answered: int | None = None
    reply: str = ""
    shape: str = ""
    """A short digest of the reply without its values (`sweep/trials/labels/shapes.py`)."""
    marks: list[Mark] = []
    touches: list[str] = []
    lease: float = 0.0
    may_write: bool = False
    """False if it only reads, or its reply shows that it changed nothing."""
    side: Side = "operation"
    faults_before: int = 0
    fault: FaultName | None = None
    released: int | None = None
    """When the message was let through, if a fault held it back."""

    @property
    def names_key(self) -> bool:
        return REQUEST_NAMES_KEY in self.marks or REPLY_NAMES_KEY in self.marks

    @property
    def selectors(self) -> list[Mark | None]:
        """The values of a fault's filter `MessagePoint.only` that this message passes.

        These are the message's marks, such as "request-names-key". None, which is no filter, is included
        unless the message belongs to another trial.
        """
        if NAMES_OTHER_KEY in self.marks:
            return list(self.marks)
        return [None, *self.marks]

    @property
    def kind(self) -> MessagePoint:
        """The kind of the request: the roles of its sender and its receiver, and its label."""
        return MessagePoint(self.asker, self.asked, self.label)

    def counts_for(self, point: MessagePoint) -> bool:
        """Return whether this message passes the filters of a fault's target `point`.

        The target may require a mark, such as that the request has the trial's key, or an unusual form of
        reply. The caller compares the roles and the label.
        """
        if point.unlike is not None and (self.answered is None or self.shape in point.unlike):
            return False
        return point.only in self.selectors


class UnreadLink(Struct, frozen=True):
    """Two roles that spoke a protocol which the sweep can't parse, such as "TLS"."""

    asker: str
    asked: str
    protocol: str


class RoleLink(Struct, kw_only=True, omit_defaults=True):
    """The totals of all traffic from one role to another in a run, whichever trial it belongs to."""

    asker: str
    asked: str
    requests: int = 0
    set_ups: int = 0
    """How many of the requests only set a connection up. They are not recorded."""
    unrecorded: int = 0
    """How many requests were not recorded, because the same one had come hundreds of times just before."""
    pushed: int = 0
    """Messages of the server that answer no request."""
    unread: dict[str, int] = {}
    """The number of bytes that could not be parsed, by the protocol that they seem to be in."""


class TrialRecord(Struct, kw_only=True, omit_defaults=True):
    """What was recorded of one trial of a sweep, from the start of its operation."""

    began: int
    completed: int = 0
    """When its operation ended."""
    ended: int = 0
    outcome: str = ""
    """How its operation ended: "ok", "fail" or "info"."""
    result: str = ""
    """The operation's result or error, as JSON without the trial's key."""
    struck: int = 0
    """How many of its faults were reached."""
    messages: list[Message] = []
    others: list[Message] = []
    """The messages of that time that name the key of another trial."""
    unread: list[UnreadLink] = []
    unjudged: str = ""
    """Why it proves nothing, although its faults struck."""
    was_bypassed: bool = False
    """Whether the operation sent the same request again and ended, while the first was still held back."""
    rival_waited: bool = False
    """Whether the held message was released before the competing operation ended, which seemed blocked."""
    rival_outcome: str = ""
    """How the rival of a held message ended."""
    is_unfinished: bool = False
    """Whether the trial's job did not end in time. The run then goes on to its final wait for all jobs."""
    passed: bool = False
    """Whether every property of the run was checked right after it, and held."""
    broken: list[str] = []
    """The kinds of violation that this check found. The run's verdict decides in the end."""


class TrialLog(Struct, kw_only=True):
    """The contents of `trials.json`: a record of each trial that was begun, in the plan's order.

    `idle` has the messages that the cluster sent while it was idle.
    """

    version: Literal[1] = 1
    trials: list[TrialRecord] = []
    idle: list[Message] = []
    between: list[Message] = []
    """The messages outside of trials: at the start, at rest, of the calls `before`, and at the end."""
    links: list[RoleLink] = []
    rehearsed: bool = False
    """Whether the workload's final operations also ran between trials. Those are not in the history."""


def write_trials(directory: RunDirectory, log: TrialLog) -> None:
    directory.write(TRIALS, to_json(log))


def read_trials(directory: RunDirectory) -> TrialLog:
    """Return the log of a run, which is empty if the run ended without one.

    Raises:
        UsageError: the file is damaged.
    """
    if not (directory.path / TRIALS).exists():
        return TrialLog()
    return from_json(TrialLog, directory.read(TRIALS), str(directory.path / TRIALS))

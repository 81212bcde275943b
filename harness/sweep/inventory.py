"""Lists each kind of message that a sweep's runs without faults had, and whether a fault was tried at it.

A kind of message is a request with a kind of reply. A poll that found work is another kind than an empty one.
The sweep can't pass if an operation may have sent a write at which no fault can be aimed, or if some of its
traffic can't be parsed.
"""

from __future__ import annotations

from collections import Counter
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from msgspec import Struct

from splitbrain.checkers.values import listed

from ..faults.trials import NAMES_OTHER_KEY, MessagePoint
from .aims import WRITE_ROUNDS, aims_at, is_right_after
from .baseline import REPEATS, Purpose, reply_of
from .grid import Result
from .message_faults import script_of
from .trials.labels.connection import PROTOCOLS
from .trials.log import UnreadLink

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from .baseline import BaselineCall
    from .grid import Experiment
    from .scenarios import OperationInState
    from .trials.log import Message, TrialLog, TrialRecord


class Status(StrEnum):
    """What a sweep has done with a kind of message, such as injecting a fault at it.

    If several apply, the one that is listed first counts.
    """

    LONG_LOOP = "long-loop"
    STRUCK = "struck"
    NOT_STRUCK = "not-struck"
    NO_FAULT = "no-fault"
    UNSWEPT = "unswept"
    UNREAD = "unread"
    AT_REST = "at-rest"
    RARE = "rare"
    OUTSIDE = "outside"
    UNREAD_OUTSIDE = "unread-outside"
    AFTER_A_FAULT = "after-a-fault"


MEANINGS = {
    Status.LONG_LOOP: f"Possible writes in a loop of more than {WRITE_ROUNDS} rounds",
    Status.STRUCK: "Struck",
    Status.NOT_STRUCK: "Steps that no trial has struck yet",
    Status.NO_FAULT: "Steps at which none of the chosen faults can strike",
    Status.UNSWEPT: "Possible writes that could not be made steps",
    Status.UNREAD: "Unreadable traffic during an operation",
    Status.AT_REST: "Messages that the cluster also sends without any operation",
    Status.RARE: "Rare messages that did not recur when the calls were repeated",
    Status.OUTSIDE: "Messages of set-ups, of final operations and of the calls after a trial",
    Status.UNREAD_OUTSIDE: "Unreadable traffic between operations",
    Status.AFTER_A_FAULT: "Messages that came only after a fault or in a race",
}
DOUBTS = (Status.LONG_LOOP, Status.UNSWEPT, Status.UNREAD)
OF_OPERATIONS = (
    Status.LONG_LOOP,
    Status.STRUCK,
    Status.NOT_STRUCK,
    Status.NO_FAULT,
    Status.UNSWEPT,
    Status.RARE,
)


class Kind(NamedTuple):
    """A kind of message: a request and its kind of reply.

    `is_fetch` means that the idle cluster sends the same request, but gets another reply, as with a poll.
    """

    request: MessagePoint
    reply: str
    is_fetch: bool = False


class Entry(Struct, frozen=True):
    """A kind of message in a verdict. For unreadable traffic, `label` is the protocol and `count` bytes."""

    asker: str
    asked: str
    label: str
    reply: str
    count: int
    status: Status


class Inventory:
    """Lists each kind of message that a sweep has seen, and whether a fault was injected at it.

    It starts from the runs without faults. `operations` are the names of those that are swept.
    """

    def __init__(
        self,
        logs: Sequence[TrialLog] = (),
        made: Sequence[BaselineCall] = (),
        scenarios: Sequence[OperationInState] = (),
        operations: Collection[str] = (),
    ) -> None:
        self.has_stray_writes = False
        """Whether some write was seen at which no fault can be aimed.

        A survey that waits after each call may find the operation that causes it.
        """
        self._counts: Counter[Kind] = Counter()
        self._statuses: dict[Kind, Status] = {}
        self._links = [link for log in logs for link in log.links]
        self._unread = {link for log in logs for record in log.trials for link in record.unread}
        steps = [step for scenario in scenarios for step in scenario.steps]
        self._requests = {step.point.kind for step in steps}
        self._writes = {step.point.kind for step in steps if step.expected.may_write}
        for step in steps:
            for reply in step.expected.replies:
                self._note(Kind(step.point.kind, reply, step.point.is_known_by_reply), Status.NO_FAULT)
        self._calls_with = Counter(
            request
            for call in made
            if call.purpose is not Purpose.FIRST
            for request in {one.kind for one in call.messages}
        )
        for call in made:
            self._add_call(call, operations)
        for log in logs:
            for message in log.between:
                self._add(message, made[0], Status.OUTSIDE)
                if message.asker in made[0].rest.workers and self._is_stray(message, made[0]):
                    self.has_stray_writes = True

    def _add_call(self, call: BaselineCall, operations: Collection[str]) -> None:
        rounds: Counter[MessagePoint] = Counter()
        for message in (*call.record.messages, *call.record.others):
            # `sweeps` may name a rival that is no operation of the workload, and so has no steps.
            is_of_operation = message.side == "operation" or (
                message.side == "rival" and call.script.rival in operations
            )
            may_be_of_start = call.purpose is Purpose.FIRST and not call.may_await(message)
            if may_be_of_start or not is_of_operation:
                status = Status.OUTSIDE
            elif self._is_stray(message, call):
                self.has_stray_writes = True
                status = Status.UNSWEPT if self._may_be_caused(message, call) else Status.RARE
            else:
                is_round = (
                    message.side == "operation" and call.may_cause(message) and _is_own_write(message, call)
                )
                rounds[message.kind] += is_round
                status = Status.LONG_LOOP if is_round and rounds[message.kind] > WRITE_ROUNDS else Status.RARE
            self._add(message, call, status)

    def _may_be_caused(self, message: Message, call: BaselineCall) -> bool:
        """Return whether an operation may have caused a message.

        It is ruled out only if the message looks like that of a slow timer: it is rare, names no key, and
        doesn't closely follow a step of the operation.
        """
        if message.side == "rival" or message.names_key or NAMES_OTHER_KEY in message.marks:
            return True
        steps = (sent for sent in call.messages if sent.kind in self._requests)
        return (
            self._calls_with[message.kind] >= REPEATS
            or call.may_await(message)
            or is_right_after(message, steps)
        )

    def _is_stray(self, message: Message, call: BaselineCall) -> bool:
        return _is_own_write(message, call) and message.kind not in self._writes

    def _add(self, message: Message, call: BaselineCall, status: Status) -> None:
        at_rest = call.rest.like(message, is_awaited=call.may_await(message))
        aims = aims_at(message, at_rest)
        kind = Kind(message.kind, reply_of(message), bool(aims) and aims[0].is_known_by_reply)
        self._counts[kind] += 1
        if status not in DOUBTS and call.rest.has(message) and not message.names_key:
            status = Status.AT_REST
        self._note(kind, status)

    def _note(self, kind: Kind, status: Status) -> None:
        self._statuses[kind] = min(status, self._statuses.get(kind, status), key=list(Status).index)

    def add_trial(self, record: TrialRecord) -> None:
        """Add the requests of a trial with faults that never came without faults.

        Requests after the trial's end are ignored, since they belong to the final wait for background jobs.
        """
        known = {
            kind.request for kind, status in self._statuses.items() if status is not Status.AFTER_A_FAULT
        }
        for message in (*record.messages, *record.others):
            if message.kind not in known and message.sent <= record.ended:
                kind = Kind(message.kind, reply_of(message))
                self._counts[kind] += 1
                self._note(kind, Status.AFTER_A_FAULT)

    def newly_unread(self, record: TrialRecord) -> str:
        """Return a sentence on a trial's unparsable traffic that never came without faults, or ""."""
        return next((_sentence_on_unread(link) for link in record.unread if link not in self._unread), "")

    def doubts(self) -> Iterator[str]:
        """Yield a sentence for each gap in the coverage of messages that prevents a pass, with advice."""
        yield from map(_sentence_on_unread, sorted(self._unread, key=str))
        for kind, status in self._statuses.items():
            if status is Status.UNSWEPT:
                yield (
                    f"`{kind.request}` may write, and was not swept: it came too seldom, too late, or only "
                    "from a competing operation. Let an operation cause it every time and at once, or name "
                    "its set-up in "
                    "`sweeps`."
                )
            elif status is Status.LONG_LOOP:
                yield (
                    f"`{kind.request}` may write, and only its first {WRITE_ROUNDS} rounds were swept. "
                    "Give the operation fewer items for the test."
                )

    def entries(self, experiments: Sequence[Experiment]) -> list[Entry]:
        """Return each kind of message, with what these experiments have done to it."""
        for experiment in experiments:
            script = script_of(experiment)
            point = script.faults[-1].at
            reply = experiment.struck_reply
            if experiment.result in (Result.OK, Result.BROKEN) and reply is not None:
                self._note(Kind(point.kind, reply, point.is_known_by_reply), Status.STRUCK)
            else:
                self._note(
                    Kind(point.kind, script.expected.replies[0], point.is_known_by_reply), Status.NOT_STRUCK
                )
        entries = [
            Entry(
                kind.request.asker,
                kind.request.asked,
                kind.request.label,
                f"{kind.reply}, unlike at rest".removeprefix(", ") if kind.is_fetch else kind.reply,
                self._counts[kind],
                status,
            )
            for kind, status in self._statuses.items()
        ]
        sizes: Counter[UnreadLink] = Counter()
        for link in self._links:
            sizes.update(
                {UnreadLink(link.asker, link.asked, name): size for name, size in link.unread.items()}
            )
        for unread, size in sizes.items():
            status = Status.UNREAD if unread in self._unread else Status.UNREAD_OUTSIDE
            entries.append(Entry(unread.asker, unread.asked, unread.protocol, "", size, status))
        return sorted(entries, key=lambda entry: list(Status).index(entry.status))


def _is_own_write(message: Message, call: BaselineCall) -> bool:
    return message.may_write and (message.names_key or not call.rest.has(message))


def _sentence_on_unread(link: UnreadLink) -> str:
    sentence = f"What {link.asker} asks of {link.asked} was not swept: it is {link.protocol}."
    if link.protocol == "TLS":
        return f"{sentence} Switch TLS off for the test."
    readable = listed([protocol.name for protocol in PROTOCOLS], "or")
    return f"{sentence} Let it speak {readable} for the test, or test this link with `splitbrain run`."

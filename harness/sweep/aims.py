"""Finds the messages that an operation causes, and a way for a fault to recognise each of them.

Each such message is a step of the sweep. A request that the idle cluster never sends is recognised by its
label and by the number of its occurrence. One that the idle cluster sends too needs more: a mark that it
lacks when idle (`sweep/trials/marks.py`), or a reply of another shape. If it has neither but may write, it is
still a step if it comes in every repeat, during the operation or right after another step. A fault may still
hit the wrong message, so `credit.py` checks what it has hit.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..faults.trials import (
    FOLLOWS_OPERATION,
    NAMES_OTHER_KEY,
    REPLY_NAMES_KEY,
    REQUEST_IS_NEW,
    REQUEST_NAMES_ID,
    REQUEST_NAMES_KEY,
    Mark,
    MessagePoint,
)
from .baseline import reply_of
from .grid import Expected

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from .baseline import BaselineCall
    from .trials.log import Message

READ_ROUNDS, WRITE_ROUNDS = 3, 20
"""How many repeats of one request in an operation get faults, if it only reads and if it may write."""
RIGHT_AFTER_NS = SECOND // 4
BEST_FIRST: tuple[Mark | None, ...] = (
    NAMES_OTHER_KEY,
    REQUEST_NAMES_KEY,
    REPLY_NAMES_KEY,
    REQUEST_NAMES_ID,
    REQUEST_IS_NEW,
    None,
    FOLLOWS_OPERATION,
)
"""The filters (`MessagePoint.only`) by which a fault can recognise its message, the most reliable first.

With None, the message's label is enough, or the form of its reply is used.
"""


class ScenarioStep(NamedTuple):
    """One message that an operation causes, at which a sweep injects faults.

    `point` says how a fault recognises the message, and `expected` what the message was like without faults.
    """

    point: MessagePoint
    expected: Expected
    is_occasional: bool = False
    """Whether only some calls in the same state send this message, as when IDs are fetched in blocks."""

    @property
    def is_awaited(self) -> bool:
        return self.expected.is_awaited

    @property
    def kind(self) -> tuple[MessagePoint, tuple[str, ...], bool]:
        """What makes two steps alike: the request, the kinds of its reply, and whether it may write."""
        return self.point.kind, self.expected.replies, self.expected.may_write


def aims_at(message: Message, at_rest: Sequence[Message]) -> list[MessagePoint]:
    """Return the ways in which a fault can recognise `message`, the most reliable first.

    Each way tells it from the similar messages in `at_rest`, which the cluster sends without any operation.
    """
    request, marks = message.kind, message.marks
    if NAMES_OTHER_KEY in marks:  # an ID that all keys share may have been taken for that of another trial
        return [] if at_rest else [replace(request, only=NAMES_OTHER_KEY)]
    if not at_rest:
        return [request]
    telling = [REQUEST_NAMES_KEY, REPLY_NAMES_KEY, REQUEST_NAMES_ID]
    if REQUEST_IS_NEW not in at_rest[-1].marks:
        telling.append(REQUEST_IS_NEW)
    aims = [replace(request, only=mark) for mark in telling if mark in marks]
    shapes = sorted({other.shape for other in at_rest} - {""})
    if message.answered is not None and message.shape not in shapes:
        aims.append(replace(request, unlike=tuple(shapes)))
    return aims


def numbered(
    messages: Sequence[Message], aims: Callable[[Message], Iterable[MessagePoint]], since: int
) -> Iterator[tuple[MessagePoint, Message]]:
    """Yield (target, message) pairs, with each target set to the occurrence that selects its message.

    `aims` returns the ways in which a fault can recognise a message. If a message is the third that matches
    such a target, the target's `occurrence` becomes 3. Messages are counted from the time `since`, as
    `Traffic` counts them.
    """
    alike: dict[MessagePoint, list[Message]] = defaultdict(list)
    for message in messages:
        alike[message.kind].append(message)
        for aim in aims(message):
            if aim.is_known_by_reply or message.sent >= since:
                counted = (one for one in alike[message.kind] if aim.is_known_by_reply or one.sent >= since)
                yield replace(aim, occurrence=sum(one.counts_for(aim) for one in counted)), message


def is_right_after(message: Message, steps: Iterable[Message]) -> bool:
    """Return whether the sender or receiver of one of `steps` sent `message` just after its reply."""
    return any(
        message.node == step.node or message.asker == step.asked
        for step in steps
        if step is not message and step.answered is not None
        if 0 <= message.sent - step.answered <= RIGHT_AFTER_NS
    )


def steps_of(calls: Sequence[BaselineCall]) -> list[ScenarioStep]:
    """Return the messages that most of these `calls` of one operation caused, as targets for faults."""
    chosen: dict[MessagePoint, list[tuple[BaselineCall, Message]]] = {}
    taken: dict[BaselineCall, dict[int, Message]] = {call: {} for call in calls}
    points = {call: list(numbered(call.messages, _aims_in(call), call.record.began)) for call in calls}
    for only in BEST_FIRST:
        polls = {point.kind for point in chosen if point.is_known_by_reply}
        found = defaultdict(list)
        for call in calls:
            for point, message in points[call]:
                if point.only != only or id(message) in taken[call]:
                    continue
                is_near = message.kind not in polls and is_right_after(message, taken[call].values())
                if only != FOLLOWS_OPERATION or call.may_await(message) or is_near:
                    found[point].append((call, message))
        needed = len(calls) if only == FOLLOWS_OPERATION else len(calls) // 2 + 1
        for point, messages in found.items():
            if len(messages) >= needed:
                chosen[point] = messages
                for call, message in messages:
                    taken[call][id(message)] = message

    def place(point: MessagePoint) -> int:
        call, message = chosen[point][0]
        return next(place for place, other in enumerate(call.messages) if other is message)

    steps = (_step(point, chosen[point]) for point in sorted(chosen, key=place))
    return [step for step in steps if step.point.occurrence <= _rounds(step)]


def _aims_in(call: BaselineCall) -> Callable[[Message], list[MessagePoint]]:
    def aims(message: Message) -> list[MessagePoint]:
        if not call.may_cause(message):
            return []
        is_awaited = call.may_await(message)
        at_rest = call.rest.like(message, is_awaited=is_awaited)
        found = aims_at(message, at_rest)
        # A reply of "0 rows" is trusted only in the background, since a trigger may have written.
        if at_rest and FOLLOWS_OPERATION in message.marks and (message.may_write or is_awaited):
            found.append(replace(message.kind, only=FOLLOWS_OPERATION))
        return found

    return aims


def _step(point: MessagePoint, seen: Sequence[tuple[BaselineCall, Message]]) -> ScenarioStep:
    is_awaited = all(call.may_await(message) for call, message in seen)
    return ScenarioStep(point, replace(expected_of([message for _, message in seen]), is_awaited=is_awaited))


def expected_of(messages: Sequence[Message]) -> Expected:
    """Return what several occurrences of one message have in common, such as their kinds of reply.

    If some of them may have written, only the replies of those count.
    """
    writes = [message for message in messages if message.may_write]
    replies = Counter(map(reply_of, writes or messages))
    return Expected(
        replies=tuple(reply for reply, _ in replies.most_common()),
        may_write=bool(writes),
        names_key=all(REQUEST_NAMES_KEY in message.marks for message in messages),
    )


def _rounds(step: ScenarioStep) -> int:
    return WRITE_ROUNDS if step.expected.may_write else READ_ROUNDS

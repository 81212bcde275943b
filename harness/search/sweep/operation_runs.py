"""One run of an operation in the lesson, and which of its messages could be steps."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.base import CLIENTS
from ...faults.trials import (
    FOLLOWS_OPERATION,
    NAMES_OTHER_KEY,
    REQUEST_IS_NEW,
    REQUEST_NAMES_ID,
    Mark,
    MessagePoint,
)
from ...runner.trials.idle import numbered, unasked_roles
from .lessons import Purpose

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...runner.trials.idle import Polling
    from ...spec.trial_log import Message, TrialRecord
    from .grid import Script

GUESSES: tuple[Mark, ...] = (REQUEST_NAMES_ID, REQUEST_IS_NEW, FOLLOWS_OPERATION)
"""The marks by which a write that also comes at rest is tried, the best first."""

Steps = dict[MessagePoint, bool]
"""Points in the order of their messages, each with whether that may write."""


@dataclass(eq=False)
class OperationRun:
    """A trial without faults, as planned and as recorded."""

    purpose: Purpose
    script: Script
    record: TrialRecord
    polling: Polling
    is_settled: bool
    """Whether it began after the background work of the calls before it, and waited for its own."""

    @cached_property
    def messages(self) -> list[Message]:
        """All that was sent during the trial, whomever it seems to belong to."""
        return sorted([*self.record.messages, *self.record.others], key=self._time_of)

    @cached_property
    def workers(self) -> set[str]:
        """The roles that fetch their work. What they send may still be for an earlier operation."""
        return unasked_roles(self.messages) & self.polling.roles

    @cached_property
    def end(self) -> int:
        """When the operation had ended, and so had the last message that names its key."""
        keyed = (message for message in self.record.messages if message.names_key and message.side != "later")
        return max([self.record.completed, *(message.answered or message.sent for message in keyed)])

    @cached_property
    def points(self) -> list[tuple[MessagePoint, Message]]:
        """The messages that are surely no polls, each with its point."""
        return list(self.polling.steps(message for message in self.messages if message.side != "later"))

    @cached_property
    def selecting(self) -> list[list[MessagePoint]]:
        """For each of the `messages`, all points that mean it."""
        return [list(points.values()) for points, _ in numbered(self.messages)]

    @property
    def has_written(self) -> bool:
        """Whether data may have changed. A request to a service that asks others changes none by itself."""
        services = {message.asker for message in self.messages}
        return any(
            message.may_write and message.asked not in services and self.is_caused(message)
            for message in self.messages
        )

    @property
    def background_roles(self) -> set[str]:
        """The roles that wrote for the operation, without its waiting for them."""
        if not self.script.listens:  # what is heard then may be left over from the trial before
            return set()
        return {
            message.asker
            for point, message in self.points
            if message.may_write and point.only != NAMES_OTHER_KEY and not self.may_await(message)
        }

    def may_await(self, message: Message) -> bool:
        """Return whether a request was made and answered during the operation, and not by a worker."""
        if message.answered is None or message.asker in self.workers:
            return False
        return self.record.began <= message.sent and message.answered <= self.record.completed

    def awaited_kinds(self, *, writing: bool) -> set[MessagePoint]:
        """Return the requests that the operation may have waited for, and that may have written or not."""
        return {one.kind for one in filter(self.may_await, self.messages) if one.may_write == writing}

    @property
    def status(self) -> str:
        """The reply to our client's last request, such as an HTTP status."""
        own = [message for message in self.messages if message.asker == CLIENTS and message.side != "later"]
        return own[-1].reply if own else ""

    def is_caused(self, message: Message) -> bool:
        """Return whether a message names the operation's key or ID, or came while its node worked on it."""
        if self.purpose is Purpose.FIRST and message.asker in self.workers:  # they may still be starting
            return message.names_key
        if message.names_key or REQUEST_NAMES_ID in message.marks:
            return True
        if self.is_settled and id(message) in self._of_fetched_work:
            return True
        return message.sent <= self.end and FOLLOWS_OPERATION in message.marks

    def tells_apart(self, kind: MessagePoint, mark: Mark) -> bool:
        """Return whether a timer's request would lack a mark. On a new cluster, its values are new too."""
        if mark == REQUEST_IS_NEW and self.purpose is Purpose.FIRST:
            return False
        return self.polling.tells_apart(kind, mark)

    def may_be_left_over(self, message: Message) -> bool:
        """Return whether a request of the background may belong to an earlier call."""
        if NAMES_OTHER_KEY in message.marks:
            return True
        return not self.is_settled and not self.may_await(message)

    def round_of(self, message: Message) -> int:
        """Return how many requests with its label a message's node had sent by then, in the same call."""
        of_its_call = self.polling.steps(one for one in self.messages if one.side == message.side)
        alike = (one for _, one in of_its_call if (one.kind, one.node) == (message.kind, message.node))
        return sum(one.sent <= message.sent for one in alike)

    @cached_property
    def _of_fetched_work(self) -> set[int]:
        """The `id` of each poll that found work, and of its node's messages until that polls again."""
        fetches = {id(message) for point, message in self.points if point.is_known_by_reply}
        busy_since: dict[str, MessagePoint] = {}
        found = set()
        for message in self.messages:
            if id(message) in fetches:
                busy_since[message.node] = message.kind
            elif busy_since.get(message.node) == message.kind:
                del busy_since[message.node]
            if message.node in busy_since:
                found.add(id(message))
        return found

    def _time_of(self, message: Message) -> int:
        """A blocking pop was sent before the trial, and counts from its reply."""
        return message.sent if message.sent >= self.record.began else message.answered or message.sent


def guessed_steps(runs: Sequence[OperationRun]) -> dict[MessagePoint, list[MessagePoint]]:
    """Return, by kind, the points for writes that also come at rest, and that most of these runs may cause.

    Each kind is picked out by the best mark that it has. In the background, the weakest picks out only the
    first message, since a periodic task goes on sending more.
    """
    seen: dict[tuple[MessagePoint, Mark], Counter[MessagePoint]] = defaultdict(Counter)
    for run in runs:
        points = set()
        sent_in_it = (message for message in run.messages if message.sent >= run.record.began)
        for by_mark, message in numbered(sent_in_it):
            # A reply of "0 rows" is trusted only in the background, since a trigger may have written.
            is_candidate = message.may_write or run.may_await(message)
            if is_candidate and not message.names_key and run.polling.has(message.kind):
                for mark in GUESSES:
                    if mark in by_mark and run.tells_apart(message.kind, mark):
                        only_first = mark == FOLLOWS_OPERATION and not run.may_await(message)
                        points.add(replace(by_mark[mark], occurrence=1) if only_first else by_mark[mark])
        for point in sorted(points, key=str):
            assert point.only is not None
            seen[point.kind, point.only][point] += 1
    steps: dict[MessagePoint, list[MessagePoint]] = {}
    for (kind, _), counts in sorted(seen.items(), key=lambda item: GUESSES.index(item[0][1])):
        if usual := [point for point, count in counts.items() if 2 * count > len(runs)]:
            steps.setdefault(kind, usual)
    return steps

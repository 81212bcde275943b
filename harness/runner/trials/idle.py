"""Tells the messages that an operation causes from those that the cluster sends anyway."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.base import CLIENTS
from ...faults.trials import REPLY_HAS_DATA, Mark, MessagePoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...spec.trial_log import Message


class Polling:
    """The requests of a cluster at rest: polls, heartbeats and health checks."""

    def __init__(self, idle: Iterable[Message]) -> None:
        self._marks: dict[MessagePoint, set[Mark]] = defaultdict(set)
        for message in idle:
            self._marks[message.kind].update(mark for mark in message.marks if mark == REPLY_HAS_DATA)
        self.roles = {kind.asker for kind in self._marks}

    def point_of(self, message: Message) -> MessagePoint | None:
        """Return the point that picks a message out from the polls, or None if it is one of them."""
        if message.kind not in self._marks:
            return message.kind
        for mark in message.marks:
            if mark not in self._marks[message.kind]:
                return replace(message.kind, only=mark)
        return None

    def steps(self, messages: Iterable[Message]) -> Iterator[tuple[MessagePoint, Message]]:
        """Yield the messages that are no polls, each with its point."""
        counts: Counter[MessagePoint] = Counter()
        for message in messages:
            if point := self.point_of(message):
                counts[point] += 1
                yield replace(point, occurrence=counts[point]), message


def unasked_roles(messages: Iterable[Message]) -> set[str]:
    """Return the roles that ask and are never asked: workers, which fetch their work."""
    links = {(message.asker, message.asked) for message in messages}
    return {asker for asker, _ in links} - {asked for _, asked in links} - {CLIENTS}

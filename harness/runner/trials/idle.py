"""Tells the messages that an operation causes from those that the cluster sends anyway."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ...backends.base import CLIENTS
from ...faults.trials import (
    NAMES_OTHER_KEY,
    REPLY_HAS_DATA,
    REPLY_NAMES_KEY,
    REQUEST_IS_NEW,
    REQUEST_NAMES_KEY,
    Mark,
    MessagePoint,
)

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...spec.trial_log import Message

SURE_MARKS: tuple[Mark, ...] = (REQUEST_NAMES_KEY, REPLY_NAMES_KEY, REPLY_HAS_DATA)


class Polling:
    """The requests of a cluster at rest: polls, heartbeats and health checks."""

    def __init__(self, idle: Iterable[Message]) -> None:
        self._marks: dict[MessagePoint, set[Mark]] = {}
        for message in idle:
            # The first request of a kind may be new although all later ones repeat it.
            telling = {REPLY_HAS_DATA, REQUEST_IS_NEW} if message.kind in self._marks else {REPLY_HAS_DATA}
            marks = self._marks.setdefault(message.kind, set())
            marks.update(mark for mark in message.marks if mark in telling)
        self.roles = {kind.asker for kind in self._marks}

    def has(self, kind: MessagePoint) -> bool:
        """Return whether a request also comes at rest."""
        return kind in self._marks

    def tells_apart(self, kind: MessagePoint, mark: Mark) -> bool:
        """Return whether such a request lacks a mark at rest."""
        return mark not in self._marks[kind]

    def steps(self, messages: Iterable[Message]) -> Iterator[tuple[MessagePoint, Message]]:
        """Yield the messages that are surely no polls, each with the point that picks it out."""
        for points, message in numbered(messages):
            kind = message.kind
            if not self.has(kind):
                yield points.get(None) or points[NAMES_OTHER_KEY], message
            elif sure := [mark for mark in SURE_MARKS if mark in points and self.tells_apart(kind, mark)]:
                yield points[sure[0]], message


def numbered(messages: Iterable[Message]) -> Iterator[tuple[Mapping[Mark | None, MessagePoint], Message]]:
    """Yield each message with all points that mean it, by their `only`. They count as `Traffic` does."""
    counts: Counter[tuple[MessagePoint, Mark | None]] = Counter()
    for message in messages:
        kind = message.kind
        counts.update((kind, only) for only in message.selectors)
        points = {only: replace(kind, only=only, occurrence=counts[kind, only]) for only in message.selectors}
        yield points, message


def unasked_roles(messages: Iterable[Message]) -> set[str]:
    """Return the roles that ask and are never asked: workers, which fetch their work."""
    links = {(message.asker, message.asked) for message in messages}
    return {asker for asker, _ in links} - {asked for _, asked in links} - {CLIENTS}

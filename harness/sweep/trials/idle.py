"""Recognises the requests that an idle cluster sends by itself: polls, heartbeats and health checks."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ...backends.base import CLIENTS

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...faults.trials import MessagePoint
    from .log import Message


class Polling:
    """The requests that an idle cluster sends by itself, and the forms of their replies."""

    def __init__(self, idle: Iterable[Message]) -> None:
        self._shapes: dict[MessagePoint, set[str]] = defaultdict(set)
        for message in idle:
            self._shapes[message.kind].add(message.shape)

    def is_usual(self, message: Message) -> bool:
        """Return whether a message looks like a routine poll of the idle cluster.

        It must name no key, and the idle cluster must have sent the same request. Its reply, if it has one
        yet, must be of a kind that came then too.
        """
        if message.names_key or message.kind not in self._shapes:
            return False
        return message.answered is None or message.shape in self._shapes[message.kind]


def unasked_roles(messages: Iterable[Message]) -> set[str]:
    """Return the roles that send requests in `messages` but receive none, such as workers that fetch jobs."""
    links = {(message.asker, message.asked) for message in messages}
    return {asker for asker, _ in links} - {asked for _, asked in links} - {CLIENTS}

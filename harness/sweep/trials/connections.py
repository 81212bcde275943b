"""Parses the intercepted connections of a cluster into requests and replies, and counts their traffic."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .labels.connection import ConnectionReader
from .log import UnreadLink

if TYPE_CHECKING:
    from ...faults.trials import MessageFault
    from .labels.base import LabelledRequest, Reply
    from .log import Message, RoleLink

UNFINISHED = "a request that never ended"


@dataclass
class OpenRequest:
    """A request that has no reply yet. `owner` is the number of the trial whose key it contains, if any."""

    message: Message
    owner: int | None
    recorded_in: list[Message] | None = None
    fault: MessageFault | None = None
    """The fault that waits for its reply."""
    has_whole_reply: bool = False
    is_counted: bool = False
    """Whether the reply was already counted towards the next fault. It may be reported several times."""


@dataclass(eq=False)
class Connection:
    """An intercepted connection from the node `client` to the node `server`. `link` holds its totals."""

    client: str
    server: str
    link: RoleLink
    latest: OpenRequest | None = None
    """The connection's last request.

    A COMMIT names no key, so it belongs to the same trial as that request.
    """
    last_sent: int | None = None
    """When the client last sent anything."""
    open: deque[OpenRequest | None] = field(default_factory=deque)
    """The unanswered requests, in order. None stands for a request that only sets the connection up."""
    _answered_last: OpenRequest | None = None
    _reader: ConnectionReader = field(default_factory=ConnectionReader)

    @property
    def unread(self) -> UnreadLink | None:
        """The connection's roles and apparent protocol, if the client sent bytes that can't be parsed."""
        if not self._reader.unreadable or self.last_sent is None:
            return None
        return UnreadLink(self.link.asker, self.link.asked, self._reader.unreadable)

    def request(self, data: bytes, now: int) -> LabelledRequest | None:
        """Parse more bytes from the client, and return the request that they complete, or None.

        The caller must add that request to `open`. A request that only sets the connection up is not
        returned.
        """
        self.last_sent = now
        request = self._reader.request(data)
        if request is None:
            self._count_if_unread(len(data))
            return None
        self.link.requests += 1
        if request.sets_up:
            self.link.set_ups += 1
            self.open.append(None)
            return None
        return request

    def replies(self, data: bytes) -> list[tuple[OpenRequest, Reply]]:
        """Parse more bytes from the server, and return a (request, reply) pair for each request they answer.

        A reply whose body is still incomplete is included.
        """
        pushed_before = self._reader.pushed
        answered = [(self.open.popleft(), reply) for reply in self._reader.replies(data)]
        earlier = self._answered_last
        late_reply = self._reader.late_reply
        if answered:
            self._answered_last = answered[-1][0]
        if late_reply is not None:
            answered.insert(0, (earlier, late_reply))
        self.link.pushed += self._reader.pushed - pushed_before
        self._count_if_unread(len(data))
        return [(request, reply) for request, reply in answered if request is not None]

    def give_up_waiting(self) -> None:
        """Count an unfinished request, and all later bytes, as unreadable."""
        if (waiting := self._reader.unfinished_bytes) and not self._reader.unreadable:
            self._reader.unreadable = UNFINISHED
            self._count_if_unread(waiting)

    def _count_if_unread(self, size: int) -> None:
        if protocol := self._reader.unreadable:
            self.link.unread[protocol] = self.link.unread.get(protocol, 0) + size

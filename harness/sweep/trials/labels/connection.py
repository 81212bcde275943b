"""Reads one connection with the protocol that its first bytes belong to."""

from __future__ import annotations

import hashlib
from collections import deque

from .base import SET_UP, UNKNOWN_PROTOCOL, LabelledRequest, Protocol, Reply, UnreadableError
from .http1 import Http1
from .postgresql import PostgreSQL
from .redis import Redis
from .sql import first_table

PROTOCOLS: tuple[type[Protocol], ...] = (PostgreSQL, Redis, Http1)
RECOGNISED_BYTES = 8
MAX_LABEL_CHARACTERS = 400
"""A longer label is cut down to its two ends, its table and a digest. An ORM lists every column."""


class ConnectionReader:
    """Parses one connection into labelled requests and their replies. It never raises on bad input.

    Requests that arrive in one piece of data count as a single request, since no fault can come between them.
    It is answered when the last of them is. Queued requests, such as those after Redis's MULTI, count as part
    of the request that executes them.
    """

    def __init__(self) -> None:
        self.unreadable = ""
        """What the connection speaks, if it can't be read: "TLS", for example."""
        self._protocol: Protocol | None = None
        self._start = b""
        self._unanswered: deque[list[LabelledRequest]] = deque()
        self._queued: list[LabelledRequest] = []
        self._replies: list[Reply] = []
        """The replies that have come so far to the first requests in `_unanswered`."""

    @property
    def pushed(self) -> int:
        """How many messages the server has sent that answer no request."""
        return self._protocol.pushed if self._protocol else 0

    @property
    def late_reply(self) -> Reply | None:
        """An updated version of an earlier reply if the server's latest bytes added to its body, or None."""
        return self._protocol.late_reply if self._protocol and not self.unreadable else None

    @property
    def unfinished_bytes(self) -> int:
        """How many of the client's bytes wait for the rest of their request."""
        return self._protocol.unfinished_bytes if self._protocol else len(self._start)

    def request(self, data: bytes) -> LabelledRequest | None:
        """Parse more bytes from the client, and return the request that they complete, or None."""
        if self.unreadable:
            return None
        try:
            requests = self._read(data)
        except UnreadableError as error:
            self.unreadable = str(error)
            return None
        if not requests:
            return None
        self._unanswered.append(requests)
        carried_out: list[LabelledRequest] = []
        for request in requests:
            self._queued.append(request)
            if not request.is_queued:
                carried_out += self._queued
                self._queued = []
        return _one_request(carried_out)

    def replies(self, data: bytes) -> list[Reply]:
        """Parse more bytes from the server, and return a reply for each request they answer, in order."""
        if self.unreadable:
            return []
        if self._protocol is None:  # the server spoke first, or answered a few bytes
            self.unreadable = UNKNOWN_PROTOCOL
            return []
        try:
            self._replies += self._protocol.replies(data)
        except UnreadableError as error:
            self.unreadable = str(error)
        answered = []
        while self._unanswered and len(self._replies) >= len(self._unanswered[0]):
            requests = self._unanswered.popleft()
            answered.append(_one_reply(requests, self._replies[: len(requests)]))
            del self._replies[: len(requests)]
        return answered

    def _read(self, data: bytes) -> list[LabelledRequest]:
        if self._protocol is None:
            self._start += data
            if len(self._start) < RECOGNISED_BYTES:
                return []
            data, self._start = self._start, b""
            self._protocol = _protocol_of(data)
        return self._protocol.requests(data)


def _one_request(together: list[LabelledRequest]) -> LabelledRequest:
    requests = [request for request in together if not request.sets_up]
    if not requests:
        return SET_UP
    return LabelledRequest(
        label=_presentable("; ".join(dict.fromkeys(request.label for request in requests))),
        touches=frozenset().union(*(request.touches for request in requests)),
        continues=requests[0].continues,
        lease=max(request.lease for request in requests),
        may_write=any(request.may_write for request in requests),
        values=b" ".join(request.values for request in requests),
    )


def _one_reply(requests: list[LabelledRequest], replies: list[Reply]) -> Reply:
    pairs = [
        (request, reply)
        for request, reply in zip(requests, replies, strict=True)
        if not request.sets_up and not request.is_queued
    ]
    return Reply(
        summary=next((reply.summary for _, reply in reversed(pairs) if reply.summary), ""),
        has_data=any(reply.has_data for _, reply in pairs),
        changed_nothing=all(reply.changed_nothing for request, reply in pairs if request.may_write),
        values=b" ".join(reply.values for _, reply in pairs),
        body=replies[-1].body,
        is_whole=replies[-1].is_whole,
    )


def _protocol_of(start: bytes) -> Protocol:
    for protocol in PROTOCOLS:
        if protocol.recognises(start):
            return protocol()
    if start.startswith(b"\x16\x03"):
        raise UnreadableError("TLS")
    if start.startswith(b"PRI * HT"):
        raise UnreadableError("HTTP/2")
    raise UnreadableError(UNKNOWN_PROTOCOL)


def _presentable(label: str) -> str:
    label = "".join(filter(str.isprintable, label))
    if len(label) <= MAX_LABEL_CHARACTERS:
        return label
    digest = hashlib.sha256(label.encode()).hexdigest()[:6]
    end = MAX_LABEL_CHARACTERS // 3
    table = first_table(label)
    if table is not None and table.end() > end and table.start() < len(label) - end:
        return f"{label[:end]} ... {table[0][: end // 2]} ...{digest}... {label[-end:]}"
    return f"{label[:end]} ...{digest}... {label[-end:]}"

"""Reads one connection with the protocol that its first bytes belong to."""

from __future__ import annotations

import hashlib

from .base import Protocol, Reply, Request, UnreadableError
from .http1 import Http1
from .postgresql import PostgreSQL
from .redis import Redis

PROTOCOLS: tuple[type[Protocol], ...] = (PostgreSQL, Redis, Http1)
RECOGNISED_BYTES = 8
MAX_LABEL_CHARACTERS = 400
"""An ORM lists every column. Beyond this length a label keeps its two ends, and a digest of the whole."""


class ConnectionReader:
    """Labels what a client sends. Whatever the bytes are, it raises nothing."""

    def __init__(self) -> None:
        self._protocol: Protocol | None = None
        self._start = b""
        self.unreadable = ""
        """What the connection speaks, if it can't be read: "TLS", for example."""

    def request(self, data: bytes) -> Request | None:
        """Take the client's next bytes. Requests that came together are one: no fault fits between them."""
        if self.unreadable:
            return None
        try:
            requests = self._read(data)
        except UnreadableError as error:
            self.unreadable, self._protocol = str(error), None
            return None
        if not requests:
            return None
        return Request(
            label=_presentable("; ".join(dict.fromkeys(request.label for request in requests))),
            touches=frozenset().union(*(request.touches for request in requests)),
            continues=requests[0].continues,
            lease=max(request.lease for request in requests),
        )

    def reply(self, data: bytes) -> Reply:
        """Describe the reply that begins with these bytes."""
        if self._protocol is None:
            if not self.unreadable:  # the server spoke first, or answered a few bytes
                self.unreadable = "an unknown protocol"
            return Reply("")
        return self._protocol.reply(data)

    def _read(self, data: bytes) -> list[Request]:
        if self._protocol is None:
            self._start += data
            if len(self._start) < RECOGNISED_BYTES:
                return []
            data, self._start = self._start, b""
            self._protocol = _protocol_of(data)
        return self._protocol.requests(data)


def _protocol_of(start: bytes) -> Protocol:
    for protocol in PROTOCOLS:
        if protocol.recognises(start):
            return protocol()
    if start.startswith(b"\x16\x03"):
        raise UnreadableError("TLS")
    if start.startswith(b"PRI * HT"):
        raise UnreadableError("HTTP/2")
    raise UnreadableError("an unknown protocol")


def _presentable(label: str) -> str:
    label = "".join(filter(str.isprintable, label))
    if len(label) <= MAX_LABEL_CHARACTERS:
        return label
    digest = hashlib.sha256(label.encode()).hexdigest()[:6]
    end = MAX_LABEL_CHARACTERS // 3
    return f"{label[:end]} ...{digest}... {label[-end:]}"

"""Labels for HTTP/1: the method and the path. Queries, headers and bodies are left out."""

from __future__ import annotations

import re

import h11

from .base import ANYTHING, Protocol, Reply, Request, UnreadableError, without_values

_METHOD = re.compile(rb"(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) ")
_STATUS_LINE = re.compile(rb"HTTP/1\.[01] (\d{3})")
_AUTHORITY = re.compile(rb"^\w+://[^/]*")
"""A request to a proxy names the host, and may name a user and a password."""
_EMPTY_BODIES = (b"", b"[]", b"{}", b"null")


class Http1(Protocol):
    """Reads requests with h11."""

    name = "HTTP/1"

    def __init__(self) -> None:
        self._parser = h11.Connection(h11.SERVER)
        self._label = ""

    @staticmethod
    def recognises(start: bytes) -> bool:
        return _METHOD.match(start) is not None

    def requests(self, data: bytes) -> list[Request]:
        requests = []
        while data and self._ends_a_request(data):
            requests.append(Request(self._label, frozenset({ANYTHING})))
            # h11 reads no further request until it has sent a response, so each gets a parser of its own.
            data, _ = self._parser.trailing_data
            self._parser = h11.Connection(h11.SERVER)
        return requests

    def _ends_a_request(self, data: bytes) -> bool:
        self._parser.receive_data(data)
        try:
            while (event := self._parser.next_event()) is not h11.NEED_DATA:
                if isinstance(event, h11.Request):
                    path = _AUTHORITY.sub(b"", event.target.partition(b"?")[0])
                    self._label = f"{event.method.decode()} {without_values(path)}"
                elif isinstance(event, h11.EndOfMessage):
                    return True
        except h11.RemoteProtocolError:
            raise UnreadableError("malformed or upgraded HTTP/1") from None
        return False

    def reply(self, data: bytes) -> Reply:
        status_line = _STATUS_LINE.match(data)
        if status_line is None:
            return Reply("")
        status = status_line[1].decode()
        body = data.partition(b"\r\n\r\n")[2].strip()
        return Reply(status, has_data=status == "200" and body not in _EMPTY_BODIES)

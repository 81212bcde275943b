"""Labels for HTTP/1: the method and the path. Queries, headers and bodies are left out.

A request counts from the end of its head, since a server may act without reading the body. A reply counts
from the head of the final response, since a client may act without reading that body. If the body
comes in later writes, the reply is reported once more with it, since only that shows whether a poll found
work.
"""

from __future__ import annotations

import re
from collections import deque
from dataclasses import dataclass, field
from http import HTTPStatus

import h11

from .base import ANYTHING, LabelledRequest, Protocol, Reply, UnreadableError, without_values
from .shapes import MAX_BYTES

SAFE_METHODS = (b"GET", b"HEAD", b"OPTIONS")
"""The HTTP methods that only read (RFC 9110, section 9.2.1)."""
LONGEST_EMPTY_BODY = len(b"null\n")
MAX_HEAD_BYTES = 1 << 20
MALFORMED = "malformed HTTP/1"

_METHOD = re.compile(rb"(GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) ")
_AUTHORITY = re.compile(rb"^\w+://[^/]*")
"""Matches the scheme and host in a request to a proxy, which may include a user and a password."""


@dataclass
class _Response:
    """The head of an HTTP response, and as much of its body as has arrived.

    `of_request` is the part of the request's body that came after the request's head.
    """

    head: h11.Response
    of_request: bytes
    body: bytearray = field(default_factory=bytearray)

    @property
    def has_telling_body(self) -> bool:
        """Whether some of the body has arrived, in a response that ends only when the connection closes.

        Such a response states neither a length nor a transfer encoding.
        """
        names = {name for name, _ in self.head.headers}
        return bool(self.body) and names.isdisjoint((b"content-length", b"transfer-encoding"))

    def reply(self, *, is_whole: bool) -> Reply:
        """Return the response as a `Reply`.

        The body may be still to come, so its stated length decides whether it has more data than `[]` or
        `null`.
        """
        headers = dict(self.head.headers)
        is_empty = b"content-length" in headers and int(headers[b"content-length"]) <= LONGEST_EMPTY_BODY
        return Reply(
            str(self.head.status_code),
            has_data=self.head.status_code == HTTPStatus.OK and not is_empty,
            values=b" ".join([headers.get(b"location", b""), self.of_request, self.body]),
            body=b" ".join([*sorted(headers), self.body[:MAX_BYTES]]),  # a job may come in a header
            is_whole=is_whole,
        )


class Http1(Protocol):
    """Parses both directions of an HTTP/1 connection with h11.

    h11 is made for one end of a connection, and not for an observer, so each message gets a parser of its
    own.
    """

    name = "HTTP/1"

    def __init__(self) -> None:
        self._request_parser = h11.Connection(h11.SERVER, MAX_HEAD_BYTES)
        self._response_parser: h11.Connection | None = None
        self._unanswered: deque[h11.Request] = deque()
        self._late_body = bytearray()
        """What came of a request's body after its head. The keys in it are reported with the reply."""
        self._response: _Response | None = None

    @staticmethod
    def recognises(start: bytes) -> bool:
        return _METHOD.match(start) is not None

    @property
    def unfinished_bytes(self) -> int:
        return len(self._request_parser.trailing_data[0])

    def requests(self, data: bytes) -> list[LabelledRequest]:
        requests: list[LabelledRequest] = []
        self._request_parser.receive_data(data)
        while (event := _next_event(self._request_parser)) is not h11.NEED_DATA:
            if isinstance(event, h11.Request):
                self._unanswered.append(event)
                requests.append(_request(event))
            elif isinstance(event, h11.Data) and requests:
                requests[-1] = requests[-1]._replace(values=b"%s %s" % (requests[-1].values, event.data))
            elif isinstance(event, h11.Data):
                self._late_body += event.data[: max(0, MAX_HEAD_BYTES - len(self._late_body))]
            else:
                rest, _ = self._request_parser.trailing_data
                self._request_parser = h11.Connection(h11.SERVER, MAX_HEAD_BYTES)
                if rest:
                    self._request_parser.receive_data(rest)
        return requests

    def replies(self, data: bytes) -> list[Reply]:
        replies: list[Reply] = []
        self.late_reply = None
        while data:
            if self._response_parser is None and not self._unanswered:
                self.pushed += 1  # such as 408, before an idle connection is closed
                break
            if self._response_parser is None:
                self._response_parser = _parser_after(self._unanswered.popleft())
            self._response_parser.receive_data(data)
            data = self._read_response(self._response_parser, replies)
        return replies

    def _read_response(self, parser: h11.Connection, replies: list[Reply]) -> bytes:
        """Add the response to `replies` if its head is whole. Return the bytes that follow its end."""
        was_reported = self._response is not None
        has_ended = False
        was_full = self._response is not None and len(self._response.body) >= MAX_HEAD_BYTES
        while not has_ended and (event := _next_event(parser)) is not h11.NEED_DATA:
            if parser.their_state is h11.SWITCHED_PROTOCOL:
                raise UnreadableError(_upgraded_to(event))
            if isinstance(event, h11.Response):
                self._response = _Response(event, bytes(self._late_body))
                self._late_body.clear()
            elif isinstance(event, h11.Data) and self._response is not None and not was_full:
                self._response.body += event.data
            has_ended = isinstance(event, h11.EndOfMessage)
        if self._response is not None:
            is_whole = has_ended or self._response.has_telling_body
            if not was_reported:
                replies.append(self._response.reply(is_whole=is_whole))
            elif has_ended or (is_whole and not was_full):
                self.late_reply = self._response.reply(is_whole=True)
        if not has_ended:
            return b""
        self._response_parser = self._response = None
        return parser.trailing_data[0]


def _next_event(parser: h11.Connection) -> object:
    try:
        return parser.next_event()
    except h11.RemoteProtocolError:
        raise UnreadableError(MALFORMED) from None


def _parser_after(request: h11.Request) -> h11.Connection:
    """Return an h11 parser that is ready for the response to `request`.

    It is told the request's method and any `Upgrade` header, since those decide which responses are valid.
    """
    parser = h11.Connection(h11.CLIENT, MAX_HEAD_BYTES)
    upgrades = [header for header in request.headers if header[0] == b"upgrade"]
    parser.send(h11.Request(method=request.method, target=b"/", headers=[(b"host", b"any"), *upgrades]))
    parser.send(h11.EndOfMessage())
    return parser


def _upgraded_to(response: object) -> str:
    if isinstance(response, h11.InformationalResponse):
        protocol = dict(response.headers).get(b"upgrade", b"").lower()
        if protocol in (b"websocket", b"h2c"):
            return "WebSocket" if protocol == b"websocket" else "HTTP/2"
    return "a protocol that HTTP/1 was upgraded to"


def _request(head: h11.Request) -> LabelledRequest:
    path = _AUTHORITY.sub(b"", head.target.partition(b"?")[0])
    return LabelledRequest(
        f"{head.method.decode()} {without_values(path)}",
        frozenset({ANYTHING}),
        may_write=head.method not in SAFE_METHODS,
        values=b" ".join([head.target, *(value for _, value in head.headers)]),
    )

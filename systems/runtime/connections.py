"""A node's connections: links to and from its peers, and the port where clients connect.

Every connection opens with `{"hello": {"token", "src"}}`. The token is derived from the name and the run's
secret (`wire.credential`), so other processes on the machine can't write into a test and no sender can
impersonate another. A message with any other `src` is refused too. Of the connections that have not sent a
hello only the newest are kept, so idle connections can't lock others out.

Refused and broken connections are counted, but only some are logged and noted, so that outsiders can't fill
the disk.

Messages from i to j travel only on a connection that i opened to j, so cutting that direction cuts exactly
those messages.

A link that is down reconnects with exponential backoff. Messages sent meanwhile are dropped: protocols
tolerate loss, and a returning peer should not get a backlog of stale messages.

Answers go to a client's newest connection. A client may not use a node's name, because peer messages are
trusted only on peer links.
"""

from __future__ import annotations

import hmac
from abc import ABC, abstractmethod
from dataclasses import KW_ONLY, dataclass, field
from typing import TYPE_CHECKING, ClassVar

from ..json_text import encode
from ..shortening import beginning_of
from .sockets import MAX_CONNECTIONS, Connection, Sockets
from .streams import begin_connect
from .wire import (
    MAX_LINE_BYTES,
    MAX_PEER_LINE_BYTES,
    GarbageError,
    as_envelope,
    client_envelope,
    credential,
    decode,
    envelope_line,
)

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable, Collection, Mapping

    from ..contract import Body, Json
    from .wire import Envelope

MILLISECOND = 1_000_000
FIRST_PAUSE_NS = 10 * MILLISECOND
MAX_PAUSE_NS = 250 * MILLISECOND
STABLE_CONNECTION_NS = 1_000 * MILLISECOND
"""Nanoseconds after which a connection attempt is abandoned, or an open connection counts as stable."""

ACK_TIMEOUT_MS = 1_000
"""Milliseconds without an acknowledgement after which a link to another host reconnects.

TCP itself retransmits for minutes with growing pauses, which would leave a healed network unused.
"""

MAX_EARLY_MESSAGES = 1_000
"""The most messages that a link buffers before its first connection (see `keep_early`)."""

MAX_CONNECTIONS_WITHOUT_HELLO = 64
"""The most connections to one port that may be open without a hello."""

REPORTED_CLOSES = 100
"""This many closed connections are reported individually; after that, only every hundredth."""

MAX_REASON_CHARS = 200
"""The most characters of a reason that are logged, since it may contain untrusted text."""


class PeerLink:
    """The link to one peer. Times are steady nanoseconds.

    `due` is the next time to call `tend`: to connect, to abandon a hanging attempt, or to mark the connection
    as stable. It is None if there is nothing to do.
    """

    def __init__(self, sockets: Sockets, me: str, peer: str, address: tuple[str, int], token: str) -> None:
        self.peer = peer
        self.due: int | None = 0
        self._sockets = sockets
        self._address = address
        self._hello = (encode({"hello": {"token": credential(token, me), "src": me}}) + "\n").encode()
        self._prefix = f'{{"src":{encode(me)},"dest":{encode(peer)},"body":'
        self._connection: Connection | None = None
        self._began = 0
        self._pause = FIRST_PAUSE_NS
        self.early: list[bytes] | None = None
        """If not None, buffers the messages sent before the first successful connection."""

    def send(self, body: Body) -> None:
        """Send a message, or drop it where there is no connection."""
        line = f"{self._prefix}{encode(body)}}}\n".encode()
        if self.early is not None and len(self.early) < MAX_EARLY_MESSAGES:
            self.early.append(line)
        if self._connection is not None:
            self._connection.write(line)

    def probe(self, probe: Json) -> None:
        """Send a probe line on the same connection as messages."""
        if self._connection is not None:
            self._connection.write((encode({"probe": probe}) + "\n").encode())

    def tend(self, now: int) -> None:
        """Connect, abandon a hanging attempt, or reset the backoff of a stable connection."""
        if self._connection is None:
            self._connect(now)
        elif not self._connection.stream.connected:
            self._connection.close("")
        else:
            self._pause = FIRST_PAUSE_NS
            self.due = None
            self.early = None

    def _connect(self, now: int) -> None:
        self._began = now
        self.due = now + STABLE_CONNECTION_NS
        sock = begin_connect(self._address, None if self._address[0].startswith("127.") else ACK_TIMEOUT_MS)
        if sock is None:
            self._back_off()
            return
        self._connection = Connection(
            self._sockets, sock, _ignore, self._lost, longest=MAX_PEER_LINE_BYTES, connecting=True
        )
        self._connection.write(b"".join([self._hello, *(self.early or ())]))

    def _lost(self, connection: Connection, _why: str) -> None:
        if connection.stream.connected:
            self.early = None
        self._connection = None
        self._back_off()

    def _back_off(self) -> None:
        """Schedule the next attempt to connect, with exponential backoff.

        The pause counts from the start of the last attempt, so the next one may be due at once.
        """
        self.due = self._began + self._pause
        self._pause = min(2 * self._pause, MAX_PAUSE_NS)


class Links:
    """All links to peers."""

    def __init__(self, sockets: Sockets, me: str, peers: Mapping[str, tuple[str, int]], token: str) -> None:
        self._links = {peer: PeerLink(sockets, me, peer, address, token) for peer, address in peers.items()}

    def keep_early(self) -> None:
        """Make each link buffer the messages sent before its first connection, instead of dropping them."""
        for link in self._links.values():
            link.early = []

    def __contains__(self, peer: str) -> bool:
        return peer in self._links

    def send(self, peer: str, body: Body) -> None:
        self._links[peer].send(body)

    def probe(self, peer: str, probe: Json) -> None:
        """Send a probe to a peer, if there is one of that name."""
        if peer in self._links:
            self._links[peer].probe(probe)

    def due(self) -> int | None:
        """Return the next instant at which `tend` has something to do."""
        return min((link.due for link in self._links.values() if link.due is not None), default=None)

    def tend(self, now: int) -> None:
        """Tend the links that are due by `now`."""
        for link in self._links.values():
            if link.due is not None and link.due <= now:
                link.tend(now)


def _ignore(_connection: Connection, _lines: list[bytes]) -> None:
    """Discard input on an outgoing link. Answers arrive on the peer's own link."""


@dataclass(eq=False)
class Port(ABC):
    """A port whose connections open with a hello. `deliver(src, body)` gets each message.

    `closed(why, count)` is called for broken or refused connections, with their total so far.
    """

    kind: ClassVar[str]
    longest: ClassVar[int]
    """Bytes in the longest line."""
    max_connections = MAX_CONNECTIONS
    max_without_hello = MAX_CONNECTIONS_WITHOUT_HELLO

    sockets: Sockets
    _: KW_ONLY
    address: tuple[str, int]
    me: str
    peers: Collection[str]
    token: str = field(repr=False)
    deliver: Callable[[str, Body], None]
    closed: Callable[[str, int], None]

    def __post_init__(self) -> None:
        self._broken = 0
        self._open: set[Connection] = set()
        self._silent: dict[Connection, None] = {}
        self._listener = self.sockets.listen(*self.address, self._accept)
        self.port: int = self._listener.getsockname()[1]

    def close(self) -> None:
        """Stop listening, and close all connections."""
        self.sockets.selector.unregister(self._listener)
        self._listener.close()
        for connection in [*self._open]:
            connection.close("")

    @abstractmethod
    def _introduce(self, connection: Connection, src: str) -> None:
        """Accept a connection with a valid token. Raise GarbageError if `src` may not use this port."""

    @abstractmethod
    def _message(self, owner: str, line: bytes) -> None:
        """Handle a line. Raise GarbageError if it is malformed or not from the connection's owner."""

    def _accept(self, sock: socket.socket) -> None:
        if len(self._open) >= self.max_connections:
            sock.close()
            return
        connection = Connection(self.sockets, sock, self._received, self._ended, longest=self.longest)
        self._open.add(connection)
        self._silent[connection] = None
        if len(self._silent) > self.max_without_hello:
            next(iter(self._silent)).close("refused: it sent no hello, and too many connections are waiting")

    def _received(self, connection: Connection, lines: list[bytes]) -> None:
        try:
            for line in lines:
                if connection.owner is None:
                    src = self._greeted(decode(line))
                    self._introduce(connection, src)
                    connection.owner = src
                    del self._silent[connection]
                else:
                    self._message(connection.owner, line)
        except GarbageError as error:
            connection.close(f"refused: {error}")

    def _greeted(self, value: Json) -> str:
        """Return the sender named in a hello line, after checking its token."""
        hello = value.get("hello") if isinstance(value, dict) else None
        if not isinstance(hello, dict):
            raise GarbageError("its first line is not a hello")
        token = hello.get("token")
        src = hello.get("src")
        if not isinstance(src, str):
            raise GarbageError("its hello has no sender")
        expected = credential(self.token, src).encode()
        if not isinstance(token, str) or not hmac.compare_digest(token.encode(errors="replace"), expected):
            raise GarbageError("its hello has the wrong token")
        return src

    def _addressed(self, owner: str, message: Envelope) -> Body:
        """Return a message's body, after checking that it is from the connection's owner to this node."""
        src, dest, body = message
        if src != owner or dest != self.me:
            raise GarbageError(f"a message from {src!r} to {dest!r} on the connection of {owner!r}")
        return body

    def _ended(self, connection: Connection, why: str) -> None:
        self._open.discard(connection)
        self._silent.pop(connection, None)
        if why:
            self._broken += 1
            if self._broken <= REPORTED_CLOSES or self._broken % REPORTED_CLOSES == 0:
                owner = beginning_of(connection.owner or "an unknown sender", MAX_REASON_CHARS)
                reason = beginning_of(why, MAX_REASON_CHARS)
                self.closed(f"{self.kind} of {owner} closed: {reason}", self._broken)


@dataclass(eq=False, kw_only=True)
class PeerPort(Port):
    """The port where peers' links come in. `probed(src, probe)` gets each probe."""

    kind = "peer link"
    longest = MAX_PEER_LINE_BYTES
    probed: Callable[[str, Json], None]

    def _introduce(self, _connection: Connection, src: str) -> None:
        if src not in self.peers:
            raise GarbageError(f"its hello names {src!r}, which is not a peer")

    def _message(self, owner: str, line: bytes) -> None:
        value = decode(line)
        if isinstance(value, dict) and "probe" in value:
            self.probed(owner, value["probe"])
        else:
            self.deliver(owner, self._addressed(owner, as_envelope(value)))


@dataclass(eq=False)
class ClientPort(Port):
    """The port of all clients."""

    kind = "client connection"
    longest = MAX_LINE_BYTES
    _newest: dict[str, Connection] = field(default_factory=dict, init=False)

    def is_connected(self, client: str) -> bool:
        return client in self._newest

    def send(self, client: str, body: Body) -> None:
        """Send a message to a client; it is dropped if the client left."""
        connection = self._newest.get(client)
        if connection is not None and not connection.write(envelope_line(self.me, client, body)):
            connection.close("it does not read its answers")

    def _introduce(self, connection: Connection, src: str) -> None:
        if src == self.me or src in self.peers:
            raise GarbageError(f"a client claims to be the node {src}")
        self._newest[src] = connection

    def _message(self, owner: str, line: bytes) -> None:
        self.deliver(owner, self._addressed(owner, client_envelope(line)))

    def _ended(self, connection: Connection, why: str) -> None:
        owner = connection.owner
        if owner is not None and self._newest.get(owner) is connection:
            del self._newest[owner]
        super()._ended(connection, why)

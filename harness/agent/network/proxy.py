"""The TCP proxy of one directed link, from node i to node j.

Node i connects to the proxy's port as if it were j's. The proxy connects to j's current port and relays whole
lines through the link's policies. The first line of a connection, the hello, always passes: it is part of
connection setup, which TCP would retry until it got through.

Policies don't affect the TCP connections. Under a cut or a hold, connections stay open and can be opened;
only lines vanish or wait. TCP events are relayed: while j is down, i is refused; when j's end closes, so does
i's; when i's end closes, j's does after the data that i had sent. A receiver that doesn't read makes the
sender's socket fill up, as without a proxy.

Bytes from j to i on i's connection have no meaning in the protocol (j sends on its own connection). They are
read to detect EOF, and dropped.

Each connection of i gets a `_Relay`, whose upstream is i and whose downstream is j. The policies are in
the `LinkState`, which all relays of the link share. `admit` gives it a line and the function that delivers
that line, `sink`. `take` returns the lines that are due, each with its sink. While the link is `plain`, it
has no policy and no backlog, and lines bypass it.
"""

from __future__ import annotations

import socket
from typing import TYPE_CHECKING

from splitbrain.systems.runtime.connections import ACK_TIMEOUT_MS
from splitbrain.systems.runtime.streams import LOOPBACK, READ, Stream, connect, refuse

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable

    from .link_policy import LinkState

MAX_BUFFERED_BYTES = 1024 * 1024
"""Bytes waiting for a slow receiver at which the proxy stops reading from the sender."""
MAX_LINE_BYTES = 80 * 1024 * 1024
"""Bytes without a newline after which a sender is cut off: nodes write lines of at most 64 MiB."""


class Proxy:
    """A listening port for one directed link; `port` stays the same for as long as it is open."""

    def __init__(self, selector: selectors.BaseSelector, link: LinkState, clock: Callable[[], int]) -> None:
        self.link = link
        self.target: tuple[str, int] | None = None
        """Where the destination listens for peers, None while it is known to be down."""
        self._selector = selector
        self._clock = clock
        self._relays: set[_Relay] = set()
        self._listener = socket.create_server((LOOPBACK, 0), backlog=128)
        self._listener.setblocking(False)
        self.port: int = self._listener.getsockname()[1]
        selector.register(self._listener, READ, self._accept)

    def pump(self, now: int) -> None:
        """Deliver the delayed messages whose time has come."""
        for sink, lines in self.link.take(now):
            sink(lines)

    def close(self) -> None:
        """Close the port and every connection. Idempotent."""
        if self._listener.fileno() >= 0:
            self._selector.unregister(self._listener)
            self._listener.close()
        for relay in tuple(self._relays):
            relay.close()

    def _accept(self, _mask: int) -> None:
        try:
            sock, _ = self._listener.accept()
        except (BlockingIOError, ConnectionError):
            return
        if self.target is None:
            refuse(sock)
            return
        relay = _Relay(self.link, self._clock, self._relays.discard)
        if relay.join(self._selector, sock, self.target):
            self._relays.add(relay)


class _Relay:
    """A connection from the sending node to the proxy, with its continuation to the receiving node."""

    _downstream: Stream
    _upstream: Stream

    def __init__(self, link: LinkState, clock: Callable[[], int], forget: Callable[[_Relay], None]) -> None:
        self._link = link
        self._clock = clock
        self._forget = forget
        self._partial_line = bytearray()
        self._has_passed_hello = False
        self._paused = False

    def join(self, selector: selectors.BaseSelector, sock: socket.socket, target: tuple[str, int]) -> bool:
        """Connect to the receiver on behalf of the sender behind `sock`; return whether that has begun."""
        ack_timeout = None if target[0] == LOOPBACK else ACK_TIMEOUT_MS
        downstream = connect(selector, target, lambda _data: None, self.close, ack_timeout)
        if downstream is None:
            refuse(sock)
            return False
        self._downstream = downstream
        self._upstream = Stream(selector, sock, self._forward, self._handle_sender_close)
        return True

    def close(self) -> None:
        """Break the connection on both sides: the receiver is gone, or the proxy is."""
        self._downstream.close()
        self._upstream.close(reset=True)
        self._forget(self)

    def _forward(self, data: bytes) -> None:
        """Pass the sender's complete lines to the link, and keep the rest until its newline arrives."""
        end = data.rfind(b"\n") + 1
        if not end:
            self._partial_line += data
            if len(self._partial_line) > MAX_LINE_BYTES:
                self.close()
            return
        lines = bytes(self._partial_line) + data[:end] if self._partial_line else data[:end]
        self._partial_line = bytearray(data[end:])
        if not self._has_passed_hello:
            self._has_passed_hello = True
            hello = lines.index(b"\n") + 1
            self._downstream.write(lines[:hello])
            lines = lines[hello:]
        link = self._link
        if link.plain:
            link.lines += lines.count(b"\n")
            self._deliver(lines)
            return
        now = self._clock()
        for line in lines.split(b"\n")[:-1]:
            link.admit(self._deliver, line + b"\n", now)
        self._deliver_due_lines(now)

    def _deliver_due_lines(self, now: int) -> None:
        for sink, lines in self._link.take(now):
            sink(lines)

    def _deliver(self, lines: bytes) -> None:
        """Write to the receiver. If too much waits for it, stop reading from the sender until it drains."""
        downstream = self._downstream
        downstream.write(lines)
        if downstream.buffered > MAX_BUFFERED_BYTES and not self._paused:
            self._paused = True
            downstream.on_drained = self._resume_reading
            self._upstream.reading(on=False)

    def _resume_reading(self) -> None:
        self._paused = False
        self._upstream.reading(on=True)

    def _handle_sender_close(self) -> None:
        """Queue the close behind the lines that the link still holds."""
        now = self._clock()
        self._link.end(self._finish, now)
        self._deliver_due_lines(now)

    def _finish(self, _nothing: bytes) -> None:
        self._downstream.finish()
        self._forget(self)

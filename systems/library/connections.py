"""Connections like TCP's, built on messages that may be lost, late, duplicated or reordered.

Each pair of nodes has at most one connection. What one end receives on it is a prefix of what the other end
sent on it: in order, nothing twice, nothing left out. A connection breaks when an end restarts or hears
nothing for `timeout` seconds. Each end finds that out in its own time, what was not delivered is lost, and a
new connection is opened as soon as messages pass again.

This is a protocol between the nodes and not a feature of the simulator, so it behaves the same on processes
and every network fault applies to it. The node with the greater name dials. A connection is identified by two
numbers, one chosen by each end from its steady clock, so no segment of an earlier connection or an earlier
process is taken for a current one.

A segment is a message body with the field `HEADER`: [dialer's number, acceptor's number, sequence number,
acknowledgement]. In place of a sequence number, a control segment has "connect", "ack" or "reset".
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ..contract import MILLISECOND, Body

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


HEADER = "@connection"
"""The field with a segment's header, and the type of control segments."""

TICK_NS = 100 * MILLISECOND
"""How often `Connections.tick` is to be called."""

RESEND_NS = 250 * MILLISECOND
"""How long a segment may stay unacknowledged. Linux waits at least 200 ms."""


class Callbacks(NamedTuple):
    """What connections need of their node. Each takes the peer first."""

    send: Callable[[str, Body], None]
    received: Callable[[str, Body], None]
    connected: Callable[[str], None]
    disconnected: Callable[[str], None]


@dataclass(slots=True)
class _Unacknowledged:
    number: int
    body: Body
    sent: int


@dataclass(slots=True)
class _Connection:
    """One end of a connection. `accepted` is None while the dialer waits for an answer."""

    dialed: int
    accepted: int | None
    heard: int
    spoke: int = 0
    sent: int = 0
    received: int = 0
    unacknowledged: deque[_Unacknowledged] = field(default_factory=deque)
    early: dict[int, Body] = field(default_factory=dict)
    must_ack: bool = False
    recovering: bool = False


class Connections:
    """One node's connections to its peers. All times are nanoseconds of its steady clock."""

    def __init__(self, name: str, peers: Sequence[str], timeout: int, node: Callbacks) -> None:
        self._dials = [peer for peer in peers if peer < name]
        self._timeout = timeout
        self._node = node
        self._open: dict[str, _Connection] = {}
        self._newest_dial: dict[str, int] = {}
        self._number = 0

    def send(self, peer: str, body: Body, now: int) -> bool:
        """Send a message on the connection to a peer. Return False, and drop it, if there is none."""
        connection = self._open.get(peer)
        if connection is None or connection.accepted is None:
            return False
        segment = _Unacknowledged(connection.sent, body, now)
        connection.sent += 1
        connection.unacknowledged.append(segment)
        self._send_data(peer, connection, segment, now)
        return True

    def tick(self, now: int) -> None:
        """Close silent connections, dial, resend, acknowledge, and keep idle connections alive."""
        for peer in [peer for peer, each in self._open.items() if now - each.heard > self._timeout]:
            self._close(peer)
        for peer in self._dials:
            if peer not in self._open:
                self._open[peer] = _Connection(self._new_number(now), None, heard=now, spoke=now - RESEND_NS)
        for peer, connection in self._open.items():
            waiting = connection.unacknowledged
            if connection.accepted is None:
                if now - connection.spoke >= RESEND_NS:
                    self._send_segment(peer, connection, "connect", now)
            elif waiting and now - waiting[0].sent >= RESEND_NS:
                connection.recovering = True
                self._send_data(peer, connection, waiting[0], now)
            elif connection.must_ack or now - connection.spoke >= self._timeout // 4:
                self._send_segment(peer, connection, "ack", now)

    def receive(self, peer: str, body: Body, now: int) -> None:
        """Handle a segment of a peer."""
        dialed, accepted, number, acknowledged = body[HEADER]
        connection = self._open.get(peer)
        if number == "connect":
            self._accept(peer, dialed, now)
        elif connection is None or connection.dialed != dialed or connection.accepted not in (None, accepted):
            if number != "reset":
                self._node.send(peer, {"type": HEADER, HEADER: [dialed, accepted, "reset", 0]})
        elif number == "reset":
            self._close(peer)
        else:
            connection.heard = now
            if connection.accepted is None:
                connection.accepted = accepted
                self._node.connected(peer)
            self._acknowledged(peer, connection, acknowledged, now)
            if number != "ack":
                self._deliver(peer, connection, number, body)

    def _accept(self, peer: str, dialed: int, now: int) -> None:
        connection = self._open.get(peer)
        if connection is not None and connection.dialed == dialed:
            self._send_segment(peer, connection, "ack", now)
        elif dialed > self._newest_dial.get(peer, -1):
            self._newest_dial[peer] = dialed
            self._close(peer)
            connection = self._open[peer] = _Connection(dialed, self._new_number(now), heard=now)
            self._send_segment(peer, connection, "ack", now)
            self._node.connected(peer)

    def _acknowledged(self, peer: str, connection: _Connection, count: int, now: int) -> None:
        waiting = connection.unacknowledged
        if not waiting or waiting[0].number >= count:
            return
        while waiting and waiting[0].number < count:
            waiting.popleft()
        if connection.recovering:
            # Messages pass again. Until now only the oldest segment was repeated.
            connection.recovering = False
            for segment in waiting:
                if now - segment.sent >= RESEND_NS:
                    self._send_data(peer, connection, segment, now)

    def _deliver(self, peer: str, connection: _Connection, number: int, body: Body) -> None:
        connection.must_ack = True
        if number >= connection.received:
            connection.early[number] = body
        while connection.received in connection.early:
            connection.received += 1
            self._node.received(peer, connection.early.pop(connection.received - 1))

    def _close(self, peer: str) -> None:
        connection = self._open.pop(peer, None)
        if connection is not None and connection.accepted is not None:
            self._node.disconnected(peer)

    def _send_data(self, peer: str, connection: _Connection, segment: _Unacknowledged, now: int) -> None:
        segment.sent = now
        self._send_segment(peer, connection, segment.number, now, segment.body)

    def _send_segment(
        self, peer: str, connection: _Connection, number: int | str, now: int, body: Body | None = None
    ) -> None:
        connection.spoke = now
        connection.must_ack = False
        header = [connection.dialed, connection.accepted, number, connection.received]
        self._node.send(peer, {**(body or {"type": HEADER}), HEADER: header})

    def _new_number(self, now: int) -> int:
        self._number = max(now, self._number + 1)
        return self._number

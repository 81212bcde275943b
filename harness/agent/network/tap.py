"""Shows the controller what is said on the connections that a server accepts, and lets it hold or cut them.

There is no proxy. The segments wait in the packet queue, while their data goes to the controller:

    {"tapped": {node, peer, connection, is_reply, data}}    `data` is in base64
    {"tap": {connection, is_reply, passes}}                 the answer; what doesn't pass resets both ends
    {"untapped": {node, connection}}                        the connection has ended

Each direction of a connection has one question open at most, so to hold a message is to answer late. A
question is about one write, so that what counts as sent together does not depend on our own speed. The
agent parses nothing and writes nothing down. Only the controller sees all hosts, in one order, and can tell
which operation a message belongs to.
"""

from __future__ import annotations

import base64
from collections import deque
from dataclasses import dataclass, field
from itertools import count
from typing import TYPE_CHECKING, Any

from .tcp import ACK, FIN, PSH, RST, SEQUENCE_NUMBERS, SYN, Connection, Segment, segment_in

if TYPE_CHECKING:
    from collections.abc import Callable

    from .packet_queue import Packet, PacketQueue
    from .tcp import RawSocket


@dataclass
class _Direction:
    """One direction of a connection. `expected` is the sequence number of the first byte not yet seen."""

    expected: int = 0
    asked: list[Segment] = field(default_factory=list)
    """The segments that the controller decides on."""
    waiting: deque[tuple[Segment, bytes]] = field(default_factory=deque)
    """The segments that arrived after those in `asked`, each with the part of its data that is new."""
    has_ended: bool = False

    def next_write(self) -> tuple[list[Segment], bytes]:
        """Take the waiting segments of one write of the sender, which ends with PSH, and their new data."""
        segments = []
        data = bytearray()
        while self.waiting:
            segment, new_data = self.waiting.popleft()
            segments.append(segment)
            data += new_data
            if new_data and segment.flags & PSH:
                break
        return segments, bytes(data)


@dataclass
class _Tapped:
    number: int
    address: Connection
    peer: str
    directions: tuple[_Direction, _Direction] = field(default_factory=lambda: (_Direction(), _Direction()))
    """Requests, then replies."""
    is_cut: bool = False


class Tap:
    """The connections that `node` accepts. `tell` sends a message to the controller."""

    def __init__(
        self, node: str, queue: PacketQueue, raw: RawSocket, tell: Callable[[dict[str, Any]], None]
    ) -> None:
        self._node = node
        self._queue = queue
        self._raw = raw
        self._tell = tell
        self._numbers = count(1)
        self._by_address: dict[Connection, _Tapped] = {}
        self._by_number: dict[int, _Tapped] = {}

    def receive(self, packet: Packet, peer: str) -> None:
        """Take a packet between our node and `peer`."""
        segment = segment_in(packet)
        if segment is None:
            self._queue.decide(packet, accept=True)
            return
        if segment.flags & SYN:
            self._handshake(segment, peer)
        tapped = self._by_address.get(segment.connection)
        if tapped is None or segment.flags & RST or not (segment.has_data or segment.flags & FIN):
            self._queue.decide(packet, accept=True)
            if tapped is not None and segment.flags & RST:
                for direction in tapped.directions:
                    direction.has_ended = True
        elif tapped.is_cut:
            self._cut([segment])
        else:
            self._admit(segment, tapped.directions[packet.leaving])

    def _handshake(self, segment: Segment, peer: str) -> None:
        address = segment.connection
        leaving = segment.packet.leaving
        if not leaving and not segment.flags & ACK:
            tapped = _Tapped(next(self._numbers), address, peer)
            self._by_address[address] = self._by_number[tapped.number] = tapped
        if address in self._by_address:
            self._by_address[address].directions[leaving].expected = (segment.sequence + 1) % SEQUENCE_NUMBERS

    def _admit(self, segment: Segment, direction: _Direction) -> None:
        already_seen = (direction.expected - segment.sequence) % SEQUENCE_NUMBERS
        if already_seen >= SEQUENCE_NUMBERS // 2:
            # It is ahead of a segment that was lost. TCP sends both again, in order.
            self._queue.decide(segment.packet, accept=False)
            return
        new_data = segment.data[already_seen:]
        direction.expected = (direction.expected + len(new_data)) % SEQUENCE_NUMBERS
        direction.waiting.append((segment, new_data))
        if segment.flags & FIN:
            direction.has_ended = True

    def pump(self) -> None:
        """Send newly arrived data to the controller, which decides whether it may pass.

        By now, the TCP segments of one write have usually all arrived.
        """
        for tapped in list(self._by_number.values()):
            for is_reply in (False, True):
                self._ask(tapped, is_reply=is_reply)
            if all(direction.has_ended and not direction.asked for direction in tapped.directions):
                self._forget(tapped)

    def _ask(self, tapped: _Tapped, *, is_reply: bool) -> None:
        direction = tapped.directions[is_reply]
        if direction.asked or not direction.waiting:
            return
        segments, data = direction.next_write()
        if not data:
            self._pass(segments)
            return
        direction.asked = segments
        where = {"node": self._node, "peer": tapped.peer, "connection": tapped.number, "is_reply": is_reply}
        self._tell({"tapped": {**where, "data": base64.b64encode(data).decode()}})

    def _forget(self, tapped: _Tapped) -> None:
        del self._by_number[tapped.number]
        # One that was cut stays known, or a segment that is sent again could still reach its receiver.
        if self._by_address.get(tapped.address) is tapped and not tapped.is_cut:
            del self._by_address[tapped.address]
        self._tell({"untapped": {"node": self._node, "connection": tapped.number}})

    def answer(self, connection: int, *, is_reply: bool, passes: bool) -> None:
        """Apply the controller's decision on held data: pass it on, or drop it and reset the connection."""
        tapped = self._by_number[connection]
        direction = tapped.directions[is_reply]
        segments, direction.asked = direction.asked, []
        if passes:
            self._pass(segments)
            return
        tapped.is_cut = True
        self._cut([*segments, *(segment for segment, _ in direction.waiting)])
        direction.waiting.clear()

    def _pass(self, segments: list[Segment]) -> None:
        for segment in segments:
            self._queue.decide(segment.packet, accept=True)

    def _cut(self, segments: list[Segment]) -> None:
        for segment in segments:
            self._queue.decide(segment.packet, accept=False)
            # The first may have been sent again, and then its numbers are out of date.
            for reset in segment.resets():
                self._raw.send(reset)

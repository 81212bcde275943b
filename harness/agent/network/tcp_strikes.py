"""Loses replies and resets connections of unmodified servers, by the headers of their TCP segments alone.

Each host watches the connections that it accepted. What arrives on those is a request. The first segment
with data that leaves after it begins the reply, and its acknowledgement number tells how many bytes the
request had. No payload is read, so this works under TLS.

A strike drops that segment, and sends each end a reset in the name of the other (`tcp.py`). A silent strike
resets only the server's end. The peer's segments are dropped, and it gets its reset when the fault ends.
"""

from __future__ import annotations

from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from .strikes import Striker, Strikers
from .tcp import ACK, RST, SEQUENCE_NUMBERS, SYN, Connection, RawSocket, segment_in

if TYPE_CHECKING:
    from .packet_queue import Packet

LISTEN = "0A"
"""The code of the state LISTEN in /proc/net/tcp."""


class TcpStrikes:
    """Drops chosen TCP segments and resets their connections, among the connections that `node` accepts.

    Raises:
        OSError: this user can't send raw packets.
    """

    def __init__(self, node: str) -> None:
        self.strikers = Strikers()
        self._node = node
        self._raw = RawSocket()
        self._listening: set[int] = set()
        self._requests: dict[Connection, int] = {}
        """The sequence number at which each unanswered request began."""
        self._silenced: set[Connection] = set()

    def catch_up(self) -> None:
        """Read from /proc which ports are listening, since packets are watched only during a fault."""
        self._requests.clear()
        for table in ("tcp", "tcp6"):  # a socket of IPv6 can accept IPv4 too
            with suppress(FileNotFoundError):
                sockets = map(str.split, Path("/proc/net", table).read_text(encoding="ascii").splitlines())
                self._listening |= {int(row[1].split(":")[1], 16) for row in sockets if row[3] == LISTEN}

    def passes(self, packet: Packet, peer: str, now: int) -> bool:
        """Return whether a packet between this node and `peer` may pass.

        If a fault chooses to drop it, its connection is broken too.
        """
        segment = segment_in(packet)
        if segment is None:
            return True
        connection = segment.connection
        flags = segment.flags
        acknowledged = segment.acknowledged
        _, _, port = connection
        if packet.leaving and flags & SYN and flags & ACK:
            self._listening.add(port)
        if flags & (SYN | RST):
            self._requests.pop(connection, None)
            if flags & SYN:  # the peer uses its port for a new connection
                self._silenced.discard(connection)
            # The reset of our own end comes in the peer's name, and has to pass.
            return not (packet.leaving and connection in self._silenced)
        if connection in self._silenced:
            return False
        if port not in self._listening or not segment.has_data:
            return True

        request_bytes = None
        if not packet.leaving:
            self._requests.setdefault(connection, segment.sequence)
        elif connection in self._requests and acknowledged != self._requests[connection]:
            request_bytes = (acknowledged - self._requests.pop(connection)) % SEQUENCE_NUMBERS
        link = (self._node, peer) if packet.leaving else (peer, self._node)
        is_reply = request_bytes is not None
        striker = self.strikers.strike(link, now, is_reply=is_reply, port=port, request_bytes=request_bytes)
        if striker is not None:
            self._strike(striker, connection, *segment.resets())
        return striker is None

    def _strike(self, striker: Striker, connection: Connection, for_us: bytes, for_peer: bytes) -> None:
        self._raw.send(for_us)
        if striker.silent:
            self._silenced.add(connection)
            striker.at_end.append(partial(self._end_silence, connection, for_peer))
        else:
            self._raw.send(for_peer)

    def _end_silence(self, connection: Connection, reset: bytes) -> None:
        self._silenced.discard(connection)
        self._raw.send(reset)

"""Reads the TCP segment in a queued packet, and resets its connection.

Linux takes a reset only with exactly the sequence number that it expects next (RFC 5961). A segment that we
drop has both numbers: its own for its receiver, and its acknowledgement for its sender.
"""

from __future__ import annotations

import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from .packet_queue import Packet

FIN, SYN, RST, PSH, ACK = 0x01, 0x02, 0x04, 0x08, 0x10
TCP_HEADER = struct.Struct(">HHIIBB")
"""Ports, sequence number, acknowledgement, header length and flags."""
SEQUENCE_NUMBERS = 1 << 32

Connection: TypeAlias = tuple[str, int, int]
"""The peer's address and port, and our port."""


class Segment(NamedTuple):
    """A TCP segment. Its data begins at the byte `data_start` of the packet."""

    packet: Packet
    source_port: int
    destination_port: int
    sequence: int
    acknowledged: int
    flags: int
    data_start: int

    @property
    def connection(self) -> Connection:
        if self.packet.leaving:
            return self.packet.peer, self.destination_port, self.source_port
        return self.packet.peer, self.source_port, self.destination_port

    @property
    def has_data(self) -> bool:
        return self.packet.size > self.data_start

    @property
    def data(self) -> bytes:
        """As much of its data as the queue has copied."""
        return self.packet.head[self.data_start :]

    def resets(self) -> tuple[bytes, bytes]:
        """Return the packets that reset our end and the peer's, once this segment is dropped."""
        sender = self.packet.head[12:16], self.source_port
        receiver = self.packet.head[16:20], self.destination_port
        for_sender = _reset(receiver, sender, self.acknowledged)
        for_receiver = _reset(sender, receiver, self.sequence)
        if self.packet.leaving:
            return for_sender, for_receiver
        return for_receiver, for_sender


def segment_in(packet: Packet) -> Segment | None:
    """Return the segment of a packet, or None if it has none."""
    head = packet.head
    start = 4 * (head[0] & 0x0F)
    is_fragment = head[6] & 0x1F or head[7]
    if head[9] != socket.IPPROTO_TCP or is_fragment or len(head) < start + TCP_HEADER.size:
        return None
    source, destination, sequence, acknowledged, words, flags = TCP_HEADER.unpack_from(head, start)
    return Segment(packet, source, destination, sequence, acknowledged, flags, start + 4 * (words >> 4))


class RawSocket:
    """Sends whole IP packets.

    Raises:
        OSError: this user can't.
    """

    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW)
        self._socket.setblocking(False)

    def send(self, packet: bytes) -> None:
        with suppress(OSError):  # another fault cuts the link: the peer is reset when it next sends
            self._socket.sendto(packet, (socket.inet_ntoa(packet[16:20]), 0))


def _reset(source: tuple[bytes, int], destination: tuple[bytes, int], sequence: int) -> bytes:
    """Return an IP packet with a reset between two addresses and ports. The kernel completes its header."""
    addresses = source[0] + destination[0]
    segment = TCP_HEADER.pack(source[1], destination[1], sequence, 0, 5 << 4, RST) + bytes(6)
    summed = addresses + struct.pack(">HH", socket.IPPROTO_TCP, len(segment)) + segment
    checksum = -int.from_bytes(summed) % 0xFFFF  # RFC 1071: a sum in ones' complement is one modulo 0xFFFF
    header = struct.pack(">B7xBB2x", 0x45, 64, socket.IPPROTO_TCP) + addresses
    return header + segment[:16] + struct.pack(">H2x", checksum)

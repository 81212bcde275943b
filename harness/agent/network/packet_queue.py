"""A netfilter queue: the kernel holds each packet that a rule sends there, until we accept or drop it.

Only the first bytes of each packet come to this process, unless all are asked for. The messages are those of
linux/netfilter/nfnetlink_queue.h.
"""

from __future__ import annotations

import random
import selectors
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from .firewall import SAMPLE, Iptables

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping

    from ..commands import UndoJournal

NETLINK_NETFILTER, SOL_NETLINK, NETLINK_NO_ENOBUFS = 12, 270, 5
PACKET, VERDICT, CONFIG = 0x300, 0x301, 0x302
REQUEST, ACKNOWLEDGE = 1, 4
PACKET_HEADER, VERDICT_HEADER, PAYLOAD = 1, 2, 10
COMMAND, PARAMETERS, LENGTH = 1, 2, 3
BIND, COPY_PACKET, DROP, ACCEPT = 1, 2, 0, 1
OUTPUT_HOOK = 3

HEADER = struct.Struct("=IHHII")
ATTRIBUTE = struct.Struct("=HH")
COPIED_BYTES = 60 + 20
"""The longest IP header, and the fixed part of TCP's."""
WHOLE_PACKET = 0xFFFF
ENVELOPE_BYTES = 4096
"""More than the kernel says about a packet."""
MAX_QUEUED_PACKETS = 100_000
"""Packets that may wait on this host."""


class Packet(NamedTuple):
    """An IPv4 packet that waits. `peer` is the other host, and `head` has its first bytes."""

    number: int
    leaving: bool
    peer: str
    size: int
    head: bytes


class PacketQueue:
    """Hands each queued packet to `receive`. `firewall` takes the rules that fill the queue.

    Raises:
        OSError: this host or this user can't.
    """

    def __init__(
        self,
        name: str,
        journal: UndoJournal,
        selector: selectors.BaseSelector,
        receive: Callable[[Packet], None],
        copied_bytes: int = COPIED_BYTES,
    ) -> None:
        self._copied_bytes = copied_bytes
        self._receive = receive
        self._number = random.SystemRandom().randrange(1024, 1 << 16)
        self.firewall = Iptables(name, journal, hits_forwarded=False, queue=self._number)
        self._socket = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
        self._bind()
        self.firewall.replace([SAMPLE[0]._replace(loss=1.0, action="queue")])  # to see whether it works
        self.firewall.replace([])
        self._socket.setblocking(False)
        selector.register(self._socket, selectors.EVENT_READ, self._read)

    def decide(self, packet: Packet, *, accept: bool) -> None:
        """Let a packet go on, or drop it."""
        verdict = struct.pack(">II", ACCEPT if accept else DROP, packet.number)
        self._send(VERDICT, REQUEST, {VERDICT_HEADER: verdict})

    def _bind(self) -> None:
        self._socket.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 8 << 20)
        settings = {
            COMMAND: struct.pack(">BxH", BIND, socket.AF_INET),
            PARAMETERS: struct.pack(">IB", self._copied_bytes, COPY_PACKET),
            LENGTH: struct.pack(">I", MAX_QUEUED_PACKETS),
        }
        self._send(CONFIG, REQUEST | ACKNOWLEDGE, settings)
        (code,) = struct.unpack_from("=i", self._socket.recv(4096), HEADER.size)
        if code:
            raise OSError(f"the kernel refused a packet queue with error {-code}")

    def _send(self, kind: int, flags: int, attributes: Mapping[int, bytes]) -> None:
        body = struct.pack(">BBH", socket.AF_UNSPEC, 0, self._number)
        for key, value in attributes.items():
            body += ATTRIBUTE.pack(ATTRIBUTE.size + len(value), key) + value + bytes(-len(value) % 4)
        self._socket.send(HEADER.pack(HEADER.size + len(body), kind, flags, 0, 0) + body)

    def _read(self, _mask: int) -> None:
        with suppress(BlockingIOError):
            for _ in range(1000):  # then the agent's other work gets its turn
                message = self._socket.recv(ENVELOPE_BYTES + self._copied_bytes)
                if HEADER.unpack_from(message)[1] == PACKET:
                    found = dict(_attributes(message[HEADER.size + 4 :]))
                    number, hook = struct.unpack_from(">I2xB", found[PACKET_HEADER])
                    size, source, destination = struct.unpack_from(">2xH8x4s4s", found[PAYLOAD])
                    peer = socket.inet_ntoa(destination if hook == OUTPUT_HOOK else source)
                    self._receive(Packet(number, hook == OUTPUT_HOOK, peer, size, found[PAYLOAD]))


def _attributes(data: bytes) -> Iterator[tuple[int, bytes]]:
    at = 0
    while at + ATTRIBUTE.size <= len(data):
        length, key = ATTRIBUTE.unpack_from(data, at)
        yield key & 0x3FFF, data[at + ATTRIBUTE.size : at + length]
        at += max(ATTRIBUTE.size, length + -length % 4)

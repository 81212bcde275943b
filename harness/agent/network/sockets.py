"""Lists the TCP and UDP sockets of this host, and tells which of them belong to the run's processes."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import Literal, NamedTuple

from .. import process_tree

Protocol = Literal["tcp", "udp"]


class Socket(NamedTuple):
    """A socket. One that has no peer has the `peer_port` 0."""

    protocol: Protocol
    address: IPv4Address | IPv6Address
    port: int
    peer: str
    peer_port: int
    inode: int

    @property
    def serves_others(self) -> bool:
        """Whether other hosts can begin to talk to it."""
        return not self.peer_port and not self.address.is_loopback


def all_sockets() -> list[Socket]:
    """Return the sockets that some process holds, by the kernel's tables in `/proc/net`."""
    found = []
    protocols: tuple[Protocol, ...] = ("tcp", "udp")
    for protocol, family in ((protocol, family) for protocol in protocols for family in ("", "6")):
        with suppress(OSError):  # the kernel may have no IPv6
            lines = Path("/proc/net", protocol + family).read_text(encoding="ascii").splitlines()
            for fields in map(str.split, lines[1:]):
                if inode := int(fields[9]):
                    peer, peer_port = _endpoint(fields[2])
                    found.append(Socket(protocol, *_endpoint(fields[1]), str(peer), peer_port, inode))
    return found


def own_inodes() -> set[int]:
    """Return the inodes of the sockets that the processes below this one hold."""
    inodes = set()
    for pid in process_tree.descendants(os.getpid()):
        with suppress(OSError):  # it has ended, or hides from us
            for descriptor in Path(f"/proc/{pid}/fd").iterdir():
                with suppress(OSError):
                    if (name := descriptor.readlink().name).startswith("socket:["):
                        inodes.add(int(name[len("socket:[") : -1]))
    return inodes


def address_in_table(digits: str) -> IPv4Address | IPv6Address:
    """Read an address of `/proc/net`. It is hexadecimal, in 32-bit words of the host's byte order."""
    words = (int(digits[start : start + 8], 16) for start in range(0, len(digits), 8))
    return ip_address(b"".join(word.to_bytes(4, sys.byteorder) for word in words))


def _endpoint(field: str) -> tuple[IPv4Address | IPv6Address, int]:
    digits, _, port = field.partition(":")
    address = address_in_table(digits)
    return getattr(address, "ipv4_mapped", None) or address, int(port, 16)

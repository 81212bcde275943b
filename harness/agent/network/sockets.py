"""Lists the TCP and UDP sockets of this host, and tells which of them belong to the run's processes."""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from .. import process_tree

if TYPE_CHECKING:
    from collections.abc import Iterable

Protocol = Literal["tcp", "udp"]


class Socket(NamedTuple):
    """A socket. One that has no peer has the `peer_port` 0."""

    protocol: Protocol
    address: IPv4Address | IPv6Address
    port: int
    peer: str
    peer_port: int
    inode: int
    user: int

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
                    user = int(fields[7])
                    found.append(Socket(protocol, *_endpoint(fields[1]), str(peer), peer_port, inode, user))
    return found


class Held(NamedTuple):
    """The inodes of some processes' sockets, and the users of those processes that don't show theirs."""

    inodes: set[int]
    hiding_users: set[int]


def held_below(agents: Iterable[int]) -> Held:
    """Return the sockets that some processes and their descendants hold."""
    held = Held(set(), set())
    for pid in (pid for agent in agents for pid in (agent, *process_tree.descendants(agent))):
        with suppress(OSError):  # it has ended
            try:
                held.inodes.update(_inodes_of(pid))
            except PermissionError:
                held.hiding_users.update(_users_of(pid))
    return held


def users_below(agents: Iterable[int]) -> set[int]:
    """Return the users of some processes' descendants. A server may change its user by itself."""
    users = set()
    for pid in (pid for agent in agents for pid in process_tree.descendants(agent)):
        with suppress(OSError):  # it has ended
            users.update(_users_of(pid))
    return users


def _users_of(pid: int) -> list[int]:
    return list(map(int, re.findall(rb"\nUid:(.*)", Path(f"/proc/{pid}/status").read_bytes())[0].split()))


def _inodes_of(pid: int) -> Iterable[int]:
    for descriptor in Path(f"/proc/{pid}/fd").iterdir():
        with suppress(FileNotFoundError):
            if (name := descriptor.readlink().name).startswith("socket:["):
                yield int(name[len("socket:[") : -1])


def address_in_table(digits: str) -> IPv4Address | IPv6Address:
    """Read an address of `/proc/net`. It is hexadecimal, in 32-bit words of the host's byte order."""
    words = (int(digits[start : start + 8], 16) for start in range(0, len(digits), 8))
    return ip_address(b"".join(word.to_bytes(4, sys.byteorder) for word in words))


def _endpoint(field: str) -> tuple[IPv4Address | IPv6Address, int]:
    digits, _, port = field.partition(":")
    address = address_in_table(digits)
    return getattr(address, "ipv4_mapped", None) or address, int(port, 16)

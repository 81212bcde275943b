"""Lists the TCP sockets that listen on a port, without connecting to them.

A connection would disturb a server, which may take it for that of a peer, or count it against a limit. So
the kernel is asked: through netlink, or else through `/proc/net/tcp` and `/proc/net/tcp6`.
"""

from __future__ import annotations

import os
import socket
import struct
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from .. import process_tree
from ..network.sockets import address_in_table, held_below

if TYPE_CHECKING:
    from collections.abc import Iterator

TABLES = {socket.AF_INET: "tcp", socket.AF_INET6: "tcp6"}
CLIENTS_OF_DAEMONS = (b"docker", b"podman", b"nerdctl", b"ctr\n", b"systemd-run", b"lxc", b"incus")
TCP_LISTEN = 10
"""The kernel's number for the state LISTEN."""

# The kernel's interface is described in sock_diag(7).
NETLINK_SOCK_DIAG = 4
SOCK_DIAG_BY_FAMILY = 20
NLM_F_REQUEST_DUMP = 0x301
NLMSG_ERROR = 2
NLMSG_DONE = 3
HEADER = struct.Struct("=IHH8x")
"""A message's length, type and flags."""
REQUEST = struct.Struct("=BB2xI48x")
"""The family, the protocol, and a mask of states."""
SOCKET = struct.Struct("=4x2s2x16s44xI")
"""The local port and address, both in network order, and the inode."""
IPV6_ONLY = struct.pack("=HHB", 5, 11, 1)
"""The netlink attribute that marks an IPv6-only socket: its length, the type INET_DIAG_SKV6ONLY, and 1."""


class Listener(NamedTuple):
    """A listening socket."""

    address: IPv4Address | IPv6Address
    port: int
    inode: int
    takes_ipv4: bool
    """Whether the socket accepts IPv4. It is False too if that is unknown, as in /proc for one on `::`."""


def listeners_on(port: int) -> list[Listener]:
    """Return the sockets of this network namespace that listen on a port, at any address."""
    found = []
    for family, table in TABLES.items():
        try:
            found += list(_from_netlink(family))
        except OSError:  # the module tcp_diag may be missing. The table is slower, as it has all connections
            with suppress(OSError):
                found += _from_table(Path("/proc/net", table).read_text(encoding="ascii"))
    return [listener for listener in found if listener.port == port]


def listeners_at(host: str, port: int) -> set[int]:
    """Return the inodes of the sockets that listen on a port at one of this machine's IPv4 addresses."""
    # An IPv6 socket on ::ffff:10.0.0.1 counts as one on 10.0.0.1.
    listening = {
        one.inode: getattr(one.address, "ipv4_mapped", None) or one.address
        for one in listeners_on(port)
        if one.takes_ipv4
    }
    wanted = set()
    if not all(address.is_unspecified for address in listening.values()):
        with suppress(OSError):
            wanted = {ip_address(found[4][0]) for found in socket.getaddrinfo(host, port)}
    return {inode for inode, address in listening.items() if address.is_unspecified or address in wanted}


def may_be_ours(inodes: set[int]) -> bool:
    """Return whether some sockets may all belong to the programs that this process has started.

    That can't be ruled out if one of them hides its sockets, or has a daemon run the server in a container.
    """
    held = held_below([os.getpid()])
    if inodes <= held.inodes or held.hiding_users:
        return True
    for pid in process_tree.descendants(os.getpid()):
        with suppress(OSError):
            if Path(f"/proc/{pid}/comm").read_bytes().startswith(CLIENTS_OF_DAEMONS):
                return True
    return False


def _from_netlink(family: int) -> Iterator[Listener]:
    """Ask the kernel for its listening sockets. It answers with a message for each, and then NLMSG_DONE."""
    request = REQUEST.pack(family, socket.IPPROTO_TCP, 1 << TCP_LISTEN)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(
            HEADER.pack(HEADER.size + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST_DUMP) + request
        )
        while messages := kernel.recv(1 << 16):
            while messages:
                length, kind, _ = HEADER.unpack_from(messages)
                is_end = kind in (NLMSG_ERROR, NLMSG_DONE)
                if is_end and any(messages[HEADER.size : HEADER.size + 4]):  # an error number
                    raise OSError("The kernel does not list its sockets.")
                if is_end:
                    return
                port, address, inode = SOCKET.unpack_from(messages, HEADER.size)
                packed = address[:4] if family == socket.AF_INET else address
                takes_ipv4 = IPV6_ONLY not in messages[HEADER.size + SOCKET.size : length]
                yield Listener(ip_address(packed), int.from_bytes(port, "big"), inode, takes_ipv4)
                messages = messages[(length + 3) & ~3 :]  # messages are padded to a multiple of 4 bytes


def _from_table(table: str) -> Iterator[Listener]:
    """Parse `/proc/net/tcp` or `tcp6`. Field 1 is the local address, 3 the state, and 9 the inode.

    On x86, `0100007F:1F90` is 127.0.0.1:8080.
    """
    for fields in map(str.split, table.splitlines()[1:]):
        if int(fields[3], 16) == TCP_LISTEN:
            digits, _, port = fields[1].partition(":")
            address = address_in_table(digits)
            yield Listener(address, int(port, 16), int(fields[9]), address.packed != bytes(16))

"""Watches the open ports of a remote host, and tells those of the run from those of other services.

A socket is the run's if a process below one of its agents holds it. All others are somebody else's, with two
exceptions, which count as neither. A process of the run may hide its sockets, so nothing is known of its
user's. And if a stranger holds a node's declared port, the server runs outside of the agent's processes, as
in Docker. Then only the ports that were open before the run are known to be somebody else's.

Another service may have a node's port at another address of the host. That one is known by its address too.
"""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from .sockets import all_sockets, held_below

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from ..event_loop import Loop
    from .sockets import Protocol, Socket

    Port = tuple[Protocol, int]
    Service = tuple[Protocol, int, str]
    """A port, and the address of the host at which it is open, or "" for all."""

FIRST_LOOK_SECONDS = 0.1
LOOK_SECONDS = 0.5
SLOWING = 1.05
"""Each pause between two looks is so much longer than the one before."""


def open_ports() -> list[Service]:
    """Return the protocol, the port and the address of each socket that other hosts can talk to."""
    return sorted({_service_of(each) for each in all_sockets() if each.serves_others})


class Ports:
    """The ports of this host. `agents` are the process IDs of the run's agents here.

    `declared` has the ports at which its nodes take clients, and `before` those that were open at the start.
    """

    def __init__(self, agents: Collection[int], declared: Iterable[int], before: Iterable[Service]) -> None:
        self.agents = agents
        self._declared: set[Port] = {("tcp", port) for port in declared if port}
        self._services_before = {(protocol, port, address) for protocol, port, address in before}
        self._before = {service[:2] for service in self._services_before} - self._declared
        self.lasting = set(self._declared)
        """The ports that a node has chosen. They stay the run's while it is down."""
        self._is_ours: dict[int, bool] = {}
        """By the inode of each socket whose owner is known."""
        self._has_escaped = False
        self.ours = set(self._declared)
        self.others = set(self._before)
        self._has_listened = False
        self.beside = {each for each in self._services_before if each[2] and each[:2] in self._declared}
        """The other services that have one of `ours` at an address of their own."""
        self.on_loopback: set[Service] = set()
        """The ports of TCP that the run has at a loopback address."""
        self.users: set[int] = set()
        """The owners of the run's listening sockets."""
        self.connected = _connected_udp_ports(all_sockets())
        """The ports of UDP that take datagrams from one peer alone, whoever holds them."""
        self.listeners: list[Callable[[], None]] = []
        """Each is called after every look."""

    @property
    def services(self) -> list[Service]:
        """All other services. An address is named only where needed, since peers behind NAT see another."""
        return sorted({*((protocol, port, "") for protocol, port in self.others), *self.beside})

    def watch(self, loop: Loop, pause: float = FIRST_LOOK_SECONDS) -> None:
        """Keep looking: often while the nodes start, and then less so."""

        def look_again() -> None:
            self.look()
            self.watch(loop, min(pause * SLOWING, LOOK_SECONDS))

        loop.after(pause, look_again)

    def look(self) -> None:
        """Bring all that is known of the ports up to date."""
        sockets = all_sockets()
        self.connected = _connected_udp_ports(sockets)
        serving = [each for each in sockets if each.serves_others]
        local = [
            each for each in sockets if each.protocol == "tcp" and not (each.peer_port or each.serves_others)
        ]
        listening = [*serving, *local]
        self._is_ours = {each.inode: self._is_ours[each.inode] for each in listening if self._is_known(each)}
        self._find_owners([each for each in listening if not self._is_known(each)])
        self.on_loopback = {_service_of(each) for each in local if self._is_ours.get(each.inode)}
        ours = _ports_of(each for each in serving if self._is_ours.get(each.inode))
        foreign = {_service_of(each) for each in serving if self._is_ours.get(each.inode) is False}
        # The kernel gives a port of its own choice to others once the node has closed it.
        first_passing = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_bytes().split()[0])
        self.lasting |= {port for port in ours if port[1] < first_passing}
        self._has_listened |= not ours.isdisjoint(self._declared)
        # Until a node is seen to listen, a new socket with its port may be that of Docker.
        known = (
            foreign if self._has_listened else {_service_of(each) for each in serving} & self._services_before
        )
        self.beside = {each for each in known if each[2] and each[:2] in self.lasting | ours}
        others = {each[:2] for each in foreign - self.beside}
        self._has_escaped |= not others.isdisjoint(self._declared)
        # Such a port of UDP waits for an answer, as from a name server.
        self.ours = self.lasting | {port for port in ours if port[0] == "tcp"}
        self.users |= {
            each.user
            for each in serving
            if (each.protocol, each.port) in self.ours and _service_of(each) not in self.beside
        }
        earlier = _ports_of(serving) & self._before
        self.others = (earlier if self._has_escaped else earlier | others) - self.lasting - ours
        for listener in self.listeners:
            listener()

    def _is_known(self, socket: Socket) -> bool:
        return socket.inode in self._is_ours

    def _find_owners(self, sockets: list[Socket]) -> None:
        # A server that forks while its processes are listed may be missed once.
        for _ in range(2):
            if not sockets:
                return
            held = held_below(self.agents)
            self._is_ours |= {each.inode: True for each in sockets if each.inode in held.inodes}
            sockets = [
                each for each in sockets if not self._is_known(each) and each.user not in held.hiding_users
            ]
        # A socket of ours that was closed meanwhile is held by nobody.
        self._is_ours |= {each.inode: False for each in set(sockets).intersection(all_sockets())}


def _connected_udp_ports(sockets: Iterable[Socket]) -> set[int]:
    connected = (each for each in sockets if each.protocol == "udp" and each.peer_port)
    return {each.port for each in connected if not each.address.is_loopback}


def _service_of(socket: Socket) -> Service:
    return socket.protocol, socket.port, "" if socket.address.is_unspecified else str(socket.address)


def _ports_of(sockets: Iterable[Socket]) -> set[Port]:
    return {(each.protocol, each.port) for each in sockets}

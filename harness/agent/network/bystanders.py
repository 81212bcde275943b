"""Spares the services that were on the hosts before the run, when a fault hits the link between two hosts.

A server's ports are its own business, so the faults match all traffic between two addresses. But a port that
was open before any node started is certainly somebody else's. Each agent reports those of its host, and the
rules let their packets pass, on the service's host and on that of its client.

A node may itself use such a service on a peer's host, and then has to lose it in a partition. So the service
is not spared on that node's host. If another program there is connected to it too, the fault is refused.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .firewall import Rule
from .sockets import all_sockets, own_inodes

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .sockets import Protocol

    Service = tuple[Protocol, int]


def services_here() -> list[Service]:
    """Return the protocol and the port of each socket that other hosts can talk to."""
    return sorted({(each.protocol, each.port) for each in all_sockets() if each.serves_others})


class Bystanders:
    """The other services of a run's hosts, seen from the one whose main address is `here`.

    `services` and `aliases` are by the main address of each host.
    """

    def __init__(
        self, here: str, services: Mapping[str, Sequence[Service]], aliases: Mapping[str, Sequence[str]]
    ) -> None:
        self._own = [(protocol, port) for protocol, port in services.get(here, ())]
        self._of_peers = {
            (address, protocol, port): host
            for host, found in services.items()
            if host != here
            for address in (host, *aliases.get(host, ()))
            for protocol, port in found
        }
        self._used: set[tuple[str, Protocol, int]] = set()

    def look(self) -> None:
        """Stop sparing the services that our nodes are connected to. Raises OSError if others are too."""
        if not self._of_peers:
            return
        sockets = {each: (each.peer, each.protocol, each.peer_port) for each in all_sockets()}
        clients = {each: service for each, service in sockets.items() if service in self._of_peers}
        ours = own_inodes() if clients else set()
        self._used |= {service for each, service in clients.items() if each.inode in ours}
        # A connection that has just ended is no longer among ours, but is nobody else's either.
        others = [
            each for each, service in clients.items() if service in self._used and each.inode not in ours
        ]
        for each in set(others).intersection(all_sockets() if others else ()):
            raise OSError(
                f"A node and another program on its host both use port {each.peer_port} of {each.peer}, so a "
                "network fault would hit that program too; stop it, or test on other hosts."
            )

    def sparing(self) -> Iterator[Rule]:
        """Yield the rules that let the packets of other services pass. They come before those of faults."""
        for leaving in (False, True):
            accept = Rule(None, action="accept", leaving=leaving)
            for protocol, port in self._own:
                yield accept._replace(protocol=protocol, port=port)
            for address, protocol, port in sorted(self._of_peers.keys() - self._used):
                yield accept._replace(peer=address, protocol=protocol, peer_port=port)

    def requests_to(self, host: str) -> Iterator[Rule]:
        """Yield rules that drop what the nodes here send to the services of a peer, which spares it."""
        for service in sorted(self._used):
            if self._of_peers[service] == host:
                address, protocol, port = service
                yield Rule(address, protocol=protocol, peer_port=port, leaving=True)

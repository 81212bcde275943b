"""Spares the other services of the run's hosts, when a fault hits the link between two hosts.

A server's ports are its own business, so the faults match all traffic between two addresses. But each agent
watches which ports of its host are somebody else's (`ports.py`), and the controller passes each change on to
all agents. The rules let the packets of those ports pass, on the service's host and on that of its client.

What a host forwards, and protocols other than TCP and UDP, such as keepalived's VRRP, are never a server's.
They pass too.

A node may itself use such a service on a peer's host, and then has to lose it in a partition. So the service
is not spared on that node's host. If another program there is connected to it too, the fault is refused.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from .firewall import Rule
from .sockets import all_sockets, held_below

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from .ports import Ports, Service
    from .sockets import Protocol


class Bystanders:
    """The other services of a run's hosts, seen from the one whose main address is `here`.

    `services` and `aliases` are by the main address of each host. Only a remote host has `ports`.
    """

    def __init__(
        self,
        here: str,
        services: Mapping[str, Sequence[Service]],
        aliases: Mapping[str, Sequence[str]],
        ports: Ports | None = None,
    ) -> None:
        self._here = here
        self._aliases = aliases
        self._ports = ports
        self._used: set[tuple[str, Protocol, int]] = set()
        self.on_change: Callable[[], None] = lambda: None
        self.update(services)

    def update(self, services: Mapping[str, Sequence[Service]]) -> None:
        """Take note of the services that the hosts have now."""
        self._own = services.get(self._here, ())
        self._of_peers = {
            (address, protocol, port): host
            for host, found in services.items()
            if host != self._here
            for protocol, port, own in found
            for address in (host, *self._aliases.get(host, ()))
            if own in ("", address)
        }
        self._used &= self._of_peers.keys()
        with suppress(OSError):  # the former rules stay, and the fault's end reports a broken firewall
            self.on_change()

    def look(self) -> None:
        """Stop sparing the services that our nodes are connected to. Raises OSError if others are too."""
        if self._ports is None:
            return
        self._ports.look()
        sockets = {each: (each.peer, each.protocol, each.peer_port) for each in all_sockets()}
        clients = {each: service for each, service in sockets.items() if service in self._of_peers}
        ours = held_below(self._ports.agents).inodes if clients else set()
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
            if self._ports is not None:
                yield from (accept._replace(protocol="other"), accept._replace(route="forwarded"))
            for protocol, port, own in self._own:
                yield accept._replace(protocol=protocol, port=port, address=own or None)
            for address, protocol, port in sorted(self._of_peers.keys() - self._used):
                yield accept._replace(peer=address, protocol=protocol, peer_port=port)

    def requests_to(self, host: str) -> Iterator[Rule]:
        """Yield rules that drop what the nodes here send to the services of a peer, which spares it."""
        for service in sorted(self._used):
            if self._of_peers[service] == host:
                address, protocol, port = service
                yield Rule(address, protocol=protocol, peer_port=port, leaving=True)

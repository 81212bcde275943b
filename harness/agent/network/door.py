"""Keeps strangers away from the ports of a run's nodes on a remote host. Test servers have no real passwords.

Only the run's hosts and the controller may reach them. The port that the adapter declares is closed to all
others before the server starts. The nodes' further ports are found by looking at their sockets, often while
they start and then once a second.

Behind NAT, a caller has another address than it knows of. So whoever sends the run's token to a server's
probe port is admitted too, as the controller and all peers do while the cluster forms.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..commands import UndoJournal
from .aliases import own_addresses
from .firewall import Rule, find_firewall, name_for
from .sockets import all_sockets, own_inodes

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..event_loop import Loop
    from .sockets import Protocol

FIRST_LOOK_SECONDS = 0.1
LOOK_SECONDS = 1.0
SLOWING = 1.05
"""Each pause between two looks is so much longer than the one before."""
REFUSAL = (
    "Anyone on this host's network could use the test's server, because its ports can't be closed to them. "
    "{why} If all who can reach the host may do so, add network=trusted to its line."
)


class Door:
    """The rules that admit only some addresses to the nodes' ports. `port` is the declared one, or 0.

    `guests` has their `addresses`, and whether the `ssh_client` is the controller, and not a jump host.

    Raises:
        OSError: this host has no firewall that we may use.
    """

    def __init__(self, folder: Path, loop: Loop, guests: Mapping[str, Any], port: int) -> None:
        self._loop = loop
        self._firewall = find_firewall(name_for(folder / "door"), UndoJournal(folder), lead="")
        caller = os.environ.get("SSH_CONNECTION", "").split()[:1] if guests["ssh_client"] else []
        self._admitted = {"127.0.0.0/8", "::1", *guests["addresses"], *own_addresses()}
        self._admitted.update(address.partition("%")[0] for address in caller)
        self._lasting: set[tuple[Protocol, int]] = {("tcp", port)} if port else set()
        self._passing: set[tuple[Protocol, int]] = set()
        """Ports that the kernel chose. It gives them to others once the nodes have closed them."""
        self._has_ipv6 = False
        self._rules: list[Rule] = []
        self._apply()
        loop.after(FIRST_LOOK_SECONDS, lambda: self._look(FIRST_LOOK_SECONDS))

    def admit(self, address: str) -> None:
        """Admit an address from which the run's token has come."""
        self._admitted.add(address)
        with suppress(OSError):  # see `_look`
            self._apply()

    def _look(self, pause: float) -> None:
        serving = [each for each in all_sockets() if each.serves_others]
        ours = own_inodes()
        first_passing = int(Path("/proc/sys/net/ipv4/ip_local_port_range").read_bytes().split()[0])
        self._passing = set()
        for each in (each for each in serving if each.inode in ours):
            self._has_ipv6 |= each.address.version == 6
            if each.port < first_passing:
                self._lasting.add((each.protocol, each.port))
            elif each.protocol == "tcp":  # such a port of UDP waits for an answer, as from a name server
                self._passing.add((each.protocol, each.port))
        with suppress(OSError):  # sudo stops working in the user namespace of a faulty disk
            self._apply()
        self._loop.after(pause, lambda: self._look(min(pause * SLOWING, LOOK_SECONDS)))

    def _apply(self) -> None:
        admitted = [address for address in sorted(self._admitted) if self._has_ipv6 or ":" not in address]
        ports = sorted(self._lasting | self._passing)
        rules = [Rule(address, action="accept") for address in admitted]
        rules += [Rule(None, port, counter="", protocol=protocol) for protocol, port in ports]
        if ports and rules != self._rules:
            self._firewall.replace(rules)
            self._rules = rules

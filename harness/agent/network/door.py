"""Keeps strangers away from the ports of a run's nodes on a remote host. Test servers have no real passwords.

Only the run's hosts and the controller may reach them. Nobody knows which ports a server will open. So from
before its start, this host accepts a stranger's TCP connection only at a port that is known to be another
service's (`ports.py`). A service that starts during the run takes its first strangers a moment late, when
they repeat their request. What is dropped is the host's own answer, so traffic that it forwards is not hit.

UDP has no such answer. A stranger's datagram is taken only at another service's port, or if a program of this
host has lately asked that address something, as it does a name server. The firewall notes those addresses
itself. The kernel's tracking of connections would too, but a test's many connections could fill its table.

A port that is known to be a node's is closed before anything is forwarded, so also if Docker publishes it.

Behind NAT, a caller has another address than it knows of. So whoever sends the run's token to a server's
probe port is admitted too, as the controller and all peers do while the cluster forms.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

from ..commands import UndoJournal
from ..deputy import in_this_namespace
from ..devices import NEED_DISKS
from ..launch import LaunchError
from ..privileges import is_privileged
from .aliases import own_addresses
from .firewall import Rule, find_firewall, name_for

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ..launch import Site

ALL_ADDRESSES = ("0.0.0.0/0", "::/0")


class Door:
    """The rules that admit only the `guests` of a site to its nodes' ports.

    Those have their `addresses`, and say whether the `ssh_client` is the controller, and not a jump host.

    Raises:
        LaunchError: this host has no firewall that we may use.
    """

    def __init__(self, site: Site) -> None:
        guests = site.guests
        assert guests is not None
        assert site.addresses is not None
        caller = os.environ.get("SSH_CONNECTION", "").split()[:1] if guests["ssh_client"] else []
        self._admitted = {"127.0.0.0/8", "::1", *guests["addresses"], *own_addresses()}
        self._admitted.update(address.partition("%")[0] for address in caller)
        self._ports = site.ports
        self._probe_ports = {("udp", site.addresses[node][2]) for node in site.residents}
        self._has_ipv6 = Path("/proc/net/if_inet6").exists()
        try:
            journal = UndoJournal(site.folder)
            self._outer = _Rules(site, "outer-door", journal, hits_forwarded=True)
            self._inner = _Rules(site, "inner-door", journal, hits_forwarded=False)
            self._apply()
        except OSError as error:
            raise LaunchError(
                "Anyone on this host's network could use the test's server, because its ports can't be "
                f"closed to them. {error} If all who can reach the host may do so, add network=trusted to "
                "its line."
            ) from error
        self._ports.listeners.append(self._update)

    def admit(self, address: str) -> None:
        """Admit an address from which the run's token has come."""
        self._admitted.add(address)
        self._update()

    def _update(self) -> None:
        with suppress(OSError):  # the former rules stay, and the next look tries again
            self._apply()

    def _apply(self) -> None:
        guests = [Rule(address, action="accept") for address in self._usable(self._admitted)]
        ours = sorted(self._ports.ours - self._probe_ports)
        closed = [Rule(None, port, counter="", protocol=protocol) for protocol, port in ours]
        self._outer.set([*guests, *closed])
        to_guests = [rule._replace(leaving=True) for rule in guests]
        self._inner.set([*guests, *to_guests, *self._for_tcp(), *self._for_udp()])

    def _for_tcp(self) -> list[Rule]:
        answer = Rule(None, counter="", leaving=True, is_syn_ack=True)
        others = sorted(port for protocol, port in self._ports.others if protocol == "tcp")
        return [*(answer._replace(port=port, action="accept") for port in others), answer]

    def _for_udp(self) -> list[Rule]:
        datagram = Rule(None, counter="", protocol="udp")
        services = self._ports.others | self._probe_ports
        rules = [
            # A service's reply doesn't count as a question, or any stranger could have itself remembered.
            datagram._replace(port=port, action="accept", leaving=leaving)
            for port in sorted(port for protocol, port in services if protocol == "udp")
            for leaving in (False, True)
        ]
        rules += [datagram._replace(port=port, action="accept") for port in sorted(self._ports.connected)]
        for anyone in self._usable(ALL_ADDRESSES):
            rules.append(datagram._replace(peer=anyone, action="remember", leaving=True))
            rules.append(datagram._replace(peer=anyone, action="accept", is_remembered=True))
        return [*rules, datagram]

    def _usable(self, addresses: Iterable[str]) -> list[str]:
        return [address for address in sorted(addresses) if self._has_ipv6 or ":" not in address]


class _Rules:
    """A firewall of the door, which is written only when its rules change."""

    def __init__(self, site: Site, name: str, journal: UndoJournal, *, hits_forwarded: bool) -> None:
        firewall = find_firewall(name_for(site.folder / name), journal, "", hits_forwarded=hits_forwarded)
        self._replace: Callable[[list[Rule]], None] = firewall.replace
        if NEED_DISKS.intersection(site.needs) and not is_privileged():
            self._replace = in_this_namespace(firewall.replace)
        self._rules: list[Rule] = []

    def set(self, rules: list[Rule]) -> None:
        if rules != self._rules:
            self._replace(rules)
            self._rules = rules

"""Keeps strangers away from the ports of a run's nodes on a remote host. Test servers have no real passwords.

Only the run's hosts and the controller may reach them. Nobody knows which ports a server will open. So from
before its start, this host accepts a stranger's TCP connection only at a port that is known to be another
service's (`ports.py`). A service that starts during the run takes its first strangers a moment late, when
they repeat their request. What is dropped is the host's own answer, so traffic that it forwards is not hit.

UDP has no such answer. A stranger's datagram is taken only at another service's port, or if a program of this
host has lately asked that address something, as it does a name server. The firewall notes those addresses
itself. The kernel's tracking of connections would too, but a test's many connections could fill its table.

A port that is known to be a node's is closed before anything is forwarded, so also if Docker publishes it.
That holds only for packets to this host, and not for an address at which another service has that port.

The host's own users are told apart by the owners of their sockets. Only root, the login, and the users of the
run's processes may send to a node's port, here or on another host of the run.

A reload of the host's firewall may remove our rules. Asking the firewall takes a command, and maybe sudo. So
each set of rules also drops a datagram that the agent keeps sending to itself, and is written again as soon
as that arrives. The firewall is asked now and then, in case only some rules were removed.

Behind NAT, a caller has another address than it knows of. So whoever sends the run's token to a server's
probe port is admitted too, as the controller and all peers do while the cluster forms.
"""

from __future__ import annotations

import os
import socket
from contextlib import suppress
from functools import partial
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING

from ..commands import UndoJournal
from ..deputy import in_this_namespace
from ..devices import NEED_DISKS
from ..launch import LaunchError
from ..privileges import is_privileged
from .aliases import own_addresses
from .firewall import Rule, find_firewall, name_for
from .sockets import users_below

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ..launch import Site
    from .firewall import Firewall
    from .ports import Port

ALL_ADDRESSES = ("0.0.0.0/0", "::/0")
LOOPBACK = "127.0.0.1"
CANARY_SECONDS = 0.05
ASK_SECONDS = 5.0
"""How often the firewall is asked whether it has all our rules."""


class Door:
    """The rules that admit only the `guests` of a site to its nodes' ports.

    Those have their `addresses`, and say whether the `ssh_client` is the controller, and not a jump host.
    `users` has the controller's, if that runs on this machine.

    Raises:
        LaunchError: this host has no firewall that we may use.
    """

    def __init__(self, site: Site, users: Iterable[int] = ()) -> None:
        guests = site.guests
        assert guests is not None
        assert site.addresses is not None
        caller = os.environ.get("SSH_CONNECTION", "").split()[:1] if guests["ssh_client"] else []
        self._admitted = {"127.0.0.0/8", "::1", *guests["addresses"], *own_addresses()}
        self._admitted.update(address.partition("%")[0] for address in caller)
        self._site = site
        self._users = {0, os.geteuid(), *guests["users"], *users}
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
        self._users |= {*self._ports.users, *users_below(self._ports.agents)}
        with suppress(OSError):  # the former rules stay, and the next look tries again
            self._apply()

    def _apply(self) -> None:
        guests = [Rule(address, action="accept") for address in self._usable(self._admitted)]
        ours = sorted(self._ports.ours - self._probe_ports)
        closed = [Rule(None, port, counter="", protocol=protocol, route="local") for protocol, port in ours]
        beside = [
            Rule(None, port, action="accept", protocol=protocol, address=address)
            for protocol, port, address in sorted(self._ports.beside)
        ]
        self._outer.set([*guests, *beside, *closed, *self._for_users(ours)])
        to_guests = [rule._replace(leaving=True) for rule in guests]
        replies = [rule._replace(leaving=True) for rule in beside]
        self._inner.set([*guests, *to_guests, *beside, *replies, *self._for_tcp(), *self._for_udp()])

    def _for_users(self, ours: Iterable[Port]) -> list[Rule]:
        """Return the rules by which the other users of this host can't send to any node."""
        site = self._site
        assert site.addresses is not None
        sent = Rule(None, counter="", leaving=True, user="any")
        rules = [sent._replace(user=user, action="accept") for user in sorted(self._users)]
        for protocol, port, address in sorted(self._ports.beside):
            rules.append(sent._replace(peer=address, protocol=protocol, peer_port=port, action="accept"))
        for protocol, port, address in sorted(self._ports.on_loopback):
            rules.append(sent._replace(peer=address, protocol=protocol, peer_port=port))
        rules += [sent._replace(protocol=protocol, peer_port=port, route="local") for protocol, port in ours]
        peers = {(host, port) for host, port, _ in site.addresses.values() if host != site.address}
        for host, declared in sorted(peers):
            # Peers admit this host's address. Their servers are likely to have the same further ports as
            # ours.
            ports: set[Port] = self._ports.lasting - self._probe_ports
            ports.add(("tcp", declared))
            for address in self._usable((host, *site.aliases.get(host, ()))):
                spared = {
                    (protocol, port) for protocol, port, at in site.services[host] if at in ("", address)
                }
                rules += [
                    sent._replace(peer=address, protocol=protocol, peer_port=port)
                    for protocol, port in sorted(ports - spared)
                    if port
                ]
        return rules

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
    """A firewall of the door, which is written when its rules change, or when some of them are gone."""

    def __init__(self, site: Site, name: str, journal: UndoJournal, *, hits_forwarded: bool) -> None:
        firewall = find_firewall(name_for(site.folder / name), journal, "", hits_forwarded=hits_forwarded)
        self._write: Callable[[tuple[list[Rule], bool]], bool] = partial(_write, firewall)
        if NEED_DISKS.intersection(site.needs) and not is_privileged():
            self._write = in_this_namespace(self._write)
        self._site = site
        self._rules: list[Rule] = []
        self._canary = socket.socket(type=socket.SOCK_DGRAM)
        self._canary.bind((LOOPBACK, 0))
        self._canary.connect(self._canary.getsockname())
        self._canary.setblocking(False)
        self._asked = self._dropped = monotonic()
        """When the firewall last had all rules, and when it last dropped the datagram."""
        site.loop.after(CANARY_SECONDS, self._watch)

    def set(self, rules: list[Rule]) -> None:
        canary = Rule(LOOPBACK, self._canary.getsockname()[1], counter="", protocol="udp", address=LOOPBACK)
        if [canary, *rules] != self._rules:
            self._renew([canary, *rules], self._dropped if self._canary_arrives() else self._asked)

    def _watch(self) -> None:
        self._site.loop.after(CANARY_SECONDS, self._watch)
        with suppress(OSError):  # the next look tries again
            if self._canary_arrives():
                self._renew(self._rules, self._dropped)
            elif monotonic() > self._asked + ASK_SECONDS:
                self._renew(self._rules, self._asked)

    def _canary_arrives(self) -> bool:
        try:
            self._canary.send(b".")
            self._canary.recv(1)  # the loopback delivers at once
        except OSError:
            self._dropped = monotonic()
            return False
        return True

    def _renew(self, rules: list[Rule], whole_at: float) -> None:
        """Make sure that the firewall has `rules`. If some were gone, report the time since `whole_at`."""
        was_whole = self._write((rules, rules != self._rules))
        self._rules = rules
        self._asked = self._dropped = monotonic()
        if not was_whole:
            self._site.tell({"unguarded": self._asked - whole_at})


def _write(firewall: Firewall, order: tuple[list[Rule], bool]) -> bool:
    """Write the rules of an order if they are new or some are gone. Return whether all were there."""
    rules, are_new = order
    was_whole = firewall.is_whole()
    if are_new or not was_whole:
        firewall.replace(rules)
    return was_whole

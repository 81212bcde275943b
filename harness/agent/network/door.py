"""Keeps strangers away from the ports of a run's nodes on a remote host. Test servers have no real passwords.

Only the run's hosts and the controller may reach them. Nobody knows which ports a server will open. So from
before its start, this host accepts a stranger's TCP connection only at a port that is known to be another
service's (`ports.py`). A service that starts during the run takes its first strangers a moment late, when
they repeat their request. What is dropped is the host's own answer, so traffic that it forwards is not hit.

UDP has no such answer, and a request can't be told from the reply that another program waits for. So a
node's UDP port is closed when it is first seen.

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
    from collections.abc import Callable

    from ..launch import Site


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
        self._rules: list[Rule] = []
        try:
            name = name_for(site.folder / "door")
            firewall = find_firewall(name, UndoJournal(site.folder), lead="", hits_forwarded=False)
            self._replace: Callable[[list[Rule]], None] = firewall.replace
            if NEED_DISKS.intersection(site.needs) and not is_privileged():
                self._replace = in_this_namespace(firewall.replace)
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
        admitted = [address for address in sorted(self._admitted) if self._has_ipv6 or ":" not in address]
        ours = sorted(self._ports.ours - self._probe_ports)
        others = sorted(port for protocol, port in self._ports.others if protocol == "tcp")
        rules = [Rule(address, action="accept") for address in admitted]
        rules += [Rule(None, port, counter="", protocol=protocol) for protocol, port in ours]
        answer = Rule(None, counter="", leaving=True, is_syn_ack=True)
        rules += [answer._replace(peer=address, action="accept") for address in admitted]
        rules += [answer._replace(port=port, action="accept") for port in others]
        rules.append(answer)
        if rules != self._rules:
            self._replace(rules)
            self._rules = rules

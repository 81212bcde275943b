"""A cluster over network namespaces: each node has a host of its own, and all of them are this machine."""

from __future__ import annotations

import secrets
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any

from ..hosts.cluster import HostsCluster
from ..hosts.remote import Host
from ..hosts.transport import CommandTransport, Ends
from .network import Network

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.systems.contract import Member

    from ...plugins.registry import Shipment


class InsideTransport(CommandTransport):
    """Reaches a host by entering its network namespace."""

    def __init__(self, network: Network, host: str) -> None:
        super().__init__()
        self._network = network
        self._host = host

    def run(self, command: Sequence[str], log: IO[bytes]) -> Ends:
        with self._network.inside(self._host):
            return super().run(command, log)


def hosts_of(network: Network) -> list[Host]:
    # Root of a user namespace has a different UID outside it, where the folder is.
    user = Path("/proc/self/uid_map").read_text(encoding="ascii").split()[1]
    folder = f"/var/tmp/splitbrain-{user}"  # noqa: S108  the agent checks its owner
    return [
        Host(name, InsideTransport(network, name), address, folder=folder)
        for name, address in network.addresses.items()
    ]


class NetnsCluster(HostsCluster):
    """A cluster that creates and removes its own hosts. While it is open, this thread is in their network."""

    def __init__(self, system: Shipment, members: Sequence[Member], **options: Any) -> None:
        self._network = Network([each.name for each in members])
        hosts = hosts_of(self._network)
        super().__init__(system, members, hosts=hosts, run=f"netns-{secrets.token_hex(6)}", **options)

    def open(self) -> None:
        """Make the network, deploy, and wait until every node is ready."""
        self._network.open()
        super().open()

    def close(self) -> None:
        """Tear everything down. Idempotent."""
        super().close()
        self._network.close()

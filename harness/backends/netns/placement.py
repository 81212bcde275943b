"""Places each node on a host of its own, all of which are this machine."""

from __future__ import annotations

import os
import secrets
import selectors
from contextlib import ExitStack
from pathlib import Path
from typing import IO, TYPE_CHECKING

from ...agent.claims import Claim
from ..hosts.placement import Hosts
from ..hosts.remote import Host
from ..hosts.transport import CommandTransport, Ends
from .network import Network

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence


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
    ranges = [line.split() for line in Path("/proc/self/uid_map").read_text(encoding="ascii").splitlines()]
    user = min(ranges, key=lambda numbers: int(numbers[0]))[1]
    folder = f"/var/tmp/splitbrain-{user}"  # noqa: S108  the agent checks its owner
    return [
        Host(name, InsideTransport(network, name), address, folder=folder)
        for name, address in network.addresses.items()
    ]


class Namespaces(Hosts):
    """A network namespace for each node. While the cluster is open, this thread is in their network."""

    def __init__(self, nodes: Sequence[str], fixed: Mapping[str, str] | None = None) -> None:
        self._network = Network(nodes, fixed)
        self._name_servers = ExitStack()
        super().__init__(nodes, hosts_of(self._network), f"netns-{secrets.token_hex(6)}")

    def enter(self) -> None:
        self._network.open()
        for node, launch in self.cluster.launches.items():
            if names := launch.get("container", {}).get("names"):
                self._serve_names(node, names)

    def _serve_names(self, node: str, names: Mapping[str, Sequence[str]]) -> None:
        from .names import NameServer

        with self._network.inside(node):
            server = NameServer(names, self._network.addresses, self._has_name)
        self._name_servers.enter_context(server.socket)
        self.cluster.selector.register(server.socket, selectors.EVENT_READ, server.serve)

    def _has_name(self, node: str) -> bool:
        # One that has yet to start has its name too, since the order of our starts is not Docker's.
        lives = self.cluster.records[node].lives
        return not lives or lives[-1].ended is None

    def close(self) -> None:
        try:
            super().close()
        finally:
            self._name_servers.close()
            self._network.close()


class Loopback(Hosts):
    """A loopback address for each node, for nodes that all want the same port. No other run has them."""

    def __init__(self, nodes: Sequence[str]) -> None:
        run = f"loopback-{secrets.token_hex(6)}"
        while True:
            network = f"127.{1 + secrets.randbelow(254)}.{secrets.randbelow(256)}"
            self._addresses = Claim(network)
            if not self._addresses.take(run):
                break
        folder = f"/var/tmp/splitbrain-{os.getuid()}"  # noqa: S108  the agent checks its owner
        hosts = [
            # A folder each, or they would be taken for one host with several names.
            Host(name, CommandTransport(), f"{network}.{number}", folder=f"{folder}-{number}")
            for number, name in enumerate(nodes, start=1)
        ]
        super().__init__(nodes, hosts, run)

    def close(self) -> None:
        try:
            super().close()
        finally:
            self._addresses.release()

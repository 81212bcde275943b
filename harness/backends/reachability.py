"""Waits until the hosts of a new cluster reach each other, so that a firewall isn't taken for a partition."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND
from splitbrain.systems.runtime.streams import connect

from ..agent.time_limits import stretched
from ..errors import UsageError
from .base import Probe
from .events import Aborted, ActionDone, NodeExited

if TYPE_CHECKING:
    from collections.abc import Collection

    from .process_cluster import ProcessCluster

LINK_SECONDS = 10.0
"""The timeout for every node to become reachable by its peers and by clients."""


def await_links(cluster: ProcessCluster) -> None:
    """Wait until clients and peers can reach every node. Raises UsageError if a link is blocked.

    An unmodified server's port is left alone, since it may take an empty connection for that of a peer.
    """
    addresses = cluster.placement.addresses
    links = {(source, node) for source in addresses for node in addresses if source != node}
    _await(cluster, links, [node for node in addresses if not cluster.records[node].is_server])


def check_ports_of_servers(cluster: ProcessCluster) -> None:
    """Raise UsageError if a blocked port explains why the servers of a new cluster did not serve."""
    _await(cluster, set(), [node for node in cluster.placement.addresses if cluster.records[node].is_server])


def _await(cluster: ProcessCluster, missing: set[tuple[str, str]], ports_of: Collection[str]) -> None:
    events = cluster.events
    deadline = cluster.clock() + round(stretched(LINK_SECONDS) * SECOND)
    clients = {
        node: connect(cluster.selector, address, lambda _data: None, lambda: None)
        for node, address in cluster.listening.items()
        if node in ports_of and address and address[1]
    }
    unreached = set(clients)
    # A node that exits at once is no problem of the network. The run reports it.
    while (missing or unreached) and not any(isinstance(event, NodeExited | Aborted) for event in events):
        if cluster.clock() >= deadline:
            raise UsageError(_unlinked(cluster, missing, unreached))
        asked = {cluster.perform(Probe(*link, stretched(0.3))): link for link in missing}
        while asked:
            cluster.turn(0.1)
            cluster.placement.check(is_starting=False)
            answers = [event for event in events if isinstance(event, ActionDone) and event.ticket in asked]
            for done in answers:
                events.remove(done)  # all others are for the runner
                link = asked.pop(done.ticket)
                if done.outcome["arrived"]:
                    missing.discard(link)
        if unreached:
            cluster.turn(0.05)
        unreached = {node for node, stream in clients.items() if stream is None or not stream.connected}
    for stream in filter(None, clients.values()):
        stream.close()


def _unlinked(cluster: ProcessCluster, missing: set[tuple[str, str]], unreached: set[str]) -> str:
    """Describe the blocked links, and the ports to open."""
    addresses, homes = cluster.placement.addresses, cluster.placement.homes
    told = []
    for node in sorted(unreached):
        address, port, _ = addresses[node]
        told.append(f"  this machine can't reach {node}: {address} port {port} (TCP)")
    for source, node in sorted(missing):
        address, _, port = addresses[node]
        protocol = "UDP" if cluster.launches[node]["protocol"] == "own" else "TCP"
        told.append(f"  {homes[source]} can't reach {node}: {address} port {port} ({protocol})")
    return (
        "The logins worked, but some nodes can't be reached; nothing was run. Open these ports in the "
        "firewall, or choose others (address=IP ports=FIRST-LAST):\n" + "\n".join(told)
    )

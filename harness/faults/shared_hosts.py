"""Fits network faults to servers that share a host.

A firewall knows a server's packets only by its host's address. So a fault on a link hits all links between
those two hosts, and none within a host. The injection has to say so, since the judge learns from it which
nodes could reach each other.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from typing import TYPE_CHECKING

from ..backends.base import CLIENTS, SetLinks
from .kinds.partition import SHAPES, Partition
from .targets import UnresolvedTargetError

if TYPE_CHECKING:
    from random import Random

    from .base import Fault, Injection
    from .evidence import Evidence, Link
    from .plan import PlannedFault
    from .targets import ClusterView


def begin_on_hosts(fault: Fault, entry: PlannedFault, view: ClusterView, random: Random) -> Injection:
    """Call `fault.begin`, and adjust the resulting `Injection` for nodes that share a host.

    A firewall can't tell those nodes apart. So a fault on one link hits all links between the two hosts, and
    none within a host.

    Raises:
        UnresolvedTargetError: as for `begin`, or all of the fault's links are within a host.
    """
    if not view.cluster.shared_hosts:
        return fault.begin(entry, view, random)
    host_of = {node: nodes for nodes in view.cluster.shared_hosts for node in nodes}

    def widened(link: Link) -> list[Link]:
        if CLIENTS in link:
            return [link]
        sources, destinations = (host_of[node] for node in link)
        return [] if sources == destinations else list(product(sources, destinations))

    def laid(action: SetLinks) -> SetLinks:
        links = {hit: policy for link, policy in action.links.items() for hit in widened(link)}
        if not links:
            raise UnresolvedTargetError("its nodes share a host, where no firewall comes between them")
        return replace(action, links=links)

    def probed(evidence: Evidence) -> Evidence:
        return replace(evidence, links=tuple(filter(widened, evidence.links)))

    injection = fault.begin(entry, _view_for(fault, entry, view), random)
    if not any(isinstance(action, SetLinks) for action in injection.begin):
        return injection
    return replace(
        injection,
        nodes=tuple(node for node in view.nodes if not set(injection.nodes).isdisjoint(host_of[node])),
        begin=tuple(laid(action) if isinstance(action, SetLinks) else action for action in injection.begin),
        took_effect=probed(injection.took_effect),
        has_ended=probed(injection.has_ended),
    )


def _view_for(fault: Fault, entry: PlannedFault, view: ClusterView) -> ClusterView:
    """Return the view of the cluster from which a fault chooses its nodes, if nodes share hosts.

    A partition that chooses its own sides sees only one node of each host. It then splits whole hosts, and
    keeps its shape. Any other fault sees all nodes.
    """
    if not isinstance(fault, Partition) or entry.target or fault.groups or fault.links:
        return view
    first_nodes = {nodes[0] for nodes in view.cluster.shared_hosts}
    if fault.shape == "leader-alone" or len(first_nodes) < SHAPES[fault.shape or "halves"]:
        return view
    members = tuple(member for member in view.cluster.members if member.name in first_nodes)
    return replace(view, cluster=replace(view.cluster, members=members))

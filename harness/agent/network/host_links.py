"""Injects faults into the real network between hosts.

A rule matches the sender's address and the receiving node's port. Each node sends on its own connection, so
it affects one direction of one link, and neither ssh nor any client. A program with sockets of its own
may use any port, so its rules match all but those of other services (`bystanders.py`).

A host handles the links that begin or end at its nodes. Cuts and losses are applied on arrival
(`firewall.py`), and delays on departure (`traffic_control.py`), so each is applied once.

TCP retransmits lost packets. So a lossy link is a slow one, and messages in flight during a cut may arrive
after it, just as in a partition of real machines.

Some faults can't be applied to packets. Holding, duplicating, reordering and striking work on whole messages,
not every host can delay packets, and packets of two nodes on one host look the same. If a run's faults need
any of that, each node reaches its peers through proxies on its own host, as in a local cluster.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import asdict, replace
from typing import TYPE_CHECKING, Any

from splitbrain.systems.external import OWN_SOCKETS

from ..commands import UndoJournal
from ..devices import NEED_DISKS
from ..privileges import is_privileged
from .bystanders import Bystanders
from .firewall import (
    NEIGHBOUR_DISCOVERY,
    Firewall,
    Rule,
    check_source_address,
    find_firewall,
    name_for,
    sparing_ssh,
)
from .link_policy import LINK_CAPABILITIES, LinkPolicy, combine
from .links import Links, ProxiedLinks
from .removed_rules import RemovedRules
from .traffic_control import Shape, TrafficControl

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
    from pathlib import Path


EVERYWHERE = "0.0.0.0"  # noqa: S104  nodes require the run's secret


class RealLinks(Links):
    """The links of this host's nodes.

    `addresses` maps each node of the cluster to its host address, client port and peer port. `here` names the
    nodes of this host, and `folder` holds the run's undo journal. `proxied(elsewhere)` creates proxies to the
    nodes of other hosts. `aliases` has the other addresses of each host, by its main one.
    """

    def __init__(
        self,
        addresses: Mapping[str, tuple[str, int, int]],
        here: Collection[str],
        folder: Path,
        proxied: Callable[[Mapping[str, tuple[str, int]]], ProxiedLinks],
        aliases: Mapping[str, Sequence[str]] | None = None,
        *,
        bystanders: Bystanders | None = None,
    ) -> None:
        self._bystanders = bystanders or Bystanders("", {}, {})
        self._bystanders.on_change = self._spare_anew
        self._aliases = aliases or {}
        self._addresses = addresses
        self._here = here
        self._name = name_for(folder)
        self._journal = UndoJournal(folder)
        self._proxied = proxied
        self._proxies: ProxiedLinks | None = None
        self._firewall: Firewall | None = None
        self._traffic = TrafficControl(self._journal)
        self._removed_rules = RemovedRules(here)
        self._traffic.on_loss = self._removed_rules.lost
        self._own_address = addresses[next(iter(here))][0]
        self._other_addresses = {host for host, _, _ in addresses.values()} - {self._own_address}
        self._policies: dict[tuple[str, str], dict[str, LinkPolicy]] = {}
        self._counters: dict[str, str] = {}
        """For each fault that has had rules here, the firewall's counter of the packets that it met."""
        residents = Counter(host for host, _, _ in addresses.values())
        self._alone = {node for node, (host, _, _) in addresses.items() if residents[host] == 1}
        """The nodes whose packets can be identified by their address."""
        self._every_port = False

    def config(self, node: str) -> dict[str, Any]:
        """Return where the node's peers are, or their proxies, and its own ports."""
        peers = {peer: [host, port] for peer, (host, _, port) in self._addresses.items() if peer != node}
        own = {"host": EVERYWHERE, "ports": self._addresses[node][1:], "peers": peers}
        return own if self._proxies is None else own | self._proxies.config(node)

    def prepare(self, needs: Collection[str]) -> None:
        """Find the firewall ahead of the first fault, and create proxies if they are needed."""
        self._every_port = OWN_SOCKETS in needs
        if LINK_CAPABILITIES.isdisjoint(needs):
            return
        if (
            {"hold", "duplicate", "reorder", "strike"}.intersection(needs)
            or len(self._alone) < len(self._addresses)
            or ("delay" in needs and not self._kernel_can_delay(needs))
        ):
            self._proxies = self._proxied(
                {
                    node: (host, port)
                    for node, (host, _, port) in self._addresses.items()
                    if node not in self._here
                }
            )
        if self._alone and {"cut", "loss"}.intersection(needs):
            self._open_firewall()

    def _kernel_can_delay(self, needs: Collection[str]) -> bool:
        if NEED_DISKS.intersection(needs) and not is_privileged():
            return False  # the disks will be in a user namespace, where sudo can't run tc
        try:
            self._traffic.reserve(self._other_addresses)
        except OSError:
            return False
        return True

    def _open_firewall(self) -> None:
        check_source_address(self._own_address, self._other_addresses)
        self._firewall = find_firewall(self._name, self._journal)
        self._firewall.on_loss = self._removed_rules.lost

    def need_root(self) -> bool:
        """Return whether the firewall will be used."""
        return self._firewall is not None

    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        if self._every_port:
            self._bystanders.look()
        for_proxies = []
        for source, destination, fields in links:
            policy = LinkPolicy.of(fields)
            if self._proxies is not None and source in self._here:
                # The destination's host applies cuts and loss, so the proxy must not.
                own = replace(policy, cut=False, loss=0.0) if source in self._alone else policy
                for_proxies.append((source, destination, asdict(own)))
            self._policies.setdefault((source, destination), {})[fault] = policy
        if self._proxies is not None:
            self._proxies.lay(fault, for_proxies)
        self._apply()
        self._removed_rules.laid(fault)

    def lift(self, fault: str) -> dict[str, Any]:
        lifted = [policies.pop(fault, None) for policies in self._policies.values()]
        if any(lifted):
            self._apply()
        evidence: dict[str, Any] = self._removed_rules.lifted(fault)
        if self._proxies is not None:
            evidence |= self._proxies.lift(fault)
        if any(lifted) and self._firewall is not None and fault in self._counters:
            evidence["packets"] = self._firewall.counts()[self._counters[fault]]
        return evidence

    def _matches(self, host: str, port: int) -> list[Rule]:
        """Return rules that match what a node of `host` sends to the node that has `port` here."""
        if not self._every_port:
            return [Rule(host, port)]
        return [Rule(address) for address in (host, *self._aliases.get(host, ()))]

    def _spare_anew(self) -> None:
        if self._every_port and any(self._policies.values()):
            self._apply()

    def _apply(self) -> None:
        rules = []
        shapes = []
        for (source, destination), policies in self._policies.items():
            policy = combine(policies.values())
            (host, _, _), (peer, _, port) = self._addresses[source], self._addresses[destination]
            if destination in self._here and source in self._alone and (policy.cut or policy.loss):
                matches = self._matches(host, port)
                for fault in (fault for fault, own in policies.items() if own.cut or own.loss):
                    counter = self._counters.setdefault(fault, f"fault{len(self._counters)}")
                    rules += [match._replace(action="count", counter=counter) for match in matches]
                rules += [match._replace(loss=1.0 if policy.cut else policy.loss) for match in matches]
            if source in self._here and policy.cut:
                rules += self._bystanders.requests_to(peer)
            slow = policy.delay or policy.jitter or policy.duplicate or policy.rate
            if self._proxies is None and source in self._here and slow:
                shapes.append(Shape(peer, port, policy.delay, policy.jitter, policy.duplicate, policy.rate))
        if any(rule.ipv6 for rule in rules):
            rules.insert(0, NEIGHBOUR_DISCOVERY)
        if rules and self._every_port:
            rules = [*sparing_ssh(), *self._bystanders.sparing(), *rules]
        if rules and self._firewall is None:
            self._open_firewall()
        if self._firewall is not None:
            self._firewall.replace(rules)
        self._traffic.replace(shapes)

    def counts(self) -> dict[str, int]:
        """Return how many packets to this host's nodes were dropped or lost, and what proxies did."""
        counts = Counter({} if self._proxies is None else self._proxies.counts())
        counts.update({} if self._firewall is None else self._firewall.counts())
        return {name: count for name, count in counts.items() if name not in self._counters.values()}

    def locate(self, node: str, port: int | None) -> None:
        """Let proxies know where a node of this host is."""
        if self._proxies is not None:
            self._proxies.locate(node, port)

    def pump(self, now: int) -> int | None:
        """Deliver what waits in proxies."""
        return None if self._proxies is None else self._proxies.pump(now)

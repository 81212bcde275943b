"""Network faults for a server, whose ports and protocols are its own: rules match addresses, not ports.

Packets are dropped or delayed where they arrive. For each fault a counter tells how many of the server's own
packets it hit; our probes are not counted. `lift` returns that evidence.

A one-way cut lets TCP segments without data through. Dropping the acknowledgements too would stall the other
direction, and the cut would not be one-way.

Servers that share a host have an agent each, and faults treat their links alike (`faults/shared_hosts.py`).
The first of them stands for the host, so that no packet is lost or delayed twice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..commands import UndoJournal
from ..lacking import LackError
from .bystanders import Bystanders
from .delay import DelayedLink
from .firewall import (
    NEIGHBOUR_DISCOVERY,
    Firewall,
    Rule,
    check_source_address,
    find_firewall,
    name_for,
    sparing_ssh,
)
from .host_links import EVERYWHERE
from .link_policy import CLIENTS, LINK_CAPABILITIES, NEED_THE_QUEUE, NO_POLICY, LinkPolicy, combine
from .links import Links
from .packet_queue import WHOLE_PACKET, Packet, PacketQueue
from .removed_rules import RemovedRules
from .strikes import evidence_of
from .tap import Tap
from .tcp import RawSocket
from .tcp_strikes import TcpStrikes

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
    from pathlib import Path

    from ..event_loop import Loop

NEEDS = "that needs root or sudo for any command, iptables and a kernel with NFQUEUE"
TCP_HEADER_WORDS = range(5, 16)


class ServerLinks(Links):
    """The links of an agent's one node. `addresses` has each node's address, server port and probe port.

    `aliases` has the other addresses of each host, by its main one. Cuts and losses apply to them too.
    `bystanders` are the hosts' other services, which no fault may hit.
    """

    def __init__(
        self,
        addresses: Mapping[str, tuple[str, int, int]],
        node: str,
        folder: Path,
        loop: Loop,
        aliases: Mapping[str, Sequence[str]] | None = None,
        *,
        bystanders: Bystanders | None = None,
    ) -> None:
        self._bystanders = bystanders or Bystanders("", {}, {})
        self._bystanders.on_change = self._spare_anew
        self._addresses = addresses
        self._aliases = aliases or {}
        self._peers = {host: peer for peer, (host, _, _) in reversed([*addresses.items()])}
        self._neighbours = [peer for peer in addresses if addresses[peer][0] == addresses[node][0]]
        """All nodes of this host."""
        self._node = node
        self._loop = loop
        self._name = name_for(folder)
        self._journal = UndoJournal(folder)
        self._removed_rules = RemovedRules([node])
        self._faults: dict[str, dict[tuple[str, str], LinkPolicy]] = {}
        self._counters: dict[str, str] = {}
        """The name of each fault's counter. A fault's own id is the user's text."""
        self._firewall: Firewall | None = None
        self._queue: PacketQueue | None = None
        self._is_queueing = False
        self._strikes: TcpStrikes | None = None
        self._tap: Tap | None = None
        self._delayed = {peer: DelayedLink() for peer in addresses}

    def config(self, node: str) -> dict[str, Any]:
        """Return the addresses and ports at which this node and its peers exchange test packets."""
        peers = {peer: [host, port] for peer, (host, _, port) in self._addresses.items()}
        return {"host": EVERYWHERE, "ports": self._addresses[node][1:], "peers": peers}

    def prepare(self, needs: Collection[str]) -> None:
        """Try the firewall and the packet queue, as far as the run's faults need them."""
        if LINK_CAPABILITIES.isdisjoint(needs):
            return
        check_source_address(self._addresses[self._node][0], self._peers)
        self._firewall = find_firewall(self._name, self._journal)
        self._firewall.on_loss = self._removed_rules.lost
        try:
            if NEED_THE_QUEUE.intersection(needs):
                self._queue = PacketQueue(self._name, self._journal, self._loop.selector, self._queued)
                self._queue.firewall.on_loss = self._removed_rules.lost
            if "strike" in needs:
                self._strikes = TcpStrikes(self._node)
        except OSError as error:
            why = (
                "Packets can't be delayed, or connections broken, on this host "
                f"({str(error).removesuffix('.')}): {NEEDS}."
            )
            raise LackError(why, NEED_THE_QUEUE) from None

    def open_tap(self, tell: Callable[[dict[str, Any]], None]) -> None:
        """Begin to report this server's requests and replies to the controller. May raise OSError."""

        def receive(packet: Packet) -> None:
            assert self._tap is not None
            self._tap.receive(packet, self._peers.get(packet.peer, CLIENTS))

        def queueing(link: tuple[str, str], match: Rule) -> Iterator[Rule]:
            if link != (self._node, self._node):
                yield match._replace(action="queue")

        try:
            queue = PacketQueue(self._name, self._journal, self._loop.selector, receive, WHOLE_PACKET)
            self._tap = Tap(self._node, queue, RawSocket(), tell)
            queue.firewall.replace(list(self._rules(queueing)))
        except OSError as error:
            raise OSError(
                f"Messages can't be watched here ({str(error).removesuffix('.')}): {NEEDS}."
            ) from None

    def need_root(self) -> bool:
        """Return whether the firewall will be used."""
        return self._firewall is not None

    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        """Apply a fault's policies to links."""
        policies = {(source, destination): LinkPolicy.of(fields) for source, destination, fields in links}
        for link, policy in policies.items():
            needed = (self._firewall, not policy.waits or self._queue, not policy.strikes or self._strikes)
            if not all(needed):
                raise OSError(
                    "A custom fault tried to cut, delay or break network traffic, but the run was not set "
                    "up for that. List what the fault needs in the attribute `asks` of its class."
                )
            if policy.duplicate or (policy.waits and CLIENTS in link):
                raise OSError(
                    "For a real server, packets can't be duplicated, and client traffic can't be delayed."
                )
        self._bystanders.look()
        self._faults[fault] = policies
        self._counters.setdefault(fault, f"fault{len(self._counters)}")
        self._apply()
        self._removed_rules.laid(fault)
        if self._strikes is not None:
            self._strikes.catch_up()
            for link, policy in policies.items():
                self._strikes.strikers.lay(fault, link, policy.strikes)

    def lift(self, fault: str) -> dict[str, Any]:
        """End a network fault. Return how many packets it affected, and which connections it broke."""
        links = self._faults.pop(fault, None)
        if links is None or self._firewall is None:
            return {}
        self._apply()
        counted = self._firewall.counts()
        hit = {kind: counted[f"{self._counters[fault]}_{kind}"] for kind in map(_packets_of, links)}
        lifted = [] if self._strikes is None else self._strikes.strikers.lift(fault)
        return hit | evidence_of(lifted, self._loop.clock()) | self._removed_rules.lifted(fault)

    def answer_tap(self, answer: Mapping[str, Any]) -> None:
        assert self._tap is not None
        self._tap.answer(**answer)

    def counts(self) -> dict[str, int]:
        """Return how many of the server's packets were `dropped` by cuts and `lost` by chance."""
        counted = {} if self._firewall is None else self._firewall.counts()
        return {name: counted.get(name, 0) for name in ("dropped", "lost")}

    def pump(self, now: int) -> int | None:
        """Let delayed packets through when they are due."""
        if self._tap is not None:
            self._tap.pump()
        if self._queue is None:
            return None
        for link in self._delayed.values():
            for packet in link.take(now):
                self._queue.decide(packet, accept=True)
        return min((due for link in self._delayed.values() if (due := link.due()) is not None), default=None)

    def _queued(self, packet: Packet) -> None:
        assert self._queue is not None
        peer = self._peers.get(packet.peer, CLIENTS)
        now = self._loop.clock()
        passes = self._strikes is None or self._strikes.passes(packet, peer, now)
        link = None if packet.leaving else self._delayed.get(peer)
        if passes and link is not None and (link.waiting or link.policy.waits):
            link.admit(packet, now)
        else:
            self._queue.decide(packet, accept=passes)

    def _policy(self, link: tuple[str, str]) -> LinkPolicy:
        return combine(links.get(link, NO_POLICY) for links in self._faults.values())

    def _spare_anew(self) -> None:
        if self._faults:
            self._apply()

    def _apply(self) -> None:
        assert self._firewall is not None
        self._firewall.replace(list(self._rules(self._dropping, self._aliases)))
        if self._queue is not None:
            for peer, link in self._delayed.items():
                link.policy = self._policy((peer, self._node))
            rules = list(self._rules(self._queueing))
            was_queueing, self._is_queueing = self._is_queueing, any(rule.action == "queue" for rule in rules)
            if was_queueing or self._is_queueing:  # or it would only hold up a cut
                self._queue.firewall.replace(rules)

    def _rules(
        self,
        of_link: Callable[[tuple[str, str], Rule], Iterable[Rule]],
        aliases: Mapping[str, Sequence[str]] | None = None,
    ) -> Iterator[Rule]:
        """Yield the firewall rules for all links of this node, to peers and to clients.

        `of_link` returns the rules for one link, given that link and a rule that matches its packets.
        """
        yield from sparing_ssh()
        # The rules of the queue need no ip6tables.
        yield from (rule for rule in self._bystanders.sparing() if aliases is not None or not rule.ipv6)
        peers = dict(self._peers)
        for host, others in (aliases or {}).items():
            peers |= dict.fromkeys(others, self._peers[host])
        if any(":" in host for host in peers):
            yield NEIGHBOUR_DISCOVERY
        for host, peer in peers.items():
            if self._node == self._neighbours[0]:
                if aliases is not None and self._policy((self._node, peer)).cut:
                    yield from self._bystanders.requests_to(host)
                yield from of_link((peer, self._node), Rule(host))
                yield from of_link((self._node, peer), Rule(host, leaving=True))
            # What is left for the rules below comes from clients.
            yield from (Rule(host, action="accept"), Rule(host, action="accept", leaving=True))
        if port := self._addresses[self._node][1]:
            yield from of_link((CLIENTS, self._node), Rule(None, port))
            yield from of_link((self._node, CLIENTS), Rule(None, port, leaving=True))

    def _dropping(self, link: tuple[str, str], match: Rule) -> Iterator[Rule]:
        policy = self._policy(link)
        if not policy.impairs or (match.leaving and CLIENTS not in link):
            return
        drops = [match._replace(loss=1.0 if policy.cut else policy.loss)] if policy.cut or policy.loss else []
        if CLIENTS not in link:
            for node in self._neighbours:
                probes = match._replace(protocol="udp", port=self._addresses[node][2], counter="")
                yield from (probes._replace(loss=drop.loss) for drop in drops)
                yield probes._replace(action="accept")
        if policy.cut and not self._policy(link[::-1]).cut:
            yield from (match._replace(action="accept", header_words=words) for words in TCP_HEADER_WORDS)
        is_alias = match.peer is not None and match.peer not in self._peers
        for fault, links in self._faults.items():
            # Packets from an alias are not delayed, so they are no evidence for a delay.
            if link in links and (not is_alias or links[link].cut or links[link].loss):
                yield match._replace(action="count", counter=f"{self._counters[fault]}_{_packets_of(link)}")
        yield from (drop._replace(counter="dropped" if policy.cut else "lost") for drop in drops)

    def _queueing(self, link: tuple[str, str], match: Rule) -> Iterator[Rule]:
        policy = self._policy(link)
        # A reply is known by the request before it, so strikes need to see both directions.
        if policy.strikes or self._policy(link[::-1]).strikes or (policy.waits and not match.leaving):
            yield match._replace(action="queue")


def _packets_of(link: tuple[str, str]) -> str:
    return "client_packets" if CLIENTS in link else "server_packets"

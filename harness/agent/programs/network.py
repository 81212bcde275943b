"""The network between programs: it routes messages to nodes, services and clients, delays and counts them.

A message between two nodes first waits for its latency and then crosses the link from the node that printed
it, where faults apply. A node may put any name into `src`, but it can't get around a partition that way.
Messages from or to a client's name have no latency, and faults don't touch the way to the services.

On several hosts each has a `Network` for what its own nodes print. The services are on the first node's host.
"""

from __future__ import annotations

import heapq
import itertools
import json
from collections import Counter
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Protocol

from splitbrain.systems.contract import SECOND
from splitbrain.systems.program_protocol import Message, is_client

from ..network.link_policy import Counts, LinkPolicy, LinkState, lift_all, total
from ..network.links import Links
from .services import new_services

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from .relay import Relay

LATENCIES: Mapping[str, Callable[[Random], float]] = {
    "constant": lambda _random: 1.0,
    "uniform": lambda random: random.uniform(0.0, 2.0),
    "exponential": lambda random: random.expovariate(1.0),
}
"""Distributions of latency, each with a mean of 1."""


class Receiver(Protocol):
    """A node as the network sees it."""

    def receive(self, lines: bytes) -> None:
        """Take whole lines for the node's standard input; they are lost if it is down."""

    def flush(self) -> None:
        """Write what was received."""


class Network(Links):
    """All links of a cluster. `latency` is the mean in seconds; `to_client` tells whether it delivered."""

    def __init__(
        self,
        clock: Callable[[], int],
        *,
        seed: int,
        latency: float,
        distribution: str,
        to_client: Callable[[Message], bool],
    ) -> None:
        self.nodes: dict[str, Receiver] = {}
        """The nodes of this host."""
        self.probed: Callable[[str, str, int], None] = lambda _source, _destination, _number: None
        self._relay: Relay | None = None
        self._elsewhere: set[str] = set()
        self._services_at = ""
        """A node on the host that runs Maelstrom's built-in services, or "" if this host runs them."""
        self.messages: Counter[str] = Counter()
        """For each node, the messages that it sent to nodes and services, and that services sent to it."""
        self._clock = clock
        self._to_client = to_client
        self._seed = seed
        self._links: dict[tuple[str, str], LinkState] = {}
        self._impaired: dict[LinkState, None] = {}
        """The links that have a policy or a backlog."""
        self._services = new_services(Random(f"{seed}/services"))
        self._latency = latency * SECOND
        self._draw = partial(LATENCIES[distribution], Random(f"{seed}/latency"))
        self._in_flight: list[tuple[int, int, str, Message]] = []
        self.ids = itertools.count()

    def span(self, relay: Relay, names: Sequence[str]) -> None:
        """Use `relay` for messages to those of the nodes `names` that run on other hosts.

        Messages from those nodes arrive in `relayed`.
        """
        self._relay = relay
        self._elsewhere = set(names).difference(self.nodes)
        self._services_at = names[0] if names[0] in self._elsewhere else ""

    def relayed(self, kind: str, name: str, line: bytes) -> None:
        """Take a line from another host, where its latency and faults were applied."""
        if kind in ("node", "answer"):
            self.messages[name] += kind == "answer"
            self.nodes[name].receive(line)
        elif kind == "probe":
            source, number = line.split()
            self.probed(source.decode(), name, int(number))
        else:
            fields = json.loads(line)
            message = Message(fields["src"], fields["dest"], fields["body"])
            if kind == "service":
                self._arrive(name, message)
            else:
                self._to_client(message)

    def _is_node(self, name: str) -> bool:
        return name in self.nodes or name in self._elsewhere

    def send(self, sender: str, message: Message) -> bool:
        """Route a message of a node or service; return whether its destination exists."""
        if not self._is_node(message.dest) and message.dest not in self._services:
            delivered = self._to_client(message)
            if not delivered and self._relay is not None:  # any node may answer any client
                self._relay.broadcast("client", message.line(0))
            return delivered or is_client(message.dest)
        between_servers = self._is_node(message.src) or not is_client(message.src)
        if between_servers:
            self.messages[sender if sender in self.nodes else message.dest] += 1
        if between_servers and self._latency:
            due = self._clock() + round(self._latency * self._draw())
            heapq.heappush(self._in_flight, (due, next(self.ids), sender, message))
        else:
            self._arrive(sender, message)
        return True

    def probe(self, source: str, destination: str, number: int) -> None:
        """Send a probe over a link. It has no latency of its own, so that it measures the faults alone."""
        sink = partial(self._pass_on, "probe", destination)
        self._cross(self._link(source, destination), sink, f"{source} {number}\n".encode())

    def _pass_on(self, kind: str, node: str, lines: bytes) -> None:
        if self._relay is not None and node in self._elsewhere:
            self._relay.send(node, kind, node, lines)
        else:
            for line in lines.splitlines(keepends=True):
                self.relayed(kind, node, line)

    def _arrive(self, sender: str, message: Message) -> None:
        dest = message.dest
        service = self._services.get(message.dest)
        if service is None:
            line = message.line(next(self.ids))
            kind = "answer" if sender in self._services else "node"
            receive = self.nodes[dest].receive if dest in self.nodes else partial(self._pass_on, kind, dest)
            if sender == dest or sender in self._services:
                receive(line)
            else:
                self._cross(self._link(sender, dest), receive, line)
        elif self._relay is not None and self._services_at:
            self._relay.send(self._services_at, "service", sender, message.line(0))
        else:
            self.send(dest, Message(dest, message.src, service.answer(message.src, message.body)))

    def _link(self, source: str, destination: str) -> LinkState:
        """Return a link, made on first use: a large cluster uses few of its pairs."""
        link = self._links.get((source, destination))
        if link is None:
            link = self._links[source, destination] = LinkState(source, destination, self._seed)
        return link

    def _cross(self, link: LinkState, sink: Callable[[bytes], None], line: bytes) -> None:
        if link.plain:
            link.lines += 1
            sink(line)
        else:
            link.admit(sink, line, self._clock())

    def pump(self, now: int) -> int | None:
        """Deliver what is due, and return when the next message will be."""
        while self._in_flight and self._in_flight[0][0] <= now:
            self._arrive(*heapq.heappop(self._in_flight)[2:])
        dues = [self._in_flight[0][0]] if self._in_flight else []
        for link in tuple(self._impaired):
            if link.due() is not None:
                for sink, lines in link.take(now):
                    sink(lines)
                if (due := link.due()) is not None:
                    dues.append(due)
            if link.plain:
                del self._impaired[link]
        for node in self.nodes.values():
            node.flush()
        if self._relay is not None:
            self._relay.flush()
        return min(dues, default=None)

    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        for source, destination, policy in links:
            link = self._link(source, destination)
            link.lay(fault, LinkPolicy.of(policy), self._clock())
            self._impaired[link] = None

    def lift(self, fault: str) -> dict[str, Any]:
        return lift_all(self._links.values(), fault, self._clock())

    def counts(self) -> dict[str, int]:
        return (total(self._links.values()) if self._links else Counts())._asdict()

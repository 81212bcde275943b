"""The network between programs: it routes messages to nodes, services and clients, delays and counts them.

A message between two nodes first waits for its latency and then crosses the link from the node that printed
it, where faults apply. A node may put any name into `src`, but it can't get around a partition that way.
Messages from or to a client's name have no latency, and faults don't touch the way to the services.
"""

from __future__ import annotations

import heapq
import itertools
from collections import Counter
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Protocol

from splitbrain.systems.contract import SECOND
from splitbrain.systems.program_protocol import Message, is_client

from ..link_policy import Counts, Link, LinkPolicy, lift_all, total
from ..links import Links
from .services import new_services

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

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
        self.messages: Counter[str] = Counter()
        """For each node, the messages that it sent to nodes and services, and that services sent to it."""
        self._clock = clock
        self._to_client = to_client
        self._seed = seed
        self._links: dict[tuple[str, str], Link] = {}
        self._impaired: dict[Link, None] = {}
        """The links that have a policy or a backlog."""
        self._services = new_services(Random(f"{seed}/services"))
        self._latency = latency * SECOND
        self._draw = partial(LATENCIES[distribution], Random(f"{seed}/latency"))
        self._in_flight: list[tuple[int, int, str, Message]] = []
        self.ids = itertools.count()

    def send(self, sender: str, message: Message) -> bool:
        """Route a message of a node or service; return whether its destination exists."""
        if message.dest not in self.nodes and message.dest not in self._services:
            return self._to_client(message) or is_client(message.dest)
        between_servers = message.src in self.nodes or not is_client(message.src)
        if between_servers:
            self.messages[sender if sender in self.nodes else message.dest] += 1
        if between_servers and self._latency:
            due = self._clock() + round(self._latency * self._draw())
            heapq.heappush(self._in_flight, (due, next(self.ids), sender, message))
        else:
            self._arrive(sender, message)
        return True

    def probe(self, source: str, destination: str, arrived: Callable[[], None]) -> None:
        """Send a probe over a link. It has no latency of its own, so that it measures the faults alone."""
        self._cross(self._link(source, destination), lambda _line: arrived(), b"\n")

    def _arrive(self, sender: str, message: Message) -> None:
        service = self._services.get(message.dest)
        if service is not None:
            self.send(
                message.dest, Message(message.dest, message.src, service.answer(message.src, message.body))
            )
            return
        receive, line = self.nodes[message.dest].receive, message.line(next(self.ids))
        if sender == message.dest or sender in self._services:
            receive(line)
        else:
            self._cross(self._link(sender, message.dest), receive, line)

    def _link(self, source: str, destination: str) -> Link:
        """Return a link, made on first use: a large cluster uses few of its pairs."""
        link = self._links.get((source, destination))
        if link is None:
            link = self._links[source, destination] = Link(source, destination, self._seed)
        return link

    def _cross(self, link: Link, sink: Callable[[bytes], None], line: bytes) -> None:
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
        return min(dues, default=None)

    def config(self, node: str) -> dict[str, Any]:
        """Return an empty configuration: a program needs no peer addresses."""
        del node
        return {}

    def lay(self, fault: str, links: Iterable[tuple[str, str, Mapping[str, Any]]]) -> None:
        for source, destination, policy in links:
            link = self._link(source, destination)
            link.lay(fault, LinkPolicy.of(policy), self._clock())
            self._impaired[link] = None

    def lift(self, fault: str) -> dict[str, Any]:
        return lift_all(self._links.values(), fault, self._clock())

    def counts(self) -> dict[str, int]:
        return (total(self._links.values()) if self._links else Counts())._asdict()

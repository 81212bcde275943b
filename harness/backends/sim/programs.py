"""The network and the processes of a cluster with whole programs in it (`systems/service`).

It adds TCP, Maelstrom's services, and a limit on the work of a run.
"""

from __future__ import annotations

from collections import Counter
from random import Random
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import MILLISECOND, SECOND
from splitbrain.systems.library.connections import HEADER
from splitbrain.systems.program_protocol import is_client

from ...agent.programs.services import new_services
from ..events import Aborted
from .network import Network
from .processes import Processes
from .tcp import Tcp

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .event_queue import EventQueue
    from .host import Host
    from .latency import Schedule

SOURCE = "@src"
"""The field of a Maelstrom message that has its `src`, where that is not the node that printed it."""

STORM_MESSAGES, STORM_WINDOW_SECONDS, MESSAGES_PER_ANSWER = 5_000, 10, 30
"""A node's message limit per window, the window's length, and the extra allowance per reply to a client."""

FREE_STEPS, STEPS_PER_NODE_SECOND = 20_000, 5_000
"""The limit on a run's steps: `FREE_STEPS`, plus the second number for each node and simulated second."""


class ProgramNetwork(Network):
    """Carries the messages of programs."""

    def __init__(self, queue: EventQueue, schedule: Schedule, hosts: Mapping[str, Host], seed: int) -> None:
        super().__init__(queue, schedule, hosts)
        self.tcp = Tcp(queue, self, hosts)
        self._services = new_services(Random(f"{seed}/services"))
        self._window_ends = 0
        self._sent: dict[str, Counter[str]] = {}
        self._allowed: dict[str, int] = {}

    def transmit(self, source: str, destination: str, body: Any) -> None:
        self._count(source, body["type"], to_client=destination not in (*self._hosts, *self._services))
        if HEADER in body and type(body[HEADER][3]) is str:
            self.tcp.send(source, destination, body)
        elif destination in self._services:
            del body["in_reply_to"]  # a node can address anything but a member only with a reply
            self._carry_reliably(source, destination, body, self._serve)
        else:
            super().transmit(source, destination, body)

    def drops(self, source: str, destination: str, number: int) -> bool:
        return source not in self._services and super().drops(source, destination, number)

    def _count(self, source: str, kind: str, *, to_client: bool) -> None:
        """Stop the run if a node has sent far more messages than its client traffic explains."""
        now = self._queue.time
        if now >= self._window_ends:
            self._window_ends = now + STORM_WINDOW_SECONDS * SECOND
            self._sent = {name: Counter() for name in self._hosts}
            self._allowed = dict.fromkeys(self._hosts, STORM_MESSAGES)
        sent = self._sent[source]
        sent[kind] += 1
        self._allowed[source] += MESSAGES_PER_ANSWER if to_client else -1
        if self._allowed[source] == 0:
            ((kind, count),) = sent.most_common(1)
            what = "opening or closing connections" if kind == HEADER else f"`{kind}`"
            why = f"{source} sent {sent.total():,} messages within {STORM_WINDOW_SECONDS} s"
            sentence = f"Message storm at {now / SECOND:.1f} s: {why}, {count:,} of them {what}."
            self._queue.events.append(Aborted(sentence))

    def _carry_reliably(self, source: str, destination: str, body: Any, receive: Any) -> None:
        """Deliver a message to or from one of Maelstrom's built-in services. No fault affects it."""
        queue = self._queue
        arrivals = self._schedule.message(source, destination, body["type"], queue.time)
        number = queue.count()
        queue.tell("send", source, destination, number, fields=body)
        queue.at(
            arrivals[0] if arrivals else queue.time + MILLISECOND, receive, source, destination, body, number
        )

    def _serve(self, node: str, service: str, body: Any, number: int) -> None:
        self._queue.tell("answer", service, node, number, fields=body)
        asker = body.get(SOURCE, node)
        reply = self._services[service].answer(asker, body)
        if asker in self._hosts:
            self._carry_reliably(service, asker, reply, self.to_node)
        elif is_client(asker):
            self.carry(node, asker, reply, self.to_client)


class ProgramProcesses(Processes):
    """Notifies TCP when a process ends, and stops a run that takes too many steps."""

    _network: ProgramNetwork
    _stopped = False

    def end(self, host: Host, kind: str, status: str | None = None) -> None:
        super().end(host, kind, status)
        self._network.tcp.process_ended(host.name, power_cut=kind == "power-cut")

    def _look(self) -> None:
        super()._look()
        seconds = self._queue.time / SECOND
        if self.steps > FREE_STEPS + STEPS_PER_NODE_SECOND * len(self.hosts) * seconds and not self._stopped:
            self._stopped = True
            why = f"The nodes took {self.steps:,} steps in {seconds:.1f} s: one may poll without sleeping."
            self._queue.events.append(Aborted(f"{why} The run was stopped."))

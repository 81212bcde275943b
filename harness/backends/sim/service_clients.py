"""Client sessions of a service with a `request` method: they run its client library on a host of their own.

An operation reaches that host at once, and its answer comes back at once. In between, the library's TCP
segments and datagrams cross the clients' links like any message.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import BaseNode, Event, Member, Received, Send, SetTimer, Started, TimerFired
from splitbrain.systems.crash import describe_crash
from splitbrain.systems.external import OWN_SOCKETS
from splitbrain.systems.library.connections import HEADER
from splitbrain.systems.service.client_host import ClientHost
from splitbrain.systems.service.requests import CLIENT_HOST

from ...errors import UsageError
from ..capabilities import can
from ..events import ClientMessage
from .clients import Clients
from .host import SimulatedClock
from .json_copy import json_copy

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .event_queue import EventQueue
    from .processes import Processes
    from .programs import ProgramNetwork


class ServiceClients(Clients):
    """The simulated clients of a `Service`, which run its `request` method on a separate simulated host.

    Operations for any other kind of node are sent as usual.
    """

    _network: ProgramNetwork

    def __init__(
        self,
        queue: EventQueue,
        network: ProgramNetwork,
        processes: Processes,
        *,
        members: Sequence[Member],
        classes: Mapping[str, type[BaseNode]],
        seed: int,
    ) -> None:
        super().__init__(queue, network, processes)
        nodes: dict[str, Any] = {member.name: classes[member.role] for member in members}
        self._services = {
            name: node for name, node in nodes.items() if can(node, OWN_SOCKETS) and node.has_remote_clients()
        }
        self._members = members
        self._seed = seed
        self._host: ClientHost | None = None
        self._clock = SimulatedClock(0)
        self._timer_due: int | None = None

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        if dest not in self._services:
            super().send(client, dest, body)
            return
        queue = self._queue
        number = self._queue.count()
        queue.tell("send", client, dest, number, fields=body)
        queue.tell("answer", dest, client, number, fields=body)  # it has arrived, though no node takes a step
        if self._host is None:
            self._host = ClientHost(self._members, self._services)
            queue.at(queue.time, self._step, Started((), None, self._seed))
        operation = {"type": "operation", "client": client, "body": json_copy(body)}
        queue.at(queue.time, self._step, Received(dest, operation))

    def receive(self, source: str, client: str, body: Any, number: int) -> None:
        if client != CLIENT_HOST:
            super().receive(source, client, body, number)
        elif self._host is not None and (HEADER in body or not self._network.drops(source, client, number)):
            self._queue.tell("answer", client, source, number, fields=body)
            self._step(Received(source, body))

    def close(self) -> None:
        if self._host is not None:
            self._host.release_resources()

    def _step(self, event: Event) -> None:
        host = self._host
        queue = self._queue
        assert host is not None
        try:
            effects = host.step(event, self._clock.read(queue.time))
            answers = [(client, node, json_copy(body)) for client, node, body in host.answers]
        except (Exception, SystemExit) as error:
            raise UsageError(
                f"The clients can't go on after a call of `request`: {describe_crash(error)}."
            ) from error
        host.answers.clear()
        for effect in effects:
            if type(effect) is SetTimer:
                self._timer_due = due = queue.time + effect.delay
                queue.at(due, self._fire, effect.name, due)
            elif type(effect) is Send and HEADER in effect.body:
                self._network.tcp.send(CLIENT_HOST, effect.dest, json_copy(effect.body))
            elif type(effect) is Send:
                self._network.carry(CLIENT_HOST, effect.dest, json_copy(effect.body), self._network.to_node)
        for client, node, body in answers:
            queue.tell("answer", client, node, queue.count(), fields=body)
            self._hear(client, body, ClientMessage(client, node, body))

    def _fire(self, name: str, due: int) -> None:
        if self._timer_due == due:
            self._timer_due = None
            self._step(TimerFired(name))

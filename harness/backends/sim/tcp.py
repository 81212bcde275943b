"""Simulates the kernel's side of TCP between programs.

Nodes send segments (`systems/service/network.py` has their format). Each crosses the network like any
message, so every fault applies to it. The simulator sees which segments arrived, so there are no
acknowledgements: it retransmits the oldest missing segment after a timeout, and delivers all in order.

A kernel outlives its process. It accepts connections while the process is paused, flushes and closes the
connections of a killed process, and answers with a reset where nothing listens. After a power cut the machine
is silent until it boots, and then it sends resets.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import MILLISECOND, SECOND
from splitbrain.systems.library.connections import HEADER
from splitbrain.systems.library.node import BYTES

from .json_copy import json_copy

if TYPE_CHECKING:
    from collections.abc import Mapping

    from .event_queue import EventQueue
    from .host import Host
    from .network import Network

FIRST_RETRY_NS = 200 * MILLISECOND
LONGEST_RETRY_NS = 1_600 * MILLISECOND
"""The longest pause between two retransmissions.

Linux backs off to two minutes, but a program would then be blamed for being silent long after a fault.
"""

GIVE_UP_NS = 127 * SECOND
"""How long Linux tries to connect."""


@dataclass(eq=False)
class _End:
    """One end of a connection."""

    node: str
    peer: str
    name: str
    port: int
    closed: bool = False
    """Whether its process has closed it."""
    request_bytes: int | None = None
    """On the server's end of a connection, the bytes that it has received since it last sent any."""
    sent: int = 0
    delivered: int = 0
    missing: dict[int, Any] = field(default_factory=dict)
    """The segments that it sent and that have not arrived, by sequence number."""
    early: dict[int, tuple[Any, int]] = field(default_factory=dict)
    retry_at: int | None = None
    retries: int = 0
    waiting_since: int = 0


CONNECTION, PORT, NUMBER, KIND = range(4)
"""The fields of a segment's header, which is a list since it travels as JSON."""


class Tcp:
    """All connections of a cluster."""

    def __init__(self, queue: EventQueue, network: Network, hosts: Mapping[str, Host]) -> None:
        self._queue = queue
        self._network = network
        self._hosts = hosts
        self._ends: dict[str, dict[str, _End]] = defaultdict(dict)
        """The ends of the open connections, by node and then by the name of the connection."""
        self._powered_off: dict[str, int] = {}
        """The incarnation of each node that its last power cut ended."""

    def send(self, source: str, destination: str, body: Any) -> None:
        """Accept a TCP segment that a simulated process sends, and queue it for delivery."""
        name, port, _, kind = body[HEADER]
        if kind == "connect":
            self._ends[source][name] = _End(source, destination, name, port)
        end = self._ends[source].get(name)
        if end is None:
            return
        end.closed = kind in ("close", "reset")
        if kind == "close" and 0 in end.missing and end.missing[0][HEADER][KIND] == "connect":
            self._forget(end)  # it gave up connecting
        elif kind != "data" or not self._is_struck(end, body):
            self._enqueue(end, body)

    def _is_struck(self, end: _End, body: Any) -> bool:
        """Return whether a fault such as `lost-reply` hits this segment. If so, reset its connection.

        The segment is then lost. `agent/network/tcp_strikes.py` does the same for real servers.
        """
        queue = self._queue
        request_bytes = end.request_bytes or None
        if request_bytes:
            end.request_bytes = 0
        link = self._network.link(end.node, end.peer)
        striker = self._network.links.strikers.strike(
            link, queue.time, is_reply=bool(request_bytes), port=end.port, request_bytes=request_bytes
        )
        if striker is None:
            return False
        message = queue.count()
        queue.tell("send", end.node, end.peer, message, fields=body)
        queue.tell("lost", end.node, end.peer, message, fields="struck")
        self._forget(end)
        self._reset(end.peer, end.node, end, partial(self._deliver_reset, end))
        reset_peer = partial(self._reset, end.node, end.peer, end, self._arrive_reset)
        if striker.silent:
            striker.at_end.append(reset_peer)
        else:
            reset_peer()
        return True

    def _reset(self, source: str, destination: str, end: _End, receive: Any) -> None:
        """Send a TCP reset that arrives without delay, as soon as the current event has been handled."""
        body = _control(end.name, end.port, "reset")
        message = self._queue.count()
        self._queue.tell("send", source, destination, message, fields=body)
        self._queue.at(self._queue.time, receive, source, destination, body, message)

    def _deliver_reset(self, end: _End, _source: str, _destination: str, _body: Any, message: int) -> None:
        self._abort(end, "reset", message)

    def process_ended(self, node: str, *, power_cut: bool) -> None:
        if power_cut:
            self._powered_off[node] = self._hosts[node].incarnation
        for end in list(self._ends[node].values()):
            if power_cut:
                self._forget(end)
            elif not end.closed:
                self.send(node, end.peer, _control(end.name, end.port, "close"))

    def _enqueue(self, end: _End, body: Any) -> None:
        body[HEADER][NUMBER] = number = end.sent
        end.sent += 1
        end.missing[number] = body
        if end.retry_at is None:
            end.waiting_since = self._queue.time
            self._set_retry(end)
        self._transmit(end, body)

    def _transmit(self, end: _End, body: Any) -> None:
        self._network.carry(end.node, end.peer, json_copy(body), lambda *arrival: self._arrive(end, *arrival))

    def _set_retry(self, end: _End) -> None:
        end.retry_at = self._queue.time + min(FIRST_RETRY_NS << min(end.retries, 8), LONGEST_RETRY_NS)
        self._queue.at(end.retry_at, self._retry, end, end.retry_at)

    def _retry(self, end: _End, due: int) -> None:
        if end.retry_at != due:
            return
        if due - end.waiting_since > GIVE_UP_NS:
            self._abort(end, "timeout", self._queue.count())
            return
        end.retries += 1
        self._set_retry(end)
        self._transmit(end, next(iter(end.missing.values())))

    def _arrive(self, sender: _End, source: str, destination: str, body: Any, message: int) -> None:
        if not self._is_reachable(source, destination, message):
            return
        name, port, number, kind = body[HEADER]
        end = self._ends[destination].get(name)
        is_new = end is None and kind == "connect" and number in sender.missing
        if is_new and self._is_listening(destination, port):
            end = self._ends[destination][name] = _End(destination, source, name, port, request_bytes=0)
            self._enqueue(end, _control(name, port, "accept"))
        if end is None or (end.closed and kind == "data" and number >= end.delivered):
            if kind in ("close", "reset"):
                self._forget(sender)
            else:
                self._queue.tell("lost", source, destination, message, fields="refused")
                self._network.carry(destination, source, _control(name, port, "reset"), self._arrive_reset)
            return
        self._acknowledge(sender, number)
        if number >= end.delivered:
            if kind == "data" and end.request_bytes is not None and number not in end.early:
                end.request_bytes += len(body[BYTES])
            end.early.setdefault(number, (body, message))
        while end.delivered in end.early:
            end.delivered += 1
            if not end.closed:
                self._deliver(source, destination, *end.early.pop(end.delivered - 1))

    def _acknowledge(self, sender: _End, number: int) -> None:
        was_oldest = next(iter(sender.missing), None) == number
        sender.missing.pop(number, None)
        if not sender.missing:
            sender.retry_at = None
            sender.retries = 0
            if sender.closed:
                self._forget(sender)
        elif was_oldest:
            # After a loss, everything behind the repeated segment follows at once.
            if sender.retries:
                for body in list(sender.missing.values()):
                    self._transmit(sender, body)
            sender.retries = 0
            sender.waiting_since = self._queue.time
            self._set_retry(sender)

    def _arrive_reset(self, source: str, destination: str, body: Any, message: int) -> None:
        end = self._ends[destination].get(body[HEADER][CONNECTION])
        if self._is_reachable(source, destination, message) and end is not None:
            self._abort(end, "reset", message)

    def _abort(self, end: _End, kind: str, message: int) -> None:
        self._forget(end)
        if not end.closed:
            self._deliver(end.peer, end.node, _control(end.name, end.port, kind), message)

    def _deliver(self, source: str, destination: str, body: Any, message: int) -> None:
        receive = self._network.to_node if destination in self._hosts else self._network.to_client
        receive(source, destination, body, message)

    def _forget(self, end: _End) -> None:
        self._ends[end.node].pop(end.name, None)
        end.missing.clear()
        end.retry_at = None

    def _is_reachable(self, source: str, destination: str, message: int) -> bool:
        if self._network.drops(source, destination, message):
            return False
        ended = self._powered_off.get(destination)
        if ended is not None and ended == self._hosts[destination].incarnation:
            self._queue.tell("lost", source, destination, message, fields="down")
            return False
        return True

    def _is_listening(self, node: str, port: int) -> bool:
        process = getattr(self._hosts[node].node, "process", None) if node in self._hosts else None
        return process is not None and bool(process.network.is_listening(port))


def _control(name: str, port: int, kind: str) -> dict[str, Any]:
    return {"type": HEADER, HEADER: [name, port, 0, kind]}

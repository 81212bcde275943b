"""Client connections in the controller's process, one per client session and node.

Clients connect to nodes directly. Policies with `CLIENTS` as a link end are applied here, by the same
`LinkState` class that the proxies use. A connection is opened by its first message, and closed when its
session is retired or its node goes down.

The kind of failure determines the history. `ClientUnreachable` is reported only if the connection was never
established, so no message can have arrived. An established connection that breaks is `ClientDisconnected`,
however little was sent.

Each administrative request has its own client session, with one message and one reply. Sessions deduplicate
by message number, and a repeated request must be executed again.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass, field
from functools import partial
from typing import TYPE_CHECKING, Any

import orjson

from splitbrain.systems.contract import SECOND
from splitbrain.systems.node import ADMINISTRATOR
from splitbrain.systems.runtime.streams import Stream, connect
from splitbrain.systems.runtime.wire import credential

from ..agent.network.link_policy import LinkState, lift_all, total
from .base import CLIENTS, ONLY_FOR_SERVERS, Action, Call, LinkPolicy, Probe, Request, RunCommand
from .events import ActionDone, ClientDisconnected, ClientMessage, ClientUnreachable
from .parts import Clients

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from .process_cluster import ProcessCluster


LONG_NUMBER = re.compile(rb"\d{19}")
"""Finds a number so long that its line has to be parsed with `json` instead of orjson.

orjson rounds integers beyond 64 bits to floats, which would make different IDs equal.
"""


class NodeClients(Clients):
    """The client connections to nodes that speak splitbrain's own protocol on a TCP port.

    Events are reported in the order in which they happen.
    """

    applies_policies = True

    def __init__(self) -> None:
        self._sessions: dict[str, dict[str, _Connection]] = {}
        self._asked: dict[str, tuple[int, int]] = {}
        """The ticket and the deadline of each administrative request, by its session."""

    def open(self, cluster: ProcessCluster) -> None:
        self._cluster = cluster
        self._clock = cluster.clock
        self._probes = cluster.probes
        self._requests = {node: LinkState(CLIENTS, node, cluster.seed) for node in cluster.nodes}
        self._replies = {node: LinkState(node, CLIENTS, cluster.seed) for node in cluster.nodes}
        links = [*self._requests.values(), *self._replies.values()]
        self._links = {(link.source, link.destination): link for link in links}

    def perform(self, ticket: int, action: Action) -> bool:
        if isinstance(action, Request):
            session = f"{ADMINISTRATOR}-{ticket}"
            self._asked[session] = (ticket, self._clock() + round(action.within * SECOND))
            self.send(session, action.node, {**action.body, "msg_id": 1})
        elif isinstance(action, Probe) and CLIENTS in (action.source, action.destination):
            self.probe(ticket, action.source, action.destination, action.within)
        elif isinstance(action, Call | RunCommand):
            self._cluster.events.append(ActionDone(ticket, {}, ONLY_FOR_SERVERS))
        else:
            return False
        return True

    def _emit(self, event: ClientMessage | ClientUnreachable | ClientDisconnected) -> None:
        if event.client in self._asked:  # a connection failure means that no answer will come
            self._answered(event.client, event.body if isinstance(event, ClientMessage) else None)
        else:
            self._cluster.events.append(event)

    def _answered(self, session: str, answer: Mapping[str, object] | None) -> None:
        self.retire(session)
        self._cluster.events.append(ActionDone(self._asked.pop(session)[0], {"answer": answer}, None))

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        """Send one envelope on the session's connection to `dest`, opening it if need be."""
        session = self._sessions.setdefault(client, {})
        connection = session.get(dest)
        if connection is None:
            connection = self._connect(client, dest)
            if connection is None:
                self._emit(ClientUnreachable(client, dest, body.get("msg_id")))
                return
            session[dest] = connection
        connection.msg_id = body.get("msg_id")
        line = orjson.dumps({"src": client, "dest": dest, "body": body}) + b"\n"
        link = self._requests[dest]
        if link.plain:
            link.lines += 1
            connection.stream.write(line)
        else:
            self._admit(link, connection, connection.stream.write, line)
            self._pump(link)

    def retire(self, client: str) -> None:
        """Close the session's connections. It produces no further events."""
        for connection in self._sessions.pop(client, {}).values():
            connection.stream.close()

    def close(self) -> None:
        """Close every connection. Idempotent."""
        for client in tuple(self._sessions):
            self.retire(client)

    # Links

    def pump(self) -> int | None:
        """Deliver the delayed messages that are due, and time out overdue administrative requests.

        Return when this has to be called again, or None if nothing is pending.
        """
        shaped = [link for link in self._links.values() if not link.plain]
        for link in shaped:
            self._pump(link)
        for session in [session for session, (_, until) in self._asked.items() if until <= self._clock()]:
            self._answered(session, None)
        times = [*(link.due() for link in shaped), *(until for _, until in self._asked.values())]
        return min(filter(None, times), default=None)

    def _admit(
        self, link: LinkState, connection: _Connection, sink: Callable[[bytes], None], line: bytes
    ) -> None:
        striker = link.admit(sink, line, self._clock())
        if striker is not None and not striker.silent:
            connection.stream.close()
            self.broken(connection)

    def _pump(self, link: LinkState) -> None:
        for sink, lines in link.take(self._clock()):
            sink(lines)

    def lay(self, fault: str, policies: Mapping[tuple[str, str], LinkPolicy]) -> None:
        """Begin to disturb the links between clients and nodes, as a fault's policies say."""
        for ends, policy in policies.items():
            self._links[ends].lay(fault, policy, self._clock())
            self._pump(self._links[ends])

    def lift(self, fault: str) -> dict[str, Any]:
        """End a fault on the links between clients and nodes, and return which connections it broke."""
        evidence = lift_all(self._links.values(), fault, self._clock())
        self.pump()
        return evidence

    def counts(self) -> Mapping[str, int]:
        return total(self._links.values())._asdict()

    def probe(self, ticket: int, source: str, destination: str, within: float) -> None:
        """Send a probe line through the policies of a client link.

        The probe stops short of the node's port, because the client protocol has no probe message.
        """
        self._probes.begin(ticket, (source, destination), within)
        link = self._links[source, destination]
        line = orjson.dumps({"probe": ticket}) + b"\n"
        link.admit(lambda _line: self._probes.arrived(ticket, (source, destination)), line, self._clock())
        self._pump(link)

    # Connections

    def _connect(self, client: str, node: str) -> _Connection | None:
        address = self._cluster.listening[node]
        if address is None:
            return None
        connection = _Connection(self, client, node)
        stream = connect(
            self._cluster.selector, address, connection.received, partial(self.broken, connection)
        )
        if stream is None:
            return None
        connection.stream = stream
        # Bypass the policies: this line is part of connection setup, like the TCP handshake.
        stream.write(
            orjson.dumps({"hello": {"token": credential(self._cluster.token, client), "src": client}}) + b"\n"
        )
        return connection

    def arrived(self, connection: _Connection, lines: bytes) -> None:
        """Deliver the lines that a node sent to a client, unless a fault drops or delays them."""
        link = self._replies[connection.node]
        if link.plain:
            link.lines += lines.count(b"\n")
            self._hand_over(connection, lines)
            return
        sink = partial(self._hand_over, connection)
        for line in lines.split(b"\n")[:-1]:
            self._admit(link, connection, sink, line + b"\n")
        self._pump(link)

    def _hand_over(self, connection: _Connection, lines: bytes) -> None:
        for line in lines.split(b"\n")[:-1]:
            if connection.stream.closed:
                return
            try:
                envelope = json.loads(line) if LONG_NUMBER.search(line) else orjson.loads(line)
                message = ClientMessage(connection.client, envelope["src"], envelope["body"])
            except (ValueError, KeyError, TypeError):
                connection.stream.close()
                self.broken(connection)
                return
            self._emit(message)

    def broken(self, connection: _Connection) -> None:
        """Drop a closed connection and report the failure to its session."""
        session = self._sessions.get(connection.client)
        if session is None or session.get(connection.node) is not connection:
            return
        del session[connection.node]
        client, node = connection.client, connection.node
        if connection.stream.connected:
            self._emit(ClientDisconnected(client, node))
        else:
            self._emit(ClientUnreachable(client, node, connection.msg_id))


@dataclass(slots=True, eq=False, repr=False)
class _Connection:
    """One session's connection to one node; `msg_id` is that of the last message given to it."""

    _connections: NodeClients
    client: str
    node: str
    msg_id: int | None = None
    _partial: bytes = b""
    stream: Stream = field(init=False)

    def received(self, data: bytes) -> None:
        if self._partial:
            data = self._partial + data
        end = data.rfind(b"\n") + 1
        self._partial = data[end:]
        if end:
            self._connections.arrived(self, data[:end])

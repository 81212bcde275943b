"""Accepts client connections on behalf of programs, with one port per running node.

A reply goes to the connection that carried the client's last request, whichever node printed it.
"""

from __future__ import annotations

import sys
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

from splitbrain.systems.errors import NOT_SUPPORTED
from splitbrain.systems.program_protocol import Message
from splitbrain.systems.runtime.connections import ClientPort
from splitbrain.systems.runtime.sockets import Sockets

if TYPE_CHECKING:
    import selectors
    from collections.abc import Callable

    from splitbrain.systems.contract import Body


class _Port(ClientPort):
    """A client port without a limit on connections.

    Maelstrom's tests connect hundreds of clients at once, and programs get no hostile clients.
    """

    max_connections = max_without_hello = sys.maxsize


@dataclass
class Clients:
    """The client ports of all nodes. `deliver` gets each request.

    `unsupported(node, type)` is called when a node answers "not supported" to a type of request that no node
    has served yet.
    """

    selector: selectors.BaseSelector
    secret: str
    deliver: Callable[[Message], None]
    unsupported: Callable[[str, str], None]

    def __post_init__(self) -> None:
        self._sockets = Sockets(self.selector)
        self._ports: dict[str, ClientPort] = {}
        self._latest: dict[str, ClientPort] = {}
        """The port that took each client's last request."""
        self._unanswered: dict[str, Message] = {}
        self._served: set[str] = set()

    def listen(self, node: str, address: tuple[str, int]) -> int:
        """Open a node's port and return its number."""
        port = self._ports[node] = _Port(
            self._sockets,
            address=address,
            me=node,
            peers=(),
            token=self.secret,
            deliver=partial(self._requested, node),
            closed=lambda _why, _count: None,
        )
        return port.port

    def close(self, node: str) -> None:
        """Close the port and the connections of a node that ended."""
        if node in self._ports:
            self._ports.pop(node).close()

    def reply(self, message: Message) -> bool:
        """Pass a message to a client; return whether it is connected."""
        client, body = message.dest, message.body
        if not self._is_connected(client):
            return False
        request = self._unanswered.get(client)
        if request is not None and body.get("in_reply_to") == request.body.get("msg_id"):
            del self._unanswered[client]
            kind = request.body["type"]
            if body.get("type") != "error" or body.get("code") != NOT_SUPPORTED:
                self._served.add(kind)
            elif kind not in self._served:
                self.unsupported(request.dest, kind)
        self._latest[client].send(client, body)
        self._sockets.flush()
        return True

    def never_served(self, node: str) -> str | None:
        """Return the type of a request that waits at a node, and that no node has ever served."""
        waiting = [
            each for each in self._unanswered.values() if each.dest == node and self._is_connected(each.src)
        ]
        return min({each.body["type"] for each in waiting} - self._served, default=None)

    def _requested(self, node: str, client: str, body: Body) -> None:
        self._latest[client] = self._ports[node]
        request = self._unanswered[client] = Message(client, node, body)
        self.deliver(request)

    def _is_connected(self, client: str) -> bool:
        return client in self._latest and self._latest[client].is_connected(client)

"""A process's end of the network: its ports, its connections and their buffers.

Connections within the node never leave this file. For the others the node sends segments, and the simulator
is the TCP that orders, repeats and resets them (`backends/sim/tcp.py`). A segment is a message with the field
`HEADER`: [connection, port dialed, sequence number, kind]. The kinds are "connect", "accept", "data",
"window" (half of the buffer was read), "shutdown", "close", "reset" and "timeout". A datagram has no header,
and its `BYTES` are [source port, destination port, data]. Data is Latin-1 text.
"""

from __future__ import annotations

import errno
import ipaddress
import os
import socket
import struct
from collections import deque
from typing import TYPE_CHECKING, Any

from ..library.connections import HEADER
from ..library.node import BYTES
from .requests import CLIENT_ADDRESS, CLIENT_HOST

if TYPE_CHECKING:
    from random import Random

    from ..contract import Body
    from .process import Process

BUFFER_BYTES = 256 * 1024
"""How much may be sent on a connection and not yet read, before the sender blocks."""

NO_LINGERING = struct.pack("ii", 1, 0)
MAX_QUEUED_DATAGRAMS = 1024
FIRST_EPHEMERAL_PORT = 32768
LOCAL_NAMES = ("", "0.0.0.0", "127.0.0.1", "localhost", "::", "::1", None)  # noqa: S104  nothing real is bound
EVERY_NODE, ANY_HOST = "*", "0.0.0.0"  # noqa: S104  as above


def os_error(code: int) -> OSError:
    return OSError(code, os.strerror(code))


class Endpoint:
    """What the kernel keeps for a socket or a pipe."""

    def __init__(self, *, stream: bool = True) -> None:
        self.stream = stream
        self.data = bytearray()
        self.queue: deque[Any] = deque()
        """Datagrams with their senders, or connections to accept."""
        self.port: Any = 0
        self.host: str | None = None
        """The address that the program bound it to, if it did."""
        self.family = socket.AF_INET
        self.options: dict[tuple[int, int], Any] = {}
        self.listening = self.error_reported = False
        self.edges = 0
        """Counts the events that wake an edge-triggered poll."""
        self.peer: tuple[str, int] | None = None
        self.remote = ""
        """The node at the other end of the connection, or "" if both ends are on this node."""
        self.connection: tuple[str, int] | None = None
        self.twin: Endpoint | None = None
        """The other end, if it is on this node."""
        self.connected = self.at_eof = self.shut_down = self.closed = False
        self.error = self.in_flight = self.consumed = self.descriptors = self.serial = 0

    def room(self) -> int:
        return BUFFER_BYTES - (self.in_flight if self.twin is None else len(self.twin.data))

    def readable(self) -> bool:
        return bool(self.data or self.queue or self.at_eof or self.error)

    def writable(self) -> bool:
        return not self.stream or bool(self.error) or (self.connected and self.room() > 0)

    def fail(self, code: int) -> None:
        self.error = code
        self.at_eof = self.stream
        self.error_reported = False

    def take_error(self) -> int:
        """Return the pending error, which is reported once. A connection stays broken."""
        code = 0 if self.error_reported else self.error
        self.error, self.error_reported = errno.EPIPE if self.error and self.stream else 0, bool(self.error)
        return code

    def option(self, name: int) -> Any:
        return self.options.get((socket.SOL_SOCKET, name), 0)

    def may_share_port(self, other: Endpoint) -> bool:
        if self.host != other.host and ANY_HOST not in (self.host, other.host):
            return True
        reuses_address = self.option(socket.SO_REUSEADDR) and other.option(socket.SO_REUSEADDR)
        reuses_port = self.option(socket.SO_REUSEPORT) and other.option(socket.SO_REUSEPORT)
        return bool(reuses_port or (reuses_address and not (other.stream and other.listening)))


def connected_pair(*, stream: bool = True) -> tuple[Endpoint, Endpoint]:
    one = Endpoint(stream=stream)
    other = Endpoint(stream=stream)
    one.family = other.family = socket.AF_UNIX
    _join(one, other)
    return one, other


def _join(one: Endpoint, other: Endpoint) -> None:
    one.twin = other
    other.twin = one
    one.connected = other.connected = True


class Network:
    """The sockets of one process. `split_share` of the reads from TCP return only a part of what is there."""

    def __init__(self, process: Process, random: Random, split_share: float) -> None:
        self._process = process
        self._node = process.node
        self._random = random
        self._split_share = split_share
        self._names = {host: name for name, host in self._node.hosts.items()} | {CLIENT_ADDRESS: CLIENT_HOST}
        self._bound: dict[tuple[bool, Any], list[Endpoint]] = {}
        self._connections: dict[str, Endpoint] = {}
        self._incarnation = f"{self._node.name}.{random.getrandbits(32):x}"
        self._last_port = FIRST_EPHEMERAL_PORT

    def resolve(self, host: Any) -> str | None:
        """Return the IP address of a host; None if it is a name that is unknown."""
        host = host.decode() if isinstance(host, bytes) else host
        if host in LOCAL_NAMES:
            return "127.0.0.1"
        try:
            return host if host in self._names else str(ipaddress.ip_address(host))
        except ValueError:
            return "255.255.255.255" if host == "<broadcast>" else self._node.hosts.get(host)

    def _route(self, host: str, port: Any) -> str | None:
        if host == "127.0.0.1":
            return self._node.owner_of(port)
        if host in self._names:
            return self._names[host]
        if host.startswith("127."):
            return self._node.name
        return EVERY_NODE if host.endswith(".255") or ipaddress.ip_address(host).is_multicast else None

    def bind(self, endpoint: Endpoint, port: Any = 0) -> None:
        self._last_port += not port
        self._refuse_clash(endpoint, port or self._last_port)
        endpoint.port = port or self._last_port
        endpoint.listening = not endpoint.stream
        self._bound.setdefault((endpoint.stream, endpoint.port), []).append(endpoint)

    def _refuse_clash(self, endpoint: Endpoint, port: Any) -> None:
        others = (other for other in self._bound.get((endpoint.stream, port), ()) if other is not endpoint)
        if not all(map(endpoint.may_share_port, others)):
            raise os_error(errno.EADDRINUSE)

    def listen(self, endpoint: Endpoint) -> None:
        if not endpoint.port:
            self.bind(endpoint)
        self._refuse_clash(endpoint, endpoint.port)
        endpoint.listening = True

    def is_listening(self, port: int) -> bool:
        return self._receiver(port, 0, stream=True) is not None

    def _receiver(self, port: Any, source: int, host: str | None = None, *, stream: bool) -> Endpoint | None:
        """Return the socket that gets what comes from a source port. Several that share a port take turns."""
        listening = [end for end in self._bound.get((stream, port), ()) if end.listening]
        fitting = [end for end in listening if end.host == (host or self._node.host)] or listening
        return fitting[source % len(fitting)] if fitting else None

    def connect(self, endpoint: Endpoint, host: str, port: Any) -> None:
        """Begin to connect. The endpoint becomes writable when that has succeeded or failed."""
        if not endpoint.port:
            self.bind(endpoint)
        endpoint.peer = host, port
        if not endpoint.stream:
            return
        node = self._route(host, port)
        if node is None or node == EVERY_NODE:
            raise os_error(errno.ENETUNREACH)
        if node != self._node.name:
            endpoint.remote = node
            endpoint.connection = (f"{self._incarnation}.{endpoint.port}", port)
            self._connections[endpoint.connection[0]] = endpoint
            self._control(endpoint, "connect")
        elif self.is_listening(port):
            _join(endpoint, self._accepted(port, (host, endpoint.port), host))
        else:
            endpoint.fail(errno.ECONNREFUSED)

    def _accepted(self, port: Any, peer: tuple[str, int], host: str | None = None) -> Endpoint:
        endpoint = Endpoint()
        listener = self._receiver(port, peer[1] if type(peer[1]) is int else 0, host, stream=True)
        assert listener is not None
        endpoint.family = listener.family
        endpoint.options = dict(listener.options)
        listener.edges += 1
        endpoint.port = port
        endpoint.peer = peer
        endpoint.connected = True
        listener.queue.append(endpoint)
        return endpoint

    def write(self, endpoint: Endpoint, data: bytes) -> None:
        if endpoint.twin is None:
            assert endpoint.connection is not None
            endpoint.in_flight += len(data)
            self._process.send_data(endpoint.remote, [*endpoint.connection, 0, "data"], data)
        elif endpoint.twin.closed:
            endpoint.fail(errno.EPIPE)
        else:
            endpoint.twin.data += data
            endpoint.twin.edges += 1
        endpoint.edges += endpoint.room() <= 0

    def read(self, endpoint: Endpoint, size: int, *, may_split: bool = True) -> bytes:
        size = min(size, len(endpoint.data))
        share = self._split_share if may_split and endpoint.remote and size > 1 else 0
        if share and self._random.random() < share:
            whole, size = size, self._random.randrange(1, size)
            self._process.note("split_read", peer=endpoint.remote, bytes=size, of=whole)
        data = bytes(endpoint.data[:size])
        del endpoint.data[:size]
        endpoint.consumed += size
        while endpoint.remote and endpoint.consumed >= BUFFER_BYTES // 2:
            endpoint.consumed -= BUFFER_BYTES // 2
            self._control(endpoint, "window")
        return data

    def send_datagram(self, endpoint: Endpoint, data: bytes, host: str, port: Any) -> None:
        if not endpoint.port:
            self.bind(endpoint)
        target = self._route(host, port)
        for node in self._node.hosts if target == EVERY_NODE else filter(None, [target]):
            if node == self._node.name:
                if not self._take_datagram(node, endpoint.port, port, data) and endpoint.peer is not None:
                    endpoint.fail(errno.ECONNREFUSED)  # between nodes, the ICMP message counts as lost
            else:
                payload = [endpoint.port, port, data.decode("latin-1")]
                self._process.send(node, {**self._process.describe(data), BYTES: payload})

    def shutdown(self, endpoint: Endpoint) -> None:
        if endpoint.twin is not None:
            endpoint.twin.at_eof = True
        elif not endpoint.shut_down:
            self._control(endpoint, "shutdown")
        endpoint.shut_down = True

    def unbind(self, endpoint: Endpoint) -> None:
        sharing = self._bound.pop((endpoint.stream, endpoint.port), [])
        if others := [other for other in sharing if other is not endpoint]:
            self._bound[endpoint.stream, endpoint.port] = others
        endpoint.listening = False
        while endpoint.stream and endpoint.queue:
            self.close(endpoint.queue.popleft())

    def close(self, endpoint: Endpoint) -> None:
        endpoint.closed = True
        self.unbind(endpoint)
        resets = endpoint.data or endpoint.option(socket.SO_LINGER) == NO_LINGERING  # as Linux does
        if endpoint.twin is not None:
            endpoint.twin.at_eof = endpoint.stream
            if resets:
                endpoint.twin.fail(errno.ECONNRESET)
                endpoint.data.clear()
        elif endpoint.connection is not None:
            self._control(endpoint, "reset" if resets else "close")
            self._connections.pop(endpoint.connection[0], None)

    def receive(self, node: str, body: Body) -> None:
        """Handle a datagram, or the next segment of a connection."""
        if HEADER not in body:
            source, port, text = body[BYTES]
            self._take_datagram(node, source, port, text.encode("latin-1"))
            return
        name, port, _, kind = body[HEADER]
        endpoint = self._connections.get(name)
        if kind == "connect":
            if not self.is_listening(port):
                self._process.send(node, {"type": HEADER, HEADER: [name, port, 0, "reset"]})
                return
            endpoint = self._accepted(port, self._address(node, int(name.rpartition(".")[2])))
            endpoint.remote = node
            endpoint.connection = (name, port)
            self._connections[name] = endpoint
        elif endpoint is not None:
            _take_segment(endpoint, kind, body)

    def _address(self, node: str, port: int) -> tuple[str, int]:
        if node == CLIENT_HOST:
            return CLIENT_ADDRESS, port
        return "127.0.0.1" if self._node.ports else self._node.hosts[node], port

    def _take_datagram(self, node: str, source: int, port: Any, data: bytes) -> bool:
        """Queue a datagram; return whether a socket was there for it. A connected one hears only its peer."""
        endpoint = self._receiver(port, source if type(source) is int else 0, stream=False)
        if endpoint is None or (
            endpoint.peer and (self._route(*endpoint.peer), endpoint.peer[1]) != (node, source)
        ):
            return False
        if len(endpoint.queue) < MAX_QUEUED_DATAGRAMS:
            endpoint.queue.append((data, self._address(node, source)))
            endpoint.edges += 1
        return True

    def _control(self, endpoint: Endpoint, kind: str) -> None:
        if endpoint.connection is not None and not endpoint.error:
            self._process.send(endpoint.remote, {"type": HEADER, HEADER: [*endpoint.connection, 0, kind]})


def _take_segment(endpoint: Endpoint, kind: str, body: Body) -> None:
    if kind == "data":
        endpoint.data += body[BYTES].encode("latin-1")
        endpoint.edges += 1
    elif kind == "accept":
        endpoint.connected = True
    elif kind == "window":
        endpoint.in_flight -= BUFFER_BYTES // 2
    elif kind in ("shutdown", "close"):
        endpoint.at_eof = True
    elif kind == "timeout":
        endpoint.fail(errno.ETIMEDOUT)
    elif endpoint.connected:
        endpoint.fail(errno.EPIPE if endpoint.at_eof else errno.ECONNRESET)
    else:
        endpoint.fail(errno.ECONNREFUSED)

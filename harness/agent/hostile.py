"""A hostile client that sends malformed and unauthorized traffic to one node's ports.

It has its own name and token, as any client does, and knows the protocol. Each attempt opens a connection,
writes its data at once, and closes it half a second later unless the node has done so. The load is bounded:
about ten connections a second, of which one sends a burst of lines and one a megabyte.
"""

from __future__ import annotations

import json
from collections import deque
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Any, Literal, NamedTuple

from splitbrain.systems.runtime.streams import LOOPBACK, Stream, connect
from splitbrain.systems.runtime.wire import MAX_LINE_BYTES, MAX_NESTING_DEPTH, credential

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .event_loop import Loop
    from .node_process import NodeProcess

PAUSE_SECONDS = 0.1
"""Seconds from one attempt to the next."""

ATTEMPT_SECONDS = 0.5
"""Seconds that an attempt is left open."""

FLOOD_REQUESTS = 200
"""Requests in a burst."""

CLIENT = "c0-0"
"""A name of the form that normal clients use."""


SESSIONS = count(1)
"""Makes session names unique."""


class HostileAttempt(NamedTuple):
    """The data to write on one connection to one of a node's ports."""

    port: Literal["client", "peer"]
    data: bytes


class HostileClient:
    """Makes attempts, and counts them and their refusals (an error or a closed connection)."""

    def __init__(
        self, loop: Loop, node: NodeProcess, nodes: Sequence[str], bodies: Sequence[Mapping[str, Any]]
    ) -> None:
        self.tried = 0
        self.refused: set[int] = set()
        """The numbers of the attempts that were refused."""
        self._loop = loop
        self._node = node
        self._attempts = attempts(node.secret, node.name, nodes, bodies)
        self._open: deque[Stream] = deque()
        self._stopped = False

    def stop(self) -> None:
        """Stop making attempts, and disconnect."""
        self._stopped = True
        while self._open:
            self._leave()

    def _leave(self) -> None:
        """Close the oldest connection, if it is still there."""
        if self._open:
            self._open.popleft().close()

    def go_on(self) -> None:
        """Make the next attempt if the node is up, and schedule the following one."""
        if self._stopped:
            return
        self._loop.after(PAUSE_SECONDS, self.go_on)
        incarnation = self._node.incarnation
        if incarnation is None or incarnation.ready is None:
            return
        port, data = next(self._attempts)
        refused = partial(self.refused.add, self.tried)

        def answered(answer: bytes) -> None:
            if b'"type":"error"' in answer:
                refused()

        stream = connect(self._loop.selector, (LOOPBACK, incarnation.ready[port]), answered, refused)
        if stream is not None:
            self.tried += 1
            stream.write(data)
            self._open.append(stream)
            self._loop.after(ATTEMPT_SECONDS, self._leave)


def attempts(
    secret: str, node: str, nodes: Sequence[str], bodies: Sequence[Mapping[str, Any]]
) -> Iterator[HostileAttempt]:
    """Yield attempts endlessly. Each session sends `bodies` twice."""
    peer = next((name for name in nodes if name != node), node)
    forged = _line({"src": peer, "dest": node, "body": bodies[0]})
    while True:
        me = f"hostile-{next(SESSIONS)}"
        token = credential(secret, me)
        hello = _hello(token, me)

        def said(*each: Mapping[str, Any], me: str = me) -> bytes:
            return b"".join(_line({"src": me, "dest": node, "body": body}) for body in each)

        flood = ({"type": "no-such-thing", "msg_id": msg_id} for msg_id in range(FLOOD_REQUESTS))
        yield HostileAttempt("client", hello + said(*bodies, *bodies))
        yield HostileAttempt("client", b"GET / HTTP/1.1\r\n\r\n")
        yield HostileAttempt("client", b"")  # half open: no hello
        yield HostileAttempt("client", _hello("guess", me))
        yield HostileAttempt("client", _hello(token, CLIENT) + said(*bodies))
        yield HostileAttempt("client", _hello(token, peer) + forged)
        yield HostileAttempt("peer", _hello(token, peer) + forged)
        yield HostileAttempt("peer", hello + forged)
        yield HostileAttempt("client", hello + forged)
        yield HostileAttempt("client", hello + said(*bodies)[:-20])  # the last line is never ended
        yield HostileAttempt(
            "client", hello + b"[" * 2 * MAX_NESTING_DEPTH + b"]" * 2 * MAX_NESTING_DEPTH + b"\n"
        )
        yield HostileAttempt("client", hello + said({"type": "\ud800", "msg_id": 1}))  # a lone surrogate
        yield HostileAttempt("client", hello + said(*flood))
        yield HostileAttempt("client", hello + b"x" * (MAX_LINE_BYTES + 1))
        for place, body in enumerate(bodies):
            if body.get("msg_id", 1) < 1:  # after a higher number, a node would ignore it as a late copy
                other = f"{me}-{place}"
                yield HostileAttempt(
                    "client", _hello(credential(secret, other), other) + said(body, me=other)
                )


def _hello(token: str, src: str) -> bytes:
    return _line({"hello": {"token": token, "src": src}})


def _line(value: Any) -> bytes:
    return json.dumps(value).encode() + b"\n"

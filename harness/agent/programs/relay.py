"""Carries the messages of programs between hosts, over one TCP connection from each agent to each other.

The sending agent applies latency and faults, as on one machine, so these connections are never disturbed.
Each begins with the run's secret. Then come lines of a kind, a name and the rest, with blanks between.
"""

from __future__ import annotations

import hmac
import selectors
import socket
from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING

from splitbrain.systems.runtime.streams import Stream, connect

from ..network.host_links import EVERYWHERE
from ..network.link_policy import MAX_QUEUED_BYTES

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from ..event_loop import Loop

RECONNECT_SECONDS = 0.05


class Relay:
    """This host's end. `here` are its nodes, and `take` gets each (kind, name, rest) that arrives."""

    def __init__(
        self,
        loop: Loop,
        addresses: Mapping[str, tuple[str, int, int]],
        here: Collection[str],
        secret: str,
        take: Callable[[str, str, bytes], None],
    ) -> None:
        self._loop = loop
        self._take = take
        self._hello = f"{secret}\n".encode()
        # An agent listens on the peer port of its first node.
        ports: dict[str, int] = {}
        self._agents = {
            node: (host, ports.setdefault(host, port)) for node, (host, _, port) in addresses.items()
        }
        own = self._agents[next(iter(here))]
        self._others = {agent: node for node, agent in self._agents.items() if agent != own}
        self._streams: dict[tuple[str, int], Stream] = {}
        self._waiting: dict[tuple[str, int], list[bytes]] = defaultdict(list)
        listener = socket.create_server((EVERYWHERE, own[1]))
        loop.selector.register(listener, selectors.EVENT_READ, partial(self._accept, listener))
        for agent in self._others:
            self._connect(agent)

    def send(self, node: str, kind: str, name: str, lines: bytes) -> None:
        """Queue whole lines for the agent of a node."""
        head = f"{kind} {name} ".encode()
        self._waiting[self._agents[node]] += [head + line + b"\n" for line in lines.split(b"\n")[:-1]]

    def broadcast(self, kind: str, line: bytes) -> None:
        """Queue a line for every other agent."""
        for node in self._others.values():
            self.send(node, kind, "-", line)

    def flush(self) -> None:
        """Write what was queued, with one system call for each agent."""
        for agent, lines in self._waiting.items():
            stream = self._streams.get(agent)
            if lines and stream is not None and stream.connected:
                if stream.buffered < MAX_QUEUED_BYTES:
                    stream.write(b"".join(lines))
                lines.clear()

    def _connect(self, agent: tuple[str, int]) -> None:
        def again() -> None:  # agents start at different times
            self._streams.pop(agent, None)
            self._loop.after(RECONNECT_SECONDS, partial(self._connect, agent))

        stream = connect(self._loop.selector, agent, lambda _data: None, again)
        if stream is None:
            again()
        else:
            self._streams[agent] = stream
            stream.write(self._hello)

    def _accept(self, listener: socket.socket, _mask: int) -> None:
        unread = bytearray()
        is_trusted = False

        def received(data: bytes) -> None:
            nonlocal is_trusted
            unread.extend(data)
            if not is_trusted and len(unread) >= len(self._hello):
                is_trusted = hmac.compare_digest(bytes(unread[: len(self._hello)]), self._hello)
                del unread[: len(self._hello)]
                if not is_trusted:
                    stream.close()
            if is_trusted:
                *lines, unread[:] = bytes(unread).split(b"\n")
                for line in lines:
                    kind, name, rest = line.split(b" ", 2)
                    self._take(kind.decode(), name.decode(), rest + b"\n")

        stream = Stream(self._loop.selector, listener.accept()[0], received, lambda: None)

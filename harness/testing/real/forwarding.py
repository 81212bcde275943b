"""Lets a test's own client reach nodes that are in a private network.

Only root could enter that network. But a socket stays in the network where it was made. So the test's process
listens on its loopback and hands the socket to the runner, which passes each connection on to the node.
"""

from __future__ import annotations

import socket
from contextlib import suppress
from threading import Thread

CHUNK_BYTES = 1 << 16


def forward(listener: socket.socket, address: tuple[str, int]) -> None:
    """From now on, pass connections on to an address in the network of the calling thread."""

    def accept() -> None:
        with suppress(OSError):
            while True:
                Thread(target=_relay, args=(listener.accept()[0], address), daemon=True).start()

    Thread(target=accept, daemon=True).start()


def _relay(client: socket.socket, address: tuple[str, int]) -> None:
    """Serve one connection. If the node refuses it, the client sees it closed."""
    with client, suppress(OSError), socket.create_connection(address) as node:
        for end in (client, node):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        replies = Thread(target=_copy, args=(node, client), daemon=True)
        replies.start()
        _copy(client, node)
        replies.join()


def _copy(source: socket.socket, sink: socket.socket) -> None:
    with suppress(OSError):
        while data := source.recv(CHUNK_BYTES):
            sink.sendall(data)
    with suppress(OSError):
        sink.shutdown(socket.SHUT_WR)

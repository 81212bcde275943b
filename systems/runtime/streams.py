"""Non-blocking TCP streams in a `selectors` loop, for nodes, agents and the controller.

Each selector key holds a callable that takes the event mask. No call blocks: bytes that the kernel doesn't
accept at once are buffered.
"""

from __future__ import annotations

import errno
import selectors
import socket
import struct
from contextlib import suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

READ = selectors.EVENT_READ
WRITE = selectors.EVENT_WRITE
CHUNK_BYTES = 256 * 1024
"""Bytes read from one socket at a time, so that no connection starves the others."""
LOOPBACK = "127.0.0.1"


class Stream:
    """A connected (or connecting) TCP socket in a selector loop.

    `on_data` gets each chunk read. `on_end` is called once when the connection ends or breaks,
    or when connecting was refused (`connected` is still false then); never after `close`.
    """

    def __init__(
        self,
        selector: selectors.BaseSelector,
        sock: socket.socket,
        on_data: Callable[[bytes], None],
        on_end: Callable[[], None],
        *,
        connected: bool = True,
    ) -> None:
        sock.setblocking(False)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock = sock
        self.connected = connected
        self.closed = False
        self.error = ""
        """Why reading failed, if it did."""
        self.on_drained: Callable[[], None] | None = None
        """Called once when the write buffer has become empty."""
        self._finishing = False
        self._selector = selector
        self._on_data = on_data
        self._on_end = on_end
        self._buffer = bytearray()
        self._mask = READ if connected else READ | WRITE
        selector.register(sock, self._mask, self.ready)

    @property
    def buffered(self) -> int:
        """Bytes written but not yet taken by the kernel."""
        return len(self._buffer)

    def write(self, data: bytes) -> None:
        """Send the bytes now, or as soon as the socket takes them."""
        if self.closed:
            return
        if self._buffer or not self.connected:
            self._buffer += data
            return
        try:
            sent = self.sock.send(data)
        except BlockingIOError:
            sent = 0
        except OSError:
            return  # broken: the loop sees the end after reading the remaining data
        if sent < len(data):
            self._buffer += memoryview(data)[sent:]
            self._watch(self._mask | WRITE)

    def reading(self, *, on: bool) -> None:
        """Pause or resume reading. While it is paused, TCP applies back-pressure to the sender."""
        self._watch(self._mask | READ if on else self._mask & ~READ)

    def ready(self, mask: int) -> None:
        """Handle the selector's events."""
        if mask & WRITE and self._mask & WRITE and not self.closed:
            self._flush()
        if mask & READ and self._mask & READ and not self.closed:
            self._read()

    def finish(self) -> None:
        """Close gracefully once the buffer is sent."""
        self._finishing = True
        if not self._buffer and self.connected:
            self.close()

    def close(self, *, reset: bool = False) -> None:
        """Close the socket, with a TCP reset if `reset` is true. Idempotent."""
        if self.closed:
            return
        self.closed = True
        if self._mask:
            self._selector.unregister(self.sock)
        if reset:
            refuse(self.sock)
        else:
            self.sock.close()

    def _read(self) -> None:
        try:
            data = self.sock.recv(CHUNK_BYTES)
        except BlockingIOError:
            return
        except OSError as error:
            data = b""
            self.error = error.strerror or str(error)
        if data:
            self._on_data(data)
        else:
            self._end()

    def _flush(self) -> None:
        if not self.connected:
            if self.sock.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
                self._end()
                return
            self.connected = True
        if self._buffer:
            try:
                del self._buffer[: self.sock.send(self._buffer)]
            except BlockingIOError:
                return
            except OSError:
                self._buffer.clear()
        if self._buffer:
            return
        if self._finishing:
            self.close()
            return
        self._watch(self._mask & ~WRITE)
        drained, self.on_drained = self.on_drained, None
        if drained is not None:
            drained()

    def _end(self) -> None:
        self.close()
        self._on_end()

    def _watch(self, mask: int) -> None:
        if mask == self._mask or self.closed:
            return
        if not self._mask:
            self._selector.register(self.sock, mask, self.ready)
        elif mask:
            self._selector.modify(self.sock, mask, self.ready)
        else:
            self._selector.unregister(self.sock)
        self._mask = mask


def connect(
    selector: selectors.BaseSelector,
    address: tuple[str, int],
    on_data: Callable[[bytes], None],
    on_end: Callable[[], None],
    unheard: int | None = None,
) -> Stream | None:
    """Start connecting to a port. Return None if that fails at once.

    `unheard` is a timeout in milliseconds: the connection ends if nothing is acknowledged for that long.
    """
    sock = begin_connect(address, unheard)
    return None if sock is None else Stream(selector, sock, on_data, on_end, connected=False)


def begin_connect(address: tuple[str, int], unheard: int | None) -> socket.socket | None:
    """Return a non-blocking socket that is connecting; the arguments are those of `connect`."""
    sock = socket.socket(socket.AF_INET6 if ":" in address[0] else socket.AF_INET)
    sock.setblocking(False)
    if unheard is not None and hasattr(socket, "TCP_USER_TIMEOUT"):
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, unheard)
    with suppress(OSError):  # such as a name that can't be resolved
        if sock.connect_ex(address) in (0, errno.EINPROGRESS):
            return sock
    sock.close()
    return None


def refuse(sock: socket.socket) -> None:
    """Close with a reset instead of an orderly end, like a host on which nothing listens."""
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    sock.close()

"""Control channels: a pair of non-blocking pipes that carries one JSON object a line.

They connect the controller to the supervisor, and the supervisor to each node.
"""

from __future__ import annotations

import json
import os
import select
import selectors
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

# The nodes' runtime has these too, but importing it would take a third of the time in which a disk starts.
READ, WRITE = selectors.EVENT_READ, selectors.EVENT_WRITE
CHUNK_BYTES = 64 * 1024
"""What a pipe holds. A larger buffer would be mapped and unmapped for each read."""
_encode = json.JSONEncoder(separators=(",", ":")).encode


class JsonPipe:
    """A pair of pipe ends that carries one JSON object a line in each direction.

    `on_object` gets each object read; `on_end` is called once, when the other side closed its end. A
    line that isn't a JSON object goes to `on_object` as `{"garbage": text}`.
    """

    def __init__(
        self,
        selector: selectors.BaseSelector,
        read_end: int,
        write_end: int,
        on_object: Callable[[dict[str, Any]], None],
        on_end: Callable[[], None],
    ) -> None:
        os.set_blocking(read_end, False)
        os.set_blocking(write_end, False)
        self._selector = selector
        self._read_end = read_end
        self._write_end = write_end
        self._on_object = on_object
        self._on_end = on_end
        self._partial = b""
        self._buffer = bytearray()
        self._open = {read_end, write_end}
        selector.register(read_end, READ, self._readable)

    def write(self, message: dict[str, Any]) -> None:
        """Send one object; silently nothing once the other side is gone, which `on_end` reports."""
        self.send(_encode(message).encode() + b"\n")

    def send(self, data: bytes) -> None:
        """Send bytes as they are."""
        waiting = bool(self._buffer)
        self._buffer += data
        if not waiting and self._write_end in self._open and not self._flush():
            self._selector.register(self._write_end, WRITE, self._writable)

    def flush(self, seconds: float) -> None:
        """Wait until all output is sent, or until `seconds` pass without progress."""
        while (
            self._buffer
            and self._write_end in self._open
            and select.select([], [self._write_end], [], seconds)[1]
        ):
            self._writable(0)

    def drain(self) -> None:
        """Read what has already arrived, up to the end of the pipe."""
        while self._read_end in self._open and self._read():
            pass

    def close(self) -> None:
        """Close both ends. Idempotent."""
        self._close_end(self._read_end)
        self._close_end(self._write_end)

    def _close_end(self, end: int) -> None:
        if end in self._open:
            self._open.discard(end)
            if end in self._selector.get_map():
                self._selector.unregister(end)
            os.close(end)

    def _writable(self, _mask: int) -> None:
        if self._write_end in self._open and self._flush() and self._write_end in self._open:
            self._selector.unregister(self._write_end)

    def _flush(self) -> bool:
        """Write what the pipe takes; return whether nothing is left to write."""
        try:
            del self._buffer[: os.write(self._write_end, self._buffer)]
        except BlockingIOError:
            return False
        except OSError:
            self._buffer.clear()
            self._close_end(self._write_end)
        return not self._buffer

    def _readable(self, _mask: int) -> None:
        if self._read_end in self._open:
            self._read()

    def _read(self) -> bool:
        """Read one chunk; return whether there may be more."""
        try:
            data = os.read(self._read_end, CHUNK_BYTES)
        except BlockingIOError:
            return False
        except OSError:
            data = b""
        if not data:
            self._close_end(self._read_end)
            self._on_end()
            return False
        *lines, self._partial = (self._partial + data).split(b"\n")
        self._take(lines)
        return True

    def _take(self, lines: list[bytes]) -> None:
        for line in lines:
            self._on_object(_parse_line(line))


def _parse_line(line: bytes) -> dict[str, Any]:
    try:
        value = json.loads(line.decode("utf-8", "surrogatepass"))
    except ValueError:
        value = None
    return value if isinstance(value, dict) else {"garbage": line.decode("utf-8", "replace")}

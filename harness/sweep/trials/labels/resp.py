"""Splits a stream of RESP 2 or 3, the wire format of Redis, into values. No byte is parsed twice."""

from __future__ import annotations

import re
from dataclasses import dataclass, field

from .base import MAX_REQUEST_BYTES, UnreadableError

ARRAY, PUSH, ERROR, INTEGER, NULL, ATTRIBUTES = b"*", b">", b"-", b":", b"_", b"|"
STRINGS = b"$=!"
"""The type bytes of the RESP strings whose first line gives their length."""
LINES = b"+-:_#,("
"""The type bytes of the RESP values that are a single line."""
ELEMENTS_PER_ENTRY = {ARRAY: 1, PUSH: 1, b"~": 1, b"%": 2, ATTRIBUTES: 2}
END = b"\r\n"
MAX_LINE_BYTES = 1 << 16
MALFORMED = "malformed Redis"

_LENGTH = re.compile(rb"-1|\d{1,9}")


@dataclass
class Value:
    """One parsed RESP value, such as a command or a reply.

    `kind` is its type byte, and `line` the rest of its first line. `strings` and `numbers` collect its
    elements, however deeply they are nested.
    """

    kind: bytes
    line: bytes
    strings: list[bytes] = field(default_factory=list)
    numbers: list[bytes] = field(default_factory=list)

    @property
    def is_nil(self) -> bool:
        """Whether it is null, or a collection without elements."""
        if self.kind in ELEMENTS_PER_ENTRY:
            return self.line in (b"-1", b"0")
        return self.kind == NULL or (self.kind in STRINGS and self.line == b"-1")


class RespReader:
    """Reads one direction of a connection, in pieces of any size."""

    def __init__(self) -> None:
        self.unfinished_bytes = 0
        """How many bytes have come since the last whole value."""
        self._buffer = bytearray()
        self._value: Value | None = None
        self._missing = 1
        """How many elements the present value still lacks, at any depth."""

    def read(self, data: bytes) -> list[Value]:
        """Take the next bytes, and return the values that they complete.

        Raises:
            UnreadableError: the stream is malformed, or a value is too large to keep.
        """
        self._buffer += data
        self.unfinished_bytes += len(data)
        values = []
        while self._take_element():
            if not self._missing and self._value is not None:
                values.append(self._value)
                self._value = None
                self._missing = 1
                self.unfinished_bytes = len(self._buffer)
        if self.unfinished_bytes > MAX_REQUEST_BYTES:
            raise UnreadableError("Redis with a very large value")
        return values

    def _take_element(self) -> bool:
        """Parse the next element in the buffer into the current value. Return False if it is incomplete.

        An element is a single line, a string, or the header of a collection.
        """
        line_end = self._buffer.find(END, 0, MAX_LINE_BYTES)
        if line_end < 0 and len(self._buffer) < MAX_LINE_BYTES:
            return False
        kind = bytes(self._buffer[:1])
        line = bytes(self._buffer[1:line_end])
        has_length = kind in STRINGS or kind in ELEMENTS_PER_ENTRY
        if line_end < 1 or not (_LENGTH.fullmatch(line) if has_length else kind in LINES):
            raise UnreadableError(MALFORMED)
        value = self._value or Value(kind, line)
        end = line_end + len(END)
        if kind in STRINGS and line != b"-1":
            start, end = end, end + int(line) + len(END)
            if end > len(self._buffer):
                return False
            value.strings.append(bytes(self._buffer[start : end - len(END)]))
        elif kind in ELEMENTS_PER_ENTRY:
            # Attributes stand before the element that they describe, which is still to come.
            self._missing += max(int(line), 0) * ELEMENTS_PER_ENTRY[kind] + (kind == ATTRIBUTES)
        elif kind == INTEGER:
            value.numbers.append(line)
        self._value = value
        self._missing -= 1
        del self._buffer[:end]
        return True

"""Labels for PostgreSQL (protocol 3): the statement, whether it is sent as text or was prepared."""

from __future__ import annotations

import re
import struct
from typing import TYPE_CHECKING

from .base import MAX_REQUEST_BYTES, Protocol, Reply, Request, UnreadableError
from .sql import label_of, tables_of

if TYPE_CHECKING:
    from collections.abc import Iterator

HEADER = struct.Struct(">cI")
"""The type of a message, and its length without the type. The first messages of a client have no type."""
LENGTH_BYTES = 4
STARTUP, SPECIAL = b"\x00\x03", b"\x04\xd2"
"""How the code of a first message begins. The special ones ask for encryption, or cancel a query."""
TLS_HANDSHAKE = b"\x16"
QUERY, PARSE, BIND, CLOSE = b"Q", b"P", b"B", b"C"
ROW, COMPLETE, ERROR = b"D", b"C", b"E"

_SQLSTATE = re.compile(rb"\0C([0-9A-Z]{5})\0")
_COMMAND_TAG = re.compile(rb"[A-Z ]{1,30}[\d ]{0,20}")


class PostgreSQL(Protocol):
    """Reads the simple and the extended protocol. Parameters and passwords are never looked at."""

    name = "PostgreSQL"

    def __init__(self) -> None:
        self._unread = b""
        self._has_started = False
        self._is_in_transaction = False
        self._prepared: dict[bytes, str] = {}

    @staticmethod
    def recognises(start: bytes) -> bool:
        return start[:2] == b"\0\0" and start[4:6] in (STARTUP, SPECIAL)

    def requests(self, data: bytes) -> list[Request]:
        self._unread += data
        if not self._skip_startup():
            return []
        requests, consumed = [], 0
        for kind, body in _messages(self._unread):
            consumed += HEADER.size + len(body)
            if label := self._statement_in(kind, body):
                requests.append(self._request(label))
        self._unread = self._unread[consumed:]
        if len(self._unread) >= HEADER.size:
            _check_length(HEADER.unpack_from(self._unread)[1])
        return requests

    def _skip_startup(self) -> bool:
        while not self._has_started and len(self._unread) >= LENGTH_BYTES:
            if self._unread.startswith(TLS_HANDSHAKE):
                raise UnreadableError("TLS")
            length = int.from_bytes(self._unread[:LENGTH_BYTES])
            _check_length(length)
            if len(self._unread) < length:
                break
            self._has_started = self._unread[4:6] == STARTUP
            self._unread = self._unread[length:]
        return self._has_started

    def _statement_in(self, kind: bytes, body: bytes) -> str:
        """Return the label of the statement that a message runs, or "" if it runs none."""
        first, _, rest = body.partition(b"\0")
        second = rest.partition(b"\0")[0]
        if kind == QUERY:
            return label_of(first.decode(errors="replace"))
        if kind == BIND:  # it names a portal, and then the statement
            return self._prepared.get(second, "EXECUTE ?")
        if kind == PARSE:
            self._prepared[first] = label_of(second.decode(errors="replace"))
        elif kind == CLOSE and first.startswith(b"S"):
            self._prepared.pop(first[1:], None)
        return ""

    def _request(self, label: str) -> Request:
        request = Request(label, tables_of(label), continues=self._is_in_transaction)
        for statement in label.upper().split("; "):
            if statement.startswith(("BEGIN", "START TRANSACTION")):
                self._is_in_transaction = True
            elif statement in ("COMMIT", "END", "ROLLBACK"):
                self._is_in_transaction = False
        return request

    def reply(self, data: bytes) -> Reply:
        summary, has_rows = "", False
        for kind, body in _messages(data):
            if kind == ROW:
                has_rows = True
            elif kind == COMPLETE and (tag := _COMMAND_TAG.match(body)):
                summary = _in_words(tag[0].decode())
            elif kind == ERROR and (state := _SQLSTATE.search(body)):  # its text may quote values
                summary = f"error {state[1].decode()}"
        return Reply(summary, has_rows)


def _in_words(command_tag: str) -> str:
    rows = command_tag.rpartition(" ")[2]
    if rows == "1":
        return "1 row"
    if rows.isdecimal():
        return f"{rows} rows"
    return command_tag


def _check_length(length: int) -> None:
    if not LENGTH_BYTES <= length <= MAX_REQUEST_BYTES:
        raise UnreadableError("malformed PostgreSQL")


def _messages(data: bytes) -> Iterator[tuple[bytes, bytes]]:
    """Yield the type and the body of each whole message."""
    position = 0
    while position + HEADER.size <= len(data):
        kind, length = HEADER.unpack_from(data, position)
        end = position + 1 + length
        if length < LENGTH_BYTES or end > len(data):
            return
        yield kind, data[position + HEADER.size : end]
        position = end

"""Labels for PostgreSQL (protocol 3): the statement, whether it is sent as text or was prepared.

The server may say much before a statement has taken effect: that it was parsed, a notice, the first rows, or
an invitation to send the data of a COPY. So requests and replies are paired as the manual's "Message Flow"
describes:

- A Query is answered by ReadyForQuery, which follows the commit.
- So is an Execute that a Sync follows before it is complete, in whatever write.
- An Execute that only a Flush follows is answered when it is complete. The later Sync then commits it, and
  is a request of its own.
"""

from __future__ import annotations

import re
import struct
from collections import deque
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .base import ANYTHING, MAX_REQUEST_BYTES, SET_UP, LabelledRequest, Protocol, Reply, UnreadableError
from .sql import label_of, may_write, tables_of

if TYPE_CHECKING:
    from collections.abc import Iterator

HEADER = struct.Struct(">cI")
"""The type of a message, and its length without the type. The first messages of a client have no type."""
COUNT_BYTES, LENGTH_BYTES, UUID_BYTES = 2, 4, 16
INTEGER_BYTES = (2, 4, 8)
STARTUP, SPECIAL = b"\x00\x03", b"\x04\xd2"
"""How the code of a first message begins. The special ones ask for encryption, or cancel a query."""
TLS_HANDSHAKE = b"\x16"

# What a client sends.
QUERY, PARSE, BIND, EXECUTE, CLOSE, FLUSH, SYNC = b"Q", b"P", b"B", b"E", b"C", b"H", b"S"
FUNCTION_CALL, COPY_DONE, COPY_FAIL = b"F", b"c", b"f"
# What a server sends.
ROW, COMPLETE, SUSPENDED, EMPTY, ERROR, READY = b"D", b"C", b"s", b"I", b"E", b"Z"
NOTIFICATION, COPY_BOTH = b"A", b"W"
IDLE = b"I"

_SQLSTATE = re.compile(rb"\0C([0-9A-Z]{5})\0")
_COMMAND_TAG = re.compile(rb"[A-Z ]{1,30}[\d ]{0,20}")
_CONDITIONAL_WRITE = re.compile(
    r"(?:UPDATE|DELETE|INSERT\b[^;]*\b(?:ON CONFLICT|WHERE|FROM))\b[^;]*", re.IGNORECASE
)
"""Matches a write that may change nothing because no row meets its condition.

If any other INSERT reports no row, a trigger has put the row elsewhere.
"""
_BEGIN = re.compile(r"(?:BEGIN|START TRANSACTION)\b.*", re.IGNORECASE)
_COMMIT = re.compile(r"(?:COMMIT|END)(?: WORK| TRANSACTION)?", re.IGNORECASE)
_ROLLBACK = re.compile(r"(?:ROLLBACK|ABORT)(?: WORK| TRANSACTION)?", re.IGNORECASE)
_PARAMETER = re.compile(rb"\$\d+")
_NOT_TEXT = re.compile(rb"[^ -~]")

UNKNOWN_STATEMENT = LabelledRequest("EXECUTE ?", frozenset({ANYTHING}))


@dataclass(eq=False)
class _Awaited:
    """A client's message that the server has yet to answer.

    `request` is None for a Sync that only completes the Execute before it.
    """

    kind: bytes
    request: LabelledRequest | None
    summary: str = ""
    has_data: bool = False
    rows: list[bytes] = field(default_factory=list)

    def reply(self) -> Reply:
        is_conditional = self.request is not None and _CONDITIONAL_WRITE.fullmatch(self.request.label)
        changed_nothing = bool(is_conditional) and self.summary == "0 rows"
        return Reply(self.summary, self.has_data, changed_nothing, b" ".join(self.rows))


class PostgreSQL(Protocol):
    """Reads the simple and the extended protocol. Passwords are never looked at."""

    name = "PostgreSQL"

    def __init__(self) -> None:
        self._from_client = bytearray()
        self._from_server = bytearray()
        self._has_started = self._is_replicating = False
        self._single_bytes = 0
        """How many one-byte answers the server still owes, one for each request for encryption."""
        self._statements: dict[bytes, LabelledRequest] = {}
        self._portals: dict[bytes, LabelledRequest] = {}
        self._awaited: deque[_Awaited] = deque()
        self._complete: list[_Awaited] = []
        """The Executes that wait only for their Sync."""
        self._unsynced = self._flushed = False
        """Whether an Execute came since the last Sync, and whether a Flush came after it."""
        self._is_in_transaction = False
        self._writes: set[_Awaited] = set()
        """The statements that may have written, and are not committed."""

    @staticmethod
    def recognises(start: bytes) -> bool:
        return start[:2] == b"\0\0" and start[4:6] in (STARTUP, SPECIAL)

    @property
    def unfinished_bytes(self) -> int:
        return len(self._from_client)

    # The client's side

    def requests(self, data: bytes) -> list[LabelledRequest]:
        self._from_client += data
        awaited = self._take_startup()
        if self._has_started:
            for kind, body in _take_messages(self._from_client):
                if (one := self._take(kind, body)) is not None:
                    self._awaited.append(one)
                    awaited.append(one)
        return [one.request for one in awaited if one.request is not None]

    def _take_startup(self) -> list[_Awaited]:
        unread = self._from_client
        while not self._has_started and len(unread) >= LENGTH_BYTES:
            if unread.startswith(TLS_HANDSHAKE):
                raise UnreadableError("TLS")
            length = _checked(int.from_bytes(unread[:LENGTH_BYTES]))
            if len(unread) < length:
                break
            self._has_started = unread[4:6] == STARTUP
            del unread[:length]
            if self._has_started:
                self._awaited.append(_Awaited(QUERY, SET_UP))  # ReadyForQuery ends the login too
                return [self._awaited[-1]]
            self._single_bytes += 1
        return []

    def _take(self, kind: bytes, body: bytes) -> _Awaited | None:
        """Process one message from the client. Return an `_Awaited` if the server must answer it, or None."""
        name = body.partition(b"\0")[0]
        if kind == QUERY:
            return self._run(QUERY, _statement(name))
        if kind == EXECUTE:
            return self._run(EXECUTE, self._portals.get(name, UNKNOWN_STATEMENT))
        if kind == FUNCTION_CALL:  # as for large objects
            return self._run(QUERY, LabelledRequest("FUNCTION CALL", frozenset({ANYTHING})))
        if kind == SYNC:
            has_waited = all(awaited.kind != EXECUTE for awaited in self._awaited)
            return self._sync(is_separate=self._flushed and has_waited)
        self._remember(kind, body)
        return None

    def _remember(self, kind: bytes, body: bytes) -> None:
        """Update the connection's state for a client message that executes nothing, such as Parse or Bind."""
        name, _, rest = body.partition(b"\0")
        second, _, parameters = rest.partition(b"\0")
        if kind == PARSE:
            self._statements[name] = _statement(second)
        elif kind == BIND:
            statement = self._statements.get(second, UNKNOWN_STATEMENT)
            formats = int.from_bytes(parameters[:COUNT_BYTES])
            values = _fields(parameters[(1 + formats) * COUNT_BYTES :])
            self._portals[name] = statement._replace(values=b"%s %s" % (statement.values, values))
        elif kind == CLOSE:
            (self._statements if name.startswith(b"S") else self._portals).pop(name[1:], None)
        elif kind == FLUSH:
            self._flushed = True
        elif kind in (COPY_DONE, COPY_FAIL):
            # The server ignores a Sync during a COPY, so the Execute waits for another.
            while self._awaited and self._awaited[-1].request is None:
                self._awaited.pop()
                self._unsynced = True
                self._flushed = False

    def _run(self, kind: bytes, request: LabelledRequest) -> _Awaited:
        awaited = _Awaited(kind, request)
        continues = self._is_in_transaction or self._unsynced
        writes = request.may_write
        if writes:
            self._writes.add(awaited)
        for statement in request.label.split("; "):
            if _BEGIN.fullmatch(statement):
                self._is_in_transaction = True
            elif (commits := _COMMIT.fullmatch(statement)) or _ROLLBACK.fullmatch(statement):
                writes |= bool(commits and self._writes)
                self._is_in_transaction = False
                self._writes = set()
        self._unsynced = kind == EXECUTE
        self._flushed = False
        awaited.request = request._replace(continues=continues, may_write=writes)
        return awaited

    def _sync(self, *, is_separate: bool) -> _Awaited:
        follows_execute, self._unsynced = self._unsynced, False
        if follows_execute and not is_separate:
            return _Awaited(SYNC, None)
        if follows_execute and not self._is_in_transaction:
            return _Awaited(SYNC, LabelledRequest("SYNC", continues=True, may_write=bool(self._writes)))
        return _Awaited(SYNC, SET_UP)

    # The server's side

    def replies(self, data: bytes) -> list[Reply]:
        if self._is_replicating:
            self.pushed += 1
            return []
        skipped = min(self._single_bytes, len(data))
        self._single_bytes -= skipped
        self._from_server += data[skipped:]
        answered = []
        for kind, body in _take_messages(self._from_server):
            if kind == READY:
                answered += self._ready(body)
            elif kind == NOTIFICATION:
                self.pushed += 1
            elif kind == COPY_BOTH:
                self._is_replicating = True
            elif self._awaited:
                # If the commit at a Sync fails, that is the outcome of its statement.
                is_commit = self._awaited[0].request is None and bool(self._complete)
                self._note(self._complete[-1] if is_commit else self._awaited[0], kind, body)
        following = next((awaited for awaited in self._awaited if awaited.kind != EXECUTE), None)
        if following is None or following.request is not None:
            answered, self._complete = [*answered, *self._complete], []
        return [awaited.reply() for awaited in answered if awaited.request is not None]

    def _note(self, awaited: _Awaited, kind: bytes, body: bytes) -> None:
        if kind == ROW:
            awaited.has_data = True
            awaited.rows.append(_fields(body))
        elif kind == COMPLETE and (tag := _COMMAND_TAG.match(body)):
            awaited.summary = _in_words(tag[0].decode())
            awaited.has_data |= awaited.summary[0] in "123456789"
            if awaited.reply().changed_nothing:
                self._writes.discard(awaited)
        elif kind == ERROR and (state := _SQLSTATE.search(body)):  # its text may quote values
            awaited.summary = f"error {state[1].decode()}"
        if self._awaited[0].kind == EXECUTE and kind in (COMPLETE, SUSPENDED, EMPTY, ERROR):
            self._complete.append(self._awaited.popleft())

    def _ready(self, status: bytes) -> list[_Awaited]:
        """Handle a ReadyForQuery message, and return the client's messages that it answers.

        That includes any Executes that the server has skipped after an error, up to the next Sync.
        """
        answered, self._complete = self._complete, []
        while self._awaited:
            answered.append(self._awaited.popleft())
            if answered[-1].kind != EXECUTE:
                break
        if not self._awaited and status == IDLE:
            self._is_in_transaction = False
            self._writes = set()
        return answered


def _statement(text: bytes) -> LabelledRequest:
    label = label_of(text.decode(errors="replace"))
    if not label:  # pools check a connection with an empty statement
        return SET_UP
    return LabelledRequest(
        label, tables_of(label), may_write=may_write(label), values=_PARAMETER.sub(b"", text)
    )


def _fields(data: bytes) -> bytes:
    """Return a list of parameters or columns as text. Binary integers and UUIDs are known by their size."""
    fields = []
    position = COUNT_BYTES
    for _ in range(int.from_bytes(data[:COUNT_BYTES])):
        start = position + LENGTH_BYTES
        position = start + max(0, int.from_bytes(data[position:start], signed=True))  # -1 is NULL
        if position > len(data):
            break
        value = data[start:position]
        if len(value) in INTEGER_BYTES and _NOT_TEXT.search(value):
            value = b"%d" % int.from_bytes(value)
        elif len(value) == UUID_BYTES and _NOT_TEXT.search(value):
            value = value.hex().encode()
        fields.append(value)
    return b" ".join(fields)


def _in_words(command_tag: str) -> str:
    rows = command_tag.rpartition(" ")[2]
    if rows == "1":
        return "1 row"
    if rows.isdecimal():
        return f"{rows} rows"
    return command_tag


def _checked(length: int) -> int:
    if not LENGTH_BYTES <= length <= MAX_REQUEST_BYTES:
        raise UnreadableError("malformed PostgreSQL")
    return length


def _take_messages(unread: bytearray) -> Iterator[tuple[bytes, bytes]]:
    """Remove each whole message from the unread bytes, and yield its type and its body."""
    while len(unread) >= HEADER.size:
        kind, length = HEADER.unpack_from(unread)
        end = len(kind) + _checked(length)
        if end > len(unread):
            return
        body = bytes(unread[HEADER.size : end])
        del unread[:end]
        yield kind, body

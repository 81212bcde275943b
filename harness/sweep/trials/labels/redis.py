"""Labels for Redis and Valkey (RESP 2 and 3): the command and its first key."""

from __future__ import annotations

import hashlib
import re
from collections import deque
from itertools import pairwise

from .base import (
    ANYTHING,
    NAMES_WITH_DIGITS,
    SET_UP,
    LabelledRequest,
    Protocol,
    Reply,
    UnreadableError,
    without_values,
)
from .resp import ARRAY, ERROR, INTEGER, MALFORMED, PUSH, RespReader, Value

HANDSHAKE = frozenset(
    {
        "ACL",
        "AUTH",
        "CLIENT",
        "COMMAND",
        "CONFIG",
        "ECHO",
        "HELLO",
        "INFO",
        "PING",
        "QUIT",
        "REPLCONF",
        "SCRIPT",
        "SELECT",
    }
)
"""Commands that set a connection up. They are no steps, and some carry passwords."""
SCRIPTS = ("EVAL", "FCALL")
"""The prefixes of the commands whose arguments are a script, the number of its keys, and the keys."""
DIGEST_CHARACTERS = 6
SECONDS_OF_UNIT = {b"EX": 1.0, b"PX": 0.001}

READS = re.compile(
    r"M?GET|GET(BIT|RANGE)|STRLEN|EXISTS|TYPE|P?TTL|KEYS|DBSIZE|TIME|[HSZ]?SCAN|BIT(COUNT|POS)|PFCOUNT|\w+_RO"
    r"|H(M?GET|GETALL|KEYS|VALS|LEN|EXISTS)|L(INDEX|LEN|RANGE|POS)|S(CARD|MEMBERS|M?ISMEMBER|RANDMEMBER)"
    r"|[SZ](INTER|UNION|DIFF)|Z(CARD|COUNT|M?SCORE|(REV)?RANK|(REV)?RANGE(BYSCORE|BYLEX)?)"
    r"|X(LEN|(REV)?RANGE|READ|PENDING|INFO)|JSON\.M?GET|FT\.SEARCH"
    r"|MULTI|DISCARD|(UN)?WATCH|WAIT|[PS]?(UN)?SUBSCRIBE|PUBSUB|ROLE|CLUSTER|SENTINEL"
)
"""Commands that change no data. Any other may."""
NO_EFFECT_IF_EMPTY = re.compile(
    r"\w*(POP|MOVE)\w*|XREADGROUP|DEL|UNLINK|[LSZ]REM|HDEL|H?SETNX|P?EXPIRE|ZREMRANGEBY\w+|XACK|EXEC"
)
"""Commands that have changed nothing if their reply is nil, empty or 0."""
STREAMS = ("MONITOR", "PSYNC", "SYNC")
"""The commands after which the server only pushes data, and a replica only acknowledges it."""
PUBLISHED = (b"message", b"pmessage", b"smessage")

_COMMAND = re.compile(rb"[A-Za-z][\w.]{0,31}")
_ERROR_CODE = re.compile(rb"[A-Z]{1,20}(?= )")
_PREFIX = re.compile(rb"(?!.*@)(?:(?:%s|(?=[a-f]*[g-z])[a-z]{3,16})[-_.]){1,4}" % NAMES_WITH_DIGITS.encode())


class Redis(Protocol):
    """Reads commands, each an array of strings, and the one reply that each of them gets."""

    name = "Redis"

    def __init__(self) -> None:
        self._commands = RespReader()
        self._replies = RespReader()
        self._unanswered: deque[tuple[str, list[bytes]]] = deque()
        self._has_subscribed = self._is_stream = False
        self._queued_a_write = self._is_queueing = False

    @staticmethod
    def recognises(start: bytes) -> bool:
        return re.match(rb"\*\d+\r", start) is not None

    @property
    def unfinished_bytes(self) -> int:
        return self._commands.unfinished_bytes

    def requests(self, data: bytes) -> list[LabelledRequest]:
        if self._is_stream:
            return []
        return [self._take(value) for value in self._commands.read(data)]

    def _take(self, value: Value) -> LabelledRequest:
        if value.kind != ARRAY or not value.strings or not _COMMAND.fullmatch(value.strings[0]):
            raise UnreadableError(MALFORMED)
        command = value.strings[0].decode().upper()
        arguments = value.strings[1:]
        if command == "CLIENT" and arguments[:1] and arguments[0].upper() == b"REPLY":
            raise UnreadableError("Redis without replies")
        self._unanswered.append((command, arguments))
        self._has_subscribed |= command.endswith("SUBSCRIBE")
        self._is_stream |= command in STREAMS
        self._is_queueing = command == "MULTI" or (self._is_queueing and command not in ("EXEC", "DISCARD"))
        if command in HANDSHAKE or command in STREAMS:
            return SET_UP._replace(is_queued=self._is_queueing)
        may_write = self._queued_a_write if command == "EXEC" else not READS.fullmatch(command)
        self._queued_a_write = command != "MULTI" and (self._queued_a_write or may_write)
        return _request(command, arguments)._replace(
            may_write=may_write, values=b" ".join(arguments), is_queued=self._is_queueing
        )

    def replies(self, data: bytes) -> list[Reply]:
        if self._is_stream:
            self.pushed += 1
            return []
        replies = []
        for value in self._replies.read(data):
            if self._is_pushed(value):
                self.pushed += 1
            else:
                replies.append(_reply(*self._unanswered.popleft(), value))
        return replies

    def _is_pushed(self, value: Value) -> bool:
        if not self._unanswered:
            return True
        first = b"".join(value.strings[:1])
        if self._has_subscribed and value.kind in (ARRAY, PUSH):
            if first.endswith(b"subscribe"):  # each channel is confirmed, and the first of these is the reply
                return first.upper() != self._unanswered[0][0].encode()
            if first in PUBLISHED:
                return True
        return value.kind == PUSH


def _reply(command: str, arguments: list[bytes], value: Value) -> Reply:
    if value.kind == ERROR:
        code = _ERROR_CODE.match(value.line)
        # A script may fail halfway, unless it was not found.
        had_begun = command.startswith(SCRIPTS) and not value.line.startswith(b"NOSCRIPT")
        return Reply(code[0].decode() if code else "error", changed_nothing=not had_begun)
    values = b" ".join([*value.strings, *value.numbers])
    if any(value.strings):
        return Reply("data", has_data=True, values=values)
    if value.is_nil:
        is_refused = command == "SET" and b"GET" not in map(bytes.upper, arguments[2:])
        return Reply("nil", changed_nothing=is_refused or bool(NO_EFFECT_IF_EMPTY.fullmatch(command)))
    is_zero = value.kind == INTEGER and value.line == b"0"
    return Reply(
        "OK" if value.line == b"OK" else "",
        changed_nothing=is_zero and bool(NO_EFFECT_IF_EMPTY.fullmatch(command)),
        values=values,
    )


def _request(command: str, arguments: list[bytes]) -> LabelledRequest:
    if not arguments:
        return LabelledRequest(command)
    if command.startswith(SCRIPTS):
        return _script(command, arguments)
    key = _pattern_of(arguments[0])
    # Which later arguments are keys depends on the command. These are the common ones with several.
    if re.search(r"MOVE|POPLPUSH|STORE|RENAME|COPY|^MSET|^XREAD|^KEYS|^SCAN", command):
        touches = {ANYTHING}
    elif command in ("DEL", "UNLINK", "MGET", "EXISTS", "WATCH"):
        touches = set(map(_pattern_of, arguments))
    else:
        touches = {key}
    return LabelledRequest(f"{command} {key}", frozenset(touches), lease=_lease(command, arguments))


def _pattern_of(key: bytes) -> str:
    """Return a Redis key with its variable parts replaced by `?`, as in `user:?:cart`.

    A key without colons keeps the plain words with which it begins.
    """
    pattern = without_values(key)
    prefix = _PREFIX.match(key)
    if pattern == "?" and prefix is not None:
        return f"{prefix[0].decode()}?"
    return pattern


def _script(command: str, arguments: list[bytes]) -> LabelledRequest:
    """Name a script by its digest, as the server does: its text may have values in it."""
    script, *rest = arguments
    digest = script.decode("latin-1").lower()
    if not re.fullmatch(r"[0-9a-f]{40}", digest):
        digest = hashlib.sha1(script, usedforsecurity=False).hexdigest()
    keys = []
    if rest and re.fullmatch(rb"\d{1,9}", rest[0]):
        keys = [_pattern_of(key) for key in rest[1 : 1 + int(rest[0])]]
    label = " ".join([command, digest[:DIGEST_CHARACTERS], *keys[:1]])
    return LabelledRequest(label, frozenset(keys or [ANYTHING]))


def _lease(command: str, arguments: list[bytes]) -> float:
    """Return the expiry in seconds of a lock that is taken with `SET key value NX PX 500`, or else 0."""
    options = [option.upper() for option in arguments[2:]]
    if command != "SET" or b"NX" not in options:
        return 0.0
    for unit, amount in pairwise(options):
        if unit in SECONDS_OF_UNIT and re.fullmatch(rb"\d{1,12}", amount):
            return int(amount) * SECONDS_OF_UNIT[unit]
    return 0.0

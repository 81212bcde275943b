"""Labels for Redis and Valkey (RESP 2 and 3): the command and its first key."""

from __future__ import annotations

import hashlib
import re
from itertools import pairwise

from .base import ANYTHING, MAX_REQUEST_BYTES, Protocol, Reply, Request, UnreadableError, without_values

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
        "SCRIPT",
        "SELECT",
    }
)
"""Commands that set a connection up. They are no steps, and some carry passwords."""
SCRIPTS = ("EVAL", "FCALL")
"""Commands that begin so take a script, the number of its keys, and then the keys."""
DIGEST_CHARACTERS = 6
SECONDS_OF_UNIT = {b"EX": 1.0, b"PX": 0.001}

_LENGTH = re.compile(rb"([*$])(\d{1,9})\r\n")
_UNFINISHED_LENGTH = re.compile(rb"([*$]\d{0,9}\r?)?")
_COMMAND = re.compile(rb"[A-Za-z][\w.]{0,31}")
_STATUS = re.compile(rb"\+(OK)\r|-([A-Z]{1,20}) ")
_PREFIX = re.compile(rb"(?!.*@)(?:(?=[a-f]*[g-z])[a-z]{3,16}[-_.]){1,4}")
_STRING = re.compile(rb"(?:^|\n)\$[1-9]")


class Redis(Protocol):
    """Reads commands, each an array of strings."""

    name = "Redis"

    def __init__(self) -> None:
        self._unread = b""

    @staticmethod
    def recognises(start: bytes) -> bool:
        return re.match(rb"\*\d+\r", start) is not None

    def requests(self, data: bytes) -> list[Request]:
        self._unread += data
        requests = []
        while (words := self._take_command()) is not None:
            if not words or not _COMMAND.fullmatch(words[0]):
                raise UnreadableError("malformed Redis")
            command = words[0].decode().upper()
            if command not in HANDSHAKE:
                requests.append(_request(command, words[1:]))
        if len(self._unread) > MAX_REQUEST_BYTES:
            raise UnreadableError("Redis with a very large command")
        return requests

    def _take_command(self) -> list[bytes] | None:
        """Remove the first command from the unread bytes, if it is whole."""
        array = self._length_at(0, b"*")
        if array is None:
            return None
        words, position = [], array.end()
        for _ in range(int(array[2])):
            string = self._length_at(position, b"$")
            if string is None:
                return None
            end = string.end() + int(string[2])
            words.append(self._unread[string.end() : end])
            position = end + len(b"\r\n")
        if position > len(self._unread):
            return None
        self._unread = self._unread[position:]
        return words

    def _length_at(self, position: int, marker: bytes) -> re.Match[bytes] | None:
        length = _LENGTH.match(self._unread, position)
        if length is not None and length[1] == marker:
            return length
        if _UNFINISHED_LENGTH.fullmatch(self._unread, position):
            return None
        raise UnreadableError("malformed Redis")

    def reply(self, data: bytes) -> Reply:
        if _STRING.search(data):
            return Reply("data", has_data=True)
        if status := _STATUS.match(data):
            return Reply((status[1] or status[2]).decode())
        if data.startswith((b"$-1", b"*-1", b"*0", b"_")):
            return Reply("nil")
        return Reply("")


def _request(command: str, arguments: list[bytes]) -> Request:
    if not arguments:
        return Request(command)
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
    return Request(f"{command} {key}", frozenset(touches), lease=_lease(command, arguments))


def _pattern_of(key: bytes) -> str:
    """Return a key without its values. One with no colons keeps the words that it begins with."""
    pattern, prefix = without_values(key), _PREFIX.match(key)
    if pattern == "?" and prefix is not None:
        return f"{prefix[0].decode()}?"
    return pattern


def _script(command: str, arguments: list[bytes]) -> Request:
    """Name a script by its digest, as the server does: its text may have values in it."""
    script, *rest = arguments
    digest = script.decode("latin-1").lower()
    if not re.fullmatch(r"[0-9a-f]{40}", digest):
        digest = hashlib.sha1(script, usedforsecurity=False).hexdigest()
    keys = []
    if rest and re.fullmatch(rb"\d{1,9}", rest[0]):
        keys = [_pattern_of(key) for key in rest[1 : 1 + int(rest[0])]]
    label = " ".join([command, digest[:DIGEST_CHARACTERS], *keys[:1]])
    return Request(label, frozenset(keys or [ANYTHING]))


def _lease(command: str, arguments: list[bytes]) -> float:
    """Return the seconds of `SET key value NX PX 500`, which is how locks are taken."""
    options = [option.upper() for option in arguments[2:]]
    if command != "SET" or b"NX" not in options:
        return 0.0
    for unit, amount in pairwise(options):
        if unit in SECONDS_OF_UNIT and re.fullmatch(rb"\d{1,12}", amount):
            return int(amount) * SECONDS_OF_UNIT[unit]
    return 0.0

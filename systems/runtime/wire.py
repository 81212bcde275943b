"""The wire format of messages, and its validation.

An envelope is `{"src", "dest", "body"}` on one line. Its body is an object whose `type` is a string and whose
`msg_id` and `in_reply_to`, if present, are integers. Any other line closes its connection and never reaches
the node, so a node may rely on this format.
"""

from __future__ import annotations

import hmac
import json
from typing import TYPE_CHECKING, NamedTuple

from ..json_text import encode, parse

if TYPE_CHECKING:
    from ..contract import Body, Json

MAX_LINE_BYTES = 1 << 20
"""Bytes in the longest line that a client may send."""

MAX_PEER_LINE_BYTES = 64 << 20
"""Bytes in the longest line that a peer may send: a node may ship its whole log."""

MAX_NESTING_DEPTH = 100
"""Levels of nesting in the deepest value that a client may send."""


def credential(secret: str, name: str) -> str:
    """Return the token that authenticates `name`. It is valid for no other name."""
    return hmac.new(secret.encode(), name.encode("utf-8", "surrogatepass"), "sha256").hexdigest()


class GarbageError(ValueError):
    """A line that is not a valid message."""


class Envelope(NamedTuple):
    """A message with its sender and recipient."""

    src: str
    dest: str
    body: Body


def decode(line: bytes) -> Json:
    """Return the JSON value on a line. Raise GarbageError if it is not JSON or is nested too deeply."""
    try:
        return parse(line.decode())
    except (ValueError, RecursionError) as error:
        raise GarbageError(f"not JSON: {error}") from error


def as_envelope(value: Json) -> Envelope:
    """Return a decoded line as an envelope, or raise GarbageError."""
    if type(value) is not dict:
        raise GarbageError("not an envelope")
    src = value.get("src")
    dest = value.get("dest")
    body = value.get("body")
    if type(src) is not str or type(dest) is not str or type(body) is not dict:
        raise GarbageError("an envelope needs src, dest and body")
    if type(body.get("type")) is not str:
        raise GarbageError("a body needs a type")
    for name in ("msg_id", "in_reply_to"):
        if name in body and type(body[name]) is not int:
            raise GarbageError(f"{name} must be an integer")
    return Envelope(src, dest, body)


def depth_exceeds(value: Json, limit: int) -> bool:
    """Return whether lists and objects nest deeper than `limit` levels."""
    level = [value]
    for _ in range(limit):
        inner: list[Json] = []
        for item in level:
            if type(item) is dict:
                inner.extend(item.values())
            elif type(item) is list:
                inner.extend(item)
        if not inner:
            return False
        level = inner
    return any(type(item) in (dict, list) for item in level)


def client_envelope(line: bytes) -> Envelope:
    """Return the message on a client's line, or raise GarbageError."""
    value = decode(line)
    if line.count(b"[") + line.count(b"{") > MAX_NESTING_DEPTH and depth_exceeds(value, MAX_NESTING_DEPTH):
        raise GarbageError(f"nested deeper than {MAX_NESTING_DEPTH} levels")
    if b"\\u" in line:
        try:
            json.dumps(value, ensure_ascii=False).encode()
        except UnicodeEncodeError as error:  # a lone surrogate, which can't be written or hashed
            raise GarbageError("text that is not valid Unicode") from error
    return as_envelope(value)


def envelope_line(src: str, dest: str, body: Body) -> bytes:
    """Return the line that carries a message."""
    return f'{{"src":{encode(src)},"dest":{encode(dest)},"body":{encode(body)}}}\n'.encode()

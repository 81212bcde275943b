"""Derives a message type from the bytes that a program sends, for stories and for fault triggers."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ..contract import Json

HTTP_REQUEST = re.compile(rb"([A-Z]{3,7}) (/[!-~]{0,200}) HTTP/1")
HTTP_RESPONSE = re.compile(rb"HTTP/1\.. (\d{3})")
FIXED_PATH = re.compile(r"(?:/[A-Za-z_.-]+(?=[/?]|$))*")
"""The beginning of a path, up to the first part with a digit, which is likely a key."""
WORD = re.compile(r"[A-Za-z][\w.-]{0,39}")
FIRST_WORD = re.compile(rb"[A-Za-z_]{3,30}(?=[ :|,\r\n]|$)")

TYPE_FIELDS = ("type", "msg_type", "kind", "method", "command", "cmd", "action", "op")
MAX_JSON_BYTES = 20_000
MAX_PREFIX_BYTES = 16
"""How far into a message its JSON may begin: after a length, for example."""

_decode = json.JSONDecoder(parse_constant=str).raw_decode


def describe_bytes(data: bytes) -> dict[str, Json]:
    """Return a `type` and a few fields: those of an HTTP request or response, a JSON object, or a word."""
    if request := HTTP_REQUEST.match(data):
        method = request[1].decode()
        path = request[2].decode()
        fixed = FIXED_PATH.match(path)[0] or "/"  # type: ignore[index]  # it matches the empty text too
        fields = _json_fields(data.partition(b"\r\n\r\n")[2])
        return {**({} if fixed == path else {"path": path}), **fields, "type": f"{method} {fixed}"}
    if response := HTTP_RESPONSE.match(data):
        return {**_json_fields(data.partition(b"\r\n\r\n")[2]), "type": f"HTTP {response[1].decode()}"}
    fields = _json_fields(data)
    for name in TYPE_FIELDS:
        if isinstance(fields.get(name), str) and WORD.fullmatch(fields[name]):
            kind = fields.pop(name)
            return {**fields, "type": kind}
    word = FIRST_WORD.match(data)
    return {**fields, "type": word[0].decode() if word else "json" if fields else "bytes"}


def _json_fields(data: bytes) -> dict[str, Any]:
    start = data.find(b"{", 0, MAX_PREFIX_BYTES)
    if start < 0 or len(data) > MAX_JSON_BYTES:
        return {}
    try:
        found, _ = _decode(data[start:].decode(errors="replace"))
    except (ValueError, RecursionError):
        return {}
    return {
        name: value
        for name, value in found.items()
        if not isinstance(value, dict | list) and name[:1] != "@" and name not in ("msg_id", "in_reply_to")
    }

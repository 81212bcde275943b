"""A key-value store: the state machine, and the requests by which clients use it.

Operations and answers are message bodies. A key is any JSON value; null is the absence of a
value, so writing null and deleting are one thing, and so are a missing key and one that holds null:

    {"type": "read", "key"}                  read_ok {"value"}, or error 20 for a missing key
    {"type": "write", "key", "value"}        write_ok
    {"type": "cas", "key", "from", "to"}     cas_ok; error 22 if the value differs, 20 if the key is
                                             missing. `from` null expects a missing key and creates it
    {"type": "append", "key", "value"}       append_ok; a missing key counts as ""; `value` must be a
                                             string (12), and so must the value it finds (22)
    {"type": "delete", "key"}                delete_ok, also for a missing key

An error changes nothing. Values are equal if their JSON texts are: 1, 1.0, true and "1" are four
values, and the order of an object's members does not matter.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .client import Requests
from .contract import Body, Complete, Json
from .errors import (
    KEY_DOES_NOT_EXIST,
    MALFORMED_REQUEST,
    NOT_SUPPORTED,
    PRECONDITION_FAILED,
    error_body,
)
from .json_text import encoder

if TYPE_CHECKING:
    from collections.abc import Mapping


OPERANDS: Mapping[str, tuple[str, ...]] = {
    "read": ("key",),
    "write": ("key", "value"),
    "cas": ("key", "from", "to"),
    "append": ("key", "value"),
    "delete": ("key",),
}
"""The required fields of each operation."""


_encode = encoder(sort_keys=True)


def canonical(value: Json) -> str:
    """Return the canonical text of a JSON value: values are equal if their texts are.

    Strings, the most common keys, only get a leading quote. No other JSON text starts with one.
    """
    if type(value) is str:
        return '"' + value
    return _encode(value)


class KeyValueMachine:
    """A map from JSON keys to JSON values under read, write, cas, append and delete."""

    def __init__(self) -> None:
        self._values: dict[str, Json] = {}

    def is_read(self, command: Body) -> bool:
        """Return whether an operation changes nothing: it is a read, or unknown and will be refused."""
        return command.get("type") in ("read", None) or command["type"] not in OPERANDS

    def apply(self, operation: Body, at: int = 0) -> dict[str, Json]:
        """Apply one operation and return the body of its answer. Never raises for a bad operation."""
        del at  # values don't expire
        kind = operation.get("type")
        operands = OPERANDS.get(kind) if isinstance(kind, str) else None
        if operands is None:
            return error_body(NOT_SUPPORTED, f"there is no operation {kind!r}")
        for name in operands:
            if name not in operation:
                return error_body(MALFORMED_REQUEST, f"{kind} needs {name!r}")
        key = canonical(operation["key"])
        if kind == "read":
            return {"type": "read_ok", "value": self._values[key]} if key in self._values else _missing()
        if kind == "cas":
            return self._cas(key, operation["from"], operation["to"])
        if kind == "append":
            return self._append(key, operation["value"])
        self._set(key, operation["value"] if kind == "write" else None)
        return {"type": f"{kind}_ok"}

    def snapshot(self) -> dict[str, Json]:
        """Return the state as a JSON object. Equal states have equal snapshots, whatever their history."""
        return {key: self._values[key] for key in sorted(self._values)}

    def restore(self, snapshot: Mapping[str, Json]) -> None:
        """Restore the state that `snapshot` returned."""
        self._values = dict(snapshot)

    def _cas(self, key: str, expected: Json, value: Json) -> dict[str, Json]:
        found = self._values.get(key)
        if canonical(found) != canonical(expected):
            return _missing() if found is None else error_body(PRECONDITION_FAILED, "the value differs")
        self._set(key, value)
        return {"type": "cas_ok"}

    def _append(self, key: str, suffix: Json) -> dict[str, Json]:
        found = self._values.get(key, "")
        if not isinstance(suffix, str):
            return error_body(MALFORMED_REQUEST, "append needs a string")
        if not isinstance(found, str):
            return error_body(PRECONDITION_FAILED, "append found a value that is not a string")
        self._values[key] = found + suffix
        return {"type": "append_ok"}

    def _set(self, key: str, value: Json) -> None:
        if value is None:
            self._values.pop(key, None)
        else:
            self._values[key] = value


def _missing() -> dict[str, Json]:
    return error_body(KEY_DOES_NOT_EXIST, "the key does not exist")


REQUESTS: Mapping[str, str] = {
    "read": "read",
    "get": "read",
    "write": "write",
    "put": "write",
    "cas": "cas",
    "append": "append",
    "delete": "delete",
}
"""Maps a workload's function to its request type."""


class KeyValueRequests(Requests):
    """Maps register and key-value operations to requests.

    Two error codes are recorded as results, and not as failures. A read that gets the error 20, "no such
    key", has read null. A compare-and-set that gets 20 or 22, "precondition failed", has found another value
    than it expected.
    """

    def request(self, f: str, key: Json, value: Json) -> dict[str, Json]:
        """Return the request for an operation.

        Raises:
            ValueError: key-value stores have no such operation.
        """
        kind = REQUESTS.get(f)
        if kind is None:
            known = ", ".join(REQUESTS)
            raise ValueError(f"the key-value client has no operation {f!r}; it has {known}")
        body: dict[str, Json] = {"type": kind, "key": key}
        if kind == "cas":
            body["from"], body["to"] = value
        elif kind in ("write", "append"):
            body["value"] = value
        return body

    def result(self, f: str, value: Json, answer: Body) -> Complete | None:
        """Return the operation's completion, or None if the answer is not a result."""
        kind = REQUESTS[f]
        code = answer.get("code")
        if answer["type"] == "error":
            if code == KEY_DOES_NOT_EXIST and kind in ("read", "delete"):
                return Complete("ok", None if kind == "read" else value)
            if code == KEY_DOES_NOT_EXIST and kind == "cas" and value[0] is None:
                return None  # Maelstrom's cas creates no key, so this is a refusal and not a comparison
            if code in (KEY_DOES_NOT_EXIST, PRECONDITION_FAILED) and kind == "cas":
                return Complete("ok", value, fields={"applied": False})
            return None
        if kind == "read":
            return Complete("ok", answer["value"]) if "value" in answer else None
        return Complete("ok", value)

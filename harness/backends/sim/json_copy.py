"""Copies messages as a JSON round trip would, so simulated nodes share no objects and send only JSON.

Plain values are copied directly. The nodes' own encoder copies or rejects the rest: non-string keys,
subclasses, deep nesting, and values that are not JSON.
"""

from __future__ import annotations

from math import isfinite
from typing import TYPE_CHECKING, Any

import msgspec

from splitbrain.systems.json_text import frozen, parse
from splitbrain.systems.outbox import ContractError

if TYPE_CHECKING:
    from collections.abc import Mapping

MAX_DIRECT_DEPTH = 32
"""The maximum nesting that is copied directly. Self-referential values exceed it."""


class _UnusualError(Exception):
    """A value needs the encoder."""


def json_copy(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return a copy of a body, or of a note's fields, as a JSON round trip would.

    Raises:
        ContractError: it is not JSON. The message names the offending part.
    """
    copy: dict[str, Any] = dict(fields)
    for name, value in copy.items():
        if type(name) is not str:
            raise ContractError(f"a message has the field {name!r}, and the names of JSON are texts")
        if type(value) is not int and type(value) is not str:
            try:
                copy[name] = _copy(value, MAX_DIRECT_DEPTH)
            except _UnusualError:
                copy[name] = _encoded(name, value)
    return copy


def read_record(text: str) -> Any:
    """Parse a record as `json_text.parse` does. msgspec is faster, but accepts fewer inputs."""
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, ValueError, RecursionError):
        return parse(text)


def _copy(value: Any, depth: int) -> Any:
    if type(value) is str or type(value) is int or value is None or type(value) is bool:
        return value
    if type(value) is float and isfinite(value):
        return value
    if depth and (type(value) is list or type(value) is tuple):
        return [_copy(each, depth - 1) for each in value]
    if not depth or type(value) is not dict:
        raise _UnusualError
    copy: dict[str, Any] = value.copy()
    for name, each in copy.items():
        if type(name) is not str:
            raise _UnusualError
        if type(each) is not int and type(each) is not str:
            copy[name] = _copy(each, depth - 1)
    return copy


def _encoded(name: str, value: Any) -> Any:
    try:
        return frozen(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise ContractError(f"the field {name!r} is no JSON: {error} ({value!r})") from error

"""Copies messages as a JSON round trip would, so simulated nodes share no objects and send only JSON.

orjson copies plain values. The nodes' own encoder copies or rejects the rest: tuples, non-string keys,
subclasses, deep nesting, and values that are not JSON.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import msgspec
from orjson import OPT_PASSTHROUGH_DATACLASS, OPT_PASSTHROUGH_SUBCLASS, dumps, loads

from splitbrain.systems.json_text import frozen, parse
from splitbrain.systems.outbox import ContractError

if TYPE_CHECKING:
    from collections.abc import Mapping

_ONLY_PLAIN = OPT_PASSTHROUGH_SUBCLASS | OPT_PASSTHROUGH_DATACLASS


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
            copy[name] = _copy(name, value)
    return copy


def read_record(text: str) -> Any:
    """Parse a record as `json_text.parse` does. msgspec is faster, but accepts fewer inputs."""
    try:
        return msgspec.json.decode(text)
    except (msgspec.DecodeError, ValueError, RecursionError):
        return parse(text)


def _copy(name: str, value: Any) -> Any:
    if value is None or type(value) is bool:
        return value
    if type(value) is list and not value:
        return []
    try:
        copy = loads(dumps(value, None, _ONLY_PLAIN))
    except TypeError:
        return _encoded(name, value)
    # orjson turns NaN into null and a UUID into text, where the nodes' encoder refuses them.
    return copy if copy == value else _encoded(name, value)


def _encoded(name: str, value: Any) -> Any:
    try:
        return frozen(value)
    except (TypeError, ValueError, RecursionError) as error:
        raise ContractError(f"the field {name!r} is no JSON: {error} ({value!r})") from error

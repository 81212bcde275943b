"""Strict JSON encoding and parsing for messages and records: every accepted value can be encoded again.

This excludes NaN, infinity (including `1e999`) and nesting deep enough to overflow the encoder's stack. A
numeric key is decoded as a string.
"""

from __future__ import annotations

import json
import math
from typing import TYPE_CHECKING, Any, NoReturn

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .contract import Json


def _refuse_constant(text: str) -> NoReturn:
    raise ValueError(f"{text} is not JSON")


def _finite(text: str) -> float:
    number = float(text)
    if math.isinf(number):
        raise ValueError(f"{text} is out of range")
    return number


def encoder(*, sort_keys: bool = False) -> Callable[[Json], str]:
    """Return a function that encodes a JSON value on one line.

    `JSONEncoder.encode` rebuilds its C encoder for each value, which takes half of the time. This reuses it.
    """
    usual = json.JSONEncoder(
        separators=(",", ":"), check_circular=False, allow_nan=False, sort_keys=sort_keys
    )
    module: Any = json.encoder
    if module.c_make_encoder is None:  # not CPython
        return usual.encode
    in_parts = module.c_make_encoder(
        None, usual.default, module.encode_basestring_ascii, None, ":", ",", sort_keys, False, False
    )
    return lambda value: "".join(in_parts(value, 0))


encode = encoder()
"""Return the text of a JSON value, on one line."""

parse = json.JSONDecoder(parse_constant=_refuse_constant, parse_float=_finite).decode
"""Return the value of a JSON text."""


_decoder: Any = json.JSONDecoder()
_scan = _decoder.scan_once


def reread(text: str) -> Json:
    """Decode text that `encode` produced, skipping the checks that `parse` applies to untrusted input."""
    return _scan(text, 0)[0]


def frozen(value: Json) -> Json:
    """Return a copy of a value, made by a JSON round trip."""
    return reread(encode(value))


MAX_BATCH_BYTES = 1 << 20
"""The most bytes of values, such as log entries, to put into one message.

It is far less than a peer accepts on one line, and little enough not to delay the heartbeats behind it.
"""


def first_batch(values: Sequence[Json]) -> list[Json]:
    """Return as many of the first values as fit into `MAX_BATCH_BYTES`, but at least one if there is any."""
    if len(values) > 1:
        size = 0
        for count, value in enumerate(values):
            size += len(encode(value))
            if count and size > MAX_BATCH_BYTES:
                return list(values[:count])
    return list(values)

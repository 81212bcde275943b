"""Reduces a reply or a result to its shape: its text without the values.

An empty poll can't be recognised by itself, since it may be `[]`, `{"messages": []}` or `none`. But it has
the same shape each time, and a poll that found work has another.
"""

from __future__ import annotations

import re
from zlib import crc32

MAX_BYTES = 1 << 16
DIGEST_MASK = 0xFFFF
"""Cuts a reply's digest to 16 bits.

Digests are stored, and one this short doesn't reveal the reply to someone who tries all words.
"""

_TOKEN = re.compile(r"[\w+/=.:-]+")
_KEPT_TOKEN = re.compile(r"(?![a-fA-F]{6})(?:[A-Z]?[a-z]{1,12}|[A-Z]{1,12})|0|-1|:")
"""A plain word, or a number that often means "none". Any other token may differ between replies."""
_LIST = re.compile(r'("?\?"?)(?:[, ]+\1)+')


def _masked(text: str) -> str:
    return _TOKEN.sub(
        lambda token: token[0] if _KEPT_TOKEN.fullmatch(token[0]) else "?", text.replace('":', '" ')
    )


def shape_of_result(text: str) -> str:
    """Return an operation's result with `?` for each value or list of values, since lists may grow."""
    return _LIST.sub(r"\1", _masked(text))


def digest_of_reply(summary: str, content: bytes) -> str:
    """Return a reply's summary with a short hash of its content without values, such as `200:3fa9`.

    For binary content, only the length is hashed.
    """
    try:
        shape = _masked(content[:MAX_BYTES].decode())
    except UnicodeDecodeError:
        shape = str(len(content))
    return f"{summary}:{crc32(shape.encode()) & DIGEST_MASK:04x}"

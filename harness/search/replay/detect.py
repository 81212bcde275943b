"""Distinguishes a replay file from a history, without the imports needed to read either."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

from ...decoding import Decoder, as_text

if TYPE_CHECKING:
    from pathlib import Path

DECLARATION = re.compile(rb'"format"\s*:\s*"splitbrain-replay"')
HEAD_BYTES = 1 << 20
"""Bytes that are looked at. The format comes first, unless a tool has sorted the keys."""


def is_replay_file(path: Path) -> bool:
    """Return whether a file, even a truncated one, declares itself a replay file. Pipes are not read."""
    try:
        if not path.is_file():
            return False
        with path.open("rb") as file:
            head = file.read(HEAD_BYTES)
        head = Decoder().in_utf8(head, is_last=len(head) < HEAD_BYTES)
    except (OSError, UnicodeError):
        return False
    if not DECLARATION.search(head):
        return False
    try:  # a history may hold these words in a value
        first, _ = json.JSONDecoder().raw_decode(as_text(head).lstrip())
    except (ValueError, RecursionError):
        return head.lstrip().startswith(b"{")
    return isinstance(first, dict) and first.get("format") == "splitbrain-replay"

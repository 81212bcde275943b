"""Distinguishes a replay file from a history, without the imports needed to read either."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING

from ...decoding import encoding_of

if TYPE_CHECKING:
    from pathlib import Path

DECLARATION = re.compile(r'"format"\s*:\s*"splitbrain-replay"')
HEAD_BYTES = 1 << 20
"""Bytes that are looked at. The format comes first, unless a tool has sorted the keys."""


def is_replay_file(path: Path) -> bool:
    """Return whether a file, even a truncated one, declares itself a replay file. Pipes are not read."""
    try:
        if not path.is_file():
            return False
        with path.open("rb") as file:
            data = file.read(HEAD_BYTES)
    except OSError:
        return False
    head = data.decode(encoding_of(data), "replace")  # the file's reader refuses what is no text
    if not DECLARATION.search(head):
        return False
    try:  # a history may hold these words in a value
        first, _ = json.JSONDecoder().raw_decode(head.lstrip())
    except (ValueError, RecursionError):
        return head.lstrip().startswith("{")
    return isinstance(first, dict) and first.get("format") == "splitbrain-replay"

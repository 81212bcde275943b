"""The one way to shorten a text that a node, a client or a command has printed.

Such a text may hold a secret, and it is often shortened before anybody knows that. So each cut is marked with
`ELLIPSIS`, directly beside what is kept. There, the masking takes away whatever could be the rest of a
secret, however short it is (`harness/support/secret_parts.py`).
"""

from __future__ import annotations

import os
from typing import IO

ELLIPSIS = "…"


def beginning_of(text: str, most: int) -> str:
    """Return a text, or its first `most` characters and the ellipsis."""
    return text if len(text) <= most else text[:most].rstrip() + ELLIPSIS


def end_of(text: str, most: int) -> str:
    """Return a text, or the ellipsis and its last `most` characters."""
    return text if len(text) <= most else ELLIPSIS + text[-most:].lstrip()


def end_of_file(file: IO[bytes], most_bytes: int, start: int = 0) -> str:
    """Return the text of a file from the offset `start` on, or only its last `most_bytes`."""
    offset = file.seek(max(start, file.seek(0, os.SEEK_END) - most_bytes))
    text = file.read().decode(errors="replace")
    return text if offset == start else ELLIPSIS + text.lstrip()

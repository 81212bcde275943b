"""Appends lines to the logs of a store, which several commands may share, and any of which may be killed."""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING

from msgspec.json import encode

from ..errors import UsageError, writing

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

HEAD_BYTES = 1 << 16
OUR_LINE = re.compile(rb'(?m)^\{(?=.*"(system|finding|doubts)":)(?=.*"(started|ended)":)|\A\0')
"""A line of any of our journals. A crash may also leave zeros."""


def append_lines(path: Path, records: Iterable[object]) -> None:
    """Append records to a file as lines of JSON, all in one write.

    Raises:
        UsageError: that fails, or the file is somebody else's.
    """
    lines = b"".join(encode(record) + b"\n" for record in records)
    if not lines:
        return
    with writing(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a+b") as file:
            file.seek(0)
            head = file.read(HEAD_BYTES)
            is_torn_record = (
                head.startswith(b'{"') and not head.rstrip().endswith(b"}") and b"}\n" not in head
            )
            if head and not is_torn_record and not OUR_LINE.search(head):
                raise UsageError(f"{path} is no journal from splitbrain; move it, or choose another --store.")
            file.seek(0, os.SEEK_END)
            # If a crash has left half a line, end that first, so that it doesn't spoil the next one.
            file.seek(max(0, file.tell() - 1))
            is_torn = file.read(1) not in (b"", b"\n")
            file.write(b"\n" * is_torn + lines)

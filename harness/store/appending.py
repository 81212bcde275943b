"""Appends lines to the logs of a store, which several commands may share, and any of which may be killed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.json import encode

from ..errors import writing

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path


def append_lines(path: Path, records: Iterable[object]) -> None:
    """Append records to a file as lines of JSON, all in one write. Raises UsageError if that fails."""
    lines = b"".join(encode(record) + b"\n" for record in records)
    if not lines:
        return
    with writing(path):
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a+b") as file:
            # If a crash has left half a line, end that first, so that it doesn't spoil the next one.
            file.seek(max(0, file.tell() - 1))
            is_torn = file.read(1) not in (b"", b"\n")
            file.write(b"\n" * is_torn + lines)

"""Writes `notes.jsonl`: a node's notes across all its restarts, one JSON object per line.

    {"time": steady nanoseconds, "kind": ..., "fields": {...}}

A note that a restart repeats also has `"again": true`.

The file is not part of the node's disk, so a power cut does not affect it. Lines are buffered and written
once per turn, with one system call.
"""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from ..json_text import encode

if TYPE_CHECKING:
    from pathlib import Path

    from ..contract import Note

NOTES = "notes.jsonl"


class NotesFile:
    """The notes file, opened by one incarnation. Opening drops a torn last line."""

    def __init__(self, directory: Path) -> None:
        """Open the file for appending."""
        path = directory / NOTES
        self._repeats = directory / "notes.repeated"
        self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o644)
        drop_torn_line(self._descriptor)
        self._lines: list[str] = []

    def add(self, time: int, note: Note) -> None:
        """Buffer one note, made at steady `time`."""
        again = ',"again":true' if note.again else ""
        self._lines.append(
            f'{{"time":{time},"kind":{encode(note.kind)},"fields":{encode(note.fields)}{again}}}\n'
        )

    def flush(self) -> None:
        """Write the buffered notes. Raise OSError if the disk is full or failed."""
        if self._lines:
            data = memoryview("".join(self._lines).encode())
            self._lines.clear()
            while data:
                data = data[os.write(self._descriptor, data) :]

    def known_repeats(self) -> set[str]:
        """Return the digests of what earlier restarts have repeated (`repeated_notes.py`)."""
        return set(self._repeats.read_text(encoding="ascii").split()) if self._repeats.exists() else set()

    def keep_known_repeats(self, digests: set[str]) -> None:
        """Save the digests of the notes that restarts have repeated, so that the next can omit those notes.

        Errors are ignored, since a lost digest only means that more notes are written.
        """
        with suppress(OSError):
            self._repeats.write_text("\n".join(digests), encoding="ascii")

    def close(self) -> None:
        os.close(self._descriptor)


def drop_torn_line(descriptor: int) -> None:
    """Truncate the file after its last newline."""
    end = os.fstat(descriptor).st_size
    position = end
    while position > 0:
        start = max(0, position - 4096)
        newline = os.pread(descriptor, position - start, start).rfind(b"\n")
        if newline >= 0:
            position = start + newline + 1
            break
        position = start
    if position != end:
        os.ftruncate(descriptor, position)

"""Chooses the data of a node that a failed run keeps. A remote host compresses it, and a local one copies it.

The verdict is known only when the host has been cleaned up, so the data is always handed over.
"""

from __future__ import annotations

import os
import zlib
from contextlib import suppress
from typing import TYPE_CHECKING

from .disk.damage import files_under

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

CHUNK_BYTES = 1 << 20
"""Bytes of a file that are sent at a time."""
MAX_COMPRESSED_BYTES, MAX_BYTES = 32 << 20, 256 << 20
"""The limits for one node. Many servers fill their logs with zeros in advance, which cost little to send."""
DATA, LEFT_OUT = "data", "data-left-out.txt"
"""In a node's folder of the run: its data, and the list of the files that were too much."""


def compressed(path: Path) -> Iterator[bytes]:
    """Yield the pieces of a file, each compressed. An empty file has one too."""
    with path.open("rb") as file:
        yield zlib.compress(file.read(CHUNK_BYTES), 1)
        while piece := file.read(CHUNK_BYTES):
            yield zlib.compress(piece, 1)


def data_files(folder: Path) -> Iterator[tuple[str, list[bytes]]]:
    """Yield the name and the pieces of each whole file that fits the limits, the smallest first."""
    room = MAX_BYTES
    room_to_send = MAX_COMPRESSED_BYTES
    left_out = []
    for size, path in _by_size(folder):
        room -= size
        pieces = _within(path, room_to_send) if room >= 0 else None
        if pieces is None:
            left_out.append(f"{size} {path.relative_to(folder)}\n")
        else:
            room_to_send -= sum(map(len, pieces))
            yield f"{DATA}/{path.relative_to(folder)}", pieces
    if left_out:
        yield LEFT_OUT, [zlib.compress("".join(left_out).encode(errors="replace"))]


def copy_data(folder: Path, target: Path) -> None:
    """Copy each whole file that fits `MAX_BYTES` into a node's folder of the run, and list the others."""
    room = MAX_BYTES
    left_out = []
    for size, path in _by_size(folder):
        room -= size
        if room < 0 or not _copy_with_holes(path, target / DATA / path.relative_to(folder)):
            left_out.append(f"{size} {path.relative_to(folder)}\n")
    if left_out:
        with suppress(OSError):
            (target / LEFT_OUT).write_text("".join(left_out), encoding="utf-8", errors="replace")


def _by_size(folder: Path) -> list[tuple[int, Path]]:
    try:
        return sorted((path.stat().st_size, path) for path in files_under(folder))
    except OSError:
        return []


def _copy_with_holes(path: Path, copy: Path) -> bool:
    """Copy a file without spending room on its zeros; return whether that succeeded."""
    zeros = bytes(CHUNK_BYTES)
    try:
        copy.parent.mkdir(parents=True, exist_ok=True)
        with path.open("rb") as source, copy.open("wb") as target:
            while piece := source.read(CHUNK_BYTES):
                if piece == zeros:
                    target.seek(CHUNK_BYTES, os.SEEK_CUR)
                else:
                    target.write(piece)
            target.truncate()
    except OSError:
        with suppress(OSError):
            copy.unlink()
        return False
    return True


def _within(path: Path, room: int) -> list[bytes] | None:
    pieces = []
    try:
        for piece in compressed(path):
            if (room := room - len(piece)) < 0:
                return None
            pieces.append(piece)
    except OSError:
        return None
    return pieces

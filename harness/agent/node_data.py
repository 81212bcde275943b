"""Chooses and compresses the data of a node on a remote host, which a failed run keeps.

The verdict is known only when the host has been cleaned up, so the data is always sent.
"""

from __future__ import annotations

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
    sizes: list[tuple[int, Path]] = []
    with suppress(OSError):
        sizes = sorted((path.stat().st_size, path) for path in files_under(folder))
    room, room_to_send, left_out = MAX_BYTES, MAX_COMPRESSED_BYTES, []
    for size, path in sizes:
        room -= size
        pieces = _within(path, room_to_send) if room >= 0 else None
        if pieces is None:
            left_out.append(f"{size} {path.relative_to(folder)}\n")
        else:
            room_to_send -= sum(map(len, pieces))
            yield f"{DATA}/{path.relative_to(folder)}", pieces
    if left_out:
        yield LEFT_OUT, [zlib.compress("".join(left_out).encode(errors="replace"))]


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

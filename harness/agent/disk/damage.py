"""Damages one file of a server that is down: flips a bit, or cuts the end off.

A database has many files that it never reads again, and logs that are mostly preallocated zeros. So the kinds
of file take turns, files written since the installation come first, and the byte that is hit is not zero.
"""

from __future__ import annotations

import os
from collections import Counter
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING, Any

from .crash_points import Patterns

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path
    from random import Random

BLOCK_BYTES = 4096
MAX_SEARCHED_BYTES = 256 << 20
"""How much of a file is searched for data to damage."""


class Damage:
    """The damage done to the files under one folder."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._patterns = Patterns()
        self._damaged: Counter[str] = Counter()

    def inflict(self, how: str, pattern: str | None, installed: int, random: Random) -> dict[str, Any]:
        """Damage a file that matches the pattern, and say which. `installed` is an mtime in nanoseconds."""
        paths = {str(path.relative_to(self._folder)): path for path in sorted(files_under(self._folder))}
        kinds = {name: self._patterns.of(name) for name in paths if fnmatchcase(name, pattern or "*")}
        lots = {kind: random.random() for kind in dict.fromkeys(kinds.values())}

        def rank(name: str) -> tuple[bool, int, float, float]:
            unused = paths[name].stat().st_mtime_ns < installed
            return unused, self._damaged[kinds[name]], lots[kinds[name]], random.random()

        for name in sorted(kinds, key=rank):
            offset = _data_offset(paths[name], random)
            if offset is not None:
                (os.truncate if how == "truncate" else _flip)(paths[name], offset)
                self._damaged[kinds[name]] += 1
                return {"records": len(paths), "spoiled": 1, "file": name, "offset": offset}
        return {"records": len(paths), "spoiled": 0}


def files_under(folder: Path) -> Iterator[Path]:
    """Yield the regular files under a folder."""
    return (path for path in folder.rglob("*") if path.is_file() and not path.is_symlink())


def _data_offset(path: Path, random: Random) -> int | None:
    """Return the position of a random byte that is not zero, or None if the file has none."""
    with path.open("rb") as file:
        data = file.read(MAX_SEARCHED_BYTES)
    used = [at for at in range(0, len(data), BLOCK_BYTES) if data[at : at + BLOCK_BYTES].strip(b"\0")]
    if not used:
        return None
    start = random.choice(used)
    return random.choice([at for at, byte in enumerate(data[start : start + BLOCK_BYTES], start) if byte])


def _flip(path: Path, offset: int) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1 << offset % 8]))

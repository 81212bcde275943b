"""Joins two stores that have grown apart, as those of two CI jobs do if neither had the other's."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ..support.files import replace_file
from .recognise import is_run

if TYPE_CHECKING:
    from pathlib import Path


def merge_stores(source: Path, target: Path) -> None:
    """Move to `target` what only `source` has: runs, campaigns, other files, and the lines of journals."""
    for entry in sorted(source.iterdir()):
        place = target / entry.name
        if entry.is_symlink() or place.is_symlink():
            continue
        if not place.exists():
            entry.rename(place)
        elif entry.is_dir() and place.is_dir():
            if not is_run(entry) and source.name != "campaigns":  # one with the same name is the same
                merge_stores(entry, place)
        elif entry.suffix == ".jsonl":
            ours = place.read_bytes().splitlines()
            only_theirs = Counter(entry.read_bytes().splitlines()) - Counter(ours)
            replace_file(place, b"".join(line + b"\n" for line in (*ours, *only_theirs.elements())))

"""Finds the line and column of a key or value in a TOML file, for error messages.

`tomllib` keeps no positions, and a second parser could disagree with it. So each occurrence of the word is
replaced by a marker in turn, until the parsed document has the marker at the wanted path.
"""

from __future__ import annotations

import re
import tomllib
from typing import TYPE_CHECKING, Any

from ..support.pasted_toml import without_paste_marks

if TYPE_CHECKING:
    from collections.abc import Iterator

MARK = "mark-of-splitbrain"
Path = tuple[str | int, ...]
"""The path to a value in a TOML document: keys and list indexes, outermost first."""


def locate(text: str, path: Path, *, key: bool = False) -> tuple[int, int]:
    """Return the 1-based line and column of a string value in a valid document, or else of its key.

    With `key` it is always that of the key. If it can't be found, as when a key is spelt with escapes, the
    parent's position is returned.
    """
    text = without_paste_marks(text)
    document = tomllib.loads(text)
    for end in range(len(path), 0, -1):
        for word, place, is_key in _words(document, path[:end]):
            if key and not is_key:
                continue
            for found in re.finditer(re.escape(word), text):
                changed = f"{text[: found.start()]}{MARK}{text[found.end() :]}"
                if _has_mark(changed, place, is_key=is_key):
                    before = text[: found.start()]
                    return before.count("\n") + 1, found.start() - before.rfind("\n")
    return 1, 1


def _words(document: Any, path: Path) -> Iterator[tuple[str, Path, bool]]:
    """Yield the texts to search for to locate a path: its string value, its key, or a table's first key."""
    value = _at(document, path)
    if isinstance(value, str) and value:
        yield value, path, False
    if isinstance(path[-1], str):
        yield path[-1], path, True
    elif isinstance(value, dict) and value:
        first = next(iter(value))
        yield first, (*path, first), True


def _has_mark(text: str, path: Path, *, is_key: bool) -> bool:
    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError:
        return False
    if is_key:
        parent = _at(document, path[:-1])
        return isinstance(parent, dict) and MARK in parent
    return bool(_at(document, path) == MARK)


def _at(document: Any, path: Path) -> Any:
    """Return what is at a path, None if nothing is."""
    for part in path:
        if isinstance(part, str) and isinstance(document, dict):
            document = document.get(part)
        elif isinstance(part, int) and isinstance(document, list) and part < len(document):
            document = document[part]
        else:
            return None
    return document

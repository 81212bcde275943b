"""A program's native entries, which go to the scanner as JSON lines, like those of a file.

That is done only while the lines say all that the entries do. A tuple, say, would come back as a list.
"""

from __future__ import annotations

from itertools import chain, islice
from types import NoneType
from typing import TYPE_CHECKING, Any

import orjson

from .scanner import Scanned, scan_file

if TYPE_CHECKING:
    from collections.abc import Iterator

ENTRIES_PER_BLOCK = 2000
_SCALARS = frozenset({str, int, bool, NoneType})


class InMemory:
    """Entries that can be read as lines, and then once more as they were."""

    def __init__(self, entries: Iterator[dict[str, Any]]) -> None:
        self._unread = entries
        self._blocks: list[bytes] = []
        self._failure: ValueError | None = None

    def scanned(self) -> Scanned | None:
        """Return what the scanner makes of the entries, or None if they need the builder."""
        try:
            scanned = scan_file(self, edn=False)
        except _NotJsonError:
            return None
        if self._failure is not None:
            raise self._failure
        return scanned

    def whole_lines(self) -> Iterator[tuple[bytes, bool]]:
        """Yield blocks of lines as `Source` does."""
        while batch := self._next_batch():
            text = _as_lines(batch)
            if text is None:
                self._unread = chain(batch, self._unread)
                raise _NotJsonError
            self._blocks.append(text)
            yield text, False

    def _next_batch(self) -> list[dict[str, Any]]:
        try:
            return list(islice(self._unread, ENTRIES_PER_BLOCK))
        except ValueError as error:  # the scanner would take the program's error for a reason to give up
            self._failure = error
            raise

    def again(self) -> Iterator[dict[str, Any]]:
        return chain(chain.from_iterable(map(_parsed, self._blocks)), self._unread)


class _NotJsonError(Exception):
    """An entry holds something that JSON can't express."""


def _as_lines(entries: list[dict[str, Any]]) -> bytes | None:
    try:
        text = orjson.dumps(entries, option=orjson.OPT_PASSTHROUGH_SUBCLASS)
    except TypeError:
        return None
    is_flat = _SCALARS.issuperset(map(type, chain.from_iterable(map(dict.values, entries))))
    if not is_flat and orjson.loads(text) != entries:
        return None
    if text.count(b"},{") == len(entries) - 1:  # so each is between two entries
        return text[1:-1].replace(b"},{", b"}\n{") + b"\n"
    return b"\n".join([*map(orjson.dumps, entries), b""])


def _parsed(lines: bytes) -> Iterator[dict[str, Any]]:
    return map(orjson.loads, lines.splitlines())

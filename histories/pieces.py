"""Finds appended strings at the ends of a value, in a time that doesn't grow with their number."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable


class Pieces:
    """Some strings, without the empty one. A history has thousands, but they have few different lengths."""

    def __init__(self, pieces: Iterable[str]) -> None:
        self._pieces = set(pieces) - {""}
        self._lengths = sorted(set(map(len, self._pieces)))

    def __contains__(self, text: str) -> bool:
        return text in self._pieces

    def begin(self, text: str) -> bool:
        """Return whether `text` begins with one of the pieces."""
        return not self._pieces.isdisjoint([text[:length] for length in self._lengths])

    def end(self, text: str) -> bool:
        """Return whether `text` ends with one of the pieces."""
        return not self._pieces.isdisjoint([text[-length:] for length in self._lengths])

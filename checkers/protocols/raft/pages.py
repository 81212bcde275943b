"""A table with something for each index of a log. Of a long log, it keeps only a few pages as objects.

A node's notes go through its log in order, so only the pages around one index are in use at a time. The
others can be compressed, to about a twentieth. That takes a quarter of the time of judging, so it begins only
when a table has grown large. They can't be dropped: a node that was down for an hour may come back and
contradict an old entry.
"""

from __future__ import annotations

import pickle
import zlib
from typing import TYPE_CHECKING, Generic, TypeVar

if TYPE_CHECKING:
    from collections.abc import Iterator

Key = TypeVar("Key")
Value = TypeVar("Value")

PAGE_SIZE = 256
PAGES_BEFORE_PACKING = 200
"""A table begins to compress its pages once it has this many.

At this size, all tables of a cluster of five nodes together take about 150 MB.
"""
MAX_OPEN_PAGES = 3
"""The most pages that a table keeps uncompressed, once it has begun to compress them."""


class Pages(Generic[Key, Value]):
    """A mapping that is split into dictionaries, or pages, each for `PAGE_SIZE` consecutive indices.

    The caller chooses the keys, and stores a value with `pages.at(index)[key] = value`. Don't keep a page
    while asking for another: the first may be compressed then, and later changes to it would be lost.
    """

    def __init__(self) -> None:
        self._open: dict[int, dict[Key, Value]] = {}
        self._packed: dict[int, bytes] = {}

    def __bool__(self) -> bool:
        return bool(self._open)

    def at(self, index: int) -> dict[Key, Value]:
        """Return the page of an index, to be read or changed."""
        number = index // PAGE_SIZE
        page = self._open.get(number)
        return self._open_page(number) if page is None else page

    def starting_at(self, index: int = 0) -> Iterator[dict[Key, Value]]:
        """Yield the page of an index and all later ones, in order."""
        for number in sorted({*self._open, *self._packed}):
            if number >= index // PAGE_SIZE:
                yield self.at(number * PAGE_SIZE)

    def _open_page(self, number: int) -> dict[Key, Value]:
        """Unpack or create a page. If too many are open, first pack those that were opened first."""
        if len(self._open) >= PAGES_BEFORE_PACKING or self._packed:
            self._make_room()
        packed = self._packed.pop(number, None)
        page: dict[Key, Value] = {}
        if packed is not None:
            page = pickle.loads(zlib.decompress(packed))  # noqa: S301  packed by `_make_room`
        self._open[number] = page
        return page

    def _make_room(self) -> None:
        while len(self._open) >= MAX_OPEN_PAGES:
            oldest = next(iter(self._open))
            self._packed[oldest] = zlib.compress(pickle.dumps(self._open.pop(oldest)), level=1)

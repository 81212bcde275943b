"""Compact sets of already placed calls, for searches that place calls one at a time.

Calls that ran in sequence are placed in that order, so the placed calls are nearly a prefix of the row. A
number and a few bits represent them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ..calls import FOREVER

if TYPE_CHECKING:
    from collections.abc import Iterator

NOWHERE = -1
"""Placeholder for a missing index into a row."""


class Row:
    """A list of calls in the order of their invocations, for a search that orders them one at a time.

    Its queries take a `Placed`, which says which of the calls the search has already ordered.
    """

    def __init__(self) -> None:
        self.calls: list[int] = []
        self.invokes: list[int] = []
        self.returns: list[int] = []
        self.values: list[int] = []

    def add(self, call: int, invoked: int, returned: int, value: int) -> None:
        """Add a call, invoked after all others."""
        self.calls.append(call)
        self.invokes.append(invoked)
        self.returns.append(returned)
        self.values.append(value)

    def soonest(self, placed: Placed) -> int:
        """Return the earliest return of an unplaced call."""
        soonest = FOREVER
        invokes = self.invokes
        returns = self.returns
        place, mask = placed
        while place < len(invokes) and invokes[place] < soonest:
            if not mask & 1:
                soonest = min(soonest, returns[place])
            place = place + 1
            mask = mask >> 1
        return soonest

    def latest(self, placed: Placed) -> int:
        """Return the latest invocation of a placed call."""
        place = placed.base + placed.mask.bit_length() - 1
        return self.invokes[place] if place >= 0 else -1

    def next(self, placed: Placed, before: int) -> Iterator[int]:
        """Yield the unplaced calls that were invoked before a position."""
        place, mask = placed
        while place < len(self.invokes) and self.invokes[place] < before:
            if not mask & 1:
                yield place
            place = place + 1
            mask = mask >> 1


class Placed(NamedTuple):
    """A compact set of the calls in a `Row` that a search has already ordered.

    It has all indices below `base`, and the index `base + i` for each bit i that is set in `mask`.
    """

    base: int
    mask: int

    def plus(self, place: int) -> Placed:
        """Return the set with one more call placed."""
        base = self.base
        mask = self.mask | 1 << (place - self.base)
        while mask & 1:
            base = base + 1
            mask = mask >> 1
        return Placed(base, mask)

"""Updates prices by two subgradient rules, from paths that used more crashed calls than exist.

Each path yields a *cut*: the vector of its excess over each limit. Prices that refute the key have a positive
dot product with every cut, and after scaling, at least 1. So the goal is a non-negative point that satisfies
all cuts, and cuts are discovered by violating them.

- *Projection* projects the point onto each known cut in turn (Agmon 1954; Motzkin & Schoenberg 1954). If
  refuting prices exist, it finds some in few walks.
- *Polyak's rule* (1969) projects onto the newest cut only. If no refuting prices exist, it oscillates around
  good ones, and its running mean is a good guide for a search (`lagrangian/bounded_search.py`).

Both start with a small price on everything, so that the first path uses few crashed calls, especially early
on. Coordinates are scaled by their limit, since the excess over a limit j is of the order of j.
"""

from __future__ import annotations

from operator import mul
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .prices import Prices

MARGIN = 1.0
"""The dot product with the prices that satisfies a cut."""
CUT_TOLERANCE = 1e-3
SWEEPS = 4
"""The number of projection sweeps over all cuts between two walks."""
MAX_CUTS = 60
"""The number of cuts remembered."""
MEAN_DECAY = 0.9
"""The weight of the old running mean when a point is added."""
INITIAL_PRICE = 1e-3
RESOLUTION = 10_000
"""The largest price, as a whole number."""


class _Cut(NamedTuple):
    excess: list[float]


class PriceUpdates:
    """Adjusts the prices of timed-out calls from round to round, by two subgradient methods.

    `projected` and `roaming` are the current vectors of the two methods, and `mean` is a running mean of
    `roaming`. `whole` converts such a vector into integer prices.
    """

    def __init__(self, sizes: Sequence[int]) -> None:
        self._sizes = sizes
        self._scale = [1.0 / place for size in sizes for place in range(1, size + 1)]
        self._cuts: list[_Cut] = []
        self.projected = [INITIAL_PRICE] * len(self._scale)
        self.roaming = list(self.projected)
        self.mean = list(self.projected)

    def learn(self, exceeded: Sequence[Sequence[int]]) -> None:
        """Update the price vectors after an order has used some timed-out calls more often than they exist.

        `exceeded` has, for each limit on their uses, by how much the order exceeded it.
        """
        flat = [float(excess) for row in exceeded for excess in row]
        cut = _Cut(list(map(mul, flat, self._scale)))
        self._cuts = [cut, *self._cuts[: MAX_CUTS - 1]]
        self.roaming = _project(self.roaming, cut)
        self.mean = [
            MEAN_DECAY * old + (1 - MEAN_DECAY) * new
            for old, new in zip(self.mean, self.roaming, strict=True)
        ]
        for _ in range(SWEEPS):
            before = self.projected
            for each in self._cuts:
                self.projected = _project(self.projected, each)
            if self.projected is before:
                break

    def whole(self, point: Sequence[float], resolution: int = RESOLUTION) -> Prices:
        """Convert a vector of real prices into integer prices, scaled so that the largest is `resolution`."""
        scaled = list(map(mul, point, self._scale))
        unit = resolution / (max(scaled, default=0.0) or 1.0)
        numbers = iter([round(coordinate * unit) for coordinate in scaled])
        return [[next(numbers) for _ in range(size)] for size in self._sizes]


def _project(point: list[float], cut: _Cut) -> list[float]:
    """Return the point projected onto a cut, or the point itself if it satisfies the cut."""
    missing = MARGIN - sum(map(mul, cut.excess, point))
    if missing <= CUT_TOLERANCE:
        return point
    movable = sum(
        excess * excess for excess, at in zip(cut.excess, point, strict=True) if excess > 0 or at > 0
    )
    if not movable:
        return point
    share = missing / movable
    return [max(0.0, at + share * excess) for excess, at in zip(cut.excess, point, strict=True)]

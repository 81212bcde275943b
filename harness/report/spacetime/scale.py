"""The layout of a space-time diagram: its compressed time axis, and free places for labels.

The distance between two drawn instants grows with the logarithm of the time between them. So a millisecond
is readable, and a quiet second takes only a few times as much room.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from itertools import accumulate, pairwise
from math import log2
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

LINEAR_BELOW_NS = 300_000
MIN_STEP_PIXELS, PIXELS_PER_DOUBLING, MAX_STEP_PIXELS = 4.0, 5.0, 22.0
MIN_BREAK_NS = 100_000_000
"""The time axis marks a period as compressed if it is at least this long and has no drawn event."""
MIN_HEIGHT_PIXELS, MAX_STRETCH = 500.0, 3.0
"""A diagram of fewer pixels is stretched, by this factor at most."""
MAX_HEIGHT_PIXELS = 9_000.0
"""A taller diagram is scaled down."""


class Break(NamedTuple):
    """A quiet period of `nanoseconds`, drawn from `top` to `bottom` in pixels."""

    top: float
    bottom: float
    nanoseconds: int


class Scale:
    """Maps times to heights. `room` has the pixels that labels need below some of the instants."""

    def __init__(self, times: Iterable[int], top: float, room: Mapping[int, float] | None = None) -> None:
        self._times = sorted(set(times)) or [0]
        steps = []
        for earlier, later in pairwise(self._times):
            step = MIN_STEP_PIXELS + PIXELS_PER_DOUBLING * log2(1 + (later - earlier) / LINEAR_BELOW_NS)
            steps.append(max(min(step, MAX_STEP_PIXELS), (room or {}).get(earlier, 0.0)))
        total = sum(steps) or 1.0
        factor = min(MAX_HEIGHT_PIXELS / total, max(1.0, min(MIN_HEIGHT_PIXELS / total, MAX_STRETCH)))
        self._heights = list(accumulate((step * factor for step in steps), initial=top))
        self.bottom = self._heights[-1]

    def y(self, time: int) -> float:
        """Return the y coordinate of a time, interpolated between those of the nearest drawn events."""
        at = bisect_right(self._times, time) - 1
        if at < 0:
            return self._heights[0]
        if at == len(self._times) - 1:
            return self._heights[-1]
        share = (time - self._times[at]) / (self._times[at + 1] - self._times[at])
        return self._heights[at] + share * (self._heights[at + 1] - self._heights[at])

    def breaks(self) -> list[Break]:
        """Return the long periods without any drawn event, which the time axis marks as compressed."""
        return [
            Break(self._heights[at], self._heights[at + 1], later - earlier)
            for at, (earlier, later) in enumerate(pairwise(self._times))
            if later - earlier >= MIN_BREAK_NS
        ]

    def ticks(self, apart: float) -> list[tuple[int, float]]:
        """Return instants with their heights, at least `apart` pixels from each other."""
        ticks: list[tuple[int, float]] = []
        for time, height in zip(self._times, self._heights, strict=True):
            if not ticks or height - ticks[-1][1] >= apart:
                ticks.append((time, height))
        return ticks


class Places:
    """The rectangles that labels cover, indexed by the lines of text that they touch."""

    LINE = 13.5
    """Pixels for a line of the small font. Noto is the tallest of the common ones."""

    def __init__(self) -> None:
        self._taken: defaultdict[int, list[tuple[float, float, float, float]]] = defaultdict(list)

    def place(
        self, left: float, y: float, width: float, *, lines: int = 1, tries: Iterable[float] = (0.0,)
    ) -> float | None:
        """Reserve room for a label, and return its y coordinate, or None if it would overlap another label.

        The offsets in `tries` are added to `y` in turn, until the label fits.
        """
        for shift in tries:
            top = y + shift
            bottom = y + shift + lines * self.LINE
            right = left + width
            rows = [self._taken[row] for row in range(int(top // self.LINE), int(bottom // self.LINE) + 1)]
            if all(
                x2 <= left or right <= x1 or y2 <= top or bottom <= y1
                for row in rows
                for x1, y1, x2, y2 in row
            ):
                for row in rows:
                    row.append((left, top, right, bottom))
                return top
        return None

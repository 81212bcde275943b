"""The random streams and distributions from which simulated cases are drawn."""

from __future__ import annotations

import math
from collections.abc import Mapping
from random import Random
from typing import TYPE_CHECKING, TypeAlias, TypeVar

from ...support.random_streams import stream

if TYPE_CHECKING:
    from collections.abc import Sequence

T = TypeVar("T")

Seed: TypeAlias = int | Mapping[str, int]
"""The seed of a case: one number, or one for each of `PARTS`, so that a search can vary them separately."""

RUN = "run"
PARTS = (
    *(RUN, "shape", "load", "settings", "disk", "clock", "network", "crashes", "crash", "astray"),
    *("plan", "recipe", "sequence", "play", "fault", "churn", "blackout", "blackouts", "handover", "partial"),
    *("scenario", "aim", "larger"),
)
"""The names of the parts of a case that have their own random stream. `RUN` seeds the run itself."""

TIMEOUTS = (0.25, 2.5)
"""The fewest and the most seconds that a client waits for an operation."""

MANY_CLIENTS = 12
"""A number of clients so large that some are free while the others wait for an unresponsive node."""


class Draws(Random):
    """A stream of draws that belongs to one part of a case, addressed by name.

    Each part of a case has a stream of its own: one more draw in one part leaves all the others as they were
    (`splitbrain.support.random_streams`).
    """

    def sometimes(self, share: float) -> bool:
        """Return True with the probability `share`."""
        return self.random() < share

    def spread(self, low: float, high: float) -> float:
        """Return a log-uniform number from `low` to `high`."""
        return low * math.exp(self.random() * math.log(high / low))

    def ordinal(self, most: int) -> int:
        """Return a number in `range(most)`, strongly biased towards small ones."""
        return min(most - 1, int(self.spread(1.0, most + 1.0)) - 1) if most > 0 else 0

    def weighted(self, options: Sequence[tuple[T, float]]) -> T:
        """Return one of the options, with probability proportional to its weight."""
        mark = self.random() * sum(weight for _, weight in options)
        for option, weight in options:
            mark -= weight
            if mark < 0:
                return option
        return options[-1][0]


def draws(seed: Seed, part: str, *more: object) -> Draws:
    """Return the random stream from which one part of a seed's case is drawn."""
    return Draws(stream(seed if isinstance(seed, int) else seed[part], "draw", part, *more))

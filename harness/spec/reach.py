"""`Reach`: which nodes were silent, and which links impaired, at one time of a run."""

from collections.abc import Collection
from typing import NamedTuple

Link = tuple[str, str]


class Reach(NamedTuple):
    """From `time` (nanoseconds) on these nodes are silent and these links impaired.

    `strained` are those of the impaired links that deliver, but late or not everything.
    """

    time: int
    silent: Collection[str]
    impaired: Collection[Link]
    strained: Collection[Link] = ()

"""A replica advances its vector before it has stored the writes that the vector covers.

If the exchange ends in between, it never asks for these writes again.

Source: the full synchronisation of xredis-crdt, https://github.com/ctripcorp/xredis-crdt/pull/10

Schedule (a power cut): n1 takes a write. n2 hears of it and loses power between its two records. Long after
the restart n2 still has no value for the key, and the others have one.
"""

from dataclasses import replace
from typing import ClassVar

from splitbrain.systems.eventual_kv import EventualKv
from splitbrain.systems.eventual_kv.replica import Cell, Replica, Vector, covers


class VectorFirst(Replica):
    """Has a record of its own for the vector of each exchange."""

    def setup(self) -> None:
        """Have recorded no vector."""
        super().setup()
        self.recorded: Vector = {}

    def on_news(self, src: str, cells: dict[str, Cell], seen: Vector) -> None:
        """Write the vector first (removes: a vector is stored together with its writes)."""
        if not covers(self.seen, seen):
            self.persist("vector", seen=seen)
        super().on_news(src, cells, seen)

    def wrote_vector(self, seen: Vector) -> None:
        """Remember how far exchanges have got."""
        self.recorded = merged(self.recorded, seen)

    def started(self) -> None:
        """Go on from the recorded vector."""
        self.seen = merged(self.seen, self.recorded)
        super().started()


def merged(one: Vector, other: Vector) -> Vector:
    """Return the newer stamp of each writer."""
    return {writer: max(one.get(writer, 0), other.get(writer, 0)) for writer in {**one, **other}}


class EventualKvVectorFirst(EventualKv):
    """eventual-kv with this mistake."""

    name = "eventual-kv-vector-first"
    roles: ClassVar = {**EventualKv.roles, "replica": replace(EventualKv.roles["replica"], node=VectorFirst)}
    bugs = ()

"""Seeded bugs of eventual-kv: each removes one rule by overriding one method."""

from ..contract import SECOND
from ..system import SeededBugs
from .replica import Cell, Replica, Vector

RETENTION_NS = SECOND // 2
"""How long the seeded bug E1 passes a write on to other replicas, and how long E3 keeps a tombstone."""

MANY_KEYS = {"rate": 200, "workload_options": {"keys": 100}}
"""Run options with enough keys that some get no write between a partition and their next read."""

BUGS = SeededBugs({"replica": Replica})


@BUGS.seed(
    "E1", "CONV SESSION", "DeCandia et al., Dynamo, 2007, section 4.7", plan="away-too-long.json", **MANY_KEYS
)
class NoAntiEntropy(Replica):
    """Replicas never exchange the writes that one of them missed in a partition.

    Replicas exchange only recent writes, so one that was away for longer never catches up.
    """

    def missed(self, seen: Vector) -> dict[str, Cell]:
        """Return only the recent writes among those that another replica has missed.

        The correct rule: a replica is sent everything that it has not seen.
        """
        now = self.clock.wall
        return {key: cell for key, cell in super().missed(seen).items() if now - cell[0] < RETENTION_NS}


@BUGS.seed("E2", "SESSION", "Terry et al., Session Guarantees for Weakly Consistent Replicated Data, 1994")
class SessionTokenIgnored(Replica):
    """A replica serves a session even if it lacks writes that the session has seen."""

    def new_enough(self, session: Vector) -> bool:
        """Always return True, so that a replica serves a client even if it is out of date.

        The correct rule: a replica must have seen all writes that the client's session has seen.
        """
        return True


@BUGS.seed("E3", "CONV SESSION", "Cassandra's gc_grace_seconds", plan="away-too-long.json", **MANY_KEYS)
class TombstoneCollectedEarly(Replica):
    """A tombstone is dropped before every replica has seen it."""

    def forgettable(self, deleted: Cell) -> bool:
        """Allow a tombstone to be dropped as soon as it is old enough.

        The correct rule: it is dropped only when every replica has seen it.
        """
        return bool(self.clock.wall - deleted[0] > RETENTION_NS)

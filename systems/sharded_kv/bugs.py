"""Seeded bugs of the sharded store: each removes one rule by overriding one method."""

from .. import Json
from ..system import SeededBugs
from .placement import SHARDS, shard_of
from .replica import Replica
from .shard_map import MapServer, ShardMap
from .shards import Shards

BUGS = SeededBugs({"replica": Replica, "map": MapServer}, time_limit=8)


class ServesWhatLeft(Shards):
    """Shards that stay readable and writable where they were given up."""

    def give_up(self, shard: int) -> Json:
        """Return a shard's data for its new owner, but go on serving the shard here too.

        The correct rule: a group stops serving a shard that it hands over.
        """
        return self.served[shard].snapshot()


@BUGS.seed("S1", "OWNER LIN", "hazelcast pull request 8147")
class OldOwnerServes(Replica):
    """A shard is still served by its old owner after it was moved."""

    machine = ServesWhatLeft


# Clients have to reach the new owner before they give an operation up.
@BUGS.seed(
    "S2", "DUP LIN", "ydb pull request 48729; Ongaro's thesis, section 6.3", settings={"attempt_timeout": 0.1}
)
class DedupeNotMoved(Replica):
    """A shard moves without the table that deduplicates its clients' retries.

    A shard moves without its clients' cached answers, so a retry is applied again.
    """

    def sessions_to_move(self) -> dict[str, Json]:
        """Send none of the clients' cached answers along with a shard.

        The correct rule: the new owner recognises the requests that the old one has carried out.
        """
        return {}


class TakesEveryCopy(Shards):
    """Shards of which any copy is taken, however old."""

    def is_new(self, shard: int, turn: int) -> bool:
        """Accept any copy of a shard that this group doesn't serve, however old the copy is.

        The correct rule: each handover of a shard is accepted only once.
        """
        return shard not in self.served


@BUGS.seed("S3", "OWNER LIN", "tarantool/vshard issue 214")
class LateCopyTaken(Replica):
    """A delayed handover restores a shard that has since moved elsewhere."""

    machine = TakesEveryCopy


class OnePointAGroup(ShardMap):
    """A ring on which each group stands at a single point."""

    def place(self) -> list[str]:
        """Assign the shards by consistent hashing with only one point on the ring for each group.

        The correct rule: each group has equally many virtual nodes, and so equally many shards.
        """
        points = sorted((shard_of(group), group) for group in self.groups)
        return [next((group for at, group in points if at >= arc), points[0][1]) for arc in range(SHARDS)]


@BUGS.seed("S4", "BALANCE", "DeCandia et al. 2007, section 4.2")
class NoVirtualNodes(MapServer):
    """Each group has only one point on the hash ring, so some have far more shards than others."""

    machine = OnePointAGroup

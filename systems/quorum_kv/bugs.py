"""Seeded bugs of quorum-kv: each removes one rule by overriding one method."""

from .. import Json, Request
from ..system import SeededBugs
from .replica import Replica, Round

BUGS = SeededBugs({"replica": Replica})


# so that a value isn't replaced before two have read it
@BUGS.seed("Q1", "LIN", "Attiya, Bar-Noy & Dolev 1995", rate=100)
class NoWriteBack(Replica):
    """A read doesn't write its result back to a majority.

    A read returns what it found, though perhaps a single replica has it.
    """

    def write_back(self, request: Request, key: str, version: list[Json], value: Json) -> None:
        """Answer a read at once, without first storing its value at a majority.

        The correct rule: a read returns only a value that a majority has.
        """
        self.answer(request, value=value)


@BUGS.seed("Q2", "LIN", "Gifford 1979")
class SmallQuorum(Replica):
    """A quorum is smaller than a majority."""

    def enough(self, asked: Round) -> bool:
        """Accept the answers of half of the replicas, rounded down, as a quorum.

        The correct rule: any two quorums share a replica.
        """
        return len(asked.answers) >= len(self.members) // 2


@BUGS.seed("Q3", "LIN LC", "Lamport 1978")
class WallClockWins(Replica):
    """Writes are ordered by wall-clock time.

    A write's version is the wall-clock time of the replica that coordinates it.
    """

    def next_version(self, highest: list[Json], name: str) -> list[Json]:
        """Use the replica's wall-clock time as the version of a write.

        The correct rule: a write's version is above all versions that a majority has reported.
        """
        return [self.clock.wall, name]

"""Seeded bugs of Paxos: each removes one rule by overriding one method.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from collections.abc import Sequence

from .. import Json
from ..contract import Started
from ..system import SeededBugs
from .acceptor import Acceptor
from .proposer import Proposer

LASTING = {"keys": 16, "proposals": 1000}
"""Workload options with enough proposals to keep the clients busy until a fault plan's last step."""

BUGS = SeededBugs({"proposer": Proposer, "acceptor": Acceptor}, time_limit=9)


@BUGS.seed("P1", "AGR LIN", "MyPaxos issue 18; Lamport 2001, section 2.2", rate=40, workload_options=LASTING)
class CountStalePromise(Proposer):
    """A promise for an earlier ballot is counted for the current one."""

    def is_for(self, ballot: list[Json], current: list[Json] | None) -> bool:
        """Count any promise for the current ballot, even one that was given for an earlier ballot.

        The correct rule: a promise counts only for its own ballot.
        """
        return current is not None


@BUGS.seed("P2", "BALLOT AGR LIN", "Lamport 2001, section 2.5", time_limit=12, rate=10, on="sim")
class ReuseBallot(Proposer):
    """A proposer reuses a ballot after a restart."""

    def new_ballot(self, key: str) -> list[Json]:
        """Return the next ballot without writing it to disk, so that a restart can reuse it.

        The correct rule: a ballot is on disk before it is used.
        """
        ballot = [self.rounds.get(key, 0) + 1, self.name]
        self.wrote_tried(key, ballot)
        return ballot


@BUGS.seed("P3", "AGR LIN", "Lamport 2001, sections 2.2 and 2.5", time_limit=10, rate=10)
class ForgetPromise(Acceptor):
    """An acceptor loses its promises and accepted values in a crash."""

    def surviving(self, started: Started) -> Sequence[Json]:
        """Replay no records at a restart, so that the acceptor forgets all that it has promised.

        The correct rule: an acceptor's state survives a crash.
        """
        return []


@BUGS.seed("P4", "AGR LIN", "Lamport 2001, section 2.2, P2c", time_limit=10, rate=10)
class OwnValue(Proposer):
    """A proposer proposes its own value although another was already accepted."""

    def value_to_propose(self, own: Json, accepted: list[list[Json]]) -> Json:
        """Always propose the client's value, whatever the acceptors have already accepted.

        The correct rule: the accepted value with the highest ballot is proposed.
        """
        return own


@BUGS.seed(
    "P5",
    "AGR LIN",
    "Lamport 2001, section 2.2, P2c",
    rate=40,
    workload_options=LASTING,
    settings={"patience": 2.0},
)
class HighestValue(Proposer):
    """A proposer adopts the highest value instead of the value of the highest ballot."""

    def value_to_propose(self, own: Json, accepted: list[list[Json]]) -> Json:
        """Propose the greatest of the accepted values, whatever its ballot.

        The correct rule: the accepted value with the highest ballot is proposed.
        """
        return max([value for _, value in accepted if value is not None], default=own)

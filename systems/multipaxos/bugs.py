"""Seeded bugs of Multi-Paxos: each removes one rule by overriding one method.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from .. import Json
from ..system import SeededBugs
from .acceptor import Ballot
from .server import Server
from .snapshots import Upload

BUGS = SeededBugs({"server": Server})


@BUGS.seed(
    "P8",
    "SMS LIN",
    "Lamport 2001, section 3; Chandra, Griesemer & Redstone, Paxos Made Live, 2007",
    time_limit=8,
)
class ApplyPastGap(Server):
    """A server that missed a command applies the next one."""

    def next_to_do(self) -> int | None:
        """Return the next slot whose command is known, even if earlier slots are still missing.

        The correct rule: nothing is applied past a gap in the log.
        """
        return min((slot for slot in self.chosen if slot > self.done), default=None)


@BUGS.seed("P9", "AGR SMS LIN", "Lamport 2001, section 3", time_limit=10)
class BlankSlate(Server):
    """A new leader ignores values accepted under earlier leaders.

    A new leader reuses slots whose commands may already have been chosen.
    """

    def take_over(self, accepted: list[tuple[int, Ballot, Json]]) -> None:
        """Begin to lead as if the acceptors had reported no accepted commands.

        The correct rule: a new leader proposes again whatever may have been chosen.
        """
        super().take_over([])


# On real processes, something outside the test may have kept the system from answering.
@BUGS.seed("P10", "LIVE", "Lamport 2001, section 3", time_limit=11, on="sim")
class GapLeftOpen(Server):
    """A new leader leaves gaps in the log, so later commands are never applied."""

    def propose(self, command: Json) -> None:
        """Skip a slot that has no command, instead of proposing a no-op for it.

        The correct rule: a new leader fills the gaps in the log with no-ops.
        """
        if command is None:
            self.next_slot += 1
        else:
            super().propose(command)


# Clients ask again before their command is chosen.
@BUGS.seed(
    "P11",
    "LIN DUP",
    "Liskov & Cowling, Viewstamped Replication Revisited, 2012, section 4",
    time_limit=9,
    workload="kv",
    settings={"attempt_timeout": 0.1},
)
class NoDedupe(Server):
    """A request that was sent twice is applied twice."""

    def was_done(self, client: str, msg_id: int) -> bool:
        """Always return False, so that a client's retry is applied a second time.

        The correct rule: each request is carried out once.
        """
        return False


@BUGS.seed("P12", "LIVE", "splitbrain 0.9.0; Ongaro's thesis, section 6.2", time_limit=14, on="sim", rate=30)
class DeafLeaderStays(Server):
    """A leader that hears nobody goes on sending heartbeats, so that no other is elected."""

    def hears_a_majority(self) -> bool:
        """Always return True, so that a leader stays in office even if nobody answers it.

        The correct rule: a leader steps down unless a majority answers.
        """
        return True


@BUGS.seed(
    "P13",
    "LAG",
    "splitbrain 0.10.0; Chandra, Griesemer & Redstone, Paxos Made Live, 2007, section 5.5",
    on="sim",
    rate=30,
    settings={"compact_after": 5, "snapshot_chunk": 1},
)
class CompactionEndsTransfer(Server):
    """Each new snapshot ends the transfer of the last, so a follower never gets a whole one."""

    def is_running(self, upload: Upload) -> bool:
        """Always return False, so that each new snapshot cancels the transfer of the previous one.

        The correct rule: a transfer goes on with the snapshot that it began with.
        """
        return False

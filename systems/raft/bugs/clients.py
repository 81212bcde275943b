"""Seeded Raft bugs in reads and client retries.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from ...system import SeededBugs
from ..leader_state import Leadership, PendingRead
from ..node import RaftNode

BUGS = SeededBugs({"server": RaftNode}, time_limit=11)


@BUGS.seed("R16", "LIN", "Ongaro & Ousterhout 2014, section 8; etcd issue 741", concurrency=25)
class UnconfirmedRead(RaftNode):
    """A leader answers a read without confirming that it still leads."""

    def is_confirmed(self, leadership: Leadership, read: PendingRead) -> bool:
        """Always return True, so that a leader answers reads without checking that it still leads.

        The correct rule: a majority answers a heartbeat before the read is served (thesis 6.4).
        """
        return True


# The wider the bound, the longer the window.
@BUGS.seed(
    "R17",
    "LIN",
    "tikv issue 964; Ongaro's thesis, section 6.4.1",
    time_limit=10,
    concurrency=25,
    settings={"reads": "lease", "clock_bound": 0.6},
)
class LeaseWithoutMargin(RaftNode):
    """A lease leaves no margin for clock drift, so a deposed leader serves stale reads."""

    def lease_duration(self) -> int:
        """Let the leader's lease last the whole minimum election timeout.

        The correct rule: the lease is shortened by a margin for clock drift (thesis 6.4.1).
        """
        return self.limits.election_minimum


@BUGS.seed(
    "R24", "LIN DUP", "Ongaro & Ousterhout 2014, section 8; Ongaro's thesis, section 6.3", workload="kv"
)
class NoDedupe(RaftNode):
    """A client's retry is applied a second time."""

    def was_executed(self, client: str, msg_id: int) -> bool:
        """Always return False, so that a client's retry is applied a second time.

        The correct rule: client sessions filter out duplicates (thesis 6.3).
        """
        return False

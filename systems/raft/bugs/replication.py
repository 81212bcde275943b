"""Seeded Raft bugs in log replication and commitment.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from ...contract import Json
from ...system import SeededBugs
from ..node import RaftNode

BUGS = SeededBugs({"server": RaftNode}, time_limit=10)


@BUGS.seed("R3", "LC LIN SMS", "Ongaro & Ousterhout 2014, section 5 and figure 2", time_limit=9, nodes=3)
class AckBeforeSync(RaftNode):
    """A follower acknowledges entries before they are synced.

    A follower acknowledges entries before they are durable, so a power cut can lose them.
    """

    def acknowledgement_waits_for(self, match: int) -> int | None:
        """Return None, so that a follower acknowledges entries without waiting for its disk.

        The correct rule: the log is "updated on stable storage before responding" (figure 2).
        """
        super().acknowledgement_waits_for(match)
        return None


@BUGS.seed(
    "R4",
    "SMS LC LIN WORD",
    "Ongaro & Ousterhout 2014, section 5.4.2 and figure 8; logcabin issue 44",
    needs=("no-leader-noop",),
    time_limit=12,
)
class CommitOldTerm(RaftNode):
    """An entry of an earlier term is committed by counting replicas."""

    def may_commit(self, index: int) -> bool:
        """Always return True, so that any entry is committed once a majority has it.

        The correct rule: only entries of the current term are committed by counting replicas (5.4.2).
        """
        return True


@BUGS.seed(
    "R5",
    "SMS LC LIN WORD",
    "redisraft issue 18; Ongaro & Ousterhout 2014, section 8",
    plan="commit-old-term.json",
    needs=("commit-old-term",),
    time_limit=12,
)
class NoLeaderNoop(RaftNode):
    """A leader appends no no-op at the start of its term."""

    def begin_term(self) -> None:
        """Do nothing when this server becomes the leader.

        The correct rule: a leader appends a no-op at the start of its term (section 8).
        """


@BUGS.seed("R7", "SMS LC LIN LM", "Ongaro & Ousterhout 2014, section 5.1", nodes=3)
class AcceptStaleTerm(RaftNode):
    """A follower accepts entries from a deposed leader's stale term.

    A deposed leader's delayed entries overwrite those that the new leader has committed.
    """

    def is_stale(self, term: int) -> bool:
        """Always return False, so that a follower accepts the requests of a deposed leader.

        The correct rule: a request from an older term is refused (5.1).
        """
        return False


@BUGS.seed(
    "R8",
    "LC LIN SMS",
    "akka-raft issue 66; Ongaro & Ousterhout 2014, section 5.3 and figure 2",
    nodes=3,
    on="sim",
)
class TruncateAlways(RaftNode):
    """A follower truncates its log after new entries even if nothing conflicts.

    A duplicated or delayed message with fewer entries than a newer one deletes acknowledged entries.
    """

    def already_held(self, previous: int, entries: list[list[Json]]) -> int:
        """Always return 0, so that a follower replaces even the entries that it already has.

        The correct rule: entries are deleted only on a conflict (5.3 and figure 2).
        """
        return 0


@BUGS.seed(
    "R9",
    "LM LC SMS LIN",
    "mofa pull request 1151; Ongaro & Ousterhout 2014, section 5.3 and figure 2",
    nodes=3,
    settings={"batch": 1},
)
class KeepStaleTail(RaftNode):
    """A conflicting entry is replaced, but the entries after it are kept."""

    def append_new(self, first: int, new: list[list[Json]]) -> int | None:
        """Overwrite conflicting entries with the new ones, but keep the old entries after them.

        The correct rule: a conflict deletes the entry and all that follow it (5.3 and figure 2).
        """
        tail = self.log.entries(first + len(new), self.log.last_index)
        return super().append_new(first, [*new, *tail])


@BUGS.seed(
    "R10", "SMS LC LIN", "copycat issue 265; scylladb issue 9965; Ongaro & Ousterhout 2014, figure 2", nodes=3
)
class CommitPastNew(RaftNode):
    """A follower commits past the last entry that the leader's message matched.

    A heartbeat verifies the log only up to the entry that it names. Later entries may be a deposed leader's.
    """

    def follower_commit(self, leader_commit: int, last_new: int) -> int:
        """Adopt the leader's commit index up to the end of the follower's own log.

        The correct rule: it is adopted only up to the last new entry of the message (5.3 and figure 2).
        """
        return min(leader_commit, self.log.last_index)

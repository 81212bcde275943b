"""Seeded Raft bugs in membership changes.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from ...node import Request
from ...system import SeededBugs
from ..joining import Admission
from ..leader_state import Leadership
from ..node import RaftNode

BUGS = SeededBugs({"server": RaftNode})


@BUGS.seed(
    "R19",
    "LC SMS LIN LM",
    "Ongaro, raft-dev, 2015, on single-server membership changes",
    time_limit=10,
    nodes=4,
)
class EarlyConfigChange(RaftNode):
    """A leader changes the configuration before it has committed anything.

    Its predecessor may have begun another change from the same configuration; then each has a
    majority of its own that shares no server with the other's.
    """

    def may_change_configuration(self, leadership: Leadership) -> bool:
        """Always return True, so that a new leader may change the membership at once.

        The correct rule: it first commits an entry of its own term (Ongaro 2015).
        """
        return True


@BUGS.seed("R26", "ADMIN", "splitbrain 0.9.0; Ongaro's thesis, section 6.4", time_limit=10, on="sim", rate=30)
class UnconfirmedMembers(RaftNode):
    """A deposed leader confirms a change of members because its own configuration needs none."""

    def confirm_unchanged(self, leadership: Leadership, request: Request) -> None:
        """Confirm at once a membership request that needs no change in this leader's configuration.

        The correct rule: a majority answers a heartbeat before any answer from local state (thesis 6.4).
        """
        self.confirm_change(request)


@BUGS.seed(
    "R28", "LIN LC SMS LM ES", "splitbrain 0.10.0; Ongaro's thesis, section 3.8", nodes=3, on="sim", rate=60
)
class EmptiedFollowsAnyone(RaftNode):
    """A server with a new disk follows a deposed leader, for which it still stands for the old machine."""

    def is_admitted(self, admission: Admission) -> bool:
        """Let a server with an empty disk follow any leader, without waiting to be admitted.

        The correct rule: it follows only after a leader that a majority has just confirmed has admitted it.
        """
        admission.needed_index = 1
        return True


@BUGS.seed(
    "R29",
    "LIVE",
    "splitbrain 0.10.0; Ongaro's thesis, section 4.2.1",
    nodes=3,
    on="sim",
    rate=10,
    settings={"snapshot_after": 1},
)
class AddedBeforeJoining(RaftNode):
    """A server that has caught up by a snapshot is added before it may vote, so no leader can be elected."""

    def may_join(self, admission: Admission, match: int) -> bool:
        """Let a server with a new disk begin to vote only once it has an entry after its snapshot.

        The correct rule: it becomes a voter before any acknowledgement on which the leader may add it.
        """
        return super().may_join(admission, match) and match > self.log.base_index

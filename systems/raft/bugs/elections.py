"""Seeded Raft bugs in voting and its persistence.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from ...system import SeededBugs
from ..node import RaftNode

BUGS = SeededBugs({"server": RaftNode}, time_limit=10)


@BUGS.seed("R1", "ES LIN LC SMS LM", "Ongaro & Ousterhout 2014, section 5.2 and figure 2")
class ForgetVote(RaftNode):
    """Term and vote are not persisted, so a restarted server votes twice in a term."""

    def save_term_and_vote(self) -> None:
        """Do nothing, so that the server forgets its term and its vote in a crash.

        The correct rule: term and vote are persistent (5.2 and figure 2).
        """


# Two servers must be candidates in the first term, so no election may finish before the plan starts.
@BUGS.seed(
    "R2",
    "ES LIN LC SMS LM WORD",
    "hashicorp/raft issue 661; Ongaro & Ousterhout 2014, section 5.2 and figure 2",
    nodes=3,
    settings={"election": [2.0, 2.2]},
)
class SplitVoteWrite(RaftNode):
    """Term and vote are persisted separately, and the vote is sent after the first write.

    The vote is written when the term is durable, which is also when the answer to the candidate is sent.
    After a crash between the two writes, the server has the term but has forgotten its vote.
    """

    def save_term_and_vote(self) -> None:
        """Write the term first, and the vote only later, in a second record.

        The correct rule: both are written at once, before the answer is sent (5.2 and figure 2).
        """
        term = self.term
        vote = self.vote
        if self.saved.term != term:
            self.durability.term = self.persist("term", term=term, vote=None)
            self.vote = vote  # `wrote_term` has just reset it; the next step sees that it is not saved yet
        elif self.durability.hard() is None:  # the term is durable
            self.persist("term", term=term, vote=vote)


# On real processes, a period without answers proves nothing.
@BUGS.seed(
    "R22",
    "LIVE",
    "hashicorp/raft commit 42d3446; Ongaro's thesis, section 9.6",
    time_limit=16,
    nodes=5,
    on="sim",
)
class PrevoteRefreshesLeader(RaftNode):
    """Granting a pre-vote resets the election timer, so a server that can't receive blocks elections.

    A server that can send but not receive asks for ever, so no server that could win starts an election.
    """

    def grant_prevote(self, candidate: str, term: int) -> None:
        """Grant a pre-vote, and also reset the election timer.

        The correct rule: granting a pre-vote changes nothing (thesis 9.6).
        """
        super().grant_prevote(candidate, term)
        self.election_deadline = self.clock.steady + self.patience


# The lagging server must reach the restarted ones before they start their own elections.
@BUGS.seed(
    "R6",
    "LC LIN SMS LM",
    "Ongaro & Ousterhout 2014, section 5.4.1",
    nodes=3,
    settings={"election": [0.9, 1.2]},
)
class SkipLogCheck(RaftNode):
    """A vote is granted without comparing the logs."""

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Always return True, so that even a candidate with an outdated log gets the vote.

        The correct rule: a candidate's log is at least as up-to-date as the voter's (5.4.1).
        """
        return True

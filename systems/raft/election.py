"""Leader election (Ongaro & Ousterhout 2014, section 5.2; the election restriction, 5.4.1).

Election safety: a term has at most one leader, because each server votes at most once per term, even across
crashes, and a leader needs a majority. A vote is sent only when its record is durable. A candidate's requests
likewise wait for its own vote, which commits it to vote for no other server.

Leader completeness: a leader's log holds every committed entry. A committed entry is on a majority, some
voter is in both majorities, and a voter refuses candidates with a less up-to-date log.

A server that still hears from a leader takes no part in elections (thesis, section 4.2.3). So a server that
was removed from the cluster, or can't hear the leader, can't depose a working leader.

A server asks for pre-votes before it becomes a candidate (thesis, section 9.6). Otherwise a partitioned
server would raise its term at every timeout, and depose the leader on its return. A server grants a pre-vote
if it hears no leader and the requester's log is at least as up-to-date as its own. The requester raises its
term only with a majority of pre-votes. They are not binding: a server may grant any number, and granting one
changes no state.

The path to leadership is `when_election`, `begin_prevote`, `begin_election` and `begin_leadership`. `on_TYPE`
handles a message, whose newer term has already been adopted where the rules allow it. `when_NAME` handles a
timer. `hard_state()` writes a changed term or vote, and returns the record that must be durable before a
message leaves (`after`), or None if both are on disk. `await_leader` draws a new election timeout
(`patience`), and `await_tick` schedules the next heartbeat or retry. `others` are the other members.
"""

from __future__ import annotations

from ..contract import MILLISECOND, SECOND
from .leader_state import Leadership
from .replication import Replication
from .state import CANDIDATE, FOLLOWER, LEADER


class Election(Replication):
    """The rules of elections."""

    # Pre-votes.

    def when_election(self) -> None:
        """Ask for pre-votes if a whole timeout passed without a leader or a granted vote (5.2).

        Heartbeats move only the deadline. The timer is set again here for the remaining time.
        """
        if self.leadership is not None:
            return
        remaining = self.election_deadline - self.clock.steady
        if remaining > 0:
            self.timer("election", delay=max(remaining, MILLISECOND) / SECOND)  # a clock may round
        elif self.was_removed() or self.abstains():
            self.become_follower(None)  # or it would go on sending clients to a leader that is gone
            self.await_leader()
        else:
            self.begin_prevote()

    def abstains(self) -> bool:
        """Return whether this server neither votes nor asks for votes (see `joining.py`)."""
        return False

    def begin_prevote(self) -> None:
        """Request pre-votes without changing the term, and restart the election timer (thesis 9.6)."""
        self.role = FOLLOWER
        self.leader = None
        self.votes = {}
        self.prevotes = {}
        self.note_role()
        self.request_prevotes()
        self.await_leader()
        self.await_tick()
        self.count_prevotes()

    def request_prevotes(self) -> None:
        """Ask every server that has not answered yet (5.1: servers retry; thesis 9.6)."""
        assert self.prevotes is not None
        self.send(
            [server for server in self.others if server not in self.prevotes],
            "request_prevote",
            term=self.term,
            for_=self.term + 1,
            last_index=self.log.last_index,
            last_term=self.log.last_term,
            after=self.hard_state(),
        )

    def on_request_prevote(
        self, candidate: str, term: int, for_: int, last_index: int, last_term: int
    ) -> None:
        """Answer whether this server would vote for the candidate in the term `for_` (thesis 9.6)."""
        if not self.abstains() and self.would_vote(for_, last_index, last_term):
            self.grant_prevote(candidate, for_)
        else:
            after = self.hard_state()
            self.send(candidate, "prevote", term=self.term, for_=for_, granted=False, after=after)

    def would_vote(self, term: int, last_index: int, last_term: int) -> bool:
        """Predict a vote: no recent leader, a newer term, and an up-to-date log (thesis 9.6)."""
        return (
            not self.heard_from_leader_lately()
            and term > self.term
            and self.is_up_to_date(last_index, last_term)
        )

    def grant_prevote(self, candidate: str, term: int) -> None:
        """Grant a pre-vote without changing the term, the vote or any timer (thesis 9.6)."""
        after = self.hard_state()
        self.send(candidate, "prevote", term=self.term, for_=term, granted=True, after=after)
        self.note("pre-voted", term=term, for_=candidate, after=after)

    def on_prevote(self, voter: str, term: int, for_: int, granted: bool) -> None:
        """Record a server's answer to this server's request for pre-votes for the next term (thesis 9.6)."""
        if self.prevotes is not None and for_ == self.term + 1:
            self.prevotes[voter] = granted
            self.count_prevotes()

    def count_prevotes(self) -> None:
        """Become a candidate once a majority, including this server, grants pre-votes (thesis 9.6)."""
        assert self.prevotes is not None
        granted = sum(self.prevotes.get(server, False) for server in self.others)
        if granted + self.is_member >= self.majority:
            self.begin_election()

    # Becoming a candidate.

    def begin_election(self) -> None:
        """Start the next term, vote for this server and request votes in parallel (5.2)."""
        self.term += 1
        self.vote = self.name
        self.role = CANDIDATE
        self.leader = None
        self.votes = {}
        self.prevotes = None
        self.note_role()
        self.request_votes()
        self.note("voted", term=self.term, for_=self.name, own=True, after=self.hard_state())
        self.await_leader()
        self.await_tick()
        self.count_votes()

    def request_votes(self) -> None:
        """Ask every server that has not answered yet; a candidate's own vote is durable first (5.1, 5.2)."""
        self.send(
            [server for server in self.others if server not in self.votes],
            "request_vote",
            term=self.term,
            last_index=self.log.last_index,
            last_term=self.log.last_term,
            after=self.hard_state(),
        )

    # Voting.

    def on_request_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> None:
        """Grant or deny a vote. Deny it in an older term, or while a leader is active."""
        takes_no_part = self.heard_from_leader_lately() or self.is_stale(term) or self.abstains()
        if takes_no_part:
            self.send(candidate, "vote", term=self.term, granted=False, after=self.hard_state())
            return
        granted = self.may_vote_for(candidate) and self.is_up_to_date(last_index, last_term)
        first_time = granted and self.vote is None
        if first_time:
            self.vote = candidate
        if granted:
            self.election_deadline = self.clock.steady + self.patience
        after = self.hard_state()
        self.send(candidate, "vote", term=self.term, granted=granted, after=after)
        if first_time:
            self.note("voted", term=self.term, for_=candidate, own=False, after=after)

    def heard_from_leader_lately(self) -> bool:
        """Return whether a leader was heard within the minimum election timeout (thesis 4.2.3).

        If so, a candidate is denied and its term is ignored, since it would only depose a working leader.
        """
        return self.role == LEADER or self.clock.steady - self.contact < self.limits.election_minimum

    def may_vote_for(self, candidate: str) -> bool:
        """Vote for at most one candidate in a term, first come first served (5.2)."""
        return self.vote in (None, candidate)

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Deny the vote if this log is more up-to-date: later last term, or equal and longer (5.4.1)."""
        return (last_term, last_index) >= (self.log.last_term, self.log.last_index)

    # Counting.

    def on_vote(self, voter: str, term: int, granted: bool) -> None:
        """Count the vote of a server in the current term, once (5.2)."""
        if self.role == CANDIDATE and term == self.term:
            self.votes[voter] = granted
            self.count_votes()

    def count_votes(self) -> None:
        """Become leader with a majority of votes. The own vote counts once it is durable (5.2)."""
        if self.role != CANDIDATE:
            return
        own_vote_counts = self.is_member and self.hard_state() is None
        granted = sum(self.votes.get(server, False) for server in self.others)
        if granted + own_vote_counts >= self.majority:
            self.begin_leadership()

    def begin_leadership(self) -> None:
        """Become leader and broadcast at once, to prevent new elections (5.2)."""
        start = self.log.last_index + 1
        self.leadership = Leadership(start=start, unsaved=start, followers={})
        self.follow_members(self.leadership)
        self.role = LEADER
        self.leader = self.name
        self.votes = {}
        self.note_role()
        last = self.log.last_index
        self.note("elected", term=self.term, last=last, digest=self.log.digest_at(last), after=None)
        self.cancel("election")
        self.begin_term()
        self.await_flush(self.leadership)
        self.await_tick()

    def begin_term(self) -> None:
        """Append a no-op, with which all inherited entries get committed (8)."""
        self.log.append(self.term, None)

    # Staying leader.

    def when_tick(self) -> None:
        """Send heartbeats as leader; otherwise repeat open vote or pre-vote requests (5.1, 5.2)."""
        if self.leadership is not None:
            if not self.hears_a_majority():
                self.become_follower(None)
                return
            self.broadcast(heartbeat=True)
        elif self.prevotes is not None:
            self.request_prevotes()
        elif self.role == CANDIDATE:
            self.request_votes()
        else:
            return
        self.await_tick()

    def hears_a_majority(self) -> bool:
        """Return whether a majority answered within an election timeout, as a leader needs (thesis 6.2)."""
        assert self.leadership is not None
        now = self.clock.steady
        heard = [progress.heard for progress in self.leadership.voters]
        # `majority_of` gives the latest time since which a majority was heard. The leader hears itself now.
        return self.majority_of(now, heard) >= now - self.limits.election_maximum

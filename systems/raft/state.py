"""A Raft server's volatile state: terms, roles and timers.

The other modules add the rules of elections, replication, reads, client sessions and membership, and
`node.py` combines them. Each rule is one small method that cites its section, in Ongaro & Ousterhout 2014
(sections 5.x, 7 and 8) or in Ongaro's thesis of the same year ("thesis").

A note reports the server's state to the harness, which checks Raft's invariants with it. Every message and
note names the record that must be durable before it leaves (`after`), because most need not wait at all.

There are three timers. `election` fires when no leader was heard for a while, `tick` sends heartbeats and
repeats vote requests, and `flush` sends a leader's new entries once the events at hand are done.
`leadership` has the state that only a leader keeps, and is None on all other servers.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..contract import SECOND
from .leader_state import NEVER, Leadership
from .settings import read_settings
from .storage import Storage

if TYPE_CHECKING:
    from .snapshots import EncodedSnapshot, Incoming

FOLLOWER, CANDIDATE, LEADER = "follower", "candidate", "leader"


class RaftState(Storage):
    """The volatile state of a server, and its changes of term and role."""

    def setup(self) -> None:
        """Begin as a follower that knows no leader (5.2)."""
        super().setup()
        self.limits = read_settings(self.settings)
        self.role = FOLLOWER
        self.leader: str | None = None
        self.noted_role: tuple[str, int, str | None] | None = None
        self.votes: dict[str, bool] = {}
        self.prevotes: dict[str, bool] | None = None  # while it asks for pre-votes
        # Times are nanoseconds of the node's steady clock.
        self.contact = NEVER  # when it last heard from a leader
        self.patience = self.limits.election_minimum  # the election timeout that was last drawn
        self.election_deadline = 0
        # Snapshots in transfer: the received part of a leader's, and the cached text of this server's.
        self.incoming: Incoming | None = None
        self.encoded: EncodedSnapshot | None = None
        self.last_log_length = 0  # the applied entries that the last chance to compact left in the log

    def become_follower(self, leader: str | None) -> None:
        """Follow `leader` (None: unknown) in the current term.

        The election timer keeps running: only a leader's message or a granted vote resets it (5.2).
        """
        leadership = self.leadership
        if leadership is not None:
            self.save_new_entries(leadership)
        if self.role != FOLLOWER or self.prevotes is not None:
            self.cancel("tick")
        self.role = FOLLOWER
        self.leader = leader
        self.leadership = None
        self.votes = {}
        self.prevotes = None
        self.note_role()
        if leadership is not None:
            self.await_leader()
            # Reads have no effect, so refusing them is definite. Clients that wait for an entry get no
            # answer, because another leader may still commit it.
            for read in leadership.reads:
                self.redirect(read.request, self.leader)
            if leadership.newcomer is not None:
                self.redirect(leadership.newcomer.request, self.leader)

    def adopt_term(self, term: int, leader: str | None) -> None:
        """Enter a newer term as a follower (5.1)."""
        self.term = term
        self.vote = None
        self.become_follower(leader)

    def hear_from(self, leader: str) -> None:
        """Recognise the leader of the current term, and reset the election deadline (5.2)."""
        if self.leader != leader or self.role != FOLLOWER:
            self.become_follower(leader)
        self.contact = self.clock.steady
        self.election_deadline = self.contact + self.patience

    def await_leader(self) -> None:
        """Draw a new election timeout and begin to wait (5.2)."""
        self.patience = self.random.randint(self.limits.election_minimum, self.limits.election_maximum)
        self.election_deadline = self.clock.steady + self.patience
        self.timer("election", delay=self.patience / SECOND)

    def await_tick(self) -> None:
        """Schedule the next heartbeat or the next repeat of a vote request."""
        self.timer("tick", delay=self.limits.heartbeat / SECOND)

    def await_flush(self, leadership: Leadership) -> None:
        """Broadcast at the end of this turn, once for all that arrived in it."""
        if not leadership.flushing:
            leadership.flushing = True
            self.timer("flush", delay=0)

    def save_new_entries(self, leadership: Leadership) -> None:
        """Write the leader's new entries while they are being replicated (thesis 10.2.1)."""
        first = leadership.unsaved
        last = self.log.last_index
        if first <= last:
            leadership.unsaved = last + 1
            self.note_appended(first, self.save_entries(first, self.log.entries(first)))

    def note_role(self) -> None:
        """Note the server's role, term and leader, if they changed."""
        role = (self.role, self.term, self.leader)
        if role != self.noted_role:
            self.noted_role = role
            self.note("role", role=self.role, term=self.term, leader=self.leader, after=None)

    def note_appended(self, first: int, after: int | None) -> None:
        """Note that the durable log now ends with the entries from `first` on."""
        entries = self.log.fingerprints(first, self.log.last_index)
        previous = self.log.digest_at(first - 1)
        self.note("appended", first=first, entries=entries, previous=previous, after=after)

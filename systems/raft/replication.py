"""The leader's side of log replication (Ongaro & Ousterhout 2014, section 5.3) and commitment (5.4.2).

Each follower has at most one message of entries in flight. Entries that arrive meanwhile form the next batch.
Each heartbeat begins a numbered round, which the answers echo. A batch counts as lost, and is resent, once
a later round is answered: that shows that the link works. A follower that rejects a batch names its
conflicting term, and the leader backs up over all of that term.

The leader need not wait for its own disk (thesis, section 10.2.1). Like a follower, it counts towards a
majority only for durable entries. A real process syncs once per turn, before its messages leave.

A turn is one pass of the node's event loop. `await_flush` schedules `when_flush` for its end, so that all
entries of a turn share one write and one message. The leader keeps a `Progress` for each follower:

    match    the highest index that is known to be durable there
    next     the first index of the next message
    flight   the last index of the unanswered batch, or 0. It was sent in `flight_round`, at `flight_time`
    round    the newest round that the follower has answered

`heard_from` records an answer and returns that `Progress`, or None if the answer is out of date.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..json_text import first_batch
from .follower import Follower

if TYPE_CHECKING:
    from .leader_state import Leadership, Progress

ROUNDS_REMEMBERED = 64
"""The number of rounds whose send time is kept: more than can start within an election timeout."""


class Replication(Follower):
    """The leader's rules of replication."""

    # Sending entries.

    def when_flush(self) -> None:
        """Write and broadcast what arrived in this turn, as one batch (5.3; thesis 10.2.2)."""
        leadership = self.leadership
        if leadership is None:
            return
        leadership.flushing = False
        self.save_new_entries(leadership)
        self.broadcast(heartbeat=self.is_round_due_for_reads(leadership))

    def is_round_due_for_reads(self, leadership: Leadership) -> bool:
        """Return whether to send new heartbeats now, to confirm the leadership for waiting reads.

        They are sent only after a majority has answered the previous ones, so that many reads share them.
        """
        read_needs_new_round = bool(leadership.reads) and leadership.reads[-1].round > leadership.round
        return read_needs_new_round and self.confirmed_round(leadership) == leadership.round

    def broadcast(self, *, heartbeat: bool) -> None:
        """Send each follower the entries that it lacks, or else, on a `heartbeat`, an empty message.

        A heartbeat begins a round; it repeats entries that must have been lost.
        """
        leadership = self.leadership
        assert leadership is not None
        if heartbeat or leadership.round == 0:
            self.begin_round(leadership)
            heartbeat = True
        for peer, progress in leadership.followers.items():
            if heartbeat and self.was_lost(progress):
                progress.flight = 0
            if not progress.flight and progress.next <= self.log.last_index:
                self.send_entries(leadership, peer, progress, self.limits.batch)
            elif heartbeat:
                self.send_entries(leadership, peer, progress, 0)

    def begin_round(self, leadership: Leadership) -> None:
        """Count a broadcast, and remember when it was sent if a lease may begin with it (thesis 6.4)."""
        leadership.round += 1
        if self.limits.leases:
            leadership.sent[leadership.round] = self.clock.steady
            leadership.sent.pop(leadership.round - ROUNDS_REMEMBERED, None)

    def was_lost(self, progress: Progress) -> bool:
        """Return whether entries went unanswered though a later message was answered (5.3: retry)."""
        is_overdue = self.clock.steady - progress.flight_time > 2 * self.limits.heartbeat
        later_round_was_answered = progress.round > progress.flight_round
        return progress.flight > 0 and is_overdue and later_round_was_answered

    def send_entries(self, leadership: Leadership, peer: str, progress: Progress, limit: int) -> None:
        """Send at most `limit` entries, and name the one before them for the consistency check (5.3).

        If they are compacted away, send the snapshot instead (7), and heartbeats for its last entry.
        """
        if limit and self.needs_snapshot(progress):
            self.send_chunk(leadership, peer, progress)
            return
        previous = max(progress.next - 1, self.log.base_index)
        entries = first_batch(self.log.entries(progress.next, limit)) if limit else []
        if entries:
            progress.flight = previous + len(entries)
            progress.flight_round = leadership.round
            progress.flight_time = self.clock.steady
        self.send(
            peer,
            "append_entries",
            term=self.term,
            round=leadership.round,
            previous=previous,
            previous_term=self.log.term_at(previous),
            entries=entries,
            commit=self.commit_index,
            after=None,
        )

    # Handling answers.

    def on_appended(self, follower: str, term: int, round_: int, match: int) -> None:
        """Handle an acknowledgement, and commit what a majority has acknowledged (5.3)."""
        leadership = self.leadership
        progress = self.heard_from(follower, term, round_)
        if leadership is None or progress is None:
            return
        if self.advance(leadership, progress, match):
            self.commit(self.leader_commit(leadership))

    def on_recognised(self, follower: str, term: int, round_: int, match: int) -> None:
        """Handle the answer to a heartbeat, which acknowledges the entry that the heartbeat named."""
        self.on_appended(follower, term, round_, match)

    def on_rejected(
        self,
        follower: str,
        term: int,
        round_: int,
        previous: int,
        conflict_term: int | None,
        conflict_first: int,
    ) -> None:
        """Send earlier entries to a follower that lacks the one at `previous` (5.3)."""
        leadership = self.leadership
        progress = self.heard_from(follower, term, round_)
        if leadership is None or progress is None:
            return
        is_about_newest_message = previous == progress.next - 1
        if is_about_newest_message and previous > progress.match:
            progress.flight = 0
            progress.next = self.next_after_rejection(progress, previous, conflict_term, conflict_first)
            self.await_flush(leadership)

    def on_outdated(self, follower: str, term: int) -> None:
        """Do nothing: `before_message` has already adopted the newer term (5.1)."""

    def advance(self, leadership: Leadership, progress: Progress, match: int) -> bool:
        """Raise a follower's match index and return whether it rose. It never falls (figure 2)."""
        if match <= progress.match:
            return False
        # Only a seeded bug can repeat a term, and so get an answer that matches beyond this log.
        progress.match = min(match, self.log.last_index)
        progress.next = max(progress.next, progress.match + 1)
        progress.update_state(self.commit_index)
        if progress.match >= progress.flight:
            progress.flight = 0
            if progress.next <= self.log.last_index:
                self.await_flush(leadership)
        return True

    def next_after_rejection(
        self, progress: Progress, rejected: int, conflict_term: int | None, conflict_first: int
    ) -> int:
        """Back up over a whole conflicting term at once (5.3, last paragraphs).

        If the leader has entries of that term, the logs may agree up to the last of them;
        otherwise all of the follower's entries of that term are wrong. Say that the follower has term 2 from
        index 4 on. If the leader's term 2 ends at index 5, it sends from 6. If it has no term 2, from 4.
        """
        last_shared = None if conflict_term is None else self.log.last_of_term(conflict_term)
        first = conflict_first if last_shared is None else last_shared + 1
        return max(progress.match + 1, min(first, rejected))

    def leader_commit(self, leadership: Leadership) -> int:
        """Return the highest index that is durable on a majority and may be committed (5.3, 5.4.2)."""
        own = min(self.durability.index, self.log.last_index)
        index = self.majority_of(own, [progress.match for progress in leadership.voters])
        return index if index > self.commit_index and self.may_commit(index) else self.commit_index

    def may_commit(self, index: int) -> bool:
        """Return whether an entry may be committed by counting replicas: only if it is of the current term.

        Older entries are committed along with it (5.4.2, figure 8).
        """
        return self.log.term_at(index) == self.term

    def confirmed_round(self, leadership: Leadership) -> int:
        """Return the newest round that a majority answered in this term, the leader's own answer included."""
        return self.majority_of(leadership.round, [progress.round for progress in leadership.voters])

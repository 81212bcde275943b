"""Log compaction: a snapshot replaces the log's applied prefix (paper 7; thesis 5.1).

Each server compacts independently. Applied entries are committed, so they never change. The snapshot, term,
vote and remaining entries replace the old log in one atomic write, so a crash leaves the old log or the new.

A leader sends its snapshot to a follower that lacks compacted entries. The text is sent in chunks, each with
its offset, one in flight at a time. The follower answers with the length that it has, and sending resumes
from there. Heartbeats continue meanwhile and detect a lost chunk, as they do for entries.

A leader postpones a compaction while a follower is catching up, and keeps some trailing entries in memory.
Otherwise the entries that the follower needs next would be gone each time that it got to them.

The leader's `Leadership` has a `Progress` for each follower: `next` is the next index to send, `heard` the
time of its last answer, and `flight` the last index of the unanswered message. A round numbers the leader's
broadcasts, and answers echo it. The log's base is the last entry that was discarded. A digest is a hash
of the log up to an entry. Notes report to the harness, and `after` names the record that they wait for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .. import log_length
from ..json_text import frozen
from .leader_state import NEVER, FollowerState, Leadership, Progress
from .quorums import Quorums
from .snapshots import EncodedSnapshot, Snapshot

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..contract import Body

TRAILING_SHARE = 0.1
"""How many compacted entries a leader still keeps in memory, as a fraction of `snapshot_after`."""
MAX_TRAILING_ENTRIES = 100_000
"""The most compacted entries that a leader keeps for a follower that is catching up.

A follower that falls further behind starts over with a newer snapshot.
"""


class Compaction(Quorums):
    """Takes snapshots and, on the leader, sends them."""

    # Taking a snapshot.

    def compact_log(self) -> None:
        """Take a snapshot if one is due, and report a growing log to the harness (thesis 5.1.2).

        One is due after `snapshot_after` applied entries. A large state also waits until the log has as many
        bytes as the last snapshot.
        """
        threshold = self.limits.snapshot_after
        is_due = self.applied_since_snapshot() >= threshold and self._log_size.is_worth_compacting()
        if is_due and self.may_compact():
            self.take_snapshot()
        length = self.applied_since_snapshot()
        if log_length.is_worth_a_note(self.last_log_length, length, threshold):
            self.note(
                log_length.NOTE, length=length, threshold=threshold, after=None, **self._log_size.fields()
            )
        self.last_log_length = length

    def applied_since_snapshot(self) -> int:
        """Return how many entries a new snapshot would replace."""
        return self.applied_index - (self.snapshot.index if self.snapshot else 0)

    def may_compact(self) -> bool:
        """Postpone compaction while a responsive follower is catching up from a snapshot (thesis 5.1).

        Otherwise a leader that compacts faster than it sends would send snapshots for ever.
        """
        return self.is_compaction_overdue() or not self._followers_catching_up()

    def _followers_catching_up(self) -> list[Progress]:
        """Return the followers that answer, and have not caught up since they were sent a snapshot."""
        followers = self.leadership.followers.values() if self.leadership else ()
        heard_since = self.clock.steady - self.limits.election_maximum
        behind = (progress for progress in followers if progress.state is not FollowerState.REPLICATING)
        return [progress for progress in behind if progress.heard >= heard_since]

    def is_compaction_overdue(self) -> bool:
        """Return whether the log is over twice its usual length, so that compaction can't wait any longer.

        It otherwise waits for a follower to catch up, which a distant one may never do.
        """
        return self.applied_since_snapshot() >= 2 * self.limits.snapshot_after + log_length.LEAST_STEP

    def trailing_entries(self) -> int:
        """Return how many entries that the new snapshot covers stay in the leader's memory (7).

        Usually that is a tenth of `snapshot_after`, so that a follower that is a little behind needs no
        snapshot. One that is catching up needs more: if it has index 700 and 1,000 are applied, 300 stay.
        """
        usual = int(TRAILING_SHARE * self.limits.snapshot_after) if self.leadership else 0
        needed = (
            self.applied_index - progress.needs_entries_after for progress in self._followers_catching_up()
        )
        return max([usual, *(count for count in needed if count <= MAX_TRAILING_ENTRIES)])

    def take_snapshot(self) -> None:
        """Replace the applied prefix of the log by a snapshot (7).

        The state is copied, because followers may be sent it after the state machine has changed.
        """
        if self.leadership is not None:
            self.save_new_entries(self.leadership)
        index = self.applied_index
        term = self.log.term_at(index)
        digest = self.log.digest_at(index)
        self.log.compact(max(index - self.trailing_entries(), self.log.base_index))
        self.snapshot = Snapshot(
            index=index,
            term=term,
            digest=digest,
            configuration=self.log.configuration_at(index),
            machine=frozen(self.state_machine.snapshot()),
            sessions=self.snapshot_sessions(),
        )
        after = self.save_snapshot(self.snapshot)
        self.note("snapshot-taken", index=index, term=term, digest=digest, after=after)

    def snapshot_sessions(self) -> Mapping[str, tuple[int, Body]]:
        """Keep the sessions in the snapshot: they are part of the replicated state (thesis 6.3)."""
        return dict(self.sessions)

    # Sending a snapshot.

    def needs_snapshot(self, progress: Progress) -> bool:
        """Return whether the next entry for a follower was compacted away (7)."""
        return progress.next <= self.log.base_index

    def send_chunk(self, leadership: Leadership, peer: str, progress: Progress) -> None:
        """Send the next chunk of a snapshot (7, figure 13).

        A transfer stays with its snapshot as long as the log has the entries that follow it.
        """
        transfer = progress.transfer
        if transfer is None or transfer.snapshot.index < self.log.base_index:
            assert self.snapshot is not None
            transfer = progress.begin_transfer(self.snapshot)
        snapshot = transfer.snapshot
        text = self.snapshot_text(snapshot)
        offset = min(transfer.offset, len(text))
        data = text[offset : offset + self.limits.snapshot_chunk]
        progress.flight = snapshot.index
        progress.flight_round = leadership.round
        progress.flight_time = self.clock.steady
        self.send(
            peer,
            "install_snapshot",
            term=self.term,
            round=leadership.round,
            index=snapshot.index,
            index_term=snapshot.term,
            offset=offset,
            data=data,
            done=offset + len(data) == len(text),
            after=None,
        )

    def snapshot_text(self, snapshot: Snapshot) -> str:
        """Return the text of a snapshot, made once for all chunks and followers."""
        if self.encoded is None or self.encoded.last_index != snapshot.index:
            self.encoded = EncodedSnapshot(snapshot.index, snapshot.text())
        return self.encoded.text

    def on_snapshot_received(self, follower: str, term: int, round_: int, index: int, offset: int) -> None:
        """Send the next chunk from the offset that the follower reports (7, figure 13)."""
        leadership = self.leadership
        progress = self.heard_from(follower, term, round_)
        if leadership is None or progress is None:
            return
        transfer = progress.transfer
        if transfer is None or transfer.snapshot.index != index:
            return  # the answer is about another snapshot
        if self.needs_snapshot(progress) and offset != transfer.offset:
            transfer.offset = offset
            self.send_chunk(leadership, follower, progress)

    def heard_from(self, follower: str, term: int, round_number: int) -> Progress | None:
        """Record a follower's answer and return its progress, or None if the answer is out of date."""
        leadership = self.leadership
        if leadership is None or term != self.term:
            return None
        progress = leadership.followers.get(follower)
        if progress is None or round_number < progress.first_round:
            return None
        progress.heard = self.clock.steady
        if round_number > progress.round:
            progress.round = round_number
            progress.confirmed = leadership.sent.get(round_number, NEVER)
        return progress

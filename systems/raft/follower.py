"""The follower's side of log and snapshot replication (Ongaro & Ousterhout 2014, sections 5.3 and 7).

The entry that precedes a message's entries must be in the follower's log. By induction, logs that agree in an
entry agree in all earlier ones (log matching). A follower acknowledges only durable entries.

Heartbeats are messages without entries. They write nothing, so their answers may overtake the answer to
earlier entries. An answer therefore never claims more than its own message matched.

Snapshot chunks are collected until the last arrives. A chunk that doesn't continue the received text is
dropped, so duplicates and late chunks are harmless. The snapshot then replaces the whole log, unless the log
holds the snapshot's last entry. In that case the log is kept, since later entries may have been acknowledged.

`previous` is the index before a message's entries, and `match` is `previous` plus their number.
Answers echo the leader's `round`, the number of its broadcast. A message or a note leaves once the record in
its `after` is durable: `hard_state()` gives that of the term and vote, and `durability.covering(index)` also
covers the log up to an index. The log's base is the last entry that a snapshot has replaced.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .compaction import Compaction
from .snapshots import Incoming, Snapshot, from_text
from .state import LEADER

if TYPE_CHECKING:
    from ..contract import Json


class Follower(Compaction):
    """The follower's rules of AppendEntries and InstallSnapshot."""

    # Entries.

    def on_append_entries(
        self,
        leader: str,
        term: int,
        round_: int,
        previous: int,
        previous_term: int,
        entries: list[list[Json]],
        commit: int,
    ) -> None:
        """Handle entries or a heartbeat, if the log holds the preceding entry (5.3)."""
        if not self.takes_from(leader, term):
            return
        if not self.is_consistent(previous, previous_term):
            self.reject(leader, round_, previous)
            return
        match = previous + len(entries)
        if entries:
            self.take_entries(leader, round_, previous, entries)
        else:
            self.consent(leader, "recognised", round_, match)
        self.commit(self.follower_commit(commit, match))

    def takes_from(self, leader: str, term: int) -> bool:
        """Return whether to accept a leader's message, and if so recognise that server as the leader.

        A leader of an older term is told that it is outdated (5.1).
        """
        if self.is_stale(term):
            self.send(leader, "outdated", term=self.term, after=self.hard_state())
            return False
        if self.role == LEADER:
            # Only a seeded bug gives a term two leaders. Both continue, so that the checker sees them.
            return False
        self.hear_from(leader)
        return True

    def take_entries(self, leader: str, round_number: int, previous: int, entries: list[list[Json]]) -> None:
        """Merge entries into the log and acknowledge them (5.3)."""
        match = previous + len(entries)
        truncated_from, first_new = self.merge(previous, entries)
        has_new_entries = first_new <= match
        if has_new_entries:
            self.adopt_configuration()
        after = self.consent(leader, "appended", round_number, match)
        self.note("acknowledged", first=previous + 1, last=match, term=self.term, after=after)
        durable = self.durability.covering(match)
        if truncated_from is not None:
            self.note("truncated", from_=truncated_from, after=durable)
        if has_new_entries:
            self.note_appended(first_new, durable)

    def consent(self, leader: str, kind: str, round_number: int, match: int) -> int | None:
        """Acknowledge that the logs match up to `match`. Return the record that this waits for (5.3)."""
        after = self.acknowledgement_waits_for(match)
        self.send(leader, kind, term=self.term, round=round_number, match=match, after=after)
        return after

    def acknowledgement_waits_for(self, match: int) -> int | None:
        """Return the disk record that must be synced before entries up to `match` may be acknowledged.

        It covers both the entries and the term. None means that all is durable already (5.3; figure 2).
        """
        self.hard_state()  # writes the term, if it has changed
        return self.durability.covering(match)

    def is_stale(self, term: int) -> bool:
        """Refuse requests from an older term (5.1)."""
        return term < self.term

    def is_consistent(self, previous: int, previous_term: int) -> bool:
        """Accept entries only directly after one that matches the leader's (5.3).

        Compacted entries were committed, so every leader has them (5.4, 7).
        """
        return previous < self.log.base_index or self.log.holds(previous, previous_term)

    def merge(self, previous: int, entries: list[list[Json]]) -> tuple[int | None, int]:
        """Make the log hold the entries after `previous`. Return where it was cut, and the first new index.

        For example, the log has the terms [1, 1, 2, 2], and entries of the terms [1, 3] follow index 1. Index
        2 is held already, and index 3 conflicts. The log becomes [1, 1, 3], and the result is (3, 3).
        """
        held = self.already_held(previous, entries)
        first = previous + 1 + held
        new = entries[held:]
        return (self.append_new(first, new) if new else None), first

    def already_held(self, previous: int, entries: list[list[Json]]) -> int:
        """Return how many of the entries the log already holds.

        They and all later entries are kept, since the message may be old (5.3, figure 2: delete only on a
        conflict, append only new entries).
        """
        held = 0
        for index, (term, _) in enumerate(entries, start=previous + 1):
            if index > self.log.last_index or self.conflicts(index, term):
                break
            held += 1
        return held

    def conflicts(self, index: int, term: int) -> bool:
        """Return whether the entry at `index` has a different term than the leader's (5.3).

        A compacted entry can't conflict: it was committed, so the leader has the same (5.4, 7).
        """
        return index > self.log.base_index and self.log.term_at(index) != term

    def append_new(self, first: int, new: list[list[Json]]) -> int | None:
        """Append entries at `first`. Return `first` if the log was truncated there, otherwise None.

        On a conflict the existing entry is deleted with all that follow it (5.3, figure 2).
        """
        conflict = first <= self.log.last_index
        if conflict:
            self.save_truncation(first)
        self.save_entries(first, new)
        return first if conflict else None

    def reject(self, leader: str, round_number: int, previous: int) -> None:
        """Report where the conflicting term begins, so that the leader can skip all of it (5.3).

        If the log ends before `previous`, no term conflicts, and the first missing index is reported.
        """
        conflict_term = None
        first = self.log.last_index + 1
        if previous < first:
            conflict_term = self.log.term_at(previous)
            first = max(self.log.first_of_term_at(previous), self.log.base_index + 1)
        self.send(
            leader,
            "rejected",
            term=self.term,
            round=round_number,
            previous=previous,
            conflict_term=conflict_term,
            conflict_first=first,
            after=self.hard_state(),
        )

    def follower_commit(self, leader_commit: int, last_new: int) -> int:
        """Follow the leader's commit index, but not past what this message matched (5.3, figure 2)."""
        return min(leader_commit, last_new)

    # Snapshots.

    def on_install_snapshot(
        self,
        leader: str,
        term: int,
        round_: int,
        index: int,
        index_term: int,
        offset: int,
        data: str,
        done: bool,
    ) -> None:
        """Handle a snapshot chunk, and install the snapshot once it is complete (7, figure 13)."""
        if not self.takes_from(leader, term):
            return
        if self.holds_snapshot(index, index_term):
            self.incoming = None
            self.commit(index)
            self.consent(leader, "appended", round_, index)
            return
        incoming = self.part_of(leader, index).with_part(offset, data)
        size = len(incoming.text)
        is_complete = done and size == offset + len(data)
        if is_complete:
            self.incoming = None
            self.install_snapshot(from_text(incoming.text))
            self.consent(leader, "appended", round_, index)
        else:
            self.incoming = incoming
            self.note_transfer(index, size)
            after = self.hard_state()
            self.send(
                leader,
                "snapshot_received",
                term=self.term,
                round=round_,
                index=index,
                offset=size,
                after=after,
            )

    def holds_snapshot(self, index: int, term: int) -> bool:
        """Return whether this server already has all that a snapshot covers, and so keeps its log.

        It does if it has committed up to `index`, or has the snapshot's last entry (section 7, figure 13).
        """
        return index <= self.commit_index or self.log.holds(index, term)

    def part_of(self, leader: str, index: int) -> Incoming:
        """Return what has arrived so far of a leader's snapshot, which is nothing if it is a new one.

        The chunks of any other snapshot are not used (section 7, figure 13).
        """
        incoming = self.incoming
        if incoming is None or (incoming.leader, incoming.term, incoming.index) != (leader, self.term, index):
            return Incoming(leader, self.term, index)
        return incoming

    def install_snapshot(self, snapshot: Snapshot) -> None:
        """Replace the log and the state by the snapshot (7, figure 13)."""
        self.take_over(snapshot)
        self.durability.cut(1)  # nothing of the new log is durable before the write below
        self.adopt_configuration()
        after = self.save_snapshot(snapshot)
        self.note(
            "snapshot-installed",
            index=snapshot.index,
            term=snapshot.term,
            digest=snapshot.digest,
            last=self.log.last_index,
            after=after,
        )

    def commit(self, index: int) -> None:
        """Raise the commit index and note it."""
        if index <= self.commit_index:
            return
        self.commit_index = index
        self.note(
            "committed",
            index=index,
            term=self.log.term_at(index),
            digest=self.log.digest_at(index),
            in_term=self.term,
            role=self.role,
            after=None,
        )

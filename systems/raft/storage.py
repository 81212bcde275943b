"""A Raft server's persistent state and its durability (Ongaro & Ousterhout 2014, figure 2).

The persistent state is the current term, the vote in it, and the log. It is rebuilt from these records:

    term      {"term", "vote"}      both in one record, so the write is atomic
    entries   {"first", "entries"}  append these `[term, command]` at index `first`
    truncate  {"first"}             delete the entries from `first` on
    snapshot  {"snapshot"}          replaces the log up to its index (`snapshots.py`)

After compaction the snapshot is the first record, and the entries begin where it ends.

`persist("TYPE")` writes a record and calls `wrote_TYPE`, which a restart calls again for each record.
A write returns the number of its record, and becomes durable later. `Durability` tracks how far the disk has
got, and tells which record a message has to wait for. Term and vote together are the hard state, as in
etcd.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, ClassVar, NamedTuple

from ..node import Node
from ..transactions import TransactionalMachine
from .log import Log, initial_configuration
from .snapshots import Snapshot, from_content

if TYPE_CHECKING:
    from ..contract import Body, Json
    from ..state_machine import StateMachine
    from .leader_state import Leadership


class TermAndVote(NamedTuple):
    """A term, and the server that was voted for in it."""

    term: int
    vote: str | None


class Storage(Node):
    """The persistent state, and the state machine that the log leads to."""

    machine: ClassVar[type[StateMachine]] = TransactionalMachine
    """The replicated state machine."""

    def setup(self) -> None:
        """Begin in term 0 with an empty log, and with all members in the configuration."""
        self.term = 0
        self.vote: str | None = None
        self.log = Log(configuration=initial_configuration((self.name, *self.peers)))
        self.snapshot: Snapshot | None = None
        # The replicated state machine (section 2), with its client sessions (thesis 6.3).
        self.state_machine = self.machine()
        self.sessions: dict[str, tuple[int, Body]] = {}  # client -> its last `msg_id`, and the answer
        self.commit_index = self.applied_index = 0
        self.saved = TermAndVote(0, None)  # as last written
        self.durability = Durability()
        self.leadership: Leadership | None = None

    # Record handlers.

    def wrote_term(self, term: int, vote: str | None) -> None:
        self.term, self.vote = self.saved = TermAndVote(term, vote)

    def wrote_entries(self, first: int, entries: list[list[Json]]) -> None:
        """Append the entries, unless this server is the leader and has them already (thesis 10.2.1)."""
        if first == self.log.last_index + 1:
            self.log.extend(entries)
        elif self.leadership is None:
            raise ValueError(
                f"A record of {self.name} appends at index {first}, but the log before it ends at "
                f"{self.log.last_index}; the node's log file is damaged."
            )

    def wrote_truncate(self, first: int) -> None:
        self.log.truncate(first)

    def wrote_snapshot(self, snapshot: dict[str, Json]) -> None:
        self.take_over(from_content(snapshot))

    def take_over(self, snapshot: Snapshot) -> None:
        """Restore log, state and sessions from a snapshot, which is all committed (7, figure 13)."""
        self.snapshot = snapshot
        self.log = Log(snapshot.index, snapshot.term, snapshot.digest, snapshot.configuration)
        self.state_machine.restore(snapshot.machine)
        self.sessions = dict(snapshot.sessions)
        self.commit_index = self.applied_index = snapshot.index

    # Writing.

    def hard_state(self) -> int | None:
        """Write the term and the vote to the log if they have changed.

        Return the number of the record that has to be synced for them to be durable, or None if they are.
        """
        if self.saved != (self.term, self.vote):
            self.save_term_and_vote()
        # `Durability.hard`, inlined because this runs several times per step.
        durability = self.durability
        return durability.term if durability.term > durability.newest else None

    def save_term_and_vote(self) -> None:
        """Write term and vote, both in one record: neither may be forgotten (5.2, figure 2)."""
        self.durability.term = self.persist("term", term=self.term, vote=self.vote)

    def save_entries(self, first: int, entries: list[list[Json]]) -> int:
        """Write the entries that end the log from `first` on; return the record's number."""
        record = self.persist("entries", first=first, entries=entries)
        self.durability.wrote_entries(record, self.log.last_index)
        return record

    def save_truncation(self, first: int) -> None:
        """Persist a truncation of the log from `first` on."""
        self.persist("truncate", first=first)
        self.durability.cut(first)
        # Only a seeded bug can make a committed entry conflict. Continue, so that its effects become visible.
        self.commit_index = max(min(self.commit_index, first - 1), self.log.base_index)

    def save_snapshot(self, snapshot: Snapshot) -> int:
        """Replace all records by the snapshot and what is left of the log, in one atomic write (7)."""
        first = snapshot.index + 1
        last = self.log.last_index
        records: list[tuple[str, dict[str, Json]]] = [
            ("snapshot", {"snapshot": snapshot.content()}),
            ("term", {"term": self.term, "vote": self.vote}),
        ]
        if last >= first:
            records.append(("entries", {"first": first, "entries": self.log.entries(first)}))
        record = self.replace_log(records)
        self.durability.wrote_entries(record, last)
        return record


class UnsyncedEntries(NamedTuple):
    """A record that is not durable yet, and where the log ends with it."""

    record: int
    last_index: int


class Durability:
    """Tracks which records, and so which log entries, are durable.

    `index` is the last index up to which the current log would survive a crash. `term` is the newest
    term-and-vote record that effects must wait for.

    For example, record 4 ends the log at index 10 and record 5 at index 12, and neither is durable. An
    acknowledgement of index 11 waits for record 5 (`covering`). After `done(4)`, `index` is 10.
    """

    def __init__(self, index: int = 0) -> None:
        self.index = index
        self.term = -1
        self.newest = -1  # the newest durable record
        self._waiting: deque[UnsyncedEntries] = deque()

    def wrote_entries(self, record: int, last: int) -> None:
        """Register a record of entries up to `last`."""
        self._waiting.append(UnsyncedEntries(record, last))

    def cut(self, first: int) -> None:
        """Register a truncation from `first` on."""
        self.index = min(self.index, first - 1)
        self._waiting = deque(UnsyncedEntries(record, min(last, first - 1)) for record, last in self._waiting)

    def done(self, record: int) -> None:
        """Mark this record and all earlier ones as durable."""
        self.newest = record
        while self._waiting and self._waiting[0].record <= record:
            self.index = self._waiting.popleft().last_index

    def hard(self) -> int | None:
        """Return the number of the record with the current term and vote, or None if it is synced."""
        return self.term if self.term > self.newest else None

    def covering(self, index: int) -> int | None:
        """Return the record that must be synced for term, vote and the log up to `index` to be durable.

        Returns None if they all are durable already.
        """
        needed = self.hard()
        if index > self.index:
            for record, last in self._waiting:
                if last >= index:
                    return record if needed is None else max(record, needed)
        return needed

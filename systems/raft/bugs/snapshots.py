"""Seeded Raft bugs in snapshots and log compaction.

The arguments of `seed` are the bug's number, the kinds of violation that it causes, its source, and the
options of a run that shows it.
"""

from collections.abc import Mapping

from ...contract import Body, Json
from ...system import SeededBugs
from ..node import RaftNode
from ..snapshots import Snapshot

BUGS = SeededBugs({"server": RaftNode}, time_limit=10, nodes=3, on="sim")


@BUGS.seed(
    "R11",
    "LC LIN SMS",
    "openraft issue 511; Ongaro & Ousterhout 2014, section 7",
    settings={"snapshot_after": 1},
)
class CompactedIsConflict(RaftNode):
    """Entries that overlap a follower's snapshot make it delete its log.

    A delayed or duplicated message can start before the snapshot's end. By then this follower may have
    acknowledged more entries than that message contains.
    """

    def merge(self, previous: int, entries: list[list[Json]]) -> tuple[int | None, int]:
        """Treat entries that overlap the follower's snapshot as a conflict, and delete the log after it.

        The correct rule: compacted entries can't conflict (5.4 and 7).
        """
        base = self.log.base_index
        if not entries or previous >= base:
            return super().merge(previous, entries)
        self.save_truncation(base + 1)
        _, first = super().merge(base, entries[base - previous :])
        return base + 1, first


@BUGS.seed(
    "R13",
    "LC LIN SMS",
    "camunda issue 6092; Ongaro & Ousterhout 2014, section 7 and figure 13",
    settings={"snapshot_after": 3},
)
class SnapshotDropsSuffix(RaftNode):
    """A duplicate snapshot discards the log entries that follow it."""

    def holds_snapshot(self, index: int, term: int) -> bool:
        """Always return False, so that a follower replaces its log by every snapshot that it gets.

        The correct rule: a log that extends the snapshot is retained (section 7 and figure 13).
        """
        return False


@BUGS.seed(
    "R15",
    "LC LIN SMS LIVE",
    "redisraft issue 43; Ongaro & Ousterhout 2014, section 7",
    settings={"snapshot_after": 1},
)
class SnapshotLogGap(RaftNode):
    """The log is discarded before the snapshot that replaces it is written."""

    def save_snapshot(self, snapshot: Snapshot) -> int:
        """Delete the log, write the snapshot, and write the remaining entries, in three separate records.

        The correct rule: the snapshot replaces the log in one atomic write (section 7).
        """
        first = snapshot.index + 1
        rest = self.log.entries(first)
        self.persist("truncate", first=1)
        self.persist("snapshot", snapshot=snapshot.content())
        return self.save_entries(first, rest)


# Clients time out before real processes have restarted.
@BUGS.seed(
    "R25",
    "DUP LIN",
    "openraft pull request 2096; Ongaro's thesis, section 6.3",
    workload="kv",
    rate=50,
    settings={"snapshot_after": 1, "election": [0.2, 0.4]},
)
class DedupeNotInSnapshot(RaftNode):
    """The table that deduplicates retries is missing from the snapshot."""

    def snapshot_sessions(self) -> Mapping[str, tuple[int, Body]]:
        """Leave the client sessions out of the snapshot, so that retries are no longer recognised.

        The correct rule: the sessions are part of the replicated state (thesis 6.3).
        """
        return {}


@BUGS.seed("R27", "GROWTH", "splitbrain 0.9.0; Ongaro's thesis, section 5.1", settings={"snapshot_after": 8})
class CompactionWaitsForever(RaftNode):
    """A leader takes no snapshot until a follower has caught up, which a distant one never does."""

    def is_compaction_overdue(self) -> bool:
        """Always return False, so that compaction waits for a lagging follower without limit.

        The correct rule: a log that has grown too long is compacted anyway.
        """
        return False

"""The claim that a node's log stays bounded: the limit, and when a node reports its log's length.

A node is due to compact its log when the log's length reaches a threshold. It may put that off for a while,
but not past `limit_for`. It notes `log-length {length, threshold}` each time that the log has grown by a
further step, so a log that is never compacted shows in a few notes, and a short one in none.

Compaction writes the whole state. So that the cost of a write stays level, a node with a large state also
waits until its log has as many bytes as that state (Ongaro's thesis, section 5.1.2). Its notes then have
`bytes` and `state_bytes` too, and its log is too long only if it is past both limits.

A note has `kept` if the node's `compact_state` has chosen to keep the log. A subclass of a built-in system
that does so has not claimed a bound, unless it says `bounded_log = True` itself.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

NOTE = "log-length"
SETTINGS = ("compact_after", "snapshot_after")
"""The settings that say after how many records a log is compacted: that of `Node`, and that of Raft."""
LEAST_STEP = 50
SMALL_STATE_BYTES = 16_384
"""A state of up to this size is always worth a snapshot, which costs little more than one record."""
MAX_BYTES_FOR_EACH_OF_THE_STATE = 3


class LogSize:
    """The bytes of a node's log: those of the state at its last compaction, and all others.

    Both count from a restart, so the first compaction after one is due by the number of records alone.
    """

    def __init__(self) -> None:
        self.state_bytes = 0
        self.bytes = 0

    def replace(self, kinds: Sequence[str], texts: Sequence[str]) -> None:
        """Set the byte counts from the records of a log that has just been compacted.

        A record counts as state if it is the only one of its type. Several of one type are log entries that
        were carried over.
        """
        counts = Counter(kinds)
        self.state_bytes = sum(
            len(text) for kind, text in zip(kinds, texts, strict=True) if counts[kind] == 1
        )
        self.bytes = sum(map(len, texts)) - self.state_bytes

    def is_worth_compacting(self) -> bool:
        return self.state_bytes <= max(self.bytes, SMALL_STATE_BYTES)

    def fields(self) -> dict[str, int]:
        """Return the byte counts to add to a `log-length` note, or {} if the node's state is small."""
        is_small = self.state_bytes <= SMALL_STATE_BYTES
        return {} if is_small else {"bytes": self.bytes, "state_bytes": self.state_bytes}


def limit_for(threshold: int) -> int:
    """Return the most records that a log may have if it is due for compaction at `threshold` records.

    That is three times the threshold, plus a constant for the tiny thresholds that a search tries.
    """
    return 3 * threshold + 2 * LEAST_STEP


def is_worth_a_note(before: int, length: int, threshold: int) -> bool:
    """Return whether a log that has grown to `length` has passed a multiple of half the threshold."""
    step = max(threshold // 2, LEAST_STEP)
    return length // step > before // step

"""The claim that a node's log stays bounded: the limit, and when a node reports its log's length.

A node is due to compact its log at a *threshold*. It may put that off for a while, but not past `limit_for`.
It notes `log-length {length, threshold}` each time that the log has grown by a further step, so a log that is
never compacted shows in a few notes, and a short one in none.
"""

NOTE = "log-length"
SETTINGS = ("compact_after", "snapshot_after")
"""The settings that hold the threshold, of `Node` and of Raft."""
LEAST_STEP = 50


def limit_for(threshold: int) -> int:
    """Return the greatest length that a log may have. The constant is for the tiny thresholds of a search."""
    return 3 * threshold + 2 * LEAST_STEP


def is_worth_a_note(before: int, length: int, threshold: int) -> bool:
    """Return whether a log that has grown to `length` has passed a multiple of half the threshold."""
    step = max(threshold // 2, LEAST_STEP)
    return length // step > before // step

"""Finds the messages that the simulated network lost, duplicated or delayed, apart from planned faults.

A verdict that named only the planned faults would make it seem that a healthy cluster had failed, when a lost
or late message was the cause. So these events are stored with the run, and the report lists those that came
before the violation (`report/witness/where.py`).
"""

from __future__ import annotations

from statistics import median_high
from typing import TYPE_CHECKING

from ..spec.mishaps import LateMessage, Mishaps

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends.sim.trace import TraceEntry

LATE_NS = 50_000_000
LATE_FACTOR = 5
"""A message is late if it takes longer than both `LATE_NS` and `LATE_FACTOR` times the median delay."""
MOMENT_NS = 100_000_000
"""Of the late messages that a node gets within this time, only the one with the longest delay is kept."""


def longest_usual_delay(delays: Sequence[int]) -> int:
    """Return the longest delay at which a message doesn't count as late, given all delays of a run."""
    return max(LATE_NS, LATE_FACTOR * median_high(delays or [0]))


def mishaps_of(entries: Sequence[TraceEntry]) -> Mishaps | None:
    """Return the times of the first loss and the first duplicate in a trace, and the late messages.

    Return None if there is none of these. An entry's `message` is the number of the message that it is about.
    """
    sent = {entry.message: entry.time for entry in entries if entry.kind == "send"}
    arrivals = [entry for entry in entries if entry.kind == "receive" and entry.message in sent]
    usual = longest_usual_delay([arrival.time - sent[arrival.message] for arrival in arrivals])
    late: dict[tuple[str, int], LateMessage] = {}
    delivered = set()
    for arrival in arrivals:
        delay = arrival.time - sent[arrival.message]
        node_and_moment = (arrival.node, arrival.time // MOMENT_NS)
        longest_so_far = late[node_and_moment].delay if node_and_moment in late else usual
        if delay > longest_so_far:
            kind = str(arrival.fields.get("type"))
            is_copy = arrival.message in delivered
            late[node_and_moment] = LateMessage(
                arrival.time, arrival.node, arrival.peer, kind, delay, is_copy
            )
        delivered.add(arrival.message)
    losses = (entry.time for entry in entries if entry.kind == "lost" and entry.fields == "loss")
    copies = (entry.time for entry in entries if entry.kind == "copy")
    mishaps = Mishaps(next(losses, None), next(copies, None), tuple(late.values()))
    return None if mishaps == Mishaps() else mishaps

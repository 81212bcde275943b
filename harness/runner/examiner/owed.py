"""Keeps track of what each node owes, and says which kind of operation its clients should send next.

A node *owes* a kind of operation from the time at which a fault begins or ends. It also owes it once such an
operation has failed at any node, since it may be the only one that serves that kind. A later success settles
that, so the usual load settles most. For the rest, the node's clients ask the workload for that kind
(`Context.wanted`). That adds no operation, so the rate stays as it is. Times are nanoseconds.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...judging.rules.attempts import was_served

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...generators import Completion

LEFT_TO_CHANCE = 2 * SECOND // 5
"""For this long after a kind comes to be owed, and after each try, the workload chooses operations freely.

Writes right after every fault would cover up what the fault has lost. It is less than the slack of a plan's
long windows.
"""


@dataclass
class _Owed:
    since: int
    """Only an operation that is sent from then on can settle it."""
    unsent_since: int
    sent: int | None = None
    asked: int = 0
    """When the workload was last asked for this kind. It may have sent another."""


class OwedOperations:
    """The `kinds` of operation that each of `nodes` owes. It is asked for one once in `interval`."""

    def __init__(self, kinds: Sequence[str], nodes: int, interval: int = LEFT_TO_CHANCE) -> None:
        self.nodes = nodes
        self._kinds = kinds
        self._interval = interval
        self._owed: list[dict[str, _Owed]] = [{} for _ in range(nodes)]
        self._last_success = [0] * nodes

    def __bool__(self) -> bool:
        return any(self._owed)

    def owe_everything(self, since: int) -> None:
        """Let each node owe each kind, because a fault began or ended.

        A kind that is still unsent keeps its turn. Otherwise a volley of short faults would put it off for
        ever.
        """
        for owed in self._owed:
            unsent = {kind: entry.unsent_since for kind, entry in owed.items() if entry.sent is None}
            owed.update({kind: _Owed(since, unsent.get(kind, since)) for kind in self._kinds})

    def due(self, node: int, now: int, *, is_calm: bool) -> str | None:
        """Return the kind that a node should be asked for now, if any.

        Under a fault, a node that serves nothing is asked only once. Further tries would tell nothing about
        that kind, and keep its clients from the reads that may be stale.
        """

        def is_due(entry: _Owed) -> bool:
            if entry.sent is None:
                return now >= entry.unsent_since + self._interval
            return now >= entry.sent + self._interval and (is_calm or self._last_success[node] > entry.sent)

        due = {kind: entry.asked for kind, entry in self._owed[node].items() if is_due(entry)}
        return min(due, key=due.__getitem__, default=None)

    def note_asked(self, node: int, kind: str, now: int) -> None:
        """Record that the workload was asked for a kind that is due."""
        self._owed[node][kind].asked = now

    def note_sent(self, node: int, kind: str, now: int) -> None:
        """Record that an operation went out to a node."""
        if entry := self._owed[node].get(kind):
            entry.sent = now

    def note_success(self, node: int, done: Completion) -> None:
        """Let a success settle what its node owes, unless it was sent before that was owed."""
        self._last_success[node] = done.time
        entry = self._owed[node].get(done.invocation.f)
        if entry and done.invocation.time >= entry.since:
            del self._owed[node][done.invocation.f]

    def note_failure(self, done: Completion) -> None:
        """Let each node owe the kind of an operation that was not served."""
        if done.invocation.f in self._kinds and not was_served(done.type, done.error):
            for owed in self._owed:
                owed.setdefault(done.invocation.f, _Owed(done.time, done.time))

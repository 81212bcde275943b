"""Linearizable reads without writing to the log (thesis, section 6.4; 2014 paper, section 8).

A leader may have been deposed without knowing it, so its state may be stale, and a new leader does not know
at first which of its entries are committed. Hence a read

1. waits for an entry of the leader's own term to be committed, so that the leader knows all commits;
2. records the commit index at its arrival (ReadIndex);
3. waits until a majority has answered a broadcast begun after its arrival, in the same term, which proves
   that no newer leader had committed anything by that broadcast;
4. waits until its index is applied, and is answered from the state machine.

Step 1 is implemented by making a read's index at least that of the leader's first entry, a no-op at
`leadership.start`. For step 3, broadcasts are numbered as rounds: a read that arrives in round 7 waits
until a majority has answered round 8. `await_flush` schedules a broadcast, and `serve_reads` runs after each
event.

*Leases* (6.4.1), if enabled, replace the messages of step 3 by a clock. A server that heard from a leader
denies votes for the minimum election timeout E (4.2.3). So once a majority has answered a broadcast, no other
leader can be elected until E after the broadcast was sent, since each voter received it later. Until then
the leader may answer reads at once.

Leader and voters measure E on their own clocks, whose rates may differ from true time by the fraction b
(setting `clock_bound`). A voter waits at least E / (1 + b) of true time, and a span L on the leader's clock
lasts at most L / (1 - b). So a lease may last L = E (1 - b) / (1 + b), which is 267 ms for E = 400 ms and
b = 0.2.

Leases also rely on the following:

- A restarted voter has forgotten when it heard from a leader, so it assumes that it just did.
- A leader grants no votes, and its lease ends with its leadership.
- The lease is computed from the members of the newest configuration. Only an adjacent configuration could
  elect another leader meanwhile, and its majorities overlap those of the newest (4.1).
- The clock is read when a step begins, after the request has arrived. If the process pauses during the step,
  the answer is late but still correct: the read took effect when the clock was read.

Clocks that jump, or drift by more than b, break linearizability. `reads: "index"` depends on no clock.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .leader_state import NEVER, Leadership, PendingRead
from .replication import Replication

if TYPE_CHECKING:
    from ..contract import Json
    from ..node import Request


class Reads(Replication):
    """The rules of reads."""

    def await_read(self, leadership: Leadership, request: Request, operation: dict[str, Json]) -> None:
        """Queue a read, and schedule heartbeats to confirm the leader unless it has a lease (thesis 6.4)."""
        leadership.reads.append(
            PendingRead(request, operation, self.read_index(leadership), leadership.round + 1)
        )
        if not self.holds_lease(leadership):
            self.await_flush(leadership)

    def read_index(self, leadership: Leadership) -> int:
        """Return the log index that must be applied before a read is answered (thesis 6.4).

        That is the commit index, but at least the index of the leader's first entry in its term.
        """
        return max(self.commit_index, leadership.start)

    def serve_reads(self, leadership: Leadership) -> None:
        """Answer the reads whose round is confirmed and whose index is applied (thesis 6.4)."""
        while leadership.reads:
            read = leadership.reads[0]
            if read.read_index > self.applied_index or not self.is_confirmed(leadership, read):
                break
            leadership.reads.popleft()
            self.reply(read.request, self.state_machine.apply(read.operation, self.clock.wall), after=None)
            self.note(
                "read-answered",
                client=read.request.client,
                msg_id=read.request.msg_id,
                index=self.applied_index,
                lease=self.holds_lease(leadership),
                after=None,
            )
        if leadership.reads and self.is_round_due_for_reads(leadership):
            self.await_flush(leadership)

    def is_confirmed(self, leadership: Leadership, read: PendingRead) -> bool:
        """Return whether a lease, or a round after the read arrived, confirms leadership (thesis 6.4)."""
        return self.holds_lease(leadership) or self.confirmed_round(leadership) >= read.round

    # Leases.

    def holds_lease(self, leadership: Leadership) -> bool:
        """Return whether, by this server's clock, no other leader can exist yet (thesis 6.4.1)."""
        return self.limits.leases and self.clock.steady - self.lease_start(leadership) < self.lease_duration()

    def lease_start(self, leadership: Leadership) -> int:
        """Return when the newest round that a majority answered was sent (thesis 6.4.1)."""
        return self.majority_of(self.clock.steady, [progress.confirmed for progress in leadership.voters])

    def lease_duration(self) -> int:
        """Return how long a leader's lease lasts, in nanoseconds (thesis 6.4.1).

        It is the minimum election timeout, shortened for the drift of both the leader's and a voter's clock.
        """
        bound = self.limits.clock_bound
        return int(self.limits.election_minimum * (1 - bound) / (1 + bound))

    def contact_after_restart(self) -> int:
        """Assume that a leader was heard of just before the restart: it may hold a lease (thesis 6.4.1)."""
        return self.clock.steady if self.limits.leases else NEVER

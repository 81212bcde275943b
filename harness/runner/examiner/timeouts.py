"""Makes clients wait longer when their operations keep timing out.

A node that seems silent may only be slower than our timeout. Before the
judge blames it, some clients have waited for longer. If those clients
are answered, all keep the longer timeout for as long as answers come late.

A client with a longer timeout whose request is lost won't see the node come back. So where a node has several
clients, its second one keeps the usual timeout until the others have been answered.

A thorough run tries harder: its clients wait for up to twice the time of a recovery, and also if only some
operations time out. They also wait if requests time out over links that we have made slow or lossy: a leader
with such links stays in office, and may need many times as long for an answer. Every run is thorough but the
brief simulated cases of a search, which are repeated instead (`judging/repeats/follow_up.py`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...faults.occurrence import Phase
from ...judging.rules.attempts import FOREVER
from ...judging.rules.outages import has_lasted
from ...judging.rules.thresholds import LIVENESS_TIMEOUT_FACTOR, MIN_REFUSALS, PROGRESS_INTERVAL, SETTLE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...faults.occurrence import Occurrence
    from ...faults.status import PlanStatus
    from ...judging.rules.attempts import Attempts
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from ..interpreter import Interpreter

LEAST_TIMEOUT_FACTOR = 3
"""A lengthened timeout is at least this many times the usual one.

For a smaller increase, an adapter would keep its client library's timeout.
"""


class Timeouts:
    """Lets clients wait longer when operations keep timing out, to tell a slow node from a silent one."""

    def __init__(self, spec: RunSpec, resolved: Resolved, attempts: Attempts) -> None:
        self._attempts = attempts
        self._timeout = round(spec.operation_timeout * SECOND)
        self._recovery = round(resolved.system.recovery * SECOND)
        self._is_thorough = not spec.brief
        slowest_answer = self._recovery * (LIVENESS_TIMEOUT_FACTOR - 1 if self._is_thorough else 1)
        self._longer_timeout = max(slowest_answer, LEAST_TIMEOUT_FACTOR * self._timeout)
        # The owner of a running system has chosen how long we may hold its connections.
        self._may_wait = self._timeout < slowest_answer and not (spec.endpoints or spec.plan.trials)
        self._next_wait = self._longer_until = 0
        self._long_waits = range(0)
        """The last period in which clients used the longer timeout, to see whether answers are late."""
        nodes = len(resolved.served(spec))
        self._second_clients = range(nodes, 2 * nodes)
        self._all_longer_from = spec.later_timeout.since if spec.later_timeout else FOREVER

    def adjust(self, now: int, interpreter: Interpreter, status: PlanStatus) -> None:
        """Set the clients' timeout for their next operations."""
        faults = status.in_phase(Phase.ON, Phase.ENDING)
        self.look(now, interpreter, has_faults=bool(faults))
        if self._is_thorough and self._may_wait and self._are_held_up_by(faults, now):
            interpreter.timeout = self._longer_timeout
        elif self._long_waits and now < self._all_longer_from:
            self._keep_asking(now, interpreter)

    def look(self, now: int, interpreter: Interpreter, *, has_faults: bool) -> None:
        """Set the clients' timeout by how their last operations ended."""
        if not self._may_wait:
            return
        hanging = []
        for track in self._attempts.by_node.values():
            failures = track.last_refusals(now - 2 * (self._recovery + SETTLE + self._timeout), now)
            are_timeouts = not any(attempt.is_prompt for attempt in failures[-MIN_REFUSALS:])
            if are_timeouts and track.last_served() and has_lasted(failures, max(self._recovery, SETTLE)):
                hanging.append(failures)
        longer_timeout = self._longer_timeout
        if has_faults:  # a client that waited out a fault would miss the recovery
            self._next_wait = now + self._recovery
            self._longer_until = 0
        elif self._longer_until and self._answers_late(now):
            self._longer_until = now + self._timeout
        elif now >= self._next_wait and (hanging or self._keep_timing_out(now)):
            # Each client gets one long wait. The proof of an outage needs many short ones. If only some
            # operations time out, it takes longer until one of those is sent.
            self._longer_until = now + (self._timeout if hanging else self._recovery)
            self._next_wait = now + 2 * longer_timeout
            self._long_waits = range(now, now + longer_timeout)
        interpreter.timeout = longer_timeout if now < self._longer_until else self._timeout

    def _keep_asking(self, now: int, interpreter: Interpreter) -> None:
        """Time out the operations of each node's second client as usual, while other clients wait for longer.

        That client keeps sending new requests, and so notices when the node is back.
        """
        for operation in interpreter.open_operations:
            is_second = operation.process % interpreter.concurrency in self._second_clients
            is_due = operation.time in self._long_waits and now >= operation.time + self._timeout
            is_slow_anyway = operation.f in interpreter.longer_timeouts
            if is_second and is_due and not is_slow_anyway and not self._answers_late(now):
                interpreter.time_out(operation, now)
                # Its next operation may need a longer timeout.
                if now + PROGRESS_INTERVAL in self._long_waits:
                    interpreter.timeout = self._longer_timeout

    def _are_held_up_by(self, faults: Sequence[Occurrence], now: int) -> bool:
        """Return whether the faults only make links slow or lossy, and a recent operation timed out."""
        if not faults:
            return False
        recent = self._attempts.all.within(now - self._longer_timeout - self._timeout, now)
        late = (attempt.ended for attempt in recent if attempt.duration >= self._timeout)
        if (last_late := max(late, default=None)) is None:
            return False
        records = [fault.record() for fault in faults]
        do_only_strain = all(record.strained and record.strained == record.impaired for record in records)
        return do_only_strain and last_late > min(record.began or now for record in records)

    def _keep_timing_out(self, now: int) -> bool:
        """Return whether some node has kept letting operations time out, while it served other operations."""
        if not self._is_thorough:
            return False
        for track in self._attempts.by_node.values():
            recent = track.within(now - 2 * (self._recovery + self._timeout), now)
            timeouts = [attempt for attempt in recent if attempt.status == "info" and not attempt.is_prompt]
            if has_lasted(timeouts, self._recovery) and track.first_served(timeouts[0].invoked):
                return True
        return False

    def _answers_late(self, now: int) -> bool:
        """Return whether a recently served operation took longer than the usual timeout.

        In a run that is not thorough, such as a search's brief simulated case, only each node's last answer
        is considered.
        """
        answers = [track.last_served() for track in self._attempts.by_node.values()]
        if self._is_thorough:
            answers += (
                attempt
                for attempt in self._attempts.all.within(now - self._longer_timeout, now)
                if attempt.served
            )
        return any(answer and answer.duration > self._timeout for answer in answers)

"""What clients do differently once their operations have timed out for as long as a recovery may take.

A node that seems silent may only be slower than our timeout, or may hang on one kind of operation. Before the
judge blames it, some clients have waited for longer, and it has been sent more than reads.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..faults.occurrence import Phase
from ..generators.base import EXHAUSTED, Answer, Context, Generator, Invocation, Liftable, Wrapper
from ..generators.timing import Paced
from ..judging.gather import only_reads
from ..judging.rules.attempts import READS
from ..judging.rules.service import has_lasted
from ..judging.rules.thresholds import MIN_REFUSALS, SETTLE

if TYPE_CHECKING:
    from ..faults.nemesis import Nemesis
    from ..judging.rules.attempts import Attempts
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .interpreter import Interpreter
    from .loop import Watcher

MAX_SKIPPED_READS = 500
LEAST_PATIENCE_FACTOR = 3
"""A patient client waits at least this many timeouts. For less, an adapter keeps its library's timeout."""


class StalledClients:
    """Watches the `attempts` of a run."""

    def __init__(self, spec: RunSpec, resolved: Resolved, attempts: Attempts) -> None:
        self._attempts = attempts
        self._timeout = round(spec.operation_timeout * SECOND)
        self._recovery = round(resolved.system.recovery * SECOND)
        # The owner of a running system has chosen how long we may hold its connections.
        self._may_wait = self._timeout < self._recovery and not (spec.endpoints or spec.plan.trials)
        self._may_skip_reads = resolved.workload.__module__.startswith("splitbrain.workloads.")
        self._next_wait = self._patient_until = 0
        self.wants_writes = False

    def with_writes(self, operations: Liftable) -> Liftable:
        """Let a built-in workload leave a stretch of mostly reads while a node hangs on nothing but reads."""
        if not (self._may_skip_reads and isinstance(operations, Paced)):
            return operations
        return operations.around(_SkippingReads(operations.inner, self))

    def watching(self, watch: Watcher) -> Watcher:
        """Return a progress callback that calls `look`, and then `watch`."""

        def both(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
            self.look(now, interpreter, has_faults=bool(nemesis.status.in_phase(Phase.ON, Phase.ENDING)))
            watch(phase, now, interpreter, nemesis)

        return both

    def look(self, now: int, interpreter: Interpreter, *, has_faults: bool) -> None:
        """Adapt the clients to what they have seen."""
        hanging = []
        for track in self._attempts.by_node.values():
            failures = track.last_refusals(now - 2 * (self._recovery + SETTLE + self._timeout), now)
            are_timeouts = not any(attempt.is_prompt for attempt in failures[-MIN_REFUSALS:])
            if are_timeouts and track.last_served() and has_lasted(failures, max(self._recovery, SETTLE)):
                hanging.append(failures)
        self.wants_writes = any(all(each.kind in READS for each in failures) for failures in hanging)
        if not self._may_wait:
            return
        patience = max(self._recovery, LEAST_PATIENCE_FACTOR * self._timeout)
        if has_faults:  # a client that waited out a fault would miss the recovery
            self._next_wait = now + self._recovery
            self._patient_until = 0
        elif self._patient_until and self._answers_late():
            self._patient_until = now + self._timeout
        elif hanging and now >= self._next_wait:
            # Each client gets one long wait. The proof of an outage needs many short ones.
            self._patient_until = now + self._timeout
            self._next_wait = now + 2 * patience
        interpreter.timeout = patience if now < self._patient_until else self._timeout

    def _answers_late(self) -> bool:
        """Return whether some node's last answer reached only a patient client. Then all stay patient."""
        answers = (track.last_served() for track in self._attempts.by_node.values())
        return any(answer and answer.ended - answer.invoked > self._timeout for answer in answers)


@dataclass(frozen=True, slots=True)
class _SkippingReads(Wrapper):
    """The operations of `inner`, but no reads while the clients want writes and `inner` has some."""

    clients: StalledClients

    def op(self, context: Context) -> Answer:
        answer, inner = later, following = self.inner.op(context)
        for _ in range(MAX_SKIPPED_READS if self.clients.wants_writes else 0):
            if not isinstance(later, Invocation):
                break
            if later.f not in READS and not only_reads(later.f, later.value):
                return later, self.around(following)
            later, following = following.op(context)
        return EXHAUSTED if answer is None else (answer, self.around(inner))

    def around(self, inner: Generator) -> Generator:
        return self if inner is self.inner else _SkippingReads(inner, self.clients)

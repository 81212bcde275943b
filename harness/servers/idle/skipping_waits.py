"""The waits of a run with `--skip-idle`, in which the nodes' clocks jump ahead while all of them sleep.

Each wait calls `IdleTime` again and again to skip a little, and tells it the time up to which it may skip.
That is at most the `horizon` of the run's `Facts`. Nothing is skipped during the warm-up. Times are
nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...generators import time_limit
from ...runner.loop import NEVER
from ...runner.waits import Waits
from .waits import IdleTime

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...backends.process_cluster import ProcessCluster
    from ...generators import Liftable
    from ...judging.rules.facts import Facts
    from ...judging.rules.waiting import Next
    from ...runner.ongoing_run import OngoingRun
    from ...runner.pacing import Pacer
    from ...runner.waits import Send


class SkippingWaits(Waits):
    """The waits of one run, such as for recovery, with idle time skipped during them.

    In a replay with `--true-time` the waits are just as long, but nothing is skipped.
    """

    def __init__(self, run: OngoingRun, cluster: ProcessCluster) -> None:
        super().__init__(run)
        self._idle = IdleTime(run.loop, cluster)
        run.may_measure = lambda: not self._idle.is_skipping

    def for_judge(self, phase: str, question: Callable[[Facts], Next]) -> Next:
        began = self._run.now()
        horizon = self._run.recent_facts().horizon
        answer = self._ask_judge(phase, question, lambda: self._idle.turn(began, horizon))
        self._idle.stop()
        return answer

    def for_group(self, pacer: Pacer) -> None:
        is_paced = self._run.spec.plan.paced
        self._run_group(pacer, lambda: self._idle.during_fault(NEVER if is_paced else pacer.end))
        self._idle.stop()

    def for_healing(self) -> None:
        self._heal(self._idle.during_fault)
        self._idle.stop()

    def before_final(self, send: Send) -> None:
        """Before the final operations, send the workload's readiness checks, if it has any.

        They may go on for all the time that can still be skipped. This is for a system whose usual operations
        don't show whether it has recovered.
        """
        run = self._run
        seconds_left = (run.facts().horizon - run.now()) / SECOND
        options = run.workload.settle(run.spec.workload_options)
        if seconds_left > 0 and (checks := run.workload.until_ready(options)) is not None:
            send(time_limit(seconds_left, checks), lambda: 0)

    def for_final(
        self, operations: Liftable, deadline: Callable[[], int], waiting_since: Callable[[], int] | None
    ) -> bool:
        """Run the final operations, and return whether they completed.

        Idle time is skipped only if they are waiting for the system, which `waiting_since` then tells. Other
        final operations have time limits of their own.
        """
        if waiting_since is None:
            return self._run_final(operations, deadline)
        began = self._run.now()
        horizon = self._run.facts().horizon
        is_complete = self._run_final(
            operations, deadline, lambda: self._idle.turn(max(began, waiting_since()), horizon)
        )
        self._idle.stop()
        return is_complete

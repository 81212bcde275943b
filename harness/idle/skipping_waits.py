"""The waits of a run with `--skip-idle`, in which the nodes' clocks jump ahead while all of them sleep.

Each wait gives `IdleTime` its turns, and tells it how far it may go: up to the `horizon` of the judge's facts
at most. The warm-up skips nothing. Times are nanoseconds.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..generators import time_limit
from ..runner.loop import NEVER
from ..runner.waits import Waits
from .waits import IdleTime

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..backends.process_cluster import ProcessCluster
    from ..generators import Liftable
    from ..judging.rules.facts import Facts
    from ..judging.rules.waiting import Next
    from ..runner.ongoing_run import OngoingRun
    from ..runner.pacing import Pacer
    from ..runner.waits import Send


class SkippingWaits(Waits):
    """Those of one run. In a replay with `--true-time` they are as long, but nothing is skipped."""

    def __init__(self, run: OngoingRun, cluster: ProcessCluster) -> None:
        super().__init__(run)
        self._idle = IdleTime(run.phases, cluster)
        run.may_measure = lambda: not self._idle.is_skipping

    def for_judge(self, phase: str, question: Callable[[Facts], Next]) -> Next:
        began = self._run.now()
        horizon = self._run.recent_facts().horizon
        answer = self._ask_judge(phase, question, lambda: self._idle.turn(began, horizon))
        self._idle.stop()
        return answer

    def for_slot(self, pacer: Pacer) -> None:
        is_paced = self._run.spec.plan.paced
        self._run_slot(pacer, lambda: self._idle.during_fault(NEVER if is_paced else pacer.end))
        self._idle.stop()

    def for_healing(self) -> None:
        self._heal(self._idle.during_fault)
        self._idle.stop()

    def before_final(self, send: Send) -> None:
        """Give the time that may be skipped to a system whose usual operations don't show if it is back."""
        run = self._run
        seconds_left = (run.facts().horizon - run.now()) / SECOND
        options = run.workload.settle(run.spec.workload_options)
        if seconds_left > 0 and (checks := run.workload.until_ready(options)) is not None:
            send(time_limit(seconds_left, checks), lambda: 0)

    def for_final(
        self, operations: Liftable, deadline: Callable[[], int], waiting_since: Callable[[], int] | None
    ) -> bool:
        """Skip idle time only if the operations wait for the system. Others have time limits of their own."""
        if waiting_since is None:
            return self._run_final(operations, deadline)
        began = self._run.now()
        horizon = self._run.facts().horizon
        is_complete = self._run_final(
            operations, deadline, lambda: self._idle.turn(max(began, waiting_since()), horizon)
        )
        self._idle.stop()
        return is_complete

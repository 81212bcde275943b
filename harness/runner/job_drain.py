"""The final phase of a workload with background jobs, which waits until the jobs have ended.

The workload learns of their ends from the nodes' notes. `job_timeout` is how long a queue may hold a job
back. It is 0 if the workload awaits notes about something other than jobs.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..judging.rules.thresholds import WAIT_FACTOR
from .final_operations import FinalOperations

if TYPE_CHECKING:
    from ..generators import Liftable
    from ..judging.rules.facts import Facts
    from .ongoing_run import OngoingRun
    from .waits import Waits


class JobDrain(FinalOperations):
    """The final operations of a workload with background jobs: a drain, which waits for the jobs to end."""

    @property
    def has_read(self) -> bool:
        """Always False, since waiting for the jobs gives replicas time to catch up anyway."""
        return False

    def _send_own(self, operations: Liftable) -> None:
        """Send the operations that wait for the jobs to end. With `--skip-idle`, that wait may be skipped."""
        self._send_final(operations, (lambda: 0) if self._run.facts().job_timeout else None)

    def _time_limit(self, facts: Facts) -> int:
        return super()._time_limit(facts) + WAIT_FACTOR * facts.job_timeout


def final_operations_of(run: OngoingRun, waits: Waits) -> FinalOperations:
    """Return the final phase that fits a run's workload."""
    return (JobDrain if run.workload.awaited_notes else FinalOperations)(run, waits)

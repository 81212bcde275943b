"""Times out requests that a fault may have lost, so that clients can test whether the system has recovered.

A lost request is never answered, however soon the system recovers. If the clients' timeout is long, they may
all wait through the time that the system has to recover, and the run could not tell whether it did. So when
half of that time has passed without a success, the waiting operations time out early, and their threads go on
as new clients. This is repeated each quarter of that time. One operation is left to wait, since the system
may only be slow.

For example, a system claims to recover in 4 s, clients wait for 10 s, and a kill is over at 20 s. If nothing
has succeeded since, new clients ask at 22 s and at 23 s.
"""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...judging.gather import unplanned_faults
from ...judging.rules.timeline import timeline_of
from ...spec.ending import Ending

if TYPE_CHECKING:
    from ...faults.status import PlanStatus
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from ..fact_recorder import FactRecorder
    from ..interpreter import Interpreter


class LostRequests:
    """Times out requests that a fault may have lost, so that new clients see whether the system is back."""

    def __init__(self, spec: RunSpec, resolved: Resolved, recorder: FactRecorder) -> None:
        system = resolved.system
        self._spec = spec
        self._recorder = recorder
        self._recovery = round(system.recovery * SECOND)
        is_recovery_judged = "served-after-faults" not in system.skipped_gates and not spec.plan.safety_only
        has_usual_load = spec.operations is None and not spec.plan.trials
        self._is_wanted = is_recovery_judged and has_usual_load
        self._long_waits_until = 0

    def look(self, now: int, interpreter: Interpreter, status: PlanStatus) -> None:
        """Time out pending operations early if nothing has succeeded since a fault began or ended.

        This starts when half of the system's time to recover has passed.
        """
        # Clients with a shorter timeout ask anew by themselves.
        if 2 * interpreter.timeout > self._recovery:
            self._long_waits_until = max(self._long_waits_until, now + interpreter.timeout)
        if not self._is_wanted or now >= self._long_waits_until or interpreter.is_idle:
            return
        unplanned = unplanned_faults(self._spec, self._recorder.crashes.items())
        times = (status.last_change, *(time for fault in unplanned for time in (fault.began, fault.cleared)))
        changed = max((time for time in times if time and time <= now), default=None)
        if changed is None:
            return
        is_late_in_recovery = self._recovery // 2 <= now - changed < self._recovery
        if not is_late_in_recovery or self._recorder.attempts.all.first_served(changed):
            return
        if not self._is_service_claimed(now, status):
            return
        waiting = sorted(interpreter.open_operations, key=attrgetter("time"))
        spared = next((operation for operation in waiting if operation.time >= changed), None)
        for operation in waiting:
            is_slow_anyway = operation.f in interpreter.longer_timeouts
            if operation is not spared and not is_slow_anyway and now - operation.time >= self._recovery // 4:
                interpreter.time_out(operation, now)

    def _is_service_claimed(self, now: int, status: PlanStatus) -> bool:
        """Return whether the system claims to serve under the faults that are on now.

        Otherwise, timing requests out early shows nothing, and only turns certain failures into unknown
        outcomes.
        """
        facts = self._recorder.facts(now, [fault.record() for fault in status.current], {}, Ending())
        return timeline_of(facts)[-1].is_claimed

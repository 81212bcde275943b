"""Drives a scenario on real processes: the test's steps, and then the final reads and writes.

A simulated scenario always waits for the system's whole `recovery` time before those final operations. Here
that would cost wall-clock time, so they begin at once, and the clients retry for that long.
"""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING

from .scenario_driver import ScenarioDriver

if TYPE_CHECKING:
    from ..spec.ending import Ending
    from .scenario_stage import Director, Stage
    from .waits import Waits


class RealScenarioDriver(ScenarioDriver):
    """Drives a scenario, a run whose steps a test gives, on real processes."""

    def __init__(self, stage: Stage, waits: Waits, director: Director) -> None:
        super().__init__(stage.run, waits, stage.lines)
        self._stage = stage
        self._director = director

    def drive(self) -> Ending:
        """Take the test's steps, let open operations end, end the faults, and send the final operations."""
        run = self.run
        run.record(warm=0)
        self._director.direct(self._stage)
        self.waits.until("main", lambda: run.loop.interpreter.is_idle)
        self.waits.for_healing()
        run.machine.forget()
        if run.loop.nemesis.status.settled:
            run.record(healed=run.now())
        if self._director.recorded(run.spec).closing:  # the steps may have ruled it out
            self._let_replicas_catch_up()
            self.close()
        else:
            self.wait_for_executions()
        self.wait_for_nodes_to_stay_up()
        run.record(cut=run.ending.cut or run.stopped, busy=run.machine.load())
        return run.ending_so_far()

    def _let_replicas_catch_up(self) -> None:
        """Wait for the system's `recovery` time before the final reads, so that replicas can catch up.

        A final read may go to a replica, and there is no way to see when a replica has caught up.
        """
        run = self.run
        has_final_operations = run.workload.final_generator(self._options, Random(0)) is not None
        if has_final_operations and not run.workload.awaited_notes and len(run.spec.members) > 1:
            self.waits.until("recovery", at_most=run.now() + run.facts().recovery)

"""Drives a run that lists its operations, as one that was shrunk from a failure does.

The list has the final operations too. So after the faults there is no phase but to send the rest.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from .driver import Driver

if TYPE_CHECKING:
    from ..spec.ending import Ending


class ScriptDriver(Driver):
    """Drives a run whose operations are listed in advance, as those of a shrunk failure are."""

    def drive(self) -> Ending:
        """Inject the faults, and go on until the listed operations and the plan's recovery are over."""
        run = self.run
        loop = run.loop
        self.inject_faults(self.warm_up())
        self.waits.for_healing()
        healed = run.now()
        if loop.nemesis.status.settled:
            run.record(healed=healed)
        end = healed + round(run.spec.plan.recovery * SECOND)
        loop.phase("recovery", lambda now: run.look(now) or (now >= end and loop.interpreter.done), by=(end,))
        loop.drain()
        self.wait_for_executions()
        run.record(cut=run.stopped)
        return run.ending_so_far()

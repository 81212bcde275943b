"""Ends a simulated run early: what comes long after a violation says nothing about its cause."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ...backends.sim.cluster import SimulatedCluster


class Horizon:
    """The virtual time and the number of steps after which one run ends. Its methods are for `simulate`."""

    def __init__(self, until: int | None, most_steps: int = sys.maxsize) -> None:
        self.world: SimulatedCluster | None = None
        self._until, self._most_steps = until, most_steps

    @property
    def step(self) -> int:
        """The number of the step under way; 0 before the first."""
        return 0 if self.world is None else self.world.processes.steps

    def prepare(self, world: SimulatedCluster) -> None:
        """Attach to the run's cluster."""
        self.world = world
        if self._until is not None:  # even an interrupted run waits for its faults to end, maybe for long
            world.halt_at(self._until + 1)

    def is_over(self) -> bool:
        """Return whether the run has reached the limit."""
        assert self.world is not None
        return self.step > self._most_steps or (self._until is not None and self.world.now() > self._until)

"""A case that is extended while it runs, so that a search can react to what the nodes do.

Each addition is an ordinary part of a case: a planned fault, an override or a burst of load. It takes effect
exactly as if it had been there from the start. So the final case repeats the run without the search, and can
be stored, replayed and shrunk like any other.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..backends.sim.overrides import DISK, Address, Override

if TYPE_CHECKING:
    from collections.abc import Collection

    from ..backends.sim.cluster import SimulatedCluster
    from ..faults.nemesis import Nemesis
    from ..faults.plan import PlannedFault
    from ..runner.interpreter import Interpreter
    from ..spec.run_spec import Burst, RunSpec


class LiveCase:
    """The case of a run in progress. Times are nanoseconds, and must lie in the future.

    Only the methods for overrides may be called during a node's step, since the nemesis may have caused it.
    """

    def __init__(
        self,
        case: RunSpec,
        cluster: SimulatedCluster,
        nemesis: Nemesis,
        interpreter: Interpreter,
        bursts: list[Burst],
    ) -> None:
        self.cluster, self.nemesis, self.interpreter = cluster, nemesis, interpreter
        self._case, self._bursts = case, bursts
        self._overrides = {each.message: each for each in case.overrides}

    def case(self) -> RunSpec:
        """Return the case with all additions so far."""
        return replace(
            self._case,
            plan=replace(self._case.plan, faults=self.nemesis.entries),
            overrides=tuple(self._overrides.values()),
            bursts=tuple(self._bursts) or UNSET,
        )

    def add_fault(self, entry: PlannedFault) -> None:
        self.nemesis.add(entry)
        self.cluster.queue.stop_at(round(entry.instant * SECOND))

    def end_faults(self, names: Collection[str], time: int) -> None:
        """End the active faults with these names early."""
        self.nemesis.end_early(names, time)
        self.cluster.queue.stop_at(time)

    def add_burst(self, burst: Burst) -> None:
        self._bursts.append(burst)
        self.interpreter.ask_by(burst.at)
        self.cluster.queue.stop_at(burst.at)

    def override_next(self, link: tuple[str, str], kind: str, delay: int, copy: int | None = None) -> None:
        """Set the latency of the next message of a type on a link, and that of a duplicate."""
        self._override(Override(self._next(*link, kind), delay, copy))

    def override_sync(self, node: str, delay: int) -> None:
        """Set how long the next sync of a node's disk takes."""
        self._override(Override(self._next(node, DISK, "sync"), delay))

    def drop_unused_overrides(self) -> None:
        """Remove the overrides of messages that have not been sent yet."""
        self._overrides = {at: each for at, each in self._overrides.items() if at < self._next(*at[:3])}
        self.cluster.schedule.set_overrides(tuple(self._overrides.values()))

    def _override(self, override: Override) -> None:
        self._overrides[override.message] = override
        self.cluster.schedule.set_overrides(tuple(self._overrides.values()))

    def _next(self, source: str, destination: str, kind: str) -> Address:
        if destination == DISK:
            return Address(source, DISK, kind, self.cluster.processes.hosts[source].syncs)
        return Address(source, destination, kind, self.cluster.schedule.lane(source, destination, kind).count)

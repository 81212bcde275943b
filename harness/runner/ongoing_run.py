"""`OngoingRun`: what the phases of a run share, and what is known of it so far.

It hands out the `Facts` for the judge's rules, and keeps the `Ending`, in which the judge later reads when
each phase began. Whenever a phase waits, `look` watches for crashes. Once the verdict can't change, the run
is stopped, and what remains of it is left out.

While the system is late, the `Machine` is measured, since an outage on an overloaded machine proves nothing.
`SETTLE` (2 s) is the time that a process gets to show a problem. Times are nanoseconds since the run began.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Unpack

from msgspec.structs import replace

from splitbrain.checkers.result import Violation
from splitbrain.systems.contract import SECOND

from ..backends.incarnations import KILL
from ..judging.rules import waiting
from ..judging.rules.thresholds import SETTLE
from ..spec.ending import Ending, EndingFields
from .fault_records import FaultRecords

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..backends.incarnations import NodeRecord
    from ..judging.rules.facts import Facts
    from ..spec.run_spec import RunSpec
    from ..workloads.base import Workload
    from .fact_recorder import FactRecorder
    from .loop import EventLoop
    from .starvation import Machine

LONG_WAIT = 5 * SECOND
"""If a run waits for longer than this, its history is checked, since a violation makes waiting pointless."""
WATCH_INTERVAL = SECOND // 2
"""How often the run looks for crashes."""

HAD_A_VIOLATION = "the run had a violation already"


class OngoingRun:
    """The state of a real or simulated run in progress, which all its phases share.

    `nodes` has a record of each node's processes, which the backend keeps up to date. `violation` returns the
    first violation that a background check of the history has found, if any. Its first call starts that
    check.
    """

    def __init__(
        self,
        loop: EventLoop,
        recorder: FactRecorder,
        nodes: Mapping[str, NodeRecord],
        spec: RunSpec,
        workload: Workload,
        *,
        machine: Machine,
        violation: Callable[[], str | None] = lambda: None,
    ) -> None:
        self.loop = loop
        self.recorder = recorder
        self.nodes = nodes
        self.spec = spec
        self.workload = workload
        self.machine = machine
        self.now = loop.backend.now
        self.ending = Ending()
        self.crash: Violation | None = None
        """The first exit that was a violation."""
        self.stopped = ""
        """Why the run is stopped early, or "" if it is not.

        The rest of the run could not change its verdict.
        """
        self.final_reads_until = 0
        """Until when final reads go on although the run has stopped. They may show a second bug."""
        self.may_measure: Callable[[], bool] = lambda: True
        """Returns whether the machine's load may be sampled now. Sampling takes wall-clock time."""
        self._violation = violation
        self._faults = FaultRecords(loop.nemesis.status)
        self._next_watch = 0
        # The last timeout of a run ends a phase without any event, and virtual time would then pass for ever.
        loop.longest_sleep = min(loop.longest_sleep, WATCH_INTERVAL)

    @property
    def has_servers(self) -> bool:
        """Whether some nodes are unmodified programs."""
        return any(node.is_server for node in self.nodes.values())

    def record(self, **fields: Unpack[EndingFields]) -> None:
        """Update fields of the run's `Ending`, the record of when its phases began and how it ended."""
        self.ending = replace(self.ending, **fields)

    def tell_bounds(self) -> None:
        """Tell the workload how long its final operations should wait."""
        bounds = waiting.bounds_of(self.facts())
        self.workload.catch_up_seconds = bounds.catch_up
        self.workload.outage_seconds = bounds.outage
        self.workload.delivery_seconds = bounds.delivery

    def ending_so_far(self) -> Ending:
        return replace(self.ending, troubles=self.machine.troubles())

    def facts(self) -> Facts:
        """Return everything by which the run so far can be judged: its operations, faults and processes."""
        return self.recorder.facts(self.now(), self._faults.all(), self.nodes, self.ending_so_far())

    def recent_facts(self) -> Facts:
        """Return the run's operations, but only its latest faults and processes, which is quick to judge."""
        nodes = self._faults.recent_incarnations(self.nodes)
        return self.recorder.facts(self.now(), self._faults.recent(), nodes, self.ending_so_far())

    def measure_machine(self, now: int) -> None:
        if self.may_measure():
            self.machine.measure(now)

    def look(self, now: int) -> bool:
        """Check whether a node has crashed or never came up, and return whether the run should stop.

        If a node is slow to start or to serve, this also measures whether the test machine is overloaded.
        """
        if now < self._next_watch or self.stopped:
            return bool(self.stopped)
        self._next_watch = now + WATCH_INTERVAL
        self.recorder.bypassed.look(self.recent_facts)
        # An incarnation is one process of a node, from its start to its end.
        lives = [
            incarnation
            for node in self._faults.recent_incarnations(self.nodes).values()
            for incarnation in node.lives
        ]
        is_slow_to_start = any(
            incarnation.up is None and incarnation.started + SETTLE < now < incarnation.end
            for incarnation in lives
        )
        if is_slow_to_start or self._is_refusing_without_a_fault(now):
            self.measure_machine(now)
        has_exits = any(
            incarnation.child_crashes or (incarnation.ended is not None and incarnation.asked != KILL)
            for incarnation in lives
        )
        if has_exits:
            fatal_exit = partial(waiting.fatal_exit, since=self._faults.exits_settled_until())
            # The recent facts are cheap, but may lack an excuse. So all facts have to confirm them.
            objection = fatal_exit(self.recent_facts()) and fatal_exit(self.facts())
            if isinstance(objection, Violation):
                self.crash = objection
                self.stopped = HAD_A_VIOLATION
            elif objection is not None:
                self.stopped = "a node never came up"
        return bool(self.stopped)

    def _is_refusing_without_a_fault(self, now: int) -> bool:
        return self.loop.nemesis.status.settled and self.recorder.attempts.has_lapsed(now - SETTLE)

    def is_pointless(self, now: int, waiting_since: int) -> bool:
        """Return whether to give up a wait, because the run has a violation already."""
        if now > waiting_since + LONG_WAIT and self._violation() is not None:
            self.stopped = HAD_A_VIOLATION
        return self.look(now)

    def give_up(self, healed: int) -> None:
        """Record that the system did not recover after its faults had ended at the time `healed`.

        The run is stopped, unless its final reads could still show that data was lost.
        """
        self.record(stuck=True, healed=healed, insisted=not self.loop.interpreter.done)
        if not waiting.may_get_worse(self.facts()):
            self.stopped = "they were left out, because the system did not serve"

    def is_over(self) -> bool:
        """Return whether the run has stopped, and no time is left for final reads after a crash."""
        return bool(self.stopped) and self.now() >= self.final_reads_until

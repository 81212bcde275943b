"""`Stage`: what the steps of a scenario can do to a real cluster, and see of it.

The steps come from a `Director`: a test that is running, or the record of one (`scenario_replay.py`). No
method here waits. Times are nanoseconds since the run began.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from splitbrain.systems.contract import SECOND

from ..backends.capabilities import is_adapter
from ..faults.nemesis import AddFault, EndFault
from ..faults.occurrence import ACTIVE, Phase
from ..faults.plan import delayed
from ..spec.run_spec import ScriptedOperation
from .interpreter import NEMESIS
from .scenario_clients import ScenarioClients
from .script import finds_the_leader, script

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping, Sequence

    from ..backends.process_cluster import ProcessCluster
    from ..faults.plan import PlannedFault
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from ..spec.scenario import InvokeStep
    from .interpreter import Recorder
    from .ongoing_run import OngoingRun

OPEN_END = 100_000.0
"""The seconds for which a fault is planned while its end is not known."""


class Director(Protocol):
    """The source of a scenario's steps on real processes: a running test, or the replay of one."""

    @property
    def needs(self) -> Collection[str]:
        """What the hosts must be able to do for the steps, beyond what the plan's faults need."""

    def direct(self, stage: Stage) -> None:
        """Perform all of the scenario's steps on `stage`, running the event loop while a step waits."""

    def recorded(self, spec: RunSpec) -> RunSpec:
        """Return `spec` with the steps that were performed added to it, so that the run can be replayed."""


def end_of(number: int) -> str:
    """Return the event name "operation N ended", by which a replayed step waits for operation `number`."""
    return f"operation {number} ended"


class KeptLines:
    """Wraps the journal of a history, and also keeps its lines in memory."""

    def __init__(self, journal: Recorder) -> None:
        self.lines: list[Mapping[str, Any]] = []
        self._journal = journal

    def append(self, line: Mapping[str, Any], /) -> int:
        position = self._journal.append(line)
        self.lines.append(line)
        return position


class Stage:
    """The interface through which a scenario's steps act on a real cluster, and observe it.

    `lines` is the run's history. `known_nodes` has the nodes that each thread's client may ask.
    """

    def __init__(
        self,
        run: OngoingRun,
        resolved: Resolved,
        cluster: ProcessCluster,
        lines: Sequence[Mapping[str, Any]],
        known_nodes: dict[str, tuple[str, ...]],
    ) -> None:
        self.run = run
        self.cluster = cluster
        self.lines = lines
        self.nemesis = run.loop.nemesis
        self.served = resolved.served(run.spec)
        self.clients = ScenarioClients(run.spec, self.served, run.loop.interpreter, known_nodes)
        self.completions: dict[int, Mapping[str, Any]] = {}
        """The completion line of each ended operation by its number, as of the last call of `milestones`."""
        self._has_sessions = is_adapter(resolved.system)
        self._finds_the_leader = finds_the_leader(resolved.system)
        self._invoked = 0
        self._open: dict[int, int] = {}
        """By process, the number of its open operation."""
        self._lines_read = 0
        self._milestones: dict[str, int] = {}
        self._lives: dict[int, int] = {}
        """For each client thread, a count of its nodes' starts and stops, as of its last use."""

    @property
    def is_over(self) -> bool:
        """Whether the run can't go on, as after a crash or an interrupt."""
        return self.run.look(self.run.now()) or self.run.loop.cut_short

    @property
    def is_arming(self) -> bool:
        """Whether a fault's trigger may not be installed on its nodes yet, so an operation could miss it."""
        status = self.nemesis.status
        is_planned = status.next_planned is not None
        return is_planned or (status.is_acting and bool(status.in_phase(Phase.ARMED)))

    def invoke(self, step: InvokeStep) -> Mapping[str, Any]:
        """Begin an operation, and return its line of the history.

        Raises:
            UsageError: all clients that could send it are busy.
        """
        loop = self.run.loop
        thread = self._take_session(step.nodes) if self._has_sessions else self.clients.take(step.nodes)
        first_line = len(self.lines)
        operation = ScriptedOperation(0, thread, step.f, step.key, step.value)
        loop.interpreter.go_on(script([operation], self.run.spec.concurrency))
        loop.act(loop.interpreter.advance(self.run.now()))
        return next(line for line in self.lines[first_line:] if line["type"] == "invoke")

    def _take_session(self, nodes: Sequence[str]) -> int:
        """Return an idle thread for an adapter's operation, on the node that is likeliest to serve it.

        The node has to be chosen here, because an adapter's session stays with one node. But if the adapter's
        client finds the leader by itself and the test names no node, the operation is left to that client.
        """
        leading = {node for leaders in self.nemesis.leading().values() for node in leaders}
        hit = {node for fault in self.nemesis.status.in_phase(*ACTIVE) for node in fault.nodes}
        down = self.nemesis.down()

        def obstacles(node: str) -> tuple[bool, ...]:
            return node in down, node in hit, node not in leading, not self.clients.free_threads(node)

        node = min(nodes or self.served, key=obstacles)
        is_routed = not nodes and self._finds_the_leader
        thread = self.clients.take_untied(node) if is_routed else self.clients.take([node])
        # A connection to a process that has ended would fail once, which tells nothing of the new process.
        reached = self.served if is_routed else [node]
        lives = sum(2 * len(self.run.nodes[each].lives) + (each in down) for each in reached)
        if self._lives.setdefault(thread, lives) != lives and self.run.workload.may_reconnect():
            self._lives[thread] = lives
            self.run.loop.act([self.run.loop.interpreter.reconnect_thread(thread)])
        return thread

    def begin(self, entry: PlannedFault) -> PlannedFault:
        """Start a fault now, or start to wait for its trigger. Return its plan entry with the actual time."""
        now = self.run.now()
        entry = delayed(entry, now / SECOND - entry.instant)
        self.nemesis.deliver(AddFault(entry), now)
        return entry

    def end(self, ids: Iterable[str]) -> None:
        """Begin to end the faults with these ids. Any that is not on is left alone."""
        now = self.run.now()
        for name in ids:
            if self.nemesis.status.occurrences[name].phase is Phase.ON:
                self.nemesis.deliver(EndFault(name, now), now)
        self.nemesis.advance(now)

    def milestones(self) -> Mapping[str, int]:
        """Return the time of each event so far for which a step can wait, such as "kill-1 began".

        New events are added at the end.
        """
        for line in self.lines[self._lines_read :]:
            if line["type"] == "invoke":
                self._open[line["process"]] = self._invoked
                self._invoked += 1
            elif line["process"] != NEMESIS:
                number = self._open.pop(line["process"])
                self.completions[number] = line
                self._milestones[end_of(number)] = line["time"]
        self._lines_read = len(self.lines)
        for name, fault in self.nemesis.status.occurrences.items():
            for word, time in (("began", fault.began), ("ended", fault.cleared)):
                if time is not None:
                    self._milestones[f"{name} {word}"] = time
        return self._milestones

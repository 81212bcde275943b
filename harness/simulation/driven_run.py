"""A simulated run whose operations and faults are not planned, but given one by one while it goes on.

A test calls `invoke`, `begin_fault`, `end_faults` and `deliver`, and lets time pass with `run_until`. The run
uses the cluster, the clients, the nemesis and the loop of any other simulated run. Each call is planned for
the next `TICK`, just as a case (the `RunSpec` of a simulated run) would have planned it. A call at time t:

    t             the call is added to the case, and handed to the clients, the nemesis or the network
    t + TICK      it takes effect, with all that follows from it in that instant
    t + 2 TICK    the call returns at the latest, so that the next call gets a later time

So the calls add up to a case (`DrivenRun.case`) that gives the same run again, and which all commands can
read. For that, whatever changes the run must be written into the case, with the time of its effect.
"""

from __future__ import annotations

import dataclasses
from collections import Counter
from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..backends.external_nodes import prepare_nodes
from ..backends.sim.trace import Trace
from ..backends.sim.watchdog import watching_steps
from ..faults.lookup import find_fault
from ..faults.nemesis import AddFault, EndFault
from ..faults.occurrence import Phase
from ..faults.plan import Plan, PlannedFault
from ..runner.scenario_clients import ScenarioClients
from ..runner.scenario_faults import checked_entry
from ..runner.script import script
from ..spec.run_spec import ScriptedOperation
from .programs import refusals_as_usage_errors, simulated_classes
from .simulate import Session, cluster_of, simulate
from .snapshots import NodeView, Snapshot, unchanged

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..backends.sim.chosen_messages import Message
    from ..backends.sim.trace import TraceEntry
    from ..faults.base import Fault
    from ..faults.occurrence import Occurrence
    from ..faults.plan import Target, Trigger
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from .simulate import SimulatedOutcome

TICK = 1_000
"""Nanoseconds from a test's call to its effect. Calls at one instant would lose their order in a replay."""
SAMPLES = 64
"""The most operations that `sample_operations` returns."""
MAX_SAMPLE_CHARACTERS = 200
"""`sample_operations` leaves out operations whose value is longer than this when printed.

People read the samples and paste them into tests.
"""


def empty_case(case: RunSpec, resolved: Resolved, clients_per_node: int, *, recovers: bool = True) -> RunSpec:
    """Return a case without operations or faults, as the start of a run that a test drives step by step.

    Each node has `clients_per_node` clients that ask only that node, and as many that may try other nodes
    (`runner/scenario_clients.py`).

    The system need not serve during the test's steps, since a test may ask only nodes that have to refuse. If
    `recovers` is true, it must serve afterwards (`runner/scenario_driver.py`).
    """
    tied_threads = clients_per_node * len(resolved.served(case))
    recovery = max(resolved.system.recovery, case.operation_timeout)  # by then no operation is open
    return replace(
        case,
        operations=(),
        concurrency=2 * tied_threads,
        tied_threads=tied_threads,
        probes=False,
        closing=recovers or UNSET,
        plan=Plan(case.seed, 0.0, recovery, safety_only=True),
    )


def sample_operations(case: RunSpec, resolved: Resolved) -> list[dict[str, Any]]:
    """Return what the workload of a case sends on its most frequent key, in a short run without faults.

    One key is used so that even a handful of operations affect each other.
    """
    plan = Plan(case.seed, resolved.system.recovery, 0.0, safety_only=True)
    calm = replace(
        case, operations=None, closing=UNSET, tied_threads=UNSET, concurrency=4, brief=True, plan=plan
    )
    invocations = [line for line in simulate(calm, resolved).lines if line["type"] == "invoke"]
    invocations = [line for line in invocations if len(repr(line["value"])) <= MAX_SAMPLE_CHARACTERS]
    key_counts = Counter(repr(line.get("key")) for line in invocations)
    top_keys = [key for key, _ in key_counts.most_common(1)]
    on_top_key = [line for line in invocations if repr(line.get("key")) in top_keys]
    return [{"f": line["f"], "key": line.get("key"), "value": line["value"]} for line in on_top_key[:SAMPLES]]


class DrivenRun:
    """A simulated run that a test drives step by step, as a `ScenarioRun` of `splitbrain.testing`.

    It begins with an `empty_case`. Times are nanoseconds since the run began.

    `world` is the simulated cluster with its clock. `nemesis` injects the faults. `_phases` is the event
    loop, and its `interpreter` runs the clients.

    Raises:
        HarnessError: a node raised before it was first ready.
        UsageError: a node's program or library can't be simulated.
    """

    def __init__(self, case: RunSpec, resolved: Resolved) -> None:
        self._known_nodes: dict[str, tuple[str, ...]] = {}
        """The nodes that each client may ask. The test fills it in before a client's first use."""
        self._case = case
        self._fault_kinds: dict[str, Fault] = {}
        self.resolved = resolved = dataclasses.replace(resolved, faults=self._fault_kinds)
        classes = simulated_classes(case, resolved)
        self.world = world = cluster_of(case, resolved, classes, Trace("entries"))
        self.messages = world.choose_messages()
        self._operations: list[ScriptedOperation] = []
        self._faults: dict[str, PlannedFault] = {}
        self._fault_counts: Counter[str] = Counter()
        self._duration: float | None = None
        self._own_lines: list[Mapping[str, Any]] | None = None
        self._snapshot: Snapshot | None = None
        self.taken: dict[int, Any] = {}
        """The nodes that the test has looked into, by their `id`."""
        """The cluster as the test's steps left it. It is set when splitbrain begins its own final reads."""
        with_known_nodes = replace(case, known_nodes=self._known_nodes)
        prepare_nodes(classes.values())
        try:
            with refusals_as_usage_errors(), watching_steps():
                world.open()
            self._session = Session(with_known_nodes, resolved, world, lambda _line: None)
            self._loop = self._session.connect(lambda *_, **__: None, lambda: False, None)
        except BaseException:
            world.close()
            raise
        self.nemesis = self._loop.nemesis
        served = resolved.served(case)
        self._clients = ScenarioClients(case, served, self._loop.interpreter, self._known_nodes)

    def now(self) -> int:
        return self._snapshot.now if self._snapshot else self.world.now()

    def up(self) -> tuple[str, ...]:
        """Return the nodes that are not down."""
        if self._snapshot:
            return self._snapshot.up
        return tuple(name for name, host in self.world.processes.hosts.items() if host.node is not None)

    def leading(self) -> Mapping[str, tuple[str, ...]]:
        """Return the nodes that say that they lead, by kind of leader."""
        return self._snapshot.leading if self._snapshot else self.nemesis.leading()

    def found_leader(self, kind: str, among: Sequence[str], found: str) -> None:
        """Do nothing. Which leader a test found needs no record, since a replay finds the same one."""

    def look_at(self, node: str) -> NodeView:
        """Return the state of a node. Once the test's steps are over, return it as they left it."""
        if self._snapshot:
            return self._snapshot.nodes[node]
        host = self.world.processes.hosts[node]
        return NodeView(host.node, self.world.notes[node], host.timers, host.disk.records)

    def entries(self) -> Sequence[TraceEntry]:
        """Return the entries of the trace, without those that came after the test's steps."""
        assert self.world.trace is not None
        return self.world.trace.entries[: self._snapshot.entries if self._snapshot else None]

    def sent(self) -> list[Message]:
        """Return the messages that nodes have sent, without those that came after the test's steps."""
        return self.messages.sent()[: self._snapshot.sent if self._snapshot else None]

    def abandon(self) -> None:
        """End the run wherever it is."""
        self.world.close()

    @property
    def lines(self) -> Sequence[Mapping[str, Any]]:
        """The history so far."""
        return self._session.lines

    def history(self) -> Sequence[Mapping[str, Any]]:
        """Return the history so far. This is a method because a real run has to fetch its history."""
        return self.lines

    @property
    def own_lines(self) -> list[Mapping[str, Any]]:
        """The history so far, without the operations that the harness sends after the test's steps."""
        return list(self.lines if self._own_lines is None else self._own_lines)

    @property
    def has_crashed(self) -> bool:
        """Whether a node has raised an exception."""
        return bool(self._loop.exits)

    def run_until(self, condition: Callable[[], object], limit: int) -> bool:
        """Go on until a condition holds, a node crashes, or the time is `limit`; return whether it holds.

        The condition is asked after each instant in which something happened.
        """
        world = self.world
        # The loop reads this list anew after each call of `is_over`, and wakes at its time at the latest.
        wake_at = [limit]
        holds = False

        def is_over(now: int) -> bool:
            nonlocal holds
            scheduled = world.next_instant()
            if scheduled is not None and scheduled <= now:
                wake_at[0] = now + 1  # more happens in this instant
                return False
            holds = bool(condition())
            # The loop fires the clients' timers after it has asked, so their effects show a moment later.
            timer = self._loop.interpreter.next_wake(now)
            after_timer = limit if timer is None else timer + 1
            wake_at[0] = min(limit, scheduled or limit, after_timer)
            return holds or now >= limit or self.has_crashed

        self._advance(is_over, wake_at)
        return holds

    def invoke(
        self, f: str, key: Any, value: Any, nodes: Sequence[str], *, must_succeed: bool = False
    ) -> Mapping[str, Any]:
        """Begin an operation, and return its invocation line in the history.

        If `nodes` is not empty, the operation is sent by a client that may ask only those nodes.

        Raises:
            UsageError: all clients that could send it are busy.
        """
        del must_succeed  # a simulation repeats exactly, so its replay need not be told
        operation = ScriptedOperation(self.world.now() + TICK, self._clients.take(nodes), f, key, value)
        self._operations.append(operation)
        first_line = len(self.lines)
        self._loop.interpreter.go_on(script([operation], self._case.concurrency))
        self._tick()
        return next(line for line in self.lines[first_line:] if line["type"] == "invoke")

    def begin_fault(
        self,
        name: str,
        target: Target,
        parameters: Mapping[str, Any],
        *,
        seconds: float | None,
        when: Trigger | None,
    ) -> Occurrence:
        """Begin a fault, or arm its trigger. Without `seconds` it lasts until `end_faults`.

        Raises:
            UsageError: there is no such fault, or it does not fit the cluster or the simulator.
        """
        start = (self.world.now() + TICK) / SECOND
        entry = checked_entry(
            self._case, self._fault_counts, name, target, parameters, at=start, seconds=seconds, when=when
        )
        self._fault_kinds[name] = find_fault(self.resolved.system, name).make()
        self._faults[entry.id] = entry
        self.nemesis.deliver(AddFault(entry), self.world.now())
        self._tick()
        return self.nemesis.status.occurrences[entry.id]

    def end_faults(self, faults: Iterable[Occurrence]) -> None:
        """Make the given faults end one `TICK` from now. A fault that is not active is skipped."""
        now = self.world.now()
        end = now + TICK
        for fault in faults:
            if fault.phase is Phase.ON and fault.due is not None:
                # Shorten the plan's entry, so that a replay ends the fault at the same time.
                cut_short_by = fault.due - end  # it was planned to end at `due`
                lasts = fault.lasts - cut_short_by
                self._faults[fault.entry.id] = replace(fault.entry, lasts=lasts / SECOND)
                self.nemesis.deliver(EndFault(fault.entry.id, end), now)
        self._tick()

    def deliver(self, message: Message) -> None:
        """Let a held message arrive."""
        self.messages.deliver(message, self.world.now() + TICK)
        self._tick()

    def finish(self) -> SimulatedOutcome:
        """Wait for the open operations to end, then end all faults, and return the outcome so far.

        No final operations are sent here. `close` does that.
        """
        interpreter = self._loop.interpreter
        self.run_until(lambda: interpreter.is_idle, self.world.now() + interpreter.timeout + TICK)
        self._tick()
        self.messages.rules.clear()  # the test is over, so no further message is held or dropped
        self._duration = self.world.now() / SECOND
        case = replace(self.case(), closing=UNSET)
        # The plan's time is up and the nemesis has its faults, so the usual driver only heals and ends.
        with refusals_as_usage_errors(), watching_steps():
            self._session.drive(replace(case, plan=replace(case.plan, faults=())))
        return self._outcome(case)

    def close(self) -> SimulatedOutcome | None:
        """Send the final operations, which read back what was written, and return the run's outcome.

        Call this after `finish`. It does nothing and returns None if the case's `closing` is not set.
        """
        if not self._case.closing:
            return None
        self._own_lines = list(self.lines)
        nodes = {name: self.look_at(name).copied() for name in self._case.names}
        self._snapshot = Snapshot(
            self.now(), self.up(), dict(self.leading()), nodes, len(self.entries()), len(self.sent())
        )
        hosts = self.world.processes.hosts
        not_copied = [view.node for name, view in nodes.items() if view.node is hosts[name].node]
        with refusals_as_usage_errors(), watching_steps(), unchanged([*self.taken.values(), *not_copied]):
            self._session.close_scenario()
        return self._outcome(self.case())

    def _outcome(self, case: RunSpec) -> SimulatedOutcome:
        outcome = self._session.outcome(is_untouched=True)  # the case has all that was done to the cluster
        # `warm` is the time from which faults could begin. That was 0, and not when the driver took over.
        return dataclasses.replace(outcome, case=case, ending=replace(outcome.ending, warm=0))

    def case(self) -> RunSpec:
        """Return a `RunSpec` with all that the test has done so far, from which the run can be repeated."""
        duration = self._duration or (self.world.now() + TICK) / SECOND
        # A fault that is still on ends with all others. Its own end must come after that, so add 1 ms.
        faults = [
            replace(entry, lasts=min(entry.lasts, round(duration - entry.instant + 0.001, 9)))
            for entry in self._faults.values()
        ]
        return replace(
            self._case,
            operations=tuple(self._operations),
            known_nodes=dict(self._known_nodes) or UNSET,
            overrides=self.messages.overrides(),
            plan=replace(self._case.plan, duration=duration, faults=tuple(faults)),
        )

    def _tick(self) -> None:
        """Run the simulation just far enough for the test's last call to take effect, one `TICK` later."""
        tick = self.world.now() + TICK
        self._advance(lambda now: now > tick, [tick + TICK])

    def _advance(self, is_over: Callable[[int], bool], by: Sequence[int]) -> None:
        """Run the event loop until `is_over(now)`. The loop wakes at the times `by`, even if idle."""
        with refusals_as_usage_errors(), watching_steps():
            self._loop.phase("main", is_over, by=by)

    def free_threads(self, node: str | None) -> list[int]:
        """Return the idle client threads that ask only `node`, or for None those that may ask any node."""
        return self._clients.free_threads(node)

"""Runs a case on a simulated cluster, with the same interpreter, nemesis and loop as a real run."""

from __future__ import annotations

from contextlib import closing, contextmanager, nullcontext
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from splitbrain.histories.gc_pause import collection_rare
from splitbrain.systems.contract import SECOND, BaseNode, Member
from splitbrain.systems.external import External

from ..backends.capabilities import check_simulable
from ..backends.external_nodes import prepare_nodes
from ..backends.sim.cluster import SimulatedCluster
from ..backends.sim.trace import Keep, Trace
from ..backends.sim.waits import waits
from ..backends.sim.watchdog import unwinding_on_termination, watching_steps
from ..generators import Answer, Context, Generator, Invocation, Liftable, Pending
from ..runner.every_kind import with_every_kind
from ..runner.loop import Watcher, drive, interpreter_for, nemesis_for
from ..spec.reach import Reach
from ..spec.run_spec import RunSpec, ScriptedOperation, is_quick, settled_at
from .mishaps import mishaps_of
from .phases import Load, excuse_for_silence, final_timeout
from .programs import refusals_as_usage_errors, simulated_classes
from .stuck_nodes import StuckNodes

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

    from splitbrain.systems.promise import NodeNote
    from splitbrain.systems.system import System

    from ..backends.events import NodeExited
    from ..backends.sim.overrides import CrashPoint, Override
    from ..faults.nemesis import Nemesis
    from ..faults.occurrence import FaultRecord
    from ..faults.plan import PlannedFault
    from ..runner.interpreter import Interpreter
    from ..spec.mishaps import Mishaps
    from ..spec.resolve import Resolved


@dataclass(frozen=True)
class SimulatedOutcome:
    """The record of a simulated run. Lines and notes have the format of a run directory's files."""

    system: type[System]
    members: Sequence[Member]
    lines: Sequence[Mapping[str, Any]]
    faults: Sequence[Mapping[str, Any]]
    notes: Mapping[str, Sequence[NodeNote]]
    records: Sequence[FaultRecord]
    exits: Sequence[NodeExited]
    remarks: Sequence[str]
    reach: Sequence[Reach]
    ended: int
    healed: int
    steps: int
    cut_short: bool = False
    aborted: str = ""
    """Why the simulator stopped the run, if it did: a message storm, say."""
    trace: Trace | None = None
    recorded: Sequence[Override] | None = None
    census: Mapping[tuple[str, str], int] | None = None
    struck: Mapping[CrashPoint, int] = field(default_factory=dict)
    """When each crash point was hit, for those that were."""
    waits: Sequence[str] = ()
    quick: bool = True
    """Whether network and disks, apart from faults, were too fast and reliable to explain unavailability."""
    settled: int | None = None
    """If not `quick`, the time from which they were, if ever."""
    logs: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """What each Python program printed and logged."""
    strikes: Sequence[PlannedFault] = ()
    """What the plan's chases did, as timed faults."""
    concurrency: int = 0
    case: RunSpec | None = None
    """The case, if simulating it gives this very run again."""

    @property
    def mishaps(self) -> Mishaps | None:
        """What the network did by itself. Only a whole trace tells."""
        return mishaps_of(self.trace.entries) if self.trace and self.trace.is_whole else None


class Lines:
    """A journal in memory."""

    def __init__(self) -> None:
        self.lines: list[Mapping[str, Any]] = []

    def append(self, line: Mapping[str, Any]) -> int:
        """Keep a line; return its position."""
        self.lines.append(line)
        return len(self.lines) - 1


@collection_rare()
def simulate(
    case: RunSpec,
    resolved: Resolved,
    *,
    trace: bool = False,
    keep: Keep = "all",
    record: bool = False,
    census: bool = False,
    prepare: Callable[[SimulatedCluster], object] | None = None,
    interrupted: Callable[[], bool] = lambda: False,
    watch: Watcher = lambda *_, **__: None,
    said: Callable[[Mapping[str, Any]], object] = lambda _line: None,
    enough: Callable[[Lines, Mapping[str, Sequence[NodeNote]]], bool] | None = None,
) -> SimulatedOutcome:
    """Run a case.

    `trace` keeps the trace (`keep` sets how much), `record` keeps the schedule as overrides, and `census`
    counts effects by label. `prepare` gets the cluster before its nodes start. `said` gets each line of the
    nemesis's journal as it is written. With `enough`, the run ends at a node's first crash, or when `enough`
    returns true for the history and notes so far. It is called a few times per virtual second.

    Raises:
        HarnessError: a node raised before it was first ready, or the harness failed.
        StuckError: a step did not end.
        UsageError: a node's program or library can't be simulated.
    """
    classes = simulated_classes(case, resolved)
    check_simulable(resolved.system)
    system = resolved.system
    members = resolved.members(case)
    world = SimulatedCluster(
        members,
        classes,
        seed=case.seed,
        environment=case.environment,
        overrides=case.overrides,
        steps=case.steps or None,
        crash_points=case.crash_points,
        watch=resolved.leader_notes,
        omits_repeats=bool(case.omits_repeats),
        trace=Trace(keep) if trace else None,
        record=record,
        census=census,
    )
    history = Lines()
    faults: list[Mapping[str, Any]] = []
    is_enough = False
    load = Load(case, resolved) if case.operations is None else None

    def journal(line: Mapping[str, Any]) -> None:
        faults.append(line)
        said(line)

    def seen(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
        nonlocal is_enough
        watch(phase, now, interpreter, nemesis)
        if load is not None:
            load.pass_on(world.notes)
        is_enough = is_enough or (enough is not None and enough(history, world.notes))

    with _supervised(world, classes.values()):
        if prepare is not None:
            prepare(world)
        world.open()

        operations = (
            with_every_kind(load.main(), case, resolved, lambda: nemesis.status.last_change)
            if load
            else script(case.operations or (), case.concurrency)
        )
        interpreter = interpreter_for(case, resolved, operations, history)
        if excuse := excuse_for_silence(case, resolved):
            interpreter.record_nemesis("environment", excuse, world.now())
        nemesis = nemesis_for(case, resolved, world, interpreter, journal, probes=case.probes is not False)
        seen_served = Served(history.lines)
        stuck = StuckNodes(case, resolved, history.lines)
        recovery = round(case.plan.recovery * SECOND)
        patience = round(case.patience * SECOND)
        has_served = False

        def is_recovery_over(now: int) -> bool:
            nonlocal has_served
            has_served = has_served or seen_served(now)
            is_late = now >= seen_served.since - recovery + patience
            return (has_served or is_late) and not stuck.is_undecided(now, world.reach)

        course = drive(
            world,
            interpreter,
            nemesis,
            duration=round(case.plan.duration * SECOND),
            recovery=recovery,
            final=load.final(history.lines) if load else _rest_of(case),
            final_timeout=final_timeout(case, resolved),
            interrupted=lambda: is_enough or interrupted(),
            watch=seen,
            patience=max(patience, recovery) + stuck.longest_wait,
            served=is_recovery_over,
            fail_fast=enough is not None,
        )
    entries = world.trace.entries if world.trace else []
    hosts = world.processes.hosts
    logs = world.processes.logs
    return SimulatedOutcome(
        system=system,
        members=members,
        lines=history.lines,
        faults=faults,
        notes=world.notes,
        records=nemesis.status.records,
        strikes=[each.entry for each in nemesis.status.strikes],
        exits=course.exits,
        remarks=[
            *course.remarks,
            *interpreter.remarks,
            *{remark: None for log in logs.values() for remark in log.remarks},
        ],
        logs={node: log.entries for node, log in logs.items() if log.entries},
        reach=[Reach(*each) for each in world.reach],
        ended=course.ended,
        cut_short=course.interrupted,
        aborted=course.lost,
        healed=seen_served.since,
        steps=world.processes.steps,
        trace=world.trace,
        recorded=world.schedule.recorded,
        census=world.census,
        struck=world.processes.struck,
        concurrency=case.concurrency,
        case=case if prepare is None and not course.interrupted else None,
        quick=is_quick(case),
        settled=settled_at(case),
        waits=waits(entries, hosts, resolved.leader_notes) if entries else (),
    )


@contextmanager
def _supervised(world: SimulatedCluster, classes: Collection[type[BaseNode]]) -> Iterator[None]:
    """Stop a step that does not end, and clean up after the nodes however the run ends."""
    prepare_nodes(classes)
    external = any(issubclass(each, External) for each in classes)
    unwinding = unwinding_on_termination() if external else nullcontext()
    with refusals_as_usage_errors(), unwinding, closing(world), watching_steps():
        yield


class Served:
    """Detects whether an operation that began after the heal has succeeded."""

    def __init__(self, lines: Sequence[Mapping[str, Any]]) -> None:
        self._lines = lines
        self._position = -1
        self._open: set[int] = set()
        self.since = 0

    def __call__(self, now: int) -> bool:
        """Scan the lines since the previous call. The first call marks the heal."""
        if self._position < 0:
            self._position = len(self._lines)
            self.since = now
        for line in self._lines[self._position :]:
            if line["type"] == "invoke":
                self._open.add(line["process"])
            elif line["type"] == "ok" and line["process"] in self._open:
                return True
        self._position = len(self._lines)
        return False


def _rest_of(case: RunSpec) -> Liftable:
    """Return the scripted operations that run in the final phase, after the faults."""
    if all(each.at <= case.plan.duration * SECOND for each in case.operations or ()):
        return None  # there are none, so skip the final phase

    def rest(context: Context) -> Liftable:
        later = [each for each in case.operations or () if each.at > context.time]
        return script(later, case.concurrency) if later else None

    return rest


@dataclass(frozen=True, slots=True)
class Script(Generator):
    """A generator of fixed operations by thread. Each begins at its time, or when its thread is free."""

    threads: tuple[tuple[ScriptedOperation, ...], ...]

    def op(self, context: Context) -> Answer:
        """Return the first operation that is due on a free thread."""
        soonest: int | None = None
        for thread, operations in enumerate(self.threads):
            if not operations or not context.free >> thread & 1:
                continue
            first = operations[0]
            if first.at <= context.time:
                threads = (*self.threads[:thread], operations[1:], *self.threads[thread + 1 :])
                process = context.processes[thread]
                return Invocation(first.f, first.key, first.value, process, context.time), Script(threads)
            soonest = first.at if soonest is None else min(soonest, first.at)
        return (Pending(soonest), self) if any(self.threads) else (None, self)


def script(operations: Iterable[ScriptedOperation], concurrency: int) -> Script:
    ordered = sorted(operations, key=lambda each: each.at)
    return Script(
        tuple(tuple(each for each in ordered if each.thread == thread) for thread in range(concurrency))
    )

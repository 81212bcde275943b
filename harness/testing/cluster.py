"""`Cluster`: a simulated cluster that a test drives step by step.

This is the test's side: names, waits and failures. `simulation/driven_run.py` carries the steps out.
"""

from __future__ import annotations

import json
from collections import Counter
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Self, Unpack

from msgspec.structs import replace

from splitbrain.systems.contract import SECOND

from ..backends.base import CLIENTS
from ..backends.sim.chosen_messages import Message, Rule
from ..errors import UsageError, meant
from ..faults.occurrence import Phase
from ..faults.plan import Trigger
from ..plugins import registry
from ..replay.replay import MAX_CASE_SECONDS
from ..runner.prepare import named_bugs, prepare
from ..simulation.administration import Administration
from ..simulation.driven_run import DrivenRun, empty_case, sample_operations
from ..simulation.programs import has_python_programs
from ..spec.keywords import run_options
from ..spec.resolve import resolve
from ..support.durations import as_seconds
from ..support.hash_seed import VARIABLE, is_pinned
from ..support.typed_json import from_json
from .driven_failures import judge_driven_run, keep_for_reading
from .failures import NeverHappened
from .operations import MessageChoice, MessageKeywords, Names, Operation, listed, members_named
from .session_defaults import first_seed
from .simulating import named, subject_of

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from types import TracebackType

    from splitbrain.systems.contract import BaseNode, Client
    from splitbrain.systems.promise import NodeNote
    from splitbrain.systems.system import System

    from ..faults.base import Fault
    from ..faults.occurrence import Occurrence
    from ..workloads.base import Workload

WAIT_SECONDS = 10.0
"""The simulated time after which a wait fails, unless it names another."""
CLIENTS_PER_NODE = 8
RECENT_MESSAGES = 200
"""A failed wait names the types among so many of the last messages."""


class Cluster:
    """A simulated cluster that a test drives step by step. Use it in a `with` statement.

    Time passes only while the test runs the cluster or waits. A message takes 1 ms, and a sync 0.5 ms. When
    the block ends, open operations run to their end. Then all faults end, the cluster recovers, and the run
    is judged as by `splitbrain run`. A violation raises `ViolationFound`. A failed assertion or wait also
    leaves its run.

    The judge does not ask whether the system served enough, since a scenario may ask only nodes that have to
    refuse. Use `call` or `run_until` for what must succeed.

    Args:
        tested: a system, a node class or a name, as for `simulate`.
        nodes: how many, or how many of each role: `{"acceptor": 5}`. By default the system's usual size.
        workload: the workload whose model judges the answers; by default the system's first.
        bugs: seeded bugs of the system. They change nothing but its code.
        settings: node settings that override the system's own.
        seed: for the nodes' random choices; by default that of `--splitbrain-seed`, or 0.
        operation_timeout: seconds after which a client gives up; by default the system's own, or 1.
        clients: how many operations can be open at each node.
        client: of a bare node class.
        directory: where a failure is kept; by default that of `--splitbrain-replays`, or a temporary one.

    Raises:
        UsageError: the arguments don't fit together.
    """

    def __init__(
        self,
        tested: type[System | BaseNode] | str,
        *,
        nodes: int | str | Mapping[str, int] | None = None,
        workload: str | type[Workload] | None = None,
        bugs: Names = (),
        settings: Mapping[str, Any] | None = None,
        seed: int | None = None,
        operation_timeout: float | str | None = None,
        clients: int = CLIENTS_PER_NODE,
        client: type[Client] | None = None,
        directory: Path | str | None = None,
    ) -> None:
        __tracebackhide__ = True
        subject = subject_of(tested, client)
        if has_python_programs(subject.system) and not is_pinned("0"):
            raise UsageError(
                f"Python programs repeat only with one hash seed: run the tests with {VARIABLE}=0."
            )
        if clients < 1:
            raise UsageError(f"`clients` must be a whole number above 0, not {clients!r}.")
        workloads, lent_workloads = named("workloads", [] if workload is None else [workload])
        self._lent = {**subject.lent, **lent_workloads}
        asked: dict[str, Any] = {
            "on": "sim",
            "faults": [],
            "nodes": nodes,
            "workload": next(iter(workloads), None),
            "settings": settings,
            "seed": first_seed() if seed is None else seed,
            "operation_timeout": operation_timeout,
        }
        with registry.lending(self._lent):
            # Without the bugs, whose own sizes and settings would make the scenario another one.
            spec = prepare(run_options(subject.name, asked)).spec
            spec = replace(spec, bugs=tuple(bug.name for bug in named_bugs(subject.system, listed(bugs))))
            self._resolved = resolve(spec)
        self._case = empty_case(spec, self._resolved, clients)
        self._directory = directory
        self._sets = {**{node: (node,) for node in spec.names}, **self._resolved.cluster(spec).sets}
        self._started: DrivenRun | None = None
        self._is_over = False
        self._faults: list[Occurrence] = []

    # Its life.

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        __tracebackhide__ = True
        if error is None:
            self.check()
        elif isinstance(error, AssertionError):
            self.explain(error)
        else:
            self.close()

    def start(self) -> Self:
        """Start the nodes, where a `with` statement does not fit. Call `check` in the end."""
        if self._started is not None:
            raise UsageError("The cluster was started before; make a new one.")
        with registry.lending(self._lent):
            self._started = DrivenRun(self._case, self._resolved)
        return self

    def check(self) -> None:
        """End the run and judge it, unless it is over already.

        Raises:
            ViolationFound: a property was violated. The text tells the story, and names the run's files.
            Inconclusive: a check could not be decided.
        """
        __tracebackhide__ = True
        if self._is_over:
            return
        with ExitStack() as ending:
            ending.callback(self.close)
            ending.enter_context(registry.lending(self._lent))
            judge_driven_run(self._run, self._directory)

    def explain(self, error: AssertionError) -> None:
        """End the run after the test has failed by itself, keep it, and name it in a note on the error.

        Raises:
            ViolationFound: a property was violated, which may well be the cause.
        """
        __tracebackhide__ = True
        if self._is_over:
            return
        with ExitStack() as ending:
            ending.callback(self.close)
            ending.enter_context(registry.lending(self._lent))
            keep_for_reading(self._run, error, self._directory)

    def close(self) -> None:
        """End the run without a verdict."""
        if self._started is not None and not self._is_over:
            self._started.world.close()
        self._is_over = True

    @property
    def _seen(self) -> DrivenRun:
        """The run, to look at."""
        if self._started is None:
            raise UsageError("The cluster has not started: write `with Cluster(...) as cluster:`.")
        return self._started

    @property
    def _run(self) -> DrivenRun:
        """The run, to go on with."""
        if self._is_over:
            raise UsageError("The cluster's run is over; do this inside its `with` block.")
        return self._seen

    # Looking.

    @property
    def nodes(self) -> tuple[str, ...]:
        """The names of all nodes."""
        return self._case.names

    @property
    def system(self) -> type[System]:
        """The class that describes the system."""
        return self._resolved.system

    @property
    def served(self) -> tuple[str, ...]:
        """The names of the nodes that take operations."""
        return tuple(self._resolved.served(self._case))

    @property
    def idle(self) -> tuple[str, ...]:
        """Those of the `served` nodes that have a client without an open operation."""
        return tuple(node for node in self.served if self._seen.free_threads(node))

    @property
    def up(self) -> tuple[str, ...]:
        """The names of the nodes that are not down."""
        return tuple(name for name, host in self._seen.world.processes.hosts.items() if host.node is not None)

    @property
    def now(self) -> float:
        """The simulated seconds since the nodes started."""
        return self._seen.world.now() / SECOND

    @property
    def history(self) -> list[Mapping[str, Any]]:
        """The lines of the history so far, as in `history.jsonl`."""
        return list(self._seen.lines)

    def __getitem__(self, name: str) -> Any:
        """Return a node's own object. A restart makes a new one. If you change it, the run won't replay."""
        node = self._seen.world.processes.hosts[self._node(name)].node
        if node is None:
            raise UsageError(f"{name} is down, so it has no state to look at; `up` lists the other nodes.")
        return node

    def others(self, *nodes: str) -> list[str]:
        """Return the names of all nodes but these."""
        left_out = self._members(nodes)
        return [node for node in self.nodes if node not in left_out]

    def notes(self, kind: str, node: Names | None = None) -> list[NodeNote]:
        """Return the notes of a kind in the order of time, from all nodes or some. Each has its `fields`."""
        notes = self._seen.world.notes
        names = self.nodes if node is None else self._members(node)
        found = [note for name in names for note in notes[name] if note.kind == kind]
        return sorted(found, key=lambda note: note.time)

    def leaders(self, kind: str | None = None) -> tuple[str, ...]:
        """Return who leads now: one node of each group that has a leader, by the system's `leaders`.

        Of several that claim to lead, it is the one with the highest rank, such as the newest term.
        """
        kinds = self._resolved.system.leaders
        if not kinds:
            raise UsageError(
                f"{self._resolved.system.name} declares no `leaders`; look into its nodes instead."
            )
        if kind is not None and kind not in kinds:
            raise UsageError(f"There is no leader of the kind {kind!r}; there is {', '.join(kinds)}.")
        return self._seen.nemesis.leading()[kind or next(iter(kinds))]

    # Time.

    def run(self, seconds: float | str) -> None:
        """Let simulated time pass."""
        __tracebackhide__ = True
        self._wait(lambda: False, seconds)

    def run_until(
        self, condition: Callable[[], object], *, within: float | str = WAIT_SECONDS, what: str = ""
    ) -> None:
        """Let time pass until a function returns something true. `what` names that for a failure.

        Raises:
            NeverHappened: it did not, `within` so many simulated seconds.
        """
        __tracebackhide__ = True
        if not callable(condition):
            raise UsageError(f"`run_until` takes a function, such as `lambda: ...`, and not {condition!r}.")
        began = self.now
        if not self._wait(condition, within):
            raise self._failure(f"Waited {self.now - began:.6g} s in vain for {what or _source(condition)}.")

    def leader(
        self,
        among: Names | None = None,
        *,
        other_than: Names = (),
        kind: str | None = None,
        within: float | str = WAIT_SECONDS,
    ) -> str:
        """Wait until one of some nodes leads, by default any, and return its name.

        Raises:
            NeverHappened: none did, `within` so many simulated seconds.
        """
        __tracebackhide__ = True
        left_out = self._members(other_than)
        wanted = [
            node for node in self._members(self.nodes if among is None else among) if node not in left_out
        ]

        def found() -> list[str]:
            return [node for node in self.leaders(kind) if node in wanted]

        self.run_until(found, within=within, what=f"a leader among {', '.join(wanted)}")
        return found()[0]

    # Operations.

    def invoke(self, f: str, key: Any = None, value: Any = None, *, at: str | None = None) -> Operation:
        """Begin an operation, and leave it open.

        With `at`, the client asks only that node, and tries again until its timeout if it is refused.
        Without, it is the system's usual client, which goes from node to node.
        """
        __tracebackhide__ = True
        workload = self._resolved.workload
        known = (*workload.functions, *workload.other_functions)
        if f not in known:
            raise UsageError(
                f"The workload {workload.name} has no operation {f!r}{meant(str(f), known)}; it has "
                f"{', '.join(known)}. The cluster's `workload` can be {', '.join(self.system.workloads)}."
            )
        node = None if at is None else self._node(at)
        if node is not None and node not in self.served:
            raise UsageError(f"{node} takes no operations; clients ask {', '.join(self.served)}.")
        invocation = self._run.invoke(f, _as_json(key, "key"), _as_json(value, "value"), node)
        return Operation(invocation, self._run.lines)

    def wait(self, operation: Operation) -> Operation:
        """Let time pass until an operation has ended in any way, and return it."""
        __tracebackhide__ = True
        within = self._case.operation_timeout + 1
        self.run_until(lambda: operation.outcome, within=within, what=f"the end of {operation}")
        return operation

    def call(self, f: str, key: Any = None, value: Any = None, *, at: str | None = None) -> Any:
        """Send an operation as `invoke` does, wait for its answer, and return the result.

        Raises:
            NeverHappened: it did not succeed.
        """
        __tracebackhide__ = True
        operation = self.wait(self.invoke(f, key, value, at=at))
        if operation.outcome != "ok":
            place = f" at {at}" if at else ""
            raise self._failure(f"{operation}{place} ended as {operation.outcome}: {operation.error}.")
        return operation.value

    def administer(
        self, request: Mapping[str, Any], *, at: str, within: float | str = 1.0
    ) -> Mapping[str, Any] | None:
        """Send a node an administrator's request, such as `{"type": "remove_server", "server": "n3"}`.

        Return its answer, or None if none came `within` so many seconds. It is no part of the history.
        """
        __tracebackhide__ = True
        seconds = as_seconds(within, "`within`")
        asked = self.begin(Administration, self._node(at), seconds=seconds, request=request, within=seconds)
        self.end(asked)
        answer: Mapping[str, Any] | None = asked.observations[0].outcome.get("answer")
        return answer

    def sample_operations(self) -> list[dict[str, Any]]:
        """Return operations of the workload on one key, each as the arguments of `invoke`."""
        with registry.lending(self._lent):
            return sample_operations(self._case, self._resolved)

    # Faults.

    def begin(
        self,
        fault: str | type[Fault],
        target: Names | None = None,
        *,
        seconds: float | str | None = None,
        when: str | Mapping[str, Any] | None = None,
        **parameters: Any,
    ) -> Occurrence:
        """Begin any fault that `splitbrain faults` lists for the simulator, and return it for `end`.

        Args:
            fault: its name, or its class.
            target: nodes, or a target as in a plan, such as "leader" or "one of acceptor".
            seconds: how long it lasts; by default until `end` or `heal`.
            when: an effect right after which it begins, such as "send vote", or a trigger as in a plan. By
                default the target is watched for that effect, and the node that performs it is hit.
            **parameters: those of the fault, such as `shape="bridge"` for a partition.

        Raises:
            UsageError: there is no such fault, or it does not fit the cluster.
            NeverHappened: it could not begin, as when its target is the leader and there is none.
        """
        __tracebackhide__ = True
        (name,), lent = named("faults", [fault])
        self._lent.update(lent)
        aim = target if target is None or isinstance(target, str) else self._members(target)
        trigger = None
        if isinstance(when, str):
            if isinstance(aim, tuple) and len(aim) > 1:
                raise UsageError("With `when`, the target must be one node, or one role.")
            trigger = Trigger(when, node=aim[0] if isinstance(aim, tuple) else aim or "any")
            aim = "triggered"
        elif when is not None:
            trigger = from_json(Trigger, when, "`when`")
        lasts = None if seconds is None else as_seconds(seconds, "`seconds`")
        with registry.lending(self._lent):
            begun = self._run.begin_fault(
                name, aim, _as_json(parameters, "parameters"), seconds=lasts, when=trigger
            )
        self._faults.append(begun)
        if trigger is None:
            what = f"the fault {name} to begin"
            self.run_until(lambda: begun.phase not in (Phase.WAITING, Phase.BEGINNING), what=what)
            if begun.began is None:
                raise self._failure(f"The fault {name} did not begin. {begun.error}")
        return begun

    def end(self, *ended: Occurrence | Rule) -> None:
        """End faults, and wait until they are undone. Or end rules of `hold`, `drop` or `duplicate`.

        Messages that are held stay so until `deliver`.
        """
        __tracebackhide__ = True
        rules = self._run.messages.rules
        rules[:] = [rule for rule in rules if rule not in ended]
        faults = [fault for fault in ended if not isinstance(fault, Rule)]
        for fault in faults:
            if fault.phase is Phase.ARMED:
                raise UsageError(
                    f"{fault.entry.id} still waits for its trigger, so it can't end. Wait for it with "
                    "`run_until(lambda: fault.began)`."
                )
        self._run.end_faults(faults)
        what = f"the end of {' and '.join(fault.entry.id for fault in faults)}"

        def is_undone(fault: Occurrence) -> bool:
            # A node comes back only with the last fault that stops it.
            is_kept_down = fault.fault.stops_nodes and bool(self._stops_of(fault.nodes))
            return fault.phase is not Phase.ENDING or is_kept_down

        self.run_until(lambda: all(map(is_undone, faults)), what=what)

    def heal(self) -> None:
        """End all faults that are on, which restarts nodes too, and all rules about messages.

        Messages that are held stay so until `deliver`.
        """
        __tracebackhide__ = True
        self.end(*self._faults_on(), *self._run.messages.rules)

    def isolate(self, *nodes: str) -> Occurrence:
        """Cut the links between these nodes and all others. Clients still reach both sides."""
        __tracebackhide__ = True
        return self.begin("partition", nodes)

    def kill(self, *nodes: str) -> Occurrence:
        """Kill nodes. They keep all that they wrote, and stay down until `restart`."""
        __tracebackhide__ = True
        return self._stop("kill", nodes)

    def power_cut(self, *nodes: str) -> Occurrence:
        """Cut the power of nodes. They lose a random part of their unsynced writes, and stay down."""
        __tracebackhide__ = True
        return self._stop("power-cut", nodes)

    def restart(self, *nodes: str) -> None:
        """Start nodes again, and wait until they are up. One that is running is killed first."""
        __tracebackhide__ = True
        names = set(self._members(nodes))
        if running := [node for node in self.up if node in names]:
            self.kill(*running)
        stops = self._stops_of(names)
        for fault in stops:
            # A fault ends as a whole, so those of its nodes that are to stay down need a new one.
            if staying_down := [node for node in fault.nodes if node not in names and node not in self.up]:
                self.kill(*staying_down)
        self.end(*stops)
        self.run_until(lambda: names.issubset(self.up), what=f"the start of {' and '.join(sorted(names))}")

    # Messages.

    def hold(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, keep messages of some types from arriving until `deliver`. Return a rule for `end`.

        `which` narrows that down, as `source="n1"` and `dest="n2"` do. Messages in flight are held too, and
        one that is never delivered counts as lost. Of several rules that match a message, the newest applies.
        """
        return self._add_rule("hold", kind, which)

    def drop(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, lose messages, which are chosen as for `hold`."""
        return self._add_rule("drop", kind, which)

    def duplicate(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> Rule:
        """From now on, let chosen messages arrive, and hold a copy of each until `deliver`."""
        return self._add_rule("copy", kind, which)

    def held(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that are held, or some of them, the oldest first."""
        return list(filter(self._choice(kind, which), self._seen.messages.held))

    def sent(self, kind: Names | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Return the messages that nodes have sent so far, or some of them, whether or not they arrived."""
        return list(filter(self._choice(kind, which), self._seen.messages.sent()))

    def deliver(self, kind: Names | Message | None = None, **which: Unpack[MessageKeywords]) -> list[Message]:
        """Let one held message arrive, or all that match, and return them. If none is held yet, wait for one.

        Raises:
            NeverHappened: no such message came.
        """
        __tracebackhide__ = True
        if isinstance(kind, Message):
            if kind not in self._run.messages.held:
                raise UsageError(f"{kind} is not held. It may have been delivered before.")
            messages = [kind]
        else:
            choice = self._choice(kind, which)
            held = self._run.messages.held
            self.run_until(lambda: any(map(choice, held)), what=f"held {choice}")
            messages = self.held(kind, **which)
        for message in messages:
            self._run.deliver(message)
        return messages

    def _add_rule(
        self, action: Literal["hold", "drop", "copy"], kind: Names | None, which: MessageKeywords
    ) -> Rule:
        if self._run.world.has_sockets:
            raise UsageError("These nodes use sockets, whose messages can't be chosen; use a partition.")
        rule = Rule(action, self._choice(kind, which))
        self._run.messages.rules.insert(0, rule)
        return rule

    def _choice(self, kind: Names | None, which: MessageKeywords) -> MessageChoice:
        known = MessageKeywords.__annotations__
        for name in which.keys() - known:
            raise UsageError(f"Messages are chosen by {', '.join(known)}, and not by {name!r}.")
        source = which.get("source")
        dest = which.get("dest")
        return MessageChoice(
            None if kind is None else listed(kind),
            self.nodes if source is None else self._members(source),
            self.nodes if dest is None else members_named(dest, {**self._sets, CLIENTS: (CLIENTS,)}),
            which.get("where"),
            self.nodes,
        )

    # Helpers.

    def _members(self, names: Names) -> tuple[str, ...]:
        return members_named(names, self._sets)

    def _node(self, name: str) -> str:
        nodes = self._members([name])
        if len(nodes) > 1:
            raise UsageError(f"{name!r} is not one node; choose from {', '.join(nodes)}.")
        return nodes[0]

    def _stop(self, fault: str, nodes: Sequence[str]) -> Occurrence:
        __tracebackhide__ = True
        if not nodes:
            raise UsageError(f"Name the nodes for the {fault}.")
        return self.begin(fault, nodes)

    def _faults_on(self) -> list[Occurrence]:
        return [fault for fault in self._faults if fault.phase is Phase.ON]

    def _stops_of(self, nodes: Iterable[str]) -> list[Occurrence]:
        """Return the faults that keep any of these nodes down or paused."""
        names = set(nodes)
        return [fault for fault in self._faults_on() if fault.fault.stops_nodes and names & set(fault.nodes)]

    def _wait(self, condition: Callable[[], object], seconds: float | str) -> bool:
        """Run until a condition holds or the time is up, and return which. A node's crash fails the test."""
        __tracebackhide__ = True
        run = self._run
        limit = self.now + (as_seconds(seconds, "The time to wait") if seconds else 0)
        if limit + 2 * self._case.plan.recovery >= MAX_CASE_SECONDS:
            raise UsageError(f"A simulated run may last {MAX_CASE_SECONDS:,} s, with its recovery.")
        holds = run.run_until(condition, round(limit * SECOND))
        if run.has_crashed:
            self.check()
            raise self._failure("A node crashed, after a fault that its system need not survive.")
        return holds

    def _failure(self, sentence: str) -> NeverHappened:
        """Return a failure that also says what may be in the way."""
        run = self._seen
        facts = {
            "leading": [node for nodes in run.nemesis.leading().values() for node in nodes],
            "down": [node for node in self.nodes if node not in self.up],
            "faults": [f"{fault.entry.fault} of {' and '.join(fault.nodes)}" for fault in self._faults_on()],
            "rules": [f"{rule.action} {rule.matches}" for rule in run.messages.rules],
            "held messages": _counted(run.messages.held),
            "last messages": _counted(run.messages.sent()[-RECENT_MESSAGES:]),
        }
        lines = [f"  {name}: {', '.join(items)}" for name, items in facts.items() if items]
        return NeverHappened("\n".join([sentence, f"At {self.now:.3f} s of simulated time:", *lines]))


def _counted(messages: Iterable[Message]) -> list[str]:
    return [f"{count} {kind}" for kind, count in Counter(message.type for message in messages).items()]


def _as_json(value: Any, name: str) -> Any:
    """Return a copy of a value as a replay file will have it."""
    try:
        return json.loads(json.dumps(value, allow_nan=False))
    except (TypeError, ValueError) as error:
        raise UsageError(f"The {name} must be JSON, and not {value!r}.") from error


def _source(condition: Callable[[], object]) -> str:
    """Say where a function is written."""
    code = getattr(condition, "__code__", None)
    if code is None:
        return repr(condition)
    return f"the condition at {Path(code.co_filename).name}, line {code.co_firstlineno}"

"""`RealRun`: the test's side of a scenario on real processes. It is a `ScenarioRun`.

Each method asks the runner (`runner.py`), and each answer brings the run's latest state. Times are
nanoseconds since the nodes were ready.
"""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from collections import Counter
from contextlib import ExitStack, suppress
from functools import cache
from multiprocessing.connection import Connection
from threading import RLock
from typing import TYPE_CHECKING, Any

from msgspec import UNSET

from splitbrain.systems.contract import SECOND
from splitbrain.systems.runtime.streams import LOOPBACK

from ...backends.capabilities import NAMESPACES, has
from ...backends.netns.network import as_root
from ...errors import HarnessError, UsageError
from ...faults.kinds.process import PowerCut
from ...faults.lookup import find_fault
from ...faults.occurrence import Occurrence
from ...runner.scenario_faults import checked_entry
from ...spec.scenario import EndStep, InvokeStep, LeaderStep
from ...store.directory import RunDirectory
from ...support.python import python_command
from .patches import describe
from .requests import (
    Address,
    Answer,
    AnswersOfLeads,
    Begin,
    End,
    Finish,
    FreeThreads,
    Look,
    News,
    Order,
    Started,
)
from .set_up import check_set_up

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from pathlib import Path

    from ...faults.plan import Target, Trigger
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from .set_up import SetUp

LOOK_INTERVAL = SECOND // 50
"""A wait checks its condition at least this often, since the condition may depend on more than the run."""
LONGEST_ARMING = 30 * SECOND
LOSING_ALL = {"keep": 0}


class RealRun:
    """The test's handle on a scenario that a child process runs on real nodes, and keeps in `store`.

    The nodes are up when the constructor returns. If the run ends by itself, the next step calls `fail`,
    which raises.

    Raises:
        UsageError: the system can't run where it should, or its nodes did not come up.
        HarnessError: the harness failed.
    """

    def __init__(
        self, spec: RunSpec, resolved: Resolved, set_up: SetUp, store: Path, fail: Callable[[], object]
    ) -> None:
        self._spec = spec
        self._resolved = resolved
        self._fail = fail
        self._lock = RLock()
        self._number = 0
        self._lines: list[Mapping[str, Any]] = []
        self._faults: dict[str, Occurrence] = {}
        self._fault_counts: Counter[str] = Counter()
        self._end: End | None = None
        self._fault_named = cache(lambda name: find_fault(resolved.system, name))
        self._ready_for_cut: set[str] = set()
        """The nodes for which a power cut without further options has already been validated."""
        listeners = self._start_runner()
        try:
            self._requests.send(sys.path)
            self._requests.send(Order(spec, set_up, store, listeners, describe(resolved)))
            if "disks" in set_up.needs:
                self._check_power_cuts()
            self._started: Started = self._receive(0)
        except BaseException:
            self.abandon()
            raise

    def _check_power_cuts(self) -> None:
        """Validate the plan entry for a power cut of each node in advance, while the nodes start.

        A test may cut the power right after a write, to lose that write. Validating at that moment would take
        long enough for some servers to sync the write first.
        """
        self._fault_named(PowerCut.name)
        for node in self._spec.names:
            with suppress(UsageError):
                checked_entry(
                    self._spec, Counter(), PowerCut.name, (node,), LOSING_ALL, at=0.0, seconds=None, when=None
                )
                self._ready_for_cut.add(node)

    def _start_runner(self) -> dict[str, int]:
        """Start the child process that runs the scenario.

        Returns, by node, the descriptor of the listening socket that the child forwards to that node.
        """
        spec = self._spec
        prefix = as_root(spec.on, all_users=spec.is_of_compose_project)
        private_nodes = spec.names if has(spec.on, NAMESPACES) else ()
        its_input, write = os.pipe()
        read, its_output = os.pipe()
        self._requests = Connection(write, readable=False)
        self._answers = Connection(read, writable=False)
        with ExitStack() as handed_over:
            handed_over.callback(os.close, its_input)
            handed_over.callback(os.close, its_output)
            listeners = {
                node: handed_over.enter_context(socket.create_server((LOOPBACK, 0))).fileno()
                for node in private_nodes
            }
            self._runner = subprocess.Popen(  # noqa: S603  this Python, and a module of ours
                [*prefix, *python_command("-m", f"{__package__}.runner", str(its_input), str(its_output))],
                stdin=subprocess.DEVNULL,
                pass_fds=[its_input, its_output, *listeners.values()],
                start_new_session=True,  # the test decides what Ctrl-C means
            )
        return listeners

    # What can be seen

    def now(self) -> int:
        return self._look().now

    def history(self) -> Sequence[Mapping[str, Any]]:
        """Return the history so far, without the operations that the harness sends after the steps."""
        self._look()
        return self._lines

    @property
    def own_lines(self) -> list[Mapping[str, Any]]:
        """A copy of the history so far, without the operations that the harness sends after the steps."""
        return list(self.history())

    @property
    def is_over(self) -> bool:
        """Whether the run has ended. It also ends by itself after a node's crash or the loss of a host."""
        return self._end is not None

    @property
    def has_crashed(self) -> bool:
        return self.is_over

    def up(self) -> tuple[str, ...]:
        down = self._look().down
        return tuple(node for node in self._spec.names if node not in down)

    def leading(self) -> Mapping[str, tuple[str, ...]]:
        return self._look().leading

    def answers_of_leads(self) -> Mapping[str, str]:
        """Return what an adapter's method `leads` last did at each node, such as "returned None"."""
        return self._ask(AnswersOfLeads()) or {}

    def free_threads(self, node: str | None) -> list[int]:
        return self._ask(FreeThreads(node)) or []

    def address(self, node: str) -> tuple[str, int]:
        """Return where this process reaches a node."""
        address: tuple[str, int] = self._step(Address(node))
        return address

    # Steps

    def run_until(self, condition: Callable[[], object], limit: int) -> bool:
        """Wait until a condition holds, the run is over, or the time is `limit`; return whether it holds."""
        self._look()
        while not (holds := bool(condition())) and self._end is None and self._news.now < limit:
            self._ask(Look(min(LOOK_INTERVAL, limit - self._news.now)))
        return holds

    def invoke(
        self, f: str, key: Any, value: Any, nodes: Sequence[str], *, must_succeed: bool = False
    ) -> Mapping[str, Any]:
        """Begin an operation, and return its line of the history.

        If an operation that `must_succeed` fails when the run is replayed, the replay ends there.
        """
        step = InvokeStep(f=f, key=key, value=value, nodes=tuple(nodes), must_succeed=must_succeed)
        line: Mapping[str, Any] = self._step(step)
        return line

    def begin_fault(
        self,
        name: str,
        target: Target,
        parameters: Mapping[str, Any],
        *,
        seconds: float | None,
        when: Trigger | None,
    ) -> Occurrence:
        """Begin a fault, or with `when` start to wait for its trigger, and return the fault's state.

        The fault itself runs in the child process. The returned object is a copy, which is updated with each
        reply from that process.
        """
        if when is not None and when.until is not UNSET:
            raise UsageError("A scenario can't have a trigger with `until`; begin the fault again in a loop.")
        system = self._resolved.system
        is_plain_cut = (name, parameters, seconds, when) == (PowerCut.name, LOSING_ALL, None, None)
        fits = (
            is_plain_cut and isinstance(target, tuple) and bool(target) and set(target) <= self._ready_for_cut
        )
        entry = checked_entry(
            self._spec,
            self._fault_counts,
            name,
            target,
            parameters,
            at=0.0,
            seconds=seconds,
            when=when,
            is_known_to_fit=fits,
        )
        kind = self._fault_named(name).make()
        check_set_up(entry, kind, system, *self._started)
        fault = self._faults[entry.id] = Occurrence(entry, kind.with_parameters(entry), wake=0)
        self._step(Begin(entry, seconds))
        if when is not None:
            self.run_until(lambda: not self._news.is_arming, self._news.now + LONGEST_ARMING)
        return fault

    def end_faults(self, faults: Iterable[Occurrence]) -> None:
        if ids := tuple(fault.entry.id for fault in faults):
            self._step(EndStep(ids=ids))

    def found_leader(self, kind: str, among: Sequence[str], found: str) -> None:
        """Record which node a wait for a leader has found, since a replay may find another."""
        self._step(LeaderStep(kind=kind, among=tuple(among), found=found))

    # The end

    def finish(self, *, closes: bool = True) -> RunDirectory:
        """End the steps, and wait until the run is judged and its cluster is gone."""
        self._ask(Finish(closes))
        if self._end is None or self._end.folder is None:
            raise HarnessError("The run has no verdict, since the harness has failed.")
        return RunDirectory(self._end.folder)

    def abandon(self) -> None:
        """Interrupt the run unless it is over, and wait until its cluster is gone. Idempotent."""
        self._end = self._end or End()
        self._runner.terminate()
        self._requests.close()
        self._answers.close()
        try:
            self._runner.wait()
        finally:
            self._runner.kill()  # after a second interrupt. The agents then clean up by themselves

    # Talking to the runner

    def _look(self) -> News:
        self._ask(Look())
        return self._news

    def _step(self, request: object) -> Any:
        __tracebackhide__ = True
        result = self._ask(request)
        if self._end is not None:
            self._fail()
        return result

    def _ask(self, request: object) -> Any:
        """Return the result of a request, or None if the run is over."""
        __tracebackhide__ = True
        with self._lock:
            if self._end is not None:
                return None
            self._number += 1
            with suppress(BrokenPipeError):  # its last message is still to be read
                self._requests.send((self._number, request))
            return self._receive(self._number)

    def _receive(self, number: int) -> Any:
        """Read from the runner until the request with this number is answered, and return the result.

        An earlier answer may still be unread, if an exception interrupted the wait for it.
        """
        __tracebackhide__ = True
        while True:
            try:
                message: Answer | End = self._answers.recv()
            except (EOFError, OSError):
                self._end = End()
                raise HarnessError(
                    f"The process that carried out the scenario ended with status {self._runner.wait()}."
                ) from None
            if message.news is not None:
                self._take_news(message.news)
            if isinstance(message, End):
                self._take_end(message)
                return None
            if message.number == number and message.refusal:
                raise UsageError(message.refusal)
            if message.number == number:
                return message.result

    def _take_news(self, news: News) -> None:
        self._news = news
        self._lines += news.lines
        for name, fault in news.faults.items():
            fault.update(self._faults[name])

    def _take_end(self, end: End) -> None:
        __tracebackhide__ = True
        self._end = end
        self._runner.wait()
        if end.error is not None:
            raise end.error

"""The program that carries out a real scenario: `python -m splitbrain.testing.real.runner READ WRITE`.

The arguments are the descriptors of its pipes to the test (`requests.py`). If the test's end closes, the run
is interrupted, as by a signal: its faults end, and the cluster is torn down.
"""

from __future__ import annotations

import dataclasses
import os
import selectors
import signal
import socket
import sys
import traceback
from contextlib import suppress
from datetime import UTC, datetime
from functools import cache, partial
from multiprocessing.connection import Connection
from typing import TYPE_CHECKING, Any

from msgspec import UNSET
from msgspec.structs import replace

from ...backends.events import Woken
from ...errors import HarnessError, UnavailableFaultError, UsageError
from ...faults.kinds.process import PowerCut
from ...faults.lookup import find_fault
from ...picklable import PicklableError
from ...runner.prepare import prepare_again
from ...runner.run import execute
from ...servers.clients import AdapterClients
from ...spec.scenario import BeginStep, EndStep, InvokeStep, LastStep
from .forwarding import forward
from .patches import refuse_patches
from .recording import Recording
from .requests import (
    Address,
    Answer,
    AnswersOfLeads,
    Begin,
    End,
    FaultNews,
    Finish,
    FreeThreads,
    Look,
    News,
    Order,
    Started,
)

if TYPE_CHECKING:
    from ...faults.base import Fault
    from ...runner.scenario_stage import Stage
    from ...spec.run_spec import RunSpec
    from ...spec.scenario import Step


class LiveSteps:
    """Directs a real run (`runner/scenario_stage.py`) by the steps that a running test sends over a pipe."""

    def __init__(self, order: Order, requests: Connection, answers: Connection) -> None:
        self.needs = order.set_up.needs
        self._order = order
        self._requests = requests
        self._answers = answers
        self._lacks: dict[str, str] = {}
        self._fault_kinds: dict[str, Fault] = {}
        """The kinds of fault that the test has used so far, by name. The nemesis shares this dictionary."""
        self._forwarded: set[str] = set()
        self._lines_sent = 0
        self._look: int | None = None
        """The number of the test's `Look` request that has not been answered yet, if there is one."""
        self._wake_at = [0]
        self._is_done = False
        self._closes = True

    def carry_out(self) -> End:
        """Execute the run. If a host lacks a capability that the test didn't ask for, retry without it."""
        prepared = prepare_again(self._order.spec)
        refuse_patches(self._order.classes, self._order.spec, prepared.resolved)
        self._fault_named = cache(partial(find_fault, prepared.resolved.system))
        self._fault_named(PowerCut.name)  # now, so that a cut follows the write before it at once
        resolved = dataclasses.replace(prepared.resolved, faults=self._fault_kinds)
        prepared = dataclasses.replace(prepared, resolved=resolved, director=self)
        while True:
            try:
                _, directory = execute(prepared, self._order.store, datetime.now(UTC), lambda *_, **__: None)
            except UnavailableFaultError as error:
                if self.needs.isdisjoint(error.lacks) or not self._order.set_up.asked.isdisjoint(error.lacks):
                    raise
                self.needs = self.needs.difference(error.lacks)
                self._lacks |= dict.fromkeys(error.lacks, error.why)
            else:
                return End(directory.path, self._last_news())

    def recorded(self, spec: RunSpec) -> RunSpec:
        return self._recording.add_to(spec if self._closes else replace(spec, closing=UNSET))

    def direct(self, stage: Stage) -> None:
        self._stage = stage
        self._recording = Recording(stage)
        cluster = stage.cluster
        self._answer(0, Started(self.needs, self._lacks))
        cluster.selector.register(
            self._requests, selectors.EVENT_READ, lambda _: cluster.events.append(Woken())
        )
        try:
            stage.run.loop.phase("main", self._turn, by=self._wake_at)
        finally:
            cluster.selector.unregister(self._requests)
        self._recording.add(self._recording.timed(LastStep()))

    def _turn(self, now: int) -> bool:
        """Handle the test's next request, if there is one, and return whether the test's steps are over.

        The run's event loop calls this once in each iteration.
        """
        if self._stage.is_over:
            return True
        if self._look is not None:  # the loop has woken, so something has happened or the time is up
            self._answer(self._look)
            self._look = None
        if self._requests.poll():
            self._take_request(now)
        return self._is_done

    def _take_request(self, now: int) -> None:
        try:
            number, request = self._requests.recv()
        except (EOFError, OSError):
            self._is_done = True
            signal.raise_signal(signal.SIGTERM)
            return
        if isinstance(request, Finish):
            self._closes = request.closes
            self._is_done = True
        elif isinstance(request, Look) and request.wait:
            self._look = number
            self._wake_at[0] = now + request.wait
        else:
            try:
                self._answer(number, self._perform(request))
            except UsageError as error:
                self._answer(number, refusal=str(error))

    def _perform(self, request: Look | FreeThreads | Address | AnswersOfLeads | Begin | Step) -> Any:
        stage = self._stage
        if isinstance(request, Look):
            return None
        if isinstance(request, FreeThreads):
            return stage.clients.free_threads(request.node)
        if isinstance(request, Address):
            return self._address(request.node)
        if isinstance(request, AnswersOfLeads):
            clients = stage.cluster.clients
            return clients.answers_of_leads if isinstance(clients, AdapterClients) else {}
        if isinstance(request, Begin):
            self._begin(request)
            return None
        step = self._recording.timed(request)
        line = stage.invoke(step) if isinstance(step, InvokeStep) else None
        if isinstance(step, EndStep):
            stage.end(step.ids)
        self._recording.add(step)
        return line

    def _begin(self, request: Begin) -> None:
        entry = request.entry
        self._fault_kinds[entry.fault] = self._fault_named(entry.fault).make()
        self._recording.add(self._recording.timed(BeginStep(id=entry.id, seconds=request.seconds)))
        self._recording.entries.append(self._stage.begin(entry))

    def _address(self, node: str) -> tuple[str, int]:
        """Return where the test's process reaches a node."""
        cluster = self._stage.cluster
        placed = cluster.placement.addresses.get(node)
        address = placed[:2] if placed else cluster.listening[node]
        if address is None or not address[1]:
            raise UsageError(f"{node} has no address: it is down, or takes no clients.")
        if node not in self._order.listeners:
            return address
        listener = socket.socket(fileno=os.dup(self._order.listeners[node]))
        host, port = listener.getsockname()
        if node in self._forwarded:
            listener.close()
        else:
            self._forwarded.add(node)
            forward(listener, address)
        return host, port

    def _answer(self, number: int, result: Any = None, refusal: str = "") -> None:
        with suppress(BrokenPipeError):  # the next turn finds the other pipe closed too
            self._answers.send(Answer(number, self._news(), result, refusal))

    def _news(self) -> News:
        stage = self._stage
        lines = stage.lines[self._lines_sent :]
        self._lines_sent += len(lines)
        faults = {name: FaultNews.of(fault) for name, fault in stage.nemesis.status.occurrences.items()}
        nemesis = stage.nemesis
        return News(stage.run.now(), lines, faults, nemesis.leading(), nemesis.down(), stage.is_arming)

    def _last_news(self) -> News:
        news = self._news()
        closing = self._stage.run.ending.final
        return news._replace(lines=[line for line in news.lines if closing is None or line["time"] < closing])


def main() -> None:
    """Carry out the run that a test sends over the pipes, and tell the test how it has ended."""
    descriptors = [int(word) for word in sys.argv[1:]]
    requests = Connection(descriptors[0], writable=False)
    answers = Connection(descriptors[1], readable=False)
    sys.path[:] = requests.recv()
    order = requests.recv()
    for descriptor in (*descriptors, *order.listeners.values()):
        os.set_inheritable(descriptor, False)
    try:
        end = LiveSteps(order, requests, answers).carry_out()
    except PicklableError as error:
        end = End(error=error)
    except Exception:  # noqa: BLE001  the test raises it, with the traceback that would otherwise be lost
        end = End(error=HarnessError(f"The scenario could not be carried out.\n{traceback.format_exc()}"))
    with suppress(BrokenPipeError):
        answers.send(end)


if __name__ == "__main__":
    main()

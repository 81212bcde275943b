"""Asks each server on a new, direct connection, before the first fault and after the last.

The load can't show that a node is dead if the client library moves on to another. Nor can it show that a
server accepts no new connection, if its clients hold locks and so must keep theirs. In these two cases the
examiner sends clients of its own. They repeat a read of the load, with `connect_directly` if the adapter has
that. Their answers stay out of the history, since a follower's may be stale.

As many nodes must answer after the faults as did before them. Times are nanoseconds.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING, Any, cast

from splitbrain.systems.contract import SECOND, Complete, Invoke, Received, Send

from ...backends.capabilities import is_adapter
from ...backends.events import ClientMessage
from ...judging.rules.attempts import was_served
from ...judging.rules.timeline import must_serve
from ...spec.ending import Unanswered
from ..loop import CLIENT_NEWS
from ..read_back import RETRY
from ..script import finds_the_leader

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from splitbrain.systems.contract import Client

    from ...backends.base import Backend
    from ...backends.events import BackendEvent
    from ..ongoing_run import OngoingRun
    from ..waits import Waits

FIRST_CLIENT = 1_000_000_000
"""The examiner's clients are numbered from here, far beyond the processes of the load."""


class NewConnections:
    """Compares how many nodes answer on a new, direct connection before and after a run's faults."""

    def __init__(self, run: OngoingRun, waits: Waits) -> None:
        self._run = run
        self._waits = waits
        self._names = (f"c{number}" for number in count(FIRST_CLIENT))
        self._at_first: set[str] = set()
        self._first_read: Mapping[str, Any] = {}
        self._error = ""

    def ask_before_faults(self) -> None:
        """Find out which nodes answer without any fault, unless the load will show that by itself."""
        run = self._run
        facts = run.facts()
        is_hidden = finds_the_leader(facts.system) or not run.workload.may_reconnect()
        # The owner of a running system has chosen how many connections it gets.
        is_allowed = bool(run.spec.plan.faults) and not (run.spec.endpoints or run.spec.brief)
        if not (is_adapter(facts.system) and is_hidden and is_allowed and run.spec.operations is None):
            return
        self._waits.until("main", lambda: run.recorder.last_read, at_most=run.now() + RETRY)
        if read := run.recorder.last_read:
            self._first_read = read
            self._at_first = self._answering("main", facts.system.served_by(facts.members), read)

    def ask_after_faults(self) -> None:
        """Ask until as many nodes have answered as at first, and record those that never do."""
        run = self._run
        facts = run.facts()
        if not (self._at_first and must_serve(facts)) or run.ending.stuck or run.ending.healed is None:
            return
        began = run.now()
        end = max(began, facts.horizon) + facts.longest_liveness_timeout
        silent = set(facts.system.served_by(facts.members))
        answered: set[str] = set()
        for turn in count():
            if run.stopped or run.loop.cut_short:
                return
            # The first key may be gone by now, and the last one may belong to fewer nodes.
            read = (turn % 2 and run.recorder.last_read) or self._first_read
            gone = run.facts().gone()
            is_last_turn = run.now() >= end
            answered |= self._answering("recovery", silent - answered - gone, read)
            if len(answered) >= len(self._at_first) - len(gone):
                return
            if is_last_turn and turn:
                nodes = tuple(sorted(self._at_first - answered - gone))
                run.record(deaf_nodes=Unanswered(nodes, began, run.now(), self._error))
                return
            self._waits.until("recovery", at_most=run.now() + RETRY)

    def _answering(self, phase: str, nodes: Collection[str], read: Mapping[str, Any]) -> set[str]:
        """Send a read to each of `nodes` on a new connection, and return those that answer it in time."""
        run = self._run
        backend = run.loop.backend
        system = run.facts().system
        settings = {**system.settings, **run.spec.settings}
        deadline = run.now() + max(run.loop.interpreter.timeout, round(run.spec.operation_timeout * SECOND))
        asked = {next(self._names): node for node in sorted(nodes)}
        clients = {name: system.client(name, [node], node, settings) for name, node in asked.items()}
        invoke = Invoke(read["f"], read.get("key"), read["value"], deadline)
        for name, client in clients.items():
            for effect in client.step(invoke, run.now()):
                if isinstance(effect, Send):
                    backend.send(name, effect.dest, {**effect.body, "direct": True})
        tap = _Tap(backend, clients)
        run.loop.backend = cast("Backend", tap)
        try:
            self._waits.until(phase, lambda: len(tap.outcomes) == len(asked), at_most=deadline)
        finally:
            run.loop.backend = backend
        for name in asked:
            backend.retire(name)
        served = {name for name, done in tap.outcomes.items() if was_served(done.type, done.error)}
        errors = (done.error for name, done in tap.outcomes.items() if name not in served)
        self._error = str(next(errors, "timeout"))
        return {asked[name] for name in served}


class _Tap:
    """Stands in for a backend in the run's loop, and takes out the news for the examiner's own clients."""

    def __init__(self, backend: Backend, clients: Mapping[str, Client]) -> None:
        self.outcomes: dict[str, Complete] = {}
        self._backend = backend
        self._clients = clients

    def __getattr__(self, name: str) -> Any:
        return getattr(self._backend, name)

    def poll(self, deadline: int) -> Iterator[BackendEvent]:
        for event in self._backend.poll(deadline):
            if not (isinstance(event, CLIENT_NEWS) and event.client in self._clients):
                yield event
            elif isinstance(event, ClientMessage):
                effects = self._clients[event.client].step(
                    Received(event.src, event.body), self._backend.now()
                )
                for effect in effects:
                    if isinstance(effect, Complete):
                        self.outcomes[event.client] = effect
            else:
                self.outcomes.setdefault(event.client, Complete("info", error="the connection was lost"))

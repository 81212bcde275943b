"""The generator and the clients of a case that lists its operations, instead of drawing them from a workload.

The shrinker makes such cases, and so does a test that drives a run step by step (`simulation/driven_run.py`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND, Client, Complete, Invoke, Send, SetTimer, TimerFired

from ..backends.capabilities import is_adapter
from ..generators import Answer, Context, Generator, Invocation, Pending
from ..judging.rules.attempts import was_served

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from splitbrain.systems.contract import ClientEffect, ClientEvent

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec, ScriptedOperation

RETRY = SECOND // 10
LAST_TRY = SECOND // 2
"""The time that is left for the last try of a refused operation, unless that is over half its timeout."""


@dataclass(frozen=True, slots=True)
class FixedOperations(Generator):
    """A generator of fixed operations by thread. Each begins at its time, or when its thread is free."""

    threads: tuple[tuple[ScriptedOperation, ...], ...]

    def op(self, context: Context) -> Answer:
        """Return the first operation that is due on a free thread, and the script without it.

        If none is due, the answer is `Pending` with the time at which to ask again. At the end it is None.
        """
        soonest: int | None = None
        for thread, operations in enumerate(self.threads):
            is_free = context.free >> thread & 1  # `free` has one bit for each thread
            if not operations or not is_free:
                continue
            first = operations[0]
            if first.at <= context.time:
                threads = (*self.threads[:thread], operations[1:], *self.threads[thread + 1 :])
                process = context.processes[thread]
                return Invocation(first.f, first.key, first.value, process, context.time), FixedOperations(
                    threads
                )
            soonest = first.at if soonest is None else min(soonest, first.at)
        return (Pending(soonest), self) if any(self.threads) else (None, self)


def script(operations: Iterable[ScriptedOperation], concurrency: int) -> FixedOperations:
    """Return a generator that replays a fixed list of `operations` on `concurrency` threads."""
    threads: list[list[ScriptedOperation]] = [[] for _ in range(concurrency)]
    for operation in sorted(operations, key=attrgetter("at")):
        threads[operation.thread].append(operation)
    return FixedOperations(tuple(map(tuple, threads)))


class _MadeOnFirstUse(Client):
    """A proxy that creates the real client at its first operation.

    Only then has the test said which nodes that client may contact.
    """

    def __init__(self, make: Callable[[], Client]) -> None:
        self._make = cache(make)

    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        return self._make().step(event, now)


class _Addressing(Client):
    """Wraps an adapter's client, and marks in each request whether it must go to the client's own node."""

    def __init__(self, client: Client, *, is_direct: bool) -> None:
        self._client = client
        self._is_direct = is_direct

    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        return [
            effect._replace(body={**effect.body, "direct": self._is_direct})
            if isinstance(effect, Send)
            else effect
            for effect in self._client.step(event, now)
        ]


class _Insisting(Client):
    """Wraps an adapter's client, and retries operations that the server refuses, as built-in clients do.

    It stops retrying shortly before the operation's timeout, so that the last try can end in time.
    """

    def __init__(self, client: Client) -> None:
        self._client = client

    def step(self, event: ClientEvent, now: int) -> list[ClientEffect]:
        if isinstance(event, Invoke):
            self._invocation = event
            self._until = max((now + event.deadline) // 2, event.deadline - LAST_TRY)
        effects = self._client.step(self._invocation if isinstance(event, TimerFired) else event, now)
        is_refused = any(
            isinstance(effect, Complete) and effect.type == "fail" and not was_served("fail", effect.error)
            for effect in effects
        )
        return [SetTimer("retry", RETRY)] if is_refused and now + RETRY < self._until else effects


def finds_the_leader(system: Any) -> bool:
    """Return whether a system is an adapter whose client may ask another node than the one it was given."""
    return is_adapter(system) and bool(system.finds_the_leader())


def with_tied_clients(resolved: Resolved, case: RunSpec) -> Resolved:
    """Return a copy of `resolved` in which the first `case.tied_threads` clients each contact only one node.

    Such a client can't fail over to another node, so a test can choose which node gets a request. A thread
    that is listed in `case.known_nodes` may contact the nodes listed there. This is done by subclassing the
    system.
    """
    tied_threads = case.tied_threads
    if not tied_threads:
        return resolved
    system = resolved.system

    def client(name: str, nodes: Sequence[str], preferred: str, settings: Mapping[str, Any]) -> Client:
        # A client is named after its process, as in "c7". A thread's processes differ by the concurrency.
        thread = int(name.removeprefix("c")) % case.concurrency
        if thread >= tied_threads:
            usual = system.client(name, nodes, preferred, settings)
            if finds_the_leader(system):  # a test's steps without `at` use these clients
                return _Insisting(_Addressing(usual, is_direct=False))
            return _Addressing(usual, is_direct=False) if is_adapter(system) else usual

        def make() -> Client:
            chosen = case.known_nodes.get(str(thread), ()) if case.known_nodes else ()
            known = [node for node in nodes if node == preferred or node in chosen]
            made = system.client(name, known, preferred, settings)
            return _Insisting(_Addressing(made, is_direct=True)) if is_adapter(system) else made

        return _MadeOnFirstUse(make)

    attributes = {"__module__": system.__module__, "client": staticmethod(client)}
    return replace(resolved, system=type(system.__name__, (system,), attributes))

"""`Examiner`: the one wrapper that steers a run's clients to what the judge still needs to see."""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ...backends.capabilities import OWN_CLIENT, can
from ...generators import Answer, Context, Event, Generator, Invocation, Liftable, lift
from .lost_requests import LostRequests
from .owed import LEFT_TO_CHANCE, OwedOperations
from .timeouts import Timeouts

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...faults.nemesis import Nemesis
    from ...faults.status import PlanStatus
    from ...spec.resolve import Resolved
    from ...spec.run_spec import RunSpec
    from ..fact_recorder import FactRecorder
    from ..interpreter import Interpreter
    from ..loop import Watcher


class Examiner(Generator):
    """Wraps a run's operations and its watcher. Thread i is a client of node i mod the number of nodes.

    `status` says which faults are on. Unlike most generators, this one is mutable.
    """

    def __init__(
        self,
        operations: Liftable,
        spec: RunSpec,
        resolved: Resolved,
        recorder: FactRecorder,
        status: Callable[[], PlanStatus],
    ) -> None:
        system = resolved.system
        kinds = resolved.workload.functions
        self._inner = lift(operations)
        self._status = status
        self._timeouts = Timeouts(spec, resolved, recorder.attempts)
        self._lost_requests = LostRequests(spec, resolved, recorder)
        nodes = min(spec.concurrency, len(resolved.served(spec)))
        self._owed = OwedOperations(kinds, nodes, min(LEFT_TO_CHANCE, round(system.recovery * SECOND) // 4))
        has_a_choice = len(kinds) > 1 and spec.operations is None and not spec.plan.trials
        # Many overlapping faults are judged only as a whole, and a brief run looks only into what has failed.
        self._follows_faults = has_a_choice and not (spec.brief or spec.plan.dense)
        # A client that is redirected finds the node that serves by itself.
        stays = can(system, OWN_CLIENT) or not system.redirects_clients
        self._follows_failures = self._follows_faults or (has_a_choice and stays)
        self._changed: int | None = None
        self._has_just_asked = False
        """At least every second choice is the workload's own."""

    @property
    def operations(self) -> Generator:
        """The operations to run. Where no node can owe anything, they are left as they are."""
        return self if self._follows_failures else self._inner

    def op(self, context: Context) -> Answer:
        status = self._status()
        if self._follows_faults and status.last_change != self._changed:
            self._changed = status.last_change
            self._owed.owe_everything(self._changed or 0)
        wanted = None
        node = 0
        if context.free and self._owed and not self._has_just_asked:
            node = context.free_thread() % self._owed.nodes
            wanted = self._owed.due(node, context.time, is_calm=status.settled)
        answer, self._inner = self._inner.op(context._replace(wanted=wanted) if wanted else context)
        if isinstance(answer, Invocation):
            self._has_just_asked = wanted is not None
            if wanted is not None:
                self._owed.note_asked(node, wanted, context.time)
        return answer, self

    def update(self, context: Context, event: Event) -> Generator:
        self._inner = self._inner.update(context, event)
        node = context.thread_of(event.process) % self._owed.nodes
        if isinstance(event, Invocation):
            self._owed.note_sent(node, event.f, event.time)
        elif event.type == "ok":
            self._owed.note_success(node, event)
        else:
            self._owed.note_failure(event)
        return self

    def watching(self, watch: Watcher) -> Watcher:
        """Wrap the progress callback `watch`, so that each call first adjusts how long the clients wait."""

        def both(phase: str, now: int, interpreter: Interpreter, nemesis: Nemesis) -> None:
            self._timeouts.adjust(now, interpreter, nemesis.status)
            if phase != "final":
                self._lost_requests.look(now, interpreter, nemesis.status)
            watch(phase, now, interpreter, nemesis)

        return both

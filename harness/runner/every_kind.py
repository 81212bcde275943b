"""Sees to it that each kind of operation is sent during and after each fault.

A workload draws its operations at random, and has periods with hardly any write. Among hundreds of faults,
some would therefore meet no delete, and the judge could not tell whether deletes still work. So after each
change of the faults the run keeps track of the kinds that have not succeeded, and asks the generator for them
(`Context.wanted`). It adds no operation, so the rate stays as it is.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from splitbrain.systems.contract import SECOND

from ..backends.capabilities import OWN_CLIENT, can
from ..generators import Answer, Context, Event, Generator, Invocation, Liftable, lift

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec

LEFT_TO_CHANCE = 2 * SECOND // 5
"""For this long after a fault begins or ends, and after each try, the workload chooses operations freely.

Writes right after every fault would cover up what the fault has lost. It is less than the slack of a plan's
long windows.
"""


@dataclass
class _Lack:
    """A kind of operation that has not succeeded since a fault last began or ended. Times are nanoseconds."""

    sent: int | None = None
    asked: int = 0
    """When the generator was last asked for this kind of operation. It may have sent another kind."""


class EveryKind(Generator):
    """Wraps a generator, so that each kind of operation is sent again after a fault begins or ends.

    The generator is asked for each of `functions` until one such operation has succeeded. That is tracked for
    each group of threads, where thread i belongs to group i mod `groups`. `last_change` returns when a fault
    last began or ended, or None before the first. Unlike most generators, this one is mutable.
    """

    def __init__(
        self, inner: Liftable, functions: Sequence[str], groups: int, last_change: Callable[[], int | None]
    ) -> None:
        self._inner = lift(inner)
        self._functions = functions
        self._last_change = last_change
        self._changed = -1
        self._lacking: list[dict[str, _Lack]] = [{} for _ in range(groups)]
        self._last_success = [0] * groups
        self._has_just_asked = False
        """Whether the generator was last asked for a certain kind.

        At least every second choice is its own.
        """

    def op(self, context: Context) -> Answer:
        if (changed := self._last_change()) is not None and changed != self._changed:
            self._changed = changed
            self._lacking = [{f: _Lack() for f in self._functions} for _ in self._lacking]
        wanted = None
        group = 0
        if context.free and not self._has_just_asked and any(self._lacking):
            group = context.free_thread() % len(self._lacking)
            wanted = self._wanted(group, context.time)
        answer, self._inner = self._inner.op(context._replace(wanted=wanted) if wanted else context)
        if isinstance(answer, Invocation):
            self._has_just_asked = wanted is not None
            if wanted is not None:
                self._lacking[group][wanted].asked = context.time
        return answer, self

    def _wanted(self, group: int, now: int) -> str | None:
        def is_due(lack: _Lack) -> bool:
            if lack.sent is None:
                return now >= self._changed + LEFT_TO_CHANCE
            # While nothing is served, another try would tell nothing about this kind.
            return now >= lack.sent + LEFT_TO_CHANCE and self._last_success[group] > lack.sent

        due = {f: lack.asked for f, lack in self._lacking[group].items() if is_due(lack)}
        return min(due, key=due.__getitem__, default=None)

    def update(self, context: Context, event: Event) -> Generator:
        self._inner = self._inner.update(context, event)
        if not any(self._lacking):
            return self
        group = context.thread_of(event.process) % len(self._lacking)
        if isinstance(event, Invocation):
            if lack := self._lacking[group].get(event.f):
                lack.sent = event.time
        elif event.type == "ok":
            self._last_success[group] = event.time
            if event.invocation.time >= self._changed:
                self._lacking[group].pop(event.invocation.f, None)
        return self


def with_every_kind(
    operations: Liftable, spec: RunSpec, resolved: Resolved, last_change: Callable[[], int | None]
) -> Liftable:
    """Wrap a run's generator so that each kind of operation is sent during and after each fault.

    The generator is returned unchanged where that is not needed. An example is a plan with many overlapping
    faults, which are judged only as a whole.
    """
    functions = resolved.workload.functions
    if not spec.plan.faults or spec.brief or spec.plan.dense or len(functions) < 2:
        return operations
    # An adapter's client stays with its node, and each node is judged. Our own clients follow the leader.
    groups = min(spec.concurrency, len(resolved.served(spec))) if can(resolved.system, OWN_CLIENT) else 1
    return EveryKind(operations, functions, groups, last_change)

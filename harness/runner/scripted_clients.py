"""Lets the clients of some nodes only read, only write, or rest, as a script wants (`faults/script.py`).

A write would make a new leader commit an entry of its own, after which it is safe. So readers ask, in turn,
for the key of the last write that was acknowledged, those of later writes that have timed out, and those of
open ones. Clients rest during an election, since they would otherwise still hang in a request for the old
leader when the new one has to be asked. Clients that race read only the keys of open writes. Each write has
a new key. No operation is added.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Any

from ..faults.script import POLL
from ..generators import Answer, Context, Event, Generator, Invocation
from ..generators.base import Pending
from ..judging.gather import only_reads
from ..judging.rules.attempts import READS
from ..workloads.lone_writes import FIRST_KEY

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from ..faults.status import Order, PlanStatus
    from ..workloads.base import Workload

KEYED = ("register", "read-write", "kv", "lin-kv")
KEYS_IN_DOUBT = 4
FIRST_NUMBER = 7 * 10**8
"""Where the numbers of new keys and values begin, far above those of `cut_off_reads.py`."""


class ScriptedClients(Generator):
    """Wraps a generator, and lets clients read, write or rest as `PlanStatus.clients` says.

    Thread i is a client of `nodes[i % len(nodes)]`. The inner generator doesn't hear of these operations.
    Unlike most generators, this one is mutable.
    """

    def __init__(
        self,
        inner: Generator,
        nodes: Sequence[str],
        workload: Workload,
        options: Mapping[str, Any],
        status: Callable[[], PlanStatus],
    ) -> None:
        self._inner = inner
        self._nodes = nodes
        self._workload = workload
        self._options = options
        self._status = status
        self._being_written: dict[int, Any] = {}
        """The key of each open write, by thread."""
        self._acknowledged: deque[Any] = deque(maxlen=1)
        self._in_doubt: deque[Any] = deque(maxlen=KEYS_IN_DOUBT)
        """The keys of the last writes that have timed out, if none was acknowledged since."""
        self._has_keys = workload.name in KEYED
        """Whether this generator makes the writes that are read. Otherwise the workload does."""
        self._some_key: Any = None
        self._reads = 0
        self._number = FIRST_NUMBER
        self._offered: Invocation | None = None
        """The last operation that this generator has made. An outer one may have dropped it."""
        self._own: set[int] = set()
        """The threads whose open operation this generator has made."""

    def op(self, context: Context) -> Answer:
        orders = self._status().clients
        if {"read", "race"}.isdisjoint(orders.values()):
            self._reads = 0  # a new leader's first read is the one that counts
        if orders and context.free:
            threads = range(len(context.processes))
            idle = ("rest",) if self._being_written else ("rest", "race")
            resting = sum(1 << thread for thread in threads if orders.get(self._node_of(thread)) in idle)
            context = context._replace(free=context.free & ~resting)
            if not context.free:
                return Pending(context.time + POLL), self
            thread = context.free_thread()
            if (operation := self._operation_for(orders.get(self._node_of(thread)))) is not None:
                self._offered = context.only(1 << thread).invocation(**operation)
                return self._offered, self
        answer, self._inner = self._inner.op(context)
        return answer, self

    def _operation_for(self, order: Order | None) -> Any:
        """Return the operation that a client sends under an order, or None for one of the workload."""
        keys = list(dict.fromkeys([*self._acknowledged, *self._in_doubt, *self._being_written.values()]))
        if order == "race":
            keys = list(self._being_written.values())
        if keys and order in ("read", "race"):
            return self._workload.read_back(keys[self._reads % len(keys)], self._options)
        if order == "write" and self._has_keys and self._some_key is not None:
            return write_of_new_key(self._workload, self._options, self._number, like=self._some_key)
        return None

    def update(self, context: Context, event: Event) -> Generator:
        thread = context.thread_of(event.process)
        self._note(thread, event)
        if isinstance(event, Invocation) and event is self._offered:
            self._own.add(thread)
            self._number += 1
            self._reads += not is_write(event)
        elif thread in self._own:
            self._own.remove(thread)
        else:
            self._inner = self._inner.update(context, event)
        return self

    def _note(self, thread: int, event: Event) -> None:
        if isinstance(event, Invocation):
            self._some_key = event.key
            if is_write(event) and (event is self._offered or not self._has_keys):
                self._being_written[thread] = event.key
        elif thread in self._being_written:
            key = self._being_written.pop(thread)
            if event.type == "info":
                self._in_doubt.append(key)
            elif event.type == "ok" and event.fields.get("applied") is not False:
                self._acknowledged.append(key)
                self._in_doubt.clear()

    def _node_of(self, thread: int) -> str:
        return self._nodes[thread % len(self._nodes)]


def write_of_new_key(workload: Workload, options: Mapping[str, Any], number: int, like: object) -> Any:
    """Return the only write of a new key, whose loss nothing can hide. It has the type of the key `like`."""
    key = FIRST_KEY + number
    return workload.write_back(key if isinstance(like, int) else f"k{key}", options, number)


def is_write(invocation: Invocation) -> bool:
    """Return whether an operation may change a value."""
    return invocation.f not in READS and not only_reads(invocation.f, invocation.value)

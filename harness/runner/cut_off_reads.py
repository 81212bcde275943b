"""Reads from a node that may be stale without knowing it, and gives it writes to lose.

A node may be stale while a partition cuts it off, in one direction or both, and right after a pause. Left to
chance, its clients would soon all hang in writes, and it would hardly be read. So during such a fault the
node's second client only reads, as in Jepsen's register test. It reads the key of the last write that the
other side has acknowledged. The node's other clients are its writers. Every other operation of theirs is the
only write of a new key, whose loss nothing can hide (`workloads/lone_writes.py`).

A server may hold its reads back once a write waits. But a deposed leader may lose writes only until it
notices the partition. So successive faults hold the writers back in three ways: while the node answers reads,
whatever it does, and not at all. Under a partition they wait for a few seconds at most, and under a pause
until its end. A node's only client reads while the writers would be held back, and writes afterwards.

Behind a bridge or a ring, nobody knows which side will go on. There each node that has lost a link gets a
reader, and no writer is held back. With transactions, the reader reads the whole group that was last written,
and the writers send their usual transactions.

No operation is added, so the rate stays as it is.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from splitbrain.systems.contract import SECOND

from ..backends.base import CLIENTS, SetLinks
from ..faults.kinds.partition import Partition, outside
from ..faults.kinds.process import Pause
from ..faults.occurrence import Phase
from ..generators import Answer, Context, Event, Generator, Invocation, Liftable, lift
from ..generators.base import Pending
from ..generators.timing import Paced
from ..judging.rules.attempts import FOREVER
from ..plugins.source_files import is_ours
from .scripted_clients import KEYED, ScriptedClients, is_write, write_of_new_key

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from ..faults.occurrence import Occurrence
    from ..faults.status import PlanStatus
    from ..spec.resolve import Resolved
    from ..spec.run_spec import RunSpec
    from ..workloads.base import Workload

TRANSACTIONAL = ("bank", "list-append", "rw-register", "long-fork")
ISOLATING = (Partition, Pause)
LONGEST_HOLD = 3 * SECOND
"""For how long the writers of a node that is cut off are held back at most. Most elections take less."""
HOLDS = ((LONGEST_HOLD, True), (LONGEST_HOLD, False), (0, False))
"""For successive partitions: how long writers are held back, and whether only while reads are answered.

Their number is odd, since a plan cuts the leader off every other time.
"""
HANGS_AFTER = SECOND // 10
"""A node no longer answers reads once one has failed, or has been open for this long."""
LEAD = SECOND // 4
"""For this long before such a fault, one client of every node only reads, so that it is then free."""
FIRST_NUMBER = 5 * 10**8
"""Where the numbers of new keys and values begin. Those of a workload never get that high."""
MAX_REFUSED_KEYS = 50
"""Once a node has refused to write this many new keys during one fault, it is offered a refused one again.

A node that refuses at once would otherwise use up thousands of keys, which the end of the run must all read.
A refused write that takes effect still shows, unless a later write of its key is not refused.
"""


@dataclass
class _Cut:
    """A partition or a pause, and the client threads of the nodes that it isolates, as bit masks."""

    readers: int
    writers: int
    only_clients: int
    """The writers whose node has no other client."""
    held_until: int
    needs_answers: bool
    written: int = 0
    """How many operations the writers have sent."""
    refused: list[Any] = field(default_factory=list)
    """The new keys whose last write was refused."""

    def track_refusals(self, event: Event) -> None:
        """Keep `refused` up to date as an operation of `CutOffReads` itself begins or ends."""
        if isinstance(event, Invocation):
            if self.refused[-1:] == [event.key]:
                self.refused.pop()
        elif event.type == "fail" and is_write(event.invocation):
            self.refused.append(event.invocation.key)


class CutOffReads(Generator):
    """Wraps a generator, and divides the clients of nodes that are cut off into readers and writers.

    Thread i is a client of `nodes[i % len(nodes)]`. The inner generator doesn't hear of the operations that
    this one makes. Unlike most generators, it is mutable.
    """

    def __init__(
        self,
        inner: Liftable,
        nodes: Sequence[str],
        workload: Workload,
        options: Mapping[str, Any],
        status: Callable[[], PlanStatus],
    ) -> None:
        self._inner = lift(inner)
        self._nodes = nodes
        self._workload = workload
        self._options = options
        self._status = status
        self._cuts: dict[str, _Cut | None] = {}
        """For each fault so far, how it divides the clients, or None if it doesn't."""
        self._so_far: Counter[bool] = Counter()
        """How many pauses (True) and partitions (False) have isolated a node."""
        self._last_written: Any = None
        self._is_read_due = False
        """Whether a partition has begun, or a write was acknowledged, since a reader's last operation."""
        self._number = FIRST_NUMBER
        self._offered: Invocation | None = None
        """The last operation that this generator has made. An outer one may have dropped it."""
        self._open: dict[int, Invocation] = {}
        """The open operations that this generator has made, by thread."""

    def op(self, context: Context) -> Answer:
        cuts = self._cuts_on(context)
        if self._last_written is not None and context.free and (cuts or self._is_fault_due(context)):
            since = context.time - HANGS_AFTER
            self._release(cuts, (thread for thread, sent in self._open.items() if sent.time < since))
            readers = self._readers(context, cuts)
            held = _union(cut.writers for cut in cuts if context.time < cut.held_until) & ~readers
            is_their_turn = (cuts and self._is_read_due) or (readers | held) >> context.free_thread() & 1
            if is_their_turn and context.free & readers:
                read = self._workload.read_back(self._last_written, self._options)
                return self._offer(context.only(readers), read)
            context = context._replace(free=context.free & ~(readers | held))
            if not context.free:
                return Pending(context.time + HANGS_AFTER // 4), self
            due = [cut for cut in cuts if cut.writers >> context.free_thread() & 1 and cut.written % 2 == 0]
            if due and self._workload.name in KEYED:
                return self._offer(context, self._write_for(due[0]))
        answer, self._inner = self._inner.op(context)
        return answer, self

    def _write_for(self, cut: _Cut) -> Any:
        """Return a write of a key that should have no value yet."""
        if len(cut.refused) > MAX_REFUSED_KEYS:
            return self._workload.write_back(cut.refused[-1], self._options, self._number)
        return write_of_new_key(self._workload, self._options, self._number, like=self._last_written)

    def _offer(self, context: Context, operation: Any) -> Answer:
        self._offered = context.invocation(**operation)
        return self._offered, self

    def update(self, context: Context, event: Event) -> Generator:
        thread = context.thread_of(event.process)
        cuts = self._cuts_on(context)
        its_cuts = [cut for cut in cuts if (cut.readers | cut.writers) >> thread & 1]
        if isinstance(event, Invocation):
            if event is self._offered:
                self._open[thread] = event
                self._number += 1
            for cut in its_cuts:
                is_held = context.time < cut.held_until
                cut.written += not is_held and cut.writers >> thread & 1
                self._is_read_due &= not (cut.readers | cut.only_clients) >> thread & 1
        elif event.type != "ok":
            self._release(cuts, [thread] if thread in self._open else [])
        elif not its_cuts and is_write(event.invocation) and event.fields.get("applied") is not False:
            self._last_written = event.invocation.key
            self._is_read_due = True
        if thread not in self._open:
            self._inner = self._inner.update(context, event)
            return self
        for cut in its_cuts:
            cut.track_refusals(event)
        if not isinstance(event, Invocation):
            del self._open[thread]
        return self

    @staticmethod
    def _release(cuts: Sequence[_Cut], unanswered: Iterable[int]) -> None:
        """Let the writers go on, if they wait only while their node answers its reader."""
        threads = _mask(unanswered)
        for cut in cuts:
            if cut.needs_answers and (cut.readers | cut.only_clients) & threads:
                cut.held_until = 0

    def _is_fault_due(self, context: Context) -> bool:
        return any(self._status().is_due(fault.name, context.time + LEAD) for fault in ISOLATING)

    def _readers(self, context: Context, cuts: Sequence[_Cut]) -> int:
        if not cuts:  # a fault is due, and nobody knows yet which nodes it will hit
            return _mask(self._clients_of(context, place)[:2][-1] for place in self._places_in_use(context))
        waiting = (cut.only_clients for cut in cuts if context.time < cut.held_until)
        return _union(cut.readers for cut in cuts) | _union(waiting)

    def _places_in_use(self, context: Context) -> range:
        """Return the places in `nodes` of those that have clients."""
        return range(min(len(self._nodes), len(context.processes)))

    def _clients_of(self, context: Context, place: int) -> range:
        return range(place, len(context.processes), len(self._nodes))

    def _cuts_on(self, context: Context) -> list[_Cut]:
        found = []
        for fault in self._status().in_phase(Phase.BEGINNING, Phase.ON):
            if not (isinstance(fault.fault, ISOLATING) and fault.nodes and fault.divides_clients):
                continue
            if fault.entry.id not in self._cuts:
                self._cuts[fault.entry.id] = self._divide_clients(context, fault)
                self._is_read_due = True
            if cut := self._cuts[fault.entry.id]:
                found.append(cut)
        return found

    def _divide_clients(self, context: Context, fault: Occurrence) -> _Cut | None:
        nodes, is_a_side = _cut_off_by(fault)
        places = [place for place, node in enumerate(self._nodes) if node in nodes]
        if not is_a_side:
            readers = _mask(thread for place in places for thread in self._clients_of(context, place)[1:2])
            return _Cut(readers, writers=0, only_clients=0, held_until=0, needs_answers=False)
        if not 0 < len(places) < len(self._nodes):
            return None
        return self._new_cut(context, places, is_pause=isinstance(fault.fault, Pause))

    def _new_cut(self, context: Context, places: Sequence[int], *, is_pause: bool) -> _Cut:
        """Divide the clients of the nodes at some places into readers and writers."""
        clients = [self._clients_of(context, place) for place in places]
        readers = _mask(threads[1] for threads in clients if len(threads) > 1)
        only_clients = _mask(threads[0] for threads in clients if len(threads) == 1)
        everyone = _mask(thread for threads in clients for thread in threads)
        # Pauses are counted apart, so that those in between don't make partitions skip a way.
        hold, needs_answers = HOLDS[self._so_far[is_pause] % len(HOLDS)]
        self._so_far[is_pause] += 1
        if is_pause:  # the node answers nothing, and is stale only at the end
            return _Cut(
                readers, everyone & ~readers, only_clients, FOREVER if hold else 0, needs_answers=False
            )
        return _Cut(readers, everyone & ~readers, only_clients, context.time + hold, needs_answers)


def _cut_off_by(fault: Occurrence) -> tuple[Collection[str], bool]:
    """Return the nodes that a pause or a partition may make stale, and whether they are a side of their own.

    A link that is cut in one direction counts as cut, since neither node gets an answer from the other.
    """
    actions = fault.injection.begin if fault.injection else ()
    links = {link for action in actions if isinstance(action, SetLinks) for link in action.links}
    cut = {link for link in links if CLIENTS not in link}
    ends = {node for link in cut for node in link}
    if not ends or not ends.issubset(fault.nodes):
        return fault.nodes, True
    smaller_side = outside(cut | {(target, source) for source, target in cut}, fault.nodes)
    return (smaller_side, True) if len(smaller_side) < len(fault.nodes) else (ends, False)


def _mask(threads: Iterable[int]) -> int:
    return _union(1 << thread for thread in threads)


def _union(masks: Iterable[int]) -> int:
    union = 0
    for mask in masks:
        union |= mask
    return union


def with_cut_off_reads(
    operations: Liftable,
    spec: RunSpec,
    resolved: Resolved,
    workload: Workload,
    status: Callable[[], PlanStatus],
) -> Liftable:
    """Wrap a run's generator, so that nodes which are cut off are asked for what was just written.

    The generator is returned unchanged unless its workload is built in, and `KEYED` or `TRANSACTIONAL`.
    """
    is_known = workload.name in (*KEYED, *TRANSACTIONAL) and is_ours(type(workload))
    may_isolate = any(isinstance(fault, ISOLATING) for fault in resolved.faults.values())
    if not (is_known and may_isolate and spec.mix.is_wide):
        return operations
    nodes = resolved.served(spec)
    options = workload.settle(spec.workload_options)

    def wrapped(inner: Liftable) -> Generator:
        divided = CutOffReads(inner, nodes, workload, options, status)
        has_script = any(fault.when and fault.when.is_of_chase for fault in spec.plan.faults)
        return ScriptedClients(divided, nodes, workload, options, status) if has_script else divided

    return (
        operations.around(wrapped(operations.inner)) if isinstance(operations, Paced) else wrapped(operations)
    )

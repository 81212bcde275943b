"""Checks the four session guarantees of weakly consistent stores (Terry et al. 1994).

    read your writes      a read sees what its session wrote before, or something newer
    monotonic reads       ... and what its session read before
    monotonic writes      a session that sees a write sees all earlier writes of that write's session
    writes follow reads   ... and all that the write's session had read before it

Together they mean that a read never returns a value older than a write in its causal past. The past of an
operation is all that its session did before, the writes that were read there, and their pasts. A session is a
process, up to its first operation of unknown outcome.

Clients can't see how replicas order two writes to a key, so the order is inferred. Write A is newer than B
if B is in the past of A, or in the past of a read that returned A; and transitively. An order that all
replicas agree on is possible exactly if no read returns a write that is older than one in its past.

A null may come from any delete or from the initial state. It is wrong if each of these was overwritten in the
past of the read. The same holds for a value that several writes wrote. A value that was never written is
always wrong.

The past is kept as a vector: for each session, how many of its writes are in it.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import defaultdict
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple, TypeAlias

from splitbrain.systems.properties import Broken, ClientOperation, Property, Run

from ..values import freeze, name_of_key, show
from .accesses import READS, WRITES, accesses, written

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence


KIND = "SESSION"

Session: TypeAlias = tuple[int, int]
"""A process, and how many of its earlier operations had an unknown outcome."""

Past: TypeAlias = "Mapping[Session, int]"


class Write(NamedTuple):
    """A client's write, its `number` within its session, and the writes that causally precede it."""

    operation: ClientOperation
    session: Session
    number: int
    past: Past

    def within(self, past: Past) -> bool:
        return past.get(self.session, 0) >= self.number


class Read(NamedTuple):
    """A client's read, and the writes that causally precede it (`past`).

    `source` is the write that it returned, or None if that is not unique.
    """

    operation: ClientOperation
    session: Session
    past: Past
    source: Write | None


class WriteDependency(NamedTuple):
    """A write, a newer one, and the evidence: an operation that wrote or read `newer` and knew `older`."""

    older: Write
    newer: Write
    shown: ClientOperation


class Key:
    """The writes to one key, and what is known of their order."""

    def __init__(self) -> None:
        self.by_value: dict[Any, list[Write]] = defaultdict(list)
        self.by_session: dict[Session, list[Write]] = defaultdict(list)
        self.newer: dict[int, dict[int, tuple[Write, ClientOperation]]] = defaultdict(dict)
        """For each write, the writes that are known to be newer, each with the operation that shows this.

        Writes are given by the positions of their invocations.
        """

    def add(self, write: Write) -> None:
        """Add a write, which is newer than those in its past."""
        for older in self.latest(write.past):
            self.newer[older.operation.invoke][write.operation.invoke] = write, write.operation
        self.by_value[freeze(written(write.operation))].append(write)
        self.by_session[write.session].append(write)

    def latest(self, past: Past) -> Iterator[Write]:
        """Yield, for each session, its last write to this key that is within the causal `past`."""
        for session, writes in self.by_session.items():
            known = bisect_right(writes, past.get(session, 0), key=lambda each: each.number)
            if known:
                yield writes[known - 1]

    def replaced(self, write: Write, past: Past) -> list[WriteDependency]:
        """Return a chain of orderings from `write` to a newer write within the causal `past`.

        The list is empty if there is no such write, so that a read with this past may still return `write`.
        """
        steps: dict[int, WriteDependency] = {}
        ahead = [write]
        for older in ahead:
            for line, (newer, shown) in self.newer[older.operation.invoke].items():
                if line in steps or newer is write:
                    continue
                steps[line] = WriteDependency(older, newer, shown)
                ahead.append(newer)
                if newer.within(past):
                    way = [steps[line]]
                    while way[0].older is not write:
                        way.insert(0, steps[way[0].older.operation.invoke])
                    return way
        return []

    def returned(self, read: Read, source: Write) -> None:
        """Record that the write which a read returned is newer than those in the read's past."""
        for older in self.latest(read.past):
            if older is not source:
                self.newer[older.operation.invoke].setdefault(
                    source.operation.invoke, (source, read.operation)
                )


class SessionGuarantees(Property):
    """The four guarantees, over what clients wrote and read."""

    name: ClassVar[str] = "session-guarantees"
    summary: ClassVar[str] = "no session reads a value older than one that it already wrote or read"
    method: ClassVar[str] = "operations"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first violation on each key."""
        keys: dict[Any, Key] = defaultdict(Key)
        broken = set()
        pasts: dict[Session, dict[Session, int]] = defaultdict(dict)
        reads: dict[Session, list[Read]] = defaultdict(list)
        for operation, session in in_order(run.operations):
            name = freeze(operation.key)
            past = pasts[session]
            key = keys[name]
            if operation.f in WRITES:
                write = Write(operation, session, past.get(session, 0) + 1, past)
                key.add(write)
                pasts[session] = {**past, session: write.number}
                continue
            sources = key.by_value[freeze(operation.result)]
            source = sources[0] if len(sources) == 1 and operation.result is not None else None
            read = Read(operation, session, past, source)
            violation = _unwritten(read, sources) or _step_back(key, read, sources, reads[session])
            if violation is not None:
                if name not in broken:
                    yield violation
                broken.add(name)
            elif source is not None:
                key.returned(read, source)
                pasts[session] = joined(past, source)
            reads[session].append(read)

    check_so_far = check

    def untested(self, run: Run) -> str:
        return "" if any(each.f in READS for each in accesses(run.operations)) else "No read was answered"


def in_order(operations: Sequence[ClientOperation]) -> Iterator[tuple[ClientOperation, Session]]:
    """Yield the accesses with their sessions: a write when it begins, a read when it is answered."""
    begun: dict[int, int] = defaultdict(int)
    sessions: dict[int, Session] = {}
    for each in operations:
        sessions[each.invoke] = each.process, begun[each.process]
        begun[each.process] += each.status == "info"
    places = {each.invoke: each.invoke if each.f in WRITES else each.complete for each in operations}
    for each in sorted(accesses(operations), key=lambda each: places[each.invoke] or 0):
        yield each, sessions[each.invoke]


def joined(past: Past, source: Write) -> dict[Session, int]:
    """Return the causal `past` extended by the write `source` and by all writes that causally precede it."""
    both = dict(past)
    for session, number in (*source.past.items(), (source.session, source.number)):
        if number > both.get(session, 0):
            both[session] = number
    return both


def _unwritten(read: Read, sources: Sequence[Write]) -> Broken | None:
    operation = read.operation
    if sources or operation.result is None:
        return None
    sentence = (
        f"Process {operation.process} read {show(operation.result)} from {_place(operation.key)}, "
        "which was never written."
    )
    return Broken(KIND, sentence, ((operation, "it returns a value that was never written"),))


def _step_back(key: Key, read: Read, sources: Sequence[Write], earlier: Sequence[Read]) -> Broken | None:
    """Return a violation if a read returned a value older than a write in its past."""
    if read.source is not None:
        way = key.replaced(read.source, read.past)
        return _violation(read, way[-1].newer, earlier, way) if way else None
    known = list(key.latest(read.past))

    def over(write: Write) -> bool:
        return any(write.within(other.past) for other in known)

    if not known or not all(over(each) for each in reversed(sources)):
        return None
    return _violation(read, next(each for each in known if not over(each)), earlier)


def _violation(
    read: Read, newer: Write, earlier: Sequence[Read], way: Sequence[WriteDependency] = ()
) -> Broken:
    """Return the violation for a read that missed the write `newer`, naming the session guarantee it breaks.

    Which guarantee that is depends on how the reading client had learnt of that write.
    """
    operation = read.operation
    by = newer.operation
    place = _place(operation.key)
    process = operation.process
    what = f"deleted {place}" if written(by) is None else f"wrote {show(written(by))} to {place}"
    seen = next((each.operation for each in earlier if each.source is newer), None)
    cited = {by.invoke: (by, "this value is newer than the one that the last read returned")}
    for step in way:
        cited[step.shown.invoke] = (
            step.shown,
            f"its client had seen {_value(step.older)} before, so {_value(step.newer)} is the newer value",
        )
    if newer.session == read.session:
        rule = "read your writes"
        before = f"it {what} itself"
    elif seen is not None:
        rule = "monotonic reads"
        before = f"it had read {show(written(by))}"
        cited.setdefault(seen.invoke, (seen, "the client reads the newer value"))
    else:
        via = next(each for each in earlier if each.source and newer.within(each.source.past))
        assert via.source is not None  # it was looked for
        other = via.source.operation
        rule = "monotonic writes" if newer.session == via.source.session else "writes follow reads"
        value = f"{show(written(other))} in {_place(other.key)}"
        before = f"it had seen {value}, which process {other.process} wrote after process {by.process} {what}"
        cited.setdefault(other.invoke, (other, "reading this implies the newer write"))
        cited.setdefault(via.operation.invoke, (via.operation, "the client reads that value"))
    found = "nothing" if operation.result is None else show(operation.result)
    sentence = f"Process {process} read {found} from {place}, which is stale: earlier, {before} ({rule})."
    cited[operation.invoke] = operation, f"it reads {found}, which is older"
    return Broken(KIND, sentence, tuple(cited[line] for line in sorted(cited)))


def _value(write: Write) -> str:
    value = written(write.operation)
    return "the delete" if value is None else show(value)


def _place(key: Any) -> str:
    return "the register" if key is None else name_of_key(key)

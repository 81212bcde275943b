"""The rules of echo, unique ids, sets, counters and queues, each written as its definition.

A rule takes the operations of one key. It yields the name of each anomaly with the operation at which it
shows, and `UNTESTED` if the operations could not have shown the workload's main anomaly.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from ..answer import RejectedError
from ..models.steps import identity, show

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget

Found: TypeAlias = "tuple[str, Operation | None]"
UNTESTED: Found = ("untested", None)
LATE = "late-elements"
"""The anomaly of elements that reach a set's final reads late.

It is an anomaly only of a system that claims more than its model. So a certificate of it can be confirmed,
but it doesn't refute a certificate that the history is valid.
"""


class Facts(NamedTuple):
    """The operations of one key, the indices of the final ones, and whether faults were injected."""

    operations: Sequence[Operation]
    final: frozenset[int]
    has_faults: bool
    budget: Budget
    offsets: Mapping[int, Sequence[float | None]] = MappingProxyType({})
    """By index, the offsets that the sends of a timed-out operation reported."""

    def of(self, *functions: str) -> list[Operation]:
        self.budget.charge(len(self.operations))
        return [each for each in self.operations if each.f in functions]

    def ok(self, *functions: str) -> list[Operation]:
        """Return the ok operations of these functions."""
        return [each for each in self.of(*functions) if each.status == "ok"]

    def final_reads(self) -> list[Operation]:
        """Return the successful reads that are marked as final, or the last one if no read is marked."""
        reads = self.ok("read", "final-read")
        marked = any(each.index in self.final for each in self.of("read", "final-read"))
        return [each for each in reads if each.index in self.final] if marked else reads[-1:]


def end(operation: Operation) -> float:
    """Return the position by which an operation has surely taken effect."""
    return math.inf if operation.status != "ok" or operation.complete is None else operation.complete


def shaped(operation: Operation, value: Any, kind: type) -> Any:
    """Return a part of an operation, or raise `RejectedError` if it is not of type `kind`."""
    if not isinstance(value, kind) or isinstance(value, bool):
        raise RejectedError(f"Operation {operation.invoke} has {show(value)}, which doesn't fit the model.")
    return value


def origin(read: Operation, writers: Iterable[Operation]) -> Iterator[Found]:
    """Yield an anomaly if none of `writers` can be the source of the value that `read` returned.

    `writers` are all attempts to write that value. There may be none, they may all have failed, or they may
    all have begun after the read.
    """
    attempts = list(writers)
    possible = [each for each in attempts if each.status != "fail"]
    if not possible:
        yield "aborted-read" if attempts else "unexpected-value", read
    elif all(end(read) < each.invoke for each in possible):
        yield "future-read", read


def _by_value(operations: Iterable[Operation]) -> dict[Hashable, list[Operation]]:
    found = defaultdict(list)
    for each in operations:
        found[identity(each.value)].append(each)
    return found


def echo(facts: Facts) -> Iterator[Found]:
    """Yield the echo requests whose answer is not the request, either itself or as its field `echo`.

    In a run without faults, a request that ended without an answer is an anomaly too.
    """
    for each in facts.of("echo"):
        if each.status == "ok":
            body = each.result if isinstance(each.result, dict) else {}
            if identity(each.value) not in map(identity, (each.result, body.get("echo", each.result))):
                yield "wrong-echo", each
        elif each.complete is not None and not facts.has_faults:
            yield "missing-echo", each
    if not facts.ok("echo"):
        yield UNTESTED


def unique_ids(facts: Facts) -> Iterator[Found]:
    """No id is returned twice."""
    calls = facts.ok("generate")
    counts = Counter(identity(each.result) for each in calls)
    yield from (("duplicate-id", each) for each in calls if counts[identity(each.result)] > 1)
    if not calls:
        yield UNTESTED


def eventual_set(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of an eventually consistent set.

    Each client's last read must have every element that was acknowledged, or validly read, before that read
    began. An earlier final read may lack one, if a later read or some client's last read has it. No read may
    have an element that was not added, or have it more often than it was added.
    """
    adds = _by_value(facts.of("add", "broadcast"))
    since = {element: min(map(end, own)) for element, own in adds.items()}
    added = Counter(identity(add.value) for add in facts.of("add") if add.status != "fail")
    for read in facts.ok("read", "final-read"):
        elements = _elements(facts, read)
        if len(elements) < len(read.result or ()):
            surplus = Counter(map(identity, read.result)) - added
            if surplus.keys() & added.keys():
                yield "duplicate-elements", read
        for element in elements:
            if since.get(element, math.inf) > end(read):
                wrong = list(origin(read, adds.get(element, ())))
                yield from wrong
                # An element that was read must be there from then on, even if its add timed out.
                since.update({} if wrong else {element: end(read)})
    yield from _gaps(facts, since)


def _gaps(facts: Facts, since: Mapping[Hashable, float]) -> Iterator[Found]:
    """Yield the anomalies of the final reads of a set that lack an element.

    `since` maps each element to the position in the history from which it must be there.
    """
    tested = False
    finals = facts.final_reads()
    tried = {
        each.process: each.invoke for each in facts.of("read", "final-read") if each.index in facts.final
    }
    last = {read.invoke for read in finals if tried.get(read.process, -1) <= read.invoke}
    for read in finals:
        facts.budget.charge(len(since))
        due = {element for element, position in since.items() if position < read.invoke}
        tested = tested or bool(due)
        if gap := due - _elements(facts, read):
            for other in facts.ok("read", "final-read"):
                if other.invoke > read.invoke or other.invoke in last:
                    gap -= _elements(facts, other)
            if read.invoke in last:
                yield "missing-elements", read
            # A stored certificate may give this name to the gap of a last read, even if another node had it.
            if gap or read.invoke in last:
                yield "lost-write", read
            yield LATE, read
    if not tested:
        yield UNTESTED


def _elements(facts: Facts, read: Operation) -> set[Hashable]:
    values = [] if read.result is None else shaped(read, read.result, list)
    facts.budget.charge(len(values))
    return set(map(identity, values))


def eventual_counter(facts: Facts) -> Iterator[Found]:
    """Yield each final read of an eventually consistent counter that has an impossible value.

    It must be the sum of all adds that had completed before it, plus any subset of the other adds that had
    begun.
    """
    adds = [each for each in facts.of("add") if each.status != "fail"]
    tested = False
    for read in facts.final_reads():
        # An unmarked read is final only if no add was acknowledged after it began.
        if read.index not in facts.final and any(read.invoke < end(add) < math.inf for add in adds):
            break
        over = [shaped(add, add.value, int) for add in adds if end(add) < read.invoke]
        # An add that overlaps the read, or timed out, may be counted or not, but never in part.
        sums = {sum(over)}
        for add in adds:
            if read.invoke < end(add) and add.invoke < end(read):
                facts.budget.charge(len(sums))
                sums |= {each + shaped(add, add.value, int) for each in sums}
        tested = tested or bool(over) or read.result != 0
        if shaped(read, read.result, int) not in sums:
            yield "wrong-sum", read
    if not tested:
        yield UNTESTED


def counter_bounds(facts: Facts) -> Iterator[Found]:
    """Yield each read of a growing counter that is outside its bounds.

    It must be at least the sum that was acknowledged when it began, and at most the sum attempted when it
    ended.
    """
    adds = [each for each in facts.of("add") if each.status != "fail"]
    reads = facts.ok("read", "final-read")
    events = [(each.invoke, False, each) for each in (*adds, *reads)]
    events += [(int(end(each)), True, each) for each in (*adds, *reads) if each.status == "ok"]
    attempted = acknowledged = 0
    least = {}
    for _, ends, each in sorted(events, key=lambda event: event[0]):
        if each.f == "add":
            if shaped(each, each.value, int) < 0:
                raise RejectedError(
                    f"Operation {each.invoke} adds a negative number, but this check is for counters that "
                    "only grow."
                )
            attempted, acknowledged = (
                (attempted, acknowledged + each.value) if ends else (attempted + each.value, acknowledged)
            )
        elif not ends:
            least[each.index] = acknowledged
        elif not least[each.index] <= shaped(each, each.result, int) <= attempted:
            yield "out-of-bounds", each
    if not reads or not any(end(add) < reads[-1].invoke for add in adds):
        yield UNTESTED


def total_queue(facts: Facts, unanswered: int = 0, since: int = -1) -> Iterator[Found]:
    """Yield the anomalies of a queue from which every acknowledged element has to come out.

    At most `unanswered` elements may be missing, since dequeues without an answer may have taken them. An
    element counts as lost if it was enqueued before a final dequeue that found the queue empty.
    """
    enqueues = _by_value(facts.of("enqueue"))
    dequeues = facts.ok("dequeue", "final-dequeue")
    taken = [each for each in dequeues if each.result is not None]
    for each in taken:
        yield from origin(each, enqueues.get(identity(each.result), ()))
    delivered = Counter(identity(each.result) for each in taken)

    def missing(before: float) -> int:
        due = Counter(identity(each.value) for each in facts.ok("enqueue") if end(each) < before)
        return (due - delivered).total()

    empty = [
        each for each in dequeues if each.result is None and each.index in facts.final and end(each) > since
    ]
    lost = missing(empty[-1].invoke) if empty else 0
    if lost > unanswered:
        yield "lost-write", empty[-1]
    if not taken or missing(math.inf) > min(unanswered, lost):
        yield UNTESTED


def drained_queue(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of a queue as `total_queue` does, with two differences.

    Each dequeue that timed out may explain one lost element. And an empty answer shows that the queue is
    drained only if no element was dequeued later.
    """
    unanswered = sum(each.status == "info" for each in facts.of("dequeue", "final-dequeue"))
    taken = [each.invoke for each in facts.ok("dequeue", "final-dequeue") if each.result is not None]
    return total_queue(facts, unanswered, max(taken, default=-1))

"""The rules of the tests that recur in Jepsen's suites, each written as its definition (see `rules`)."""

from __future__ import annotations

import math
from collections import defaultdict
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.histories.returned_stamps import ranks

from ..models.steps import identity
from .rules import UNTESTED, end, origin, shaped

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from splitbrain.histories.history import Operation

    from .rules import Facts, Found


def _writes(facts: Facts) -> dict[Hashable, list[Operation]]:
    found = defaultdict(list)
    for each in facts.of("write"):
        found[identity(each.value)].append(each)
    return found


def _elements(facts: Facts, read: Operation) -> set[Hashable]:
    facts.budget.charge(len(shaped(read, read.result, list)))
    return set(map(identity, read.result))


def g2(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of Jepsen's G2 test, in which at most one insert on a key may succeed."""
    inserts = facts.ok("insert")
    yield from (("G2", each) for each in inserts[1:])
    if not inserts:
        yield UNTESTED


def sequential_writes(facts: Facts) -> Iterator[Found]:
    """Yield each read that found one part of a write, but missed a part that was written before it.

    A read lists the parts in reverse order of writing, so that is a null after a value.
    """
    tested = False
    for read in facts.ok("read"):
        parts = shaped(read, (None, *shaped(read, read.result, list))[-1], list)
        tested |= any(part is not None for part in parts)
        if any(first is not None and second is None for first, second in pairwise(parts)):
            yield "missing-earlier-write", read
    if not tested:
        yield UNTESTED


def dirty_reads(facts: Facts) -> Iterator[Found]:
    """Yield each read that returned a value of which every write had failed."""
    writes = _writes(facts)
    tested = False
    for read in facts.ok("read"):
        for value in _elements(facts, read) & writes.keys():
            tested = True
            if all(each.status == "fail" for each in writes[value]):
                yield "aborted-read", read
    if not tested:
        yield UNTESTED


def comments(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of Jepsen's comments test.

    A read may contain only values that were written. If it contains a write, it must also contain every write
    that had been acknowledged before that one began.
    """
    writes = _writes(facts)
    tested = False
    acknowledged = [(end(each), identity(each.value)) for each in facts.ok("write")]
    for read in facts.ok("read"):
        seen = _elements(facts, read)
        newest = -1
        for value in seen:
            attempts = writes.get(value, [])
            yield from origin(read, attempts)
            began = [each.invoke for each in attempts if each.status != "fail"] or [
                each.invoke for each in attempts
            ]
            newest = max(newest, min(began, default=-1))
        tested |= newest >= 0
        facts.budget.charge(len(acknowledged))
        if any(ended < newest and value not in seen for ended, value in acknowledged):
            yield "causal-reverse", read
    if not tested:
        yield UNTESTED


def strong_reads(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of Jepsen's strong-read test.

    Each strong read after the last write must contain every value that was acknowledged, that an earlier read
    found, or that another such strong read contains.
    """
    quiet = max((each.complete or each.invoke for each in facts.of("write")), default=-1)
    finals = [(each, _elements(facts, each)) for each in facts.ok("strong-read") if each.invoke > quiet]
    written = {identity(each.value) for each in facts.ok("write")}
    reads = [each for each in facts.ok("read") if each.result is not None]
    anywhere = set().union(*(found for _, found in finals))
    for final, found in finals:
        facts.budget.charge(len(reads) + len(anywhere))
        if written - found:
            yield "lost-write", final
        if any(end(each) < final.invoke and identity(each.result) not in found for each in reads):
            yield "dirty-read", final
        if anywhere - found:
            yield "strong-reads-differ", final
    if not (finals and (written or reads or anywhere)):
        yield UNTESTED


def monotonic_rows(facts: Facts) -> Iterator[Found]:
    """Yield the anomalies of CockroachDB's monotonic test.

    The values in a read must rise, and their time stamps must not fall. A read must have the row of each add
    that had completed. Above the first acknowledged row, each unacknowledged row needs an add of unknown
    outcome.
    """

    def value(operation: Operation, row: Any) -> int:
        number: int = shaped(operation, shaped(operation, row, dict).get("val"), int)
        return number

    tested = False
    added = {value(add, add.result) for add in facts.ok("add")}
    rank = ranks(
        shaped(read, row, dict).get("sts")
        for read in facts.ok("read")
        for row in shaped(read, read.result, list)
    )
    for read in facts.ok("read"):
        values = [value(read, row) for row in read.result]
        times = [rank[str(row.get("sts"))] for row in read.result]
        if times != sorted(times):
            yield "non-monotonic", read
        outcomes = [add.status for add in facts.of("add") if add.invoke < end(read)]
        first = min(added, default=math.inf)
        if sum(each > first for each in set(values) - added) > outcomes.count("info"):
            yield "dirty-read" if "fail" in outcomes else "garbage-read", read
        tested |= bool(values)
        for first, second in pairwise(values):
            if first >= second:
                yield "duplicate-elements" if first == second else "non-monotonic", read
        if {value(add, add.result) for add in facts.ok("add") if end(add) < read.invoke} - set(values):
            yield "lost-write", read
    if not tested:
        yield UNTESTED


def monotonic_keys(facts: Facts) -> Iterator[Found]:
    """Yield anomalies unless the operations have an order that keeps real time and in which no count falls.

    Operations are removed one at a time. One can go if no remaining operation saw a lower count or returned
    before it began. Those that remain lie on a cycle, or after one, and are reported.
    """
    operations = facts.ok("inc", "add", "read")
    counts = {
        each.index: {
            k: -math.inf if n is None else shaped(each, n, int)
            for k, n in shaped(each, each.result, dict).items()
            if n is not None or each.f == "read"
        }
        for each in operations
    }
    left: dict[str, dict[float, int]] = defaultdict(dict)
    for count, key in sorted((count, key) for own in counts.values() for key, count in own.items()):
        left[key][count] = left[key].get(count, 0) + 1
    if all(len(each) < 2 for each in left.values()):
        yield UNTESTED
    waiting = operations[::-1]
    begun: list[Operation] = []
    while waiting or begun:
        first_return = min(map(end, begun), default=math.inf)
        while waiting and waiting[-1].invoke < first_return:
            first_return = min(first_return, end(waiting[-1]))
            begun.append(waiting.pop())
        facts.budget.charge(len(begun))
        free = [
            each for each in begun if all(n == next(iter(left[k])) for k, n in counts[each.index].items())
        ]
        if not free:
            yield from (("non-monotonic", each) for each in (*begun, *waiting))
            return
        begun.remove(free[0])
        for key, count in counts[free[0].index].items():
            left[key][count] -= 1
            if not left[key][count]:
                del left[key][count]


def monotonic_reads(facts: Facts) -> Iterator[Found]:
    """Yield each operation that saw a counter go backwards.

    For one client, neither the count nor the time stamp may fall. Nor may a later time stamp have a lower
    count.
    """
    last: dict[int, tuple[int, int]] = {}
    stamped = []
    counts = set()
    answered = [each for each in facts.ok("inc", "add", "read", "read-at") if each.result is not None]
    pairs = {each.index: each for each in answered if isinstance(each.result, list) and len(each.result) == 2}
    rank = ranks(shaped(each, each.result[0], str) for each in pairs.values())
    for each in answered:
        is_pair = each.index in pairs
        stamp = 1 + rank[each.result[0]] if is_pair else 0
        count = shaped(each, each.result[1] if is_pair else each.result, int)
        counts.add(count)
        if each.f != "read-at":
            earlier_stamp, earlier_count = last.get(each.process, (stamp, count))
            if count < earlier_count or (stamp and stamp < earlier_stamp):
                yield "non-monotonic", each
            last[each.process] = stamp, count
        if each.f != "read" and stamp:
            stamped.append((stamp, count, each.invoke, each))
    highest = -math.inf
    for _, count, _, each in sorted(stamped):
        if count < highest:
            yield "non-monotonic", each
        highest = max(highest, count)
    if len(counts) < 2:
        yield UNTESTED

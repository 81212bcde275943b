"""The checkers of the tests in `models/jepsen_tests.py`.

Each gives the verdict of the suite's own checker. What that one lets pass although a user would want to know,
the summary mentions. Two things are stricter: `comments` and `monotonic-rows` reject a value that no write
explains, and in `monotonic-keys` a count that has become null has fallen.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from dataclasses import replace
from itertools import groupby, pairwise
from math import inf
from typing import TYPE_CHECKING, Any

from splitbrain.histories.returned_stamps import ranks

from ..values import show, some_of
from .report import Anomaly, Report, Subject, counted, end_of, named, unexplained

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from splitbrain.histories.history import Operation

INCREMENTS = ("inc", "add")


def _ok(subject: Subject, *functions: str) -> list[Operation]:
    subject.budget.charge(len(subject.operations))
    return [each for each in subject.operations if each.status == "ok" and each.f in functions]


def _attempts(subject: Subject) -> dict[Any, Operation]:
    """Return the first write of each value that did not fail, or its first write if all of them failed."""
    writes = (each for each in subject.operations if each.f == "write")
    return {
        each.value: each for each in sorted(writes, key=lambda each: (each.status != "fail", -each.invoke))
    }


def _unless(tested: object, lacking: str) -> str:
    return "" if tested else f"{lacking}, so nothing was tested"


def check_g2(subject: Subject) -> Report:
    """Check Jepsen's G2 test: at most one of the inserts on a key may succeed."""
    inserts = _ok(subject, "insert")
    anomalies = [
        Anomaly(
            "G2",
            f"{named(first)} and {named(second)} both succeeded, so the predicate of each missed the other's"
            " row (G2, predicate write skew)",
            second,
            [first, second],
        )
        for first, second in pairwise(inserts[:2])
    ]
    summary = f"{len(inserts)} of {counted(len(subject.operations), 'insert')} succeeded."
    return Report(anomalies, summary, _unless(inserts, "no insert succeeded"), is_optional=True)


def check_sequential_writes(subject: Subject) -> Report:
    """Check Jepsen's sequential test, in which a client writes several parts one after another.

    A read fetches the parts in the opposite order. Once it has found one, it must also find all that were
    written before that one.
    """
    anomalies = []
    seeing = 0
    for read in _ok(subject, "read"):
        parts = read.result[1]
        first = next((place for place, part in enumerate(parts) if part is not None), len(parts))
        seeing += first < len(parts)
        if None in parts[first:]:
            sentence = (
                f"{named(read)} found {show(parts[first])}, and then missed a part that the same client had"
                f" written before that one: {show(parts)}"
            )
            anomalies.append(Anomaly("missing-earlier-write", sentence, read))
    summary = f"each of {counted(seeing, 'read')} that found a part also found those written before it."
    return Report(anomalies, summary, _unless(seeing, "no read found a part"))


def check_dirty_reads(subject: Subject) -> Report:
    """No read returns the value of a write that failed."""
    attempts = _attempts(subject)
    reads = _ok(subject, "read")
    anomalies = [
        Anomaly("aborted-read", f"{named(read)} returned {show(value)}, although {named(write)} failed", read)
        for read in reads
        for value in dict.fromkeys(read.result)
        if (write := attempts.get(value)) and write.status == "fail"
    ]
    failed = sum(each.status == "fail" for each in attempts.values())
    summary = f"with {counted(failed, 'failed write')} and {counted(len(reads), 'read')}, no read was dirty."
    if torn := [read for read in reads if len(set(read.result)) > 1]:
        summary += (
            f" The rows differ in {counted(len(torn), 'read')}, such as {named(torn[0])}: this test allows"
            " that, and snapshot isolation does not."
        )
    seen = any(value in attempts for read in reads for value in read.result)
    return Report(anomalies, summary, _unless(seen, "no read returned a written value"))


def check_comments(subject: Subject) -> Report:
    """Check Jepsen's comments test: a read that sees a write must see all writes that preceded it."""
    attempts = _attempts(subject)
    done = sorted(_ok(subject, "write"), key=end_of)
    ends = list(map(end_of, done))
    seeing = 0
    stale = 0
    anomalies: list[Anomaly] = []
    for read in _ok(subject, "read"):
        subject.budget.charge(len(read.result))
        seen = set(read.result)
        odd = (unexplained(read, value, attempts.get(value), [value]) for value in read.result)
        anomalies += filter(None, odd)
        newest = max(
            (attempts[each] for each in seen & attempts.keys()), key=lambda each: each.invoke, default=None
        )
        seeing += newest is not None
        stale += any(each.value not in seen for each in done[: bisect_left(ends, read.invoke)])
        if newest is None:
            continue
        missing = [each for each in done[: bisect_left(ends, newest.invoke)] if each.value not in seen]
        if missing:
            lacks = some_of([each.value for each in missing])
            sentence = (
                f"{named(read)} has {show(newest.value)} but lacks {lacks},"
                f" although {named(missing[0])} had completed before {named(newest)} began"
            )
            shown = [missing[0], newest, replace(read, result=[newest.value])]
            anomalies.append(Anomaly("causal-reverse", sentence, read, shown))
    summary = f"each of {counted(seeing, 'read')} that has a write also has those that completed before it."
    if stale:
        summary += f" {counted(stale, 'read')} lacked an acknowledged write, which this test allows."
    return Report(anomalies, summary, _unless(seeing, "no read returned a written value"), is_optional=True)


def check_strong_reads(subject: Subject) -> Report:
    """Check Jepsen's strong-read test.

    The strong reads after the last write must agree, and contain every value that was acknowledged or read
    before.
    """
    writes = [each for each in subject.operations if each.f == "write"]
    quiet = max((each.complete or each.invoke for each in writes), default=-1)
    finals = [each for each in _ok(subject, "strong-read") if each.invoke > quiet]
    proofs = [
        *(("lost-write", each.value, each) for each in _ok(subject, "write")),
        *(("dirty-read", each.result, each) for each in _ok(subject, "read") if each.result is not None),
        *(("strong-reads-differ", value, each) for each in finals for value in each.result),
    ]
    anomalies = []
    for final in finals:
        subject.budget.charge(len(proofs))
        found = set(final.result)
        missing = [each for each in proofs if each[1] not in found]
        missing = [each for each in missing if each[0] != "dirty-read" or end_of(each[2]) < final.invoke]
        for name, value, by in missing[:1]:
            did = "added" if by.f == "write" else "found"
            sentence = f"at the end, {named(final)} lacks {show(value)}, which {named(by)} {did}"
            anomalies.append(Anomaly(name, sentence, final, [by, final]))
    summary = (
        f"all that was acknowledged or read is there at the end, in {counted(len(finals), 'strong read')}."
    )
    return Report(anomalies, summary, _unless(finals and proofs, "no strong read followed the writes"))


def check_monotonic_rows(subject: Subject) -> Report:
    """Check CockroachDB's monotonic test: the values of the rows must rise with their time stamps.

    No row of an acknowledged add may be missing, and no row of a failed add may be there.
    """
    adds = _ok(subject, "add")
    reads = _ok(subject, "read")
    anomalies = []
    rank = ranks(row["sts"] for read in reads for row in read.result)
    for read in reads:
        subject.budget.charge(len(adds))
        for before, after in pairwise(read.result):
            if before["val"] >= after["val"]:
                name = "duplicate-elements" if before["val"] == after["val"] else "non-monotonic"
                sentence = (
                    f"{named(read)} has the value {after['val']} at the time stamp {show(after['sts'])},"
                    f" after the value {before['val']} at {show(before['sts'])}"
                )
                anomalies.append(Anomaly(name, sentence, read, [replace(read, result=[before, after])]))
            elif rank[str(before["sts"])] > rank[str(after["sts"])]:
                sentence = (
                    f"{named(read)} has the time stamp {show(after['sts'])} at the value {after['val']},"
                    f" after the later time stamp {show(before['sts'])} at the value {before['val']}"
                )
                anomalies.append(
                    Anomaly("non-monotonic", sentence, read, [replace(read, result=[before, after])])
                )
        anomalies += _revived_rows(subject, read, {add.result["val"] for add in adds})
        values = {row["val"] for row in read.result}
        lost = [add for add in adds if end_of(add) < read.invoke and add.result["val"] not in values]
        if lost:
            lacks = some_of([add.result["val"] for add in lost])
            sentence = f"{named(read)} lacks {lacks}, although {named(lost[0])} had completed before"
            anomalies.append(Anomaly("lost-write", sentence, read, [lost[0], read]))
    rows = max((len(read.result) for read in reads), default=0)
    summary = f"the values of {counted(rows, 'row')} rise with their time stamps, and none is lost."
    return Report(anomalies, summary, _unless(rows, "no read returned a row"))


def _revived_rows(subject: Subject, read: Operation, acknowledged: set[int]) -> Iterator[Anomaly]:
    """Yield the anomaly of a read with more unacknowledged rows than adds of unknown outcome.

    Jepsen's client logs no row for an add that failed, so the rows are counted. Those below the first
    acknowledged one may have been there before the test.
    """
    first = min(acknowledged, default=inf)
    strange = sorted({row["val"] for row in read.result if row["val"] > first} - acknowledged)
    if not strange:
        return
    subject.budget.charge(len(subject.operations))
    begun = [each for each in subject.operations if each.f == "add" and each.invoke < end_of(read)]
    unknown = sum(each.status == "info" for each in begun)
    if len(strange) > unknown:
        failed = [each for each in begun if each.status == "fail"]
        sentence = (
            f"{named(read)} has {some_of(strange)}, which no add acknowledged;"
            f" {counted(len(failed), 'add')} had failed, and the outcome of {unknown} is unknown"
        )
        yield Anomaly("dirty-read" if failed else "garbage-read", sentence, read, [*failed[-1:], read])


def check_monotonic_keys(subject: Subject) -> Report:
    """Check TiDB's monotonic test: some order of the operations must keep real time and let no count fall."""
    operations = _ok(subject, *INCREMENTS, "read")
    counts = {each.index: _counts(each) for each in operations}
    anomalies = []
    if cycle := _cycle_of_counts(subject, operations, counts):
        steps = [
            f"{named(first)} had returned before {named(second)} began"
            if key is None
            else f"{named(first)} saw {show(first.result[key])} on key {key} where {named(second)} saw"
            f" {show(second.result[key])}"
            for first, second, key in cycle
        ]
        shown = [first for first, _, _ in cycle]
        sentence = f"no order lets the counts only rise: {'; '.join(steps)}"
        anomalies.append(Anomaly("non-monotonic", sentence, max(shown, key=end_of), shown))
    summary = f"{counted(len(operations), 'operation')} have an order in which no count falls."
    returned = [item for each in operations if each.f != "read" for item in counts[each.index].items()]
    if repeated := len(returned) - len(set(returned)):
        summary += (
            f" {counted(repeated, 'increment')} returned the same count as another: this test allows that,"
            " and snapshot isolation does not."
        )
    seen = {item for each in counts.values() for item in each.items()}
    return Report(anomalies, summary, _unless(len(seen) > len(dict(seen)), "no key was seen with two counts"))


def _counts(operation: Operation) -> dict[str, float]:
    """Return the counts that an operation saw. A read of null found no row, which precedes every count."""
    found = operation.result.items()
    return {key: -inf if n is None else n for key, n in found if n is not None or operation.f == "read"}


def _cycle_of_counts(
    subject: Subject, operations: Sequence[Operation], counts: dict[int, dict[str, float]]
) -> list[tuple[Operation, Operation, str | None]]:
    """Return a cycle of operations that proves that some key's count went backwards, or an empty list.

    Each item is two operations of which the first must precede the second, and the key whose counts require
    that, or None if real time does.

    It is a topological sort. An operation is placed once no remaining one saw a lower count or returned
    before it began. Each key has a queue sorted by count, so only the operation at its front has to be
    compared.
    """
    queues: dict[str | None, list[Operation]] = defaultdict(
        list, {None: sorted(operations, key=end_of)[::-1]}
    )
    every = (
        (n, key, place) for place, each in enumerate(operations) for key, n in counts[each.index].items()
    )
    for _, key, place in sorted(every, reverse=True):
        queues[key].append(operations[place])
    placed: set[int] = set()

    def blocker(operation: Operation) -> tuple[Operation, str | None] | None:
        own = counts[operation.index]
        for key in (*own, None):
            while queues[key][-1].index in placed:
                queues[key].pop()
            first = queues[key][-1]
            if end_of(first) < operation.invoke if key is None else counts[first.index][key] < own[key]:
                return first, key
        return None

    for start in operations:
        waiting: dict[int, tuple[Operation, Operation, str | None]] = {}
        current = start
        while start.index not in placed:
            subject.budget.spend()
            if current.index in waiting:
                return list(waiting.values())[list(waiting).index(current.index) :][::-1]
            if found := blocker(current):
                waiting[current.index], current = (found[0], current, found[1]), found[0]
            else:
                placed.add(current.index)
                current = waiting.popitem()[1][1] if waiting else start
    return []


def check_monotonic_reads(subject: Subject) -> Report:
    """Check that no client sees a count or time stamp fall, and that counts rise with time stamps."""
    seen = [each for each in _ok(subject, *INCREMENTS, "read", "read-at") if each.result is not None]
    stamped = [each for each in seen if isinstance(each.result, list)]
    rank = ranks(each.result[0] for each in stamped)
    times = {each.index: rank[each.result[0]] for each in stamped}
    by_client = sorted((each for each in seen if each.f != "read-at"), key=lambda each: each.process)
    falls = [
        (before, after)
        for before, after in pairwise(by_client)
        if before.process == after.process
        and (_count(before) > _count(after) or times.get(after.index, inf) < times.get(before.index, -inf))
    ]
    falls += _falls_over_time((each for each in stamped if each.f != "read"), lambda each: times[each.index])
    anomalies = [
        Anomaly(
            "non-monotonic",
            f"the counter went back: {named(before)} returned {show(before.result)}, and then {named(after)}"
            f" returned {show(after.result)}",
            after,
            [before, after],
        )
        for before, after in falls
    ]
    summary = f"no client saw the count fall, in {counted(len(seen), 'result')}."
    ends = sorted(map(end_of, _ok(subject, *INCREMENTS)))
    if stale := sum(each.f == "read" and _count(each) < bisect_left(ends, each.invoke) for each in seen):
        summary += f" {counted(stale, 'read')} lacked an acknowledged increment, which this test allows."
    return Report(anomalies, summary, _unless(len(set(map(_count, seen))) > 1, "no two counts were seen"))


def _count(operation: Operation) -> int:
    count: int = operation.result[1] if isinstance(operation.result, list) else operation.result
    return count


def _falls_over_time(
    operations: Iterable[Operation], time: Callable[[Operation], int]
) -> Iterator[tuple[Operation, Operation]]:
    """Yield the pairs in which the one with the earlier time stamp has the higher count."""
    highest: list[Operation] = []
    for _, group in groupby(sorted(operations, key=time), key=time):
        at_once = list(group)
        yield from ((high, each) for high in highest for each in at_once if _count(high) > _count(each))
        highest = [max([*highest, *at_once], key=_count)]

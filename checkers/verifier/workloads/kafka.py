"""The rules of the Kafka workload, each written as its definition over all sends and polled entries."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import defaultdict
from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from ..answer import RejectedError
from ..models.steps import identity, show
from .rules import UNTESTED, Facts, Found, end, origin, shaped

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation


class KafkaRecord(NamedTuple):
    """A value in a log, as one action of an operation reported it. A send may not know its offset."""

    log: str
    offset: Any
    value: Hashable
    by: Operation
    action: int


def kafka(facts: Facts) -> Iterator[Found]:
    """Yield every anomaly of a history of sends and polls."""
    writers: dict[Hashable, list[Operation]] = defaultdict(list)
    sent: list[KafkaRecord] = []
    polled: list[KafkaRecord] = []
    for operation in facts.of("send", "poll", "txn"):
        for action in shaped(operation, operation.value, list):
            match action:
                case ["send", log, value]:
                    writers[str(log), identity(value)].append(operation)
        if operation.status == "ok":
            _add_records(operation, sent, polled)
    facts.budget.charge(len(sent) + len(polled))
    only = {
        name: left[0]
        for name, own in writers.items()
        if len(left := [one for one in own if one.status != "fail"]) == 1
    }
    committed = _committed_by(facts, polled, only)
    for operation in facts.of("send", "poll", "txn"):
        # A transaction commits as a whole: if one of its sends was polled, all must be delivered.
        if operation.status == "info" and operation.index in committed:
            offsets = dict(enumerate(facts.offsets.get(operation.index, ())))
            sent += (
                KafkaRecord(str(action[1]), offsets.get(number), identity(action[2]), operation, number)
                for number, action in enumerate(operation.value)
                if action[0] == "send"
            )
    sent.sort(key=lambda send: send.by.invoke)
    placed = [each for each in (*sent, *polled) if each.offset is not None]
    yield from _conflicts(placed, writers)
    for each in polled:
        own = writers[each.log, each.value]
        yield from origin(each.by, own)
        if next((writer for writer in own if writer.status != "fail"), None) is each.by:
            yield "precommitted-read", each.by
    yield from _steps(facts, polled, placed)
    found = {(entry.log, entry.value): entry.offset for entry in polled if (entry.log, entry.value) in only}
    located = [
        send._replace(offset=found.get((send.log, send.value))) if send.offset is None else send
        for send in sent
    ]
    yield from _unpolled(facts, sent, polled, committed, found)
    yield from _send_order([send for send in located if send.offset is not None], committed)
    yield from _cycles(facts, polled, only)
    if not polled:
        yield UNTESTED


def _committed_by(
    facts: Facts, polled: Sequence[KafkaRecord], only: Mapping[Any, Operation]
) -> dict[int, float]:
    """Return, by operation index, the position by which each operation had certainly committed.

    That is its own completion, or an earlier deadline of an operation that polled a value which only it sent.
    """
    deadlines = {operation.index: end(operation) for operation in facts.ok("send", "poll", "txn")}
    changed = True
    while changed:
        facts.budget.charge(len(polled))
        changed = False
        for entry in polled:
            writer = only.get((entry.log, entry.value))
            if writer is not None and deadlines[entry.by.index] < deadlines.get(writer.index, math.inf):
                deadlines[writer.index] = deadlines[entry.by.index]
                changed = True
    return deadlines


def _add_records(operation: Operation, sent: list[KafkaRecord], polled: list[KafkaRecord]) -> None:
    for number, action in enumerate(shaped(operation, operation.result, list)):
        match action:
            case ["send", log, [int() | None as offset, value]]:
                sent.append(KafkaRecord(str(log), offset, identity(value), operation, number))
            case ["send", log, value]:
                sent.append(KafkaRecord(str(log), None, identity(value), operation, number))
            case ["poll", dict(logs)]:
                for log, pairs in logs.items():
                    for pair in shaped(operation, pairs or [], list):
                        if len(shaped(operation, pair, list)) != 2:
                            raise RejectedError(
                                f"Operation {operation.invoke} polled {show(pair)}, which is not [offset, "
                                "value]."
                            )
                        offset = shaped(operation, pair[0], int)
                        polled.append(KafkaRecord(str(log), offset, identity(pair[1]), operation, number))
            case ["poll"] | ["poll", None]:
                pass
            case _:
                raise RejectedError(
                    f"Operation {operation.invoke} has {show(action)}, which is neither a send nor a poll."
                )


def _conflicts(placed: Sequence[KafkaRecord], writers: Mapping[Hashable, list[Operation]]) -> Iterator[Found]:
    values = defaultdict(set)
    offsets = defaultdict(set)
    for each in placed:
        values[each.log, each.offset].add(each.value)
        offsets[each.log, each.value].add(each.offset)
    for each in placed:
        if len(values[each.log, each.offset]) > 1:
            yield "inconsistent-offsets", each.by
        sends = sum(writer.status != "fail" for writer in writers[each.log, each.value])
        # A value that was sent several times may be stored as often.
        if len(offsets[each.log, each.value]) > max(sends, 1):
            yield "duplicate", each.by


def _steps(facts: Facts, polled: Sequence[KafkaRecord], placed: Sequence[KafkaRecord]) -> Iterator[Found]:
    """Yield the polls in which a consumer went back in a log, or skipped an offset that is known to exist.

    Two polls are not compared if something between them may have moved the consumer.
    """
    known = defaultdict(list)
    for log, offset in sorted({(each.log, each.offset) for each in placed}):
        known[log].append(offset)
    runs = defaultdict(list)
    others = defaultdict(list)
    for each in polled:
        runs[each.by.process, each.log].append(each)
    for operation in facts.operations:
        others[operation.process].append(operation)
    # A group may move a subscriber between any two polls, so then only steps within one poll count.
    subscribed = bool(facts.of("subscribe"))
    for (process, log), run in runs.items():
        facts.budget.charge(len(others[process]))
        moves = [each.invoke for each in others[process] if _moves(facts, each, log)]
        for one, two in pairwise(run):
            inside = one.by is two.by
            if subscribed and not (inside and one.action == two.action):
                continue
            if bisect_right(moves, one.by.invoke) == bisect_right(moves, two.by.invoke):
                prefix = "int-" if inside else ""
                if two.offset <= one.offset:
                    yield f"{prefix}nonmonotonic-poll", two.by
                elif known[log][bisect_right(known[log], one.offset)] != two.offset:
                    yield f"{prefix}poll-skip", two.by


def _moves(facts: Facts, operation: Operation, log: str) -> bool:
    if operation.f in ("assign", "rewind") and operation.status == "ok":
        return operation.index in facts.final or log not in map(str, shaped(operation, operation.value, list))
    return operation.status == "info" and operation.f != "send"


def _reread(facts: Facts) -> dict[str, int]:
    """Return, by log, the position at which a consumer last began to re-read it at the end of the test.

    That is an `assign` or `rewind` of the final phase that was followed by a successful poll.
    """
    assigned: dict[int, Operation] = {}
    reread: dict[str, int] = defaultdict(lambda: -1)
    for operation in facts.ok("assign", "rewind", "send", "poll", "txn"):
        if operation.f in ("assign", "rewind"):
            assigned[operation.process] = operation
        elif any(action[0] == "poll" and isinstance(action[-1], dict) for action in operation.result):
            assignment = assigned.pop(operation.process, None)
            if assignment is not None and assignment.index in facts.final:
                for log in map(str, shaped(assignment, assignment.value, list)):
                    reread[log] = max(reread[log], assignment.invoke)
    return reread


def _unpolled(
    facts: Facts,
    sent: Sequence[KafkaRecord],
    polled: Sequence[KafkaRecord],
    committed: Mapping[int, float],
    found: Mapping[Any, int],
) -> Iterator[Found]:
    """Yield the committed sends that no poll returned, although one should have.

    That is a `lost-write` if polls got as far as its offset, and `unseen` if its log was read again at the
    end. For a send without an offset, polls got as far if they `found` a send that certainly came later.
    """
    seen = {(each.log, each.value) for each in polled}
    furthest: dict[str, int] = defaultdict(lambda: -1)
    for each in polled:
        furthest[each.log] = max(furthest[each.log], each.offset)
    reread = _reread(facts)
    last_invoked = defaultdict[str, int](int)
    last_action = defaultdict[Any, int](int)
    for send in (send for send in sent if (send.log, send.value) in found):
        last_invoked[send.log] = send.by.invoke
        last_action[send.log, send.by.index] = send.action
    for send in (send for send in sent if (send.log, send.value) not in seen):
        deadline = committed[send.by.index]
        is_followed = last_action[send.log, send.by.index] > send.action or last_invoked[send.log] > deadline
        if is_followed if send.offset is None else send.offset <= furthest[send.log]:
            yield "lost-write", send.by
        if deadline < reread[send.log]:
            yield "unseen", send.by


def _send_order(sent: Sequence[KafkaRecord], committed: Mapping[int, float]) -> Iterator[Found]:
    """Yield the sends that got a lower offset than an earlier send to the same log.

    A send is earlier if it had committed before the other began, or precedes it in the same transaction.
    """
    logs = defaultdict(list)
    for each in sent:
        logs[each.log].append(each)
    for own in logs.values():
        for one, two in pairwise(own):
            if one.by is two.by and two.offset < one.offset:
                yield "int-nonmonotonic-send", two.by
        first_end = float("inf")
        # Of equal offsets the latest comes first, so that only higher ones can have ended before.
        for each in sorted(own, key=lambda each: (each.offset, each.by.invoke), reverse=True):
            if first_end < each.by.invoke:
                yield "nonmonotonic-send", each.by
            first_end = min(first_end, committed[each.by.index])


def _cycles(facts: Facts, polled: Sequence[KafkaRecord], only: Mapping[Any, Operation]) -> Iterator[Found]:
    """Yield a G1c anomaly for each transaction that can't have committed after those whose sends it polled.

    That is so if they form a cycle, or if one of them, directly or indirectly, began only after it had ended.
    """
    sources = defaultdict(set)
    readers = defaultdict(set)
    for entry in polled:
        if (writer := only.get((entry.log, entry.value))) is not None:
            sources[entry.by.index].add(writer.index)
            readers[writer.index].add(entry.by.index)
    operations = {each.index: each for each in facts.operations}
    earliest = {index: each.invoke for index, each in operations.items()}
    ready = [index for index in operations if not sources[index]]
    # A topological sort: `ready` grows during the loop. What it never reaches lies on or behind a cycle.
    for index in ready:
        if earliest[index] > end(operations[index]):
            yield "G1c", operations[index]
        for reader in readers[index]:
            earliest[reader] = max(earliest[reader], earliest[index])
            sources[reader].remove(index)
            ready += [] if sources[reader] else [reader]
    yield from (("G1c", operations[index]) for index, left in sources.items() if left)

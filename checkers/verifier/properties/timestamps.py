"""Verifier rule for timestamps and ids.

An operation that returned `{"node", "time": [t, c], "error"}` got the timestamp (t, c) of a node's clock.

    MONO    of two non-overlapping operations on the same node, the later has the greater timestamp
    CAUSAL  the timestamp is greater than the operation's argument, which the client had before
    BOUND   the interval from t - error to t + error overlaps the operation
    DUP     no other `id` operation returned the same id
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from .rule import Rule, RunEvidence, position_of

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories.history import Operation

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[int, str]]:
    """Yield the line of each operation whose answer breaks a rule, and how."""
    budget.charge(len(evidence.operations))
    answered = [each for each in evidence.operations if each.status == "ok"]
    stamped = [each for each in answered if _stamp(each) and _times(each)]
    for each in stamped:
        if _is_pair(each.value) and tuple(each.value) >= _stamp(each):
            yield (
                each.invoke,
                f"the operation at position {each.invoke} got a timestamp no later than the one it sent",
            )
        if evidence.epoch is not None and _is_off(each, evidence.epoch):
            yield (
                each.invoke,
                f"the timestamp at position {each.invoke} is further from true time than it claims",
            )
    for node in sorted({str(each.result.get("node")) for each in stamped}):
        yield from _back([each for each in stamped if str(each.result.get("node")) == node])
    ids: set[str] = set()
    for each in answered:
        if each.f == "id" and isinstance(each.result, str):
            if each.result in ids:
                yield each.invoke, f"the id {each.result} was given twice"
            ids.add(each.result)


def _back(of_one_node: list[Operation]) -> Iterator[tuple[int, str]]:
    """Yield each operation whose timestamp is not above all that its node had returned before it began."""
    ended = sorted(of_one_node, key=lambda each: each.end_time or 0)
    ends = [each.end_time or 0 for each in ended]
    greatest: list[Any] = [()]
    for each in ended:
        greatest.append(max(greatest[-1], _stamp(each)))
    for each in of_one_node:
        if greatest[bisect_left(ends, each.time or 0)] >= _stamp(each):
            node = each.result.get("node")
            yield (
                each.invoke,
                f"the timestamp at position {each.invoke} is not after an earlier one of {node}",
            )


def _is_off(each: Operation, epoch: int) -> bool:
    time = each.result["time"][0]
    error = each.result["error"]
    return bool(time + error < epoch + (each.time or 0) or time - error > epoch + (each.end_time or 0))


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2 and all(type(part) is int for part in value)


def _stamp(each: Operation) -> tuple[int, ...]:
    """Return the timestamp that an operation got, or an empty tuple."""
    result = each.result
    if (
        not isinstance(result, dict)
        or type(result.get("error")) is not int
        or not _is_pair(result.get("time"))
    ):
        return ()
    return tuple(result["time"])


def _times(each: Operation) -> bool:
    return each.time is not None and each.end_time is not None


RULE = Rule(
    "timestamps",
    broken,
    position_of,
    "timestamp that went back, preceded its cause or exceeded its error bound",
    judges=lambda operation: operation.f == "id" or bool(_stamp(operation)),
)

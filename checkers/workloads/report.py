"""The input and output types of workload checkers, and their shared helpers."""

from __future__ import annotations

from dataclasses import replace
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, NamedTuple

from ..values import show

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ..budget import Budget


class Subject(NamedTuple):
    """The operations of one key, in the order of their invocations."""

    operations: Sequence[Operation]
    final: Collection[int]
    """The indices of the operations that belong to the test's final phase."""
    has_faults: bool
    """Whether the history records any injected fault."""
    budget: Budget
    versions: Mapping[int, Sequence[float | None]] = MappingProxyType({})
    """`History.versions`: here the offsets that the sends of a timed-out operation had been given."""


class Anomaly(NamedTuple):
    """A violation. `name` and the `blamed` operation make the certificate.

    `shown` are the operations to draw, with large results cut down to the part that matters. `details` are
    further fields of the evidence.
    """

    name: str
    sentence: str
    blamed: Operation
    shown: Sequence[Operation] = ()
    details: dict[str, Any] | None = None


class Report(NamedTuple):
    """The result for one key. Without anomalies it is valid, unless `untested` says why it was not tested."""

    anomalies: Sequence[Anomaly] = ()
    summary: str = ""
    untested: str = ""
    is_optional: bool = False
    """Whether it is enough that another key was tested. Some tests use up thousands of keys."""


def named(operation: Operation) -> str:
    """Name an operation by its function, its process and its position."""
    return f"the {operation.f} of {operation.by} at {operation.place}"


def counted(count: int, noun: str) -> str:
    """Return a number with its noun."""
    return f"{count:,} {noun}{'' if count == 1 else 's'}"


def end_of(operation: Operation) -> int:
    """Return the position at which an ok operation completed."""
    assert operation.complete is not None
    return operation.complete


def final_reads(subject: Subject, reads: Sequence[Operation]) -> list[Operation]:
    """Return those of the ok reads by which eventual consistency is judged.

    These are the reads marked as final. If the history marks none, it is the read that began last.
    """
    if any(each.index in subject.final and each.f.endswith("read") for each in subject.operations):
        return [read for read in reads if read.index in subject.final]
    return list(reads[-1:])


def unexplained(read: Operation, value: Any, attempt: Operation | None, part: Any) -> Anomaly | None:
    """Return an anomaly if `read` returned a `value` that nobody can have written before it, or else None.

    `attempt` is the first write of that value, or None if there is none. It is a failed write only if all of
    them failed. `part` is the part of the read's result to show.
    """
    shown = replace(read, result=part)
    returned = f"{named(read)} returned {show(value)}"
    if attempt is None:
        return Anomaly("unexpected-value", f"{returned}, which was never written", read, [shown])
    if attempt.status == "fail":
        return Anomaly("aborted-read", f"{returned}, although {named(attempt)} failed", read, [shown])
    if attempt.invoke > end_of(read):
        return Anomaly("future-read", f"{returned} before {named(attempt)} began", read, [shown, attempt])
    return None

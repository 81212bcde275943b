"""Prepares a `bounded-staleness` certificate: a proof about the history in which each read begins earlier.

Under a bound of D nanoseconds, a read must see only what had ended more than D before it began. So its
invocation moves in front of the first entry from that time on. All entries, those of the nemesis too, are
then numbered anew, and the place that a read has left keeps a number. `proof` is about those positions.

    {..., "max_staleness": 200000000, "proof": {"kind": "linearizations", "keys": [...]}}
"""

from __future__ import annotations

from array import array
from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from splitbrain.histories.history import LAST, NEVER, History, Operation

from .answer import RejectedError
from .models.steps import show

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..budget import Budget

READS = ("read", "get", "range", "list", "contains", "peek")
PROOFS = ("linearizations", "refutation", "prices", "shortfall", "lost-values", "bounds")


def unwrapped(certificate: Mapping[str, Any]) -> tuple[int, dict[str, Any]]:
    """Return a certificate's bound, and its proof as a certificate of its own.

    Raises:
        RejectedError: one of the two is malformed.
    """
    bound = certificate.get("max_staleness")
    proof = certificate.get("proof")
    if type(bound) is not int or bound <= 0:
        raise RejectedError(f"The certificate's `max_staleness` must be nanoseconds, not {show(bound)}.")
    if not isinstance(proof, dict) or proof.get("kind") not in PROOFS:
        raise RejectedError(f"The certificate's `proof` must have one of the kinds {', '.join(PROOFS)}.")
    if shadowed := proof.keys() & certificate.keys() - {"kind"}:
        raise RejectedError(f"The certificate's `proof` may not have its own `{min(shadowed)}`.")
    return bound, {**certificate, **proof}


def with_earlier_reads(history: History, bound: int, budget: Budget) -> History:
    """Return the history in which each completed read begins `bound` nanoseconds earlier.

    Raises:
        RejectedError: a request or an answer has no time.
    """
    budget.charge(len(history))
    operations = list(history)
    if any(each.time is None or (each.status == "ok" and each.end_time is None) for each in operations):
        raise RejectedError("A bound on staleness needs the time of each request and answer.")
    times = {each.invoke: each.time for each in operations}
    times |= {each.complete: each.end_time for each in operations if each.complete is not None}
    # The first entry from some time on is one that is later than all before it.
    record_times: list[int] = []
    record_positions: list[int] = []
    for position, time in sorted(times.items()):
        if time is not None and time != LAST and (not record_times or time > record_times[-1]):
            record_times.append(time)
            record_positions.append(position)
    places = {position: (position, 1, 0) for position in range(max(times, default=0) + 1)}
    moved = {
        each.invoke: (record_positions[bisect_left(record_times, (each.time or 0) - bound)], 0, each.invoke)
        for each in operations
        if _is_read(each)
    }
    numbers = {place: number for number, place in enumerate(sorted([*places.values(), *moved.values()]))}
    positions = {position: numbers[place] for position, place in (places | moved).items()}
    return _at_positions(history, operations, positions)


def _is_read(operation: Operation) -> bool:
    if operation.status != "ok":
        return False
    if operation.f == "txn" and isinstance(operation.value, list):
        return all(isinstance(action, list) and action[:1] in (["r"], ["read"]) for action in operation.value)
    return operation.f in READS


def _at_positions(history: History, operations: list[Operation], positions: Mapping[int, int]) -> History:
    order = [each.index for each in sorted(operations, key=lambda each: positions[each.invoke])]
    index_of = {old: new for new, old in enumerate(order)}
    columns: dict[str, Any] = {
        name: array("q", (getattr(history, name)[index] for index in order))
        for name in ("process", "f", "key", "status", "time", "end_time")
    }
    return History(
        history.source,
        **columns,
        invoke=array("q", (positions[history.invoke[index]] for index in order)),
        complete=array("q", (positions.get(history.complete[index], NEVER) for index in order)),
        values=[history.values[index] for index in order],
        results=[history.results[index] for index in order],
        unapplied=frozenset(index_of[index] for index in history.unapplied),
        versions={index_of[index]: versions for index, versions in history.versions.items()},
        functions=history.functions,
        keys=history.keys,
    )

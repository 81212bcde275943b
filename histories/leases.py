"""Spells out what a lease with several keys means for each of them, so that keys can be judged one by one.

Grants that return the same id while that lease may be alive put their keys on one lease. A renewal or
revocation names one of the keys, or none, and acts on all.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from .keys import identity

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .history import Operation

SECOND = 10**9


def for_each_key(operations: Sequence[Operation]) -> Sequence[Operation]:
    """Return the operations, with a copy of each call on a shared lease for each of its keys."""
    grants = [each for each in operations if each.f == "grant" and each.status == "ok"]
    names_leases = any(each.f in ("renew", "revoke") and each.value is not None for each in operations)
    if not names_leases or all(grant.result == grant.value for grant in grants):
        return operations  # the grants repeat their ttl, which is no id
    if len({identity(grant.result) for grant in grants}) == 1 and type(grants[0].result) is str:
        return operations  # the same word for all is an acknowledgement
    by_id: dict[Any, list[Operation]] = defaultdict(list)
    for operation in operations:
        if operation.f == "grant" and operation.result is not None:
            by_id[identity(operation.result)].append(operation)
        elif operation.f in ("renew", "revoke") and operation.status != "fail":
            by_id[identity(operation.value)].append(operation)
    copies: dict[int, list[Operation]] = defaultdict(list)
    for with_one_id in by_id.values():
        for lease in _leases(with_one_id):
            for copy in _shared(lease):
                copies[copy.index].append(copy)
    return [copy for operation in operations for copy in copies.get(operation.index, [operation])]


def _leases(with_one_id: Sequence[Operation]) -> Iterator[list[Operation]]:
    """Split the operations where a grant may have reused the id of a lease that had ended."""
    lease: list[Operation] = []
    for operation in with_one_id:
        if lease and operation.f == "grant":
            is_revoked = any(each.f == "revoke" and _precedes(each, operation) for each in lease)
            idle_seconds = ((operation.time or 0) - (lease[-1].time or 0)) / SECOND
            if is_revoked or not isinstance(operation.value, int | float) or idle_seconds > operation.value:
                yield lease
                lease = []
        lease.append(operation)
    yield lease


def _shared(lease: Sequence[Operation]) -> Iterator[Operation]:
    grants = [each for each in lease if each.f == "grant"]
    keys = [grant.key for grant in grants]
    if len(grants) < 2:
        return
    calls = [each for each in lease if each.f != "grant" and each.key in (None, *keys)]
    for grant in grants:
        yield replace(grant, time=grants[0].time)  # a further key doesn't start the ttl again
        for call in calls:
            if call.key == grant.key or _precedes(grant, call):
                yield replace(call, key=grant.key)
            else:  # the key may not have been on the lease yet
                yield replace(call, key=grant.key, status="info", result=None)


def _precedes(one: Operation, other: Operation) -> bool:
    return one.status == "ok" and one.complete is not None and one.complete < other.invoke

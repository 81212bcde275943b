"""Verifier rule for convergence: the last reads of a key all return the newest value.

The last reads are those that begin at least 3 s after the last write and the last fault have ended. If the
clients then pause for that long, only the reads after the pause count. A value
is not the newest if another write began and was acknowledged after all writes of that value had ended.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ..models.steps import identity, show
from .rule import Rule, RunEvidence, key_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget

READS = ("read", "get")
WRITES = ("write", "put", "delete")

CONVERGENCE_NANOSECONDS = 3_000_000_000
"""Nanoseconds that replicas have to agree."""


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield each key that ends with two values, or with an old one."""
    budget.charge(len(evidence.operations))
    since = quiet(evidence.operations)
    keys: dict[Any, list[Operation]] = defaultdict(list)
    for operation in evidence.operations:
        keys[identity(operation.key)].append(operation)
    for key, own in keys.items():
        last = [
            each
            for each in own
            if each.f in READS and each.status == "ok" and since is not None and (each.time or 0) >= since
        ]
        writes = [each for each in own if each.f in WRITES and each.status != "fail"]
        if not last or any(each.f not in (*READS, *WRITES) for each in own):
            continue
        name = show(own[0].key)
        values = {identity(each.result): each.result for each in last}
        if len(values) > 1:
            yield key, f"{name} ends as {' and as '.join(map(show, values.values()))}"
        elif _old(next(iter(values)), writes):
            yield key, f"{name} ends as {show(last[0].result)}, which had been overwritten"


def quiet(operations: Sequence[Operation]) -> int | None:
    """Return the time from which replicas must agree, or None if a fault or a write never ended."""
    ends = [each.end_time for each in operations if each.f not in READS]
    faults: dict[str, int | None] = {}
    nemesis: Sequence[Mapping[str, Any]] = getattr(operations, "nemesis", ())
    for line in nemesis:
        value = line.get("value")
        if isinstance(value, dict) and "id" in value:
            faults[value["id"]] = line.get("time") if value.get("phase") == "end" else None
    every = [*ends, *faults.values()]
    if None in every:
        return None
    last_change = idle_from = max((each for each in every if each is not None), default=0)
    for each in operations:
        if (each.time or 0) - idle_from >= CONVERGENCE_NANOSECONDS:
            return each.time
        idle_from = max(idle_from, each.end_time or 0)
    return last_change + CONVERGENCE_NANOSECONDS


def _old(value: Any, writes: Sequence[Operation]) -> bool:
    """Return whether an acknowledged write began after all writes of this value had ended."""
    sources = [each for each in writes if identity(None if each.f == "delete" else each.value) == value]
    # A write that timed out may land at any time, so its value may well be the newest.
    if (value is not None and not sources) or any(each.status == "info" for each in sources):
        return False
    over = max((each.complete or 0 for each in sources), default=-1)
    return any(each.status == "ok" and each.invoke > over for each in writes)


RULE = Rule("convergence", broken, key_of, "key about which replicas disagreed in the end")

"""Verifier rule that a lock has one holder at a time, checked by replaying the history.

A client that holds the lock reads a value, and then writes it. If another holder's write begins between the
two, both were in the critical section. That is a violation if both writes were acknowledged.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.systems.promise import NodeNote

from .rule import Rule, RunEvidence

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories.history import Operation

    from ...budget import Budget


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each lock under which a spoiled critical section wrote."""
    budget.charge(len(evidence.operations))
    holding: set[tuple[str, int]] = set()
    exposed: dict[tuple[str, int], int] = {}
    writes: dict[str, list[Operation]] = {}
    for each in evidence.operations:
        lock = _lock(each)
        done = each.status == "ok" and each.applied
        holder = lock, each.process
        if each.f in ("acquire", "release"):
            exposed.pop(holder, None)
            holding.discard(holder)
            if each.f == "acquire" and done and each.result is not False:
                holding.add(holder)
        elif each.f == "read" and done and holder in holding:
            exposed.setdefault(holder, each.complete or 0)
        elif each.f == "write" and done and holder in exposed:
            since = exposed.pop(holder)
            holding.discard(holder)
            for other in writes.setdefault(lock, [])[-1:]:
                if other.invoke > since:
                    yield (
                        lock,
                        f"the processes {other.process} and {each.process} held the lock {lock} at once",
                    )
            writes[lock].append(each)


def _lock(about: NodeNote | Operation) -> str:
    return "" if isinstance(about, NodeNote) else str(about.key)


RULE = Rule("one-holder", broken, _lock, "lock that had two holders", judges=lambda each: each.f == "write")

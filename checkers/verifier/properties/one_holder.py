"""Verifier rule that a lock has one holder at a time, checked by replaying the history.

A client that holds the lock reads a value, and then writes it. If another holder's write begins between the
two, both were in the critical section. That is a violation if both writes were acknowledged. So is a
write without a read that follows the write of a client that acquired the lock later.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.systems.properties import NodeNote

from .rule import Rule, RunEvidence

if TYPE_CHECKING:
    from collections.abc import Iterator

    from splitbrain.histories.history import Operation

    from ...budget import Budget


class _Write(NamedTuple):
    """A holder's write. `read_at` is when its read returned, or None if it did not read first."""

    write: Operation
    acquire: Operation
    read_at: int | None


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[str, str]]:
    """Yield each lock that two clients held at once, as their reads and writes show, with a description."""
    budget.charge(len(evidence.operations))
    acquires: dict[tuple[str, int], Operation] = {}
    exposed: dict[tuple[str, int], int] = {}
    writes: dict[str, list[_Write]] = {}
    for each in evidence.operations:
        lock = _lock(each)
        done = each.status == "ok" and each.applied
        holder = lock, each.process
        if each.f in ("acquire", "release"):
            exposed.pop(holder, None)
            acquires.pop(holder, None)
            if each.f == "acquire" and done and each.result is not False:
                acquires[holder] = each
        elif each.f == "read" and done and holder in acquires:
            exposed.setdefault(holder, each.complete or 0)
        elif each.f == "write" and done and holder in acquires:
            own = _Write(each, acquires[holder], exposed.pop(holder, None))
            if other := _intruder(own, writes.setdefault(lock, []), budget):
                yield lock, f"the processes {other.process} and {each.process} held the lock {lock} at once"
            writes[lock].append(own)


def _intruder(own: _Write, earlier: list[_Write], budget: Budget) -> Operation | None:
    """Return another client's write that fell into the critical section of the write `own`, or None.

    `earlier` are the writes under the same lock that began before `own`.
    """
    for other in reversed(earlier):
        budget.charge(1)
        if other.write.invoke < (own.acquire.invoke if own.read_at is None else own.read_at):
            break
        came_first = (other.write.complete or 0) < own.write.invoke
        if own.read_at is None:
            intrudes = came_first and other.acquire.invoke > (own.acquire.complete or 0)
        else:
            intrudes = came_first or other.read_at is not None
        if intrudes:
            return other.write
    return None


def _lock(about: NodeNote | Operation) -> str:
    return "" if isinstance(about, NodeNote) else str(about.key)


RULE = Rule("one-holder", broken, _lock, "lock that had two holders", judges=lambda each: each.f == "write")

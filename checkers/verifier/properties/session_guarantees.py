"""Verifier rule for session guarantees (Terry et al. 1994).

The writes are numbered. A session knows a set of them: those that it made or read, and those that their
sessions knew at the time. A session is a process up to its first operation of unknown outcome.

For each key there must be an order of all writes in which each follows the writes known to the session
that made it, and to any session that read it. For null, or a value with several writes, the condition is
weaker: at least one of its sources must not be known to be overwritten.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Any

from ..models.steps import identity, show
from .rule import Rule, RunEvidence, key_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from splitbrain.histories.history import Operation

    from ...budget import Budget

READS = ("read", "get")
DELETE = "delete"
CHANGES = ("write", "put", DELETE)


class Known:
    """Tracks the causal order of a history's writes. A set of writes is a bit mask of their numbers."""

    def __init__(self, budget: Budget) -> None:
        self.budget = budget
        self.before: list[int] = []  # for each write, what must come before it
        self.causes: list[int] = []  # for each write, what was known when it was made
        self.of_key: dict[Any, int] = defaultdict(int)
        self.by_value: dict[Any, list[int]] = defaultdict(list)

    def write(self, key: Any, value: Any, known: int) -> int:
        """Record a write by a session that knows the set `known`; return its new set."""
        number = len(self.causes)
        self.causes.append(known)
        self.before.append(known & self.of_key[key])
        self.of_key[key] |= 1 << number
        self.by_value[key, identity(value)].append(number)
        return known | 1 << number

    def read(self, key: Any, value: Any, known: int) -> int | None:
        """Record a read; return the session's new set of known writes, or None if the read is illegal."""
        sources = self.by_value[key, identity(value)]
        if value is not None and len(sources) == 1:
            (source,) = sources
            self.before[source] |= known & self.of_key[key] & ~(1 << source)
            return known | self.causes[source] | 1 << source
        seen = known & self.of_key[key]
        replaced = 0
        for number in bits(seen):
            self.budget.charge(1)
            replaced |= self.causes[number]
        if all(replaced >> source & 1 for source in sources) and (seen or value is not None):
            return None
        return known

    def ordered(self, key: Any) -> bool:
        """Return whether the writes of a key have a topological order."""
        left = self.of_key[key]
        while left:
            rest = left
            for number in bits(left):
                self.budget.charge(1)
                if not self.before[number] & rest:
                    rest &= ~(1 << number)
            if rest == left:
                return False
            left = rest
        return True


def bits(numbers: int) -> Iterator[int]:
    """Yield the members of a bit set in increasing order."""
    text = bin(numbers)[:1:-1]
    at = text.find("1")
    while at >= 0:
        yield at
        at = text.find("1", at + 1)


def broken(evidence: RunEvidence, budget: Budget) -> Iterator[tuple[Any, str]]:
    """Yield each key on which a session guarantee is violated."""
    writes = Known(budget)
    known = defaultdict[Any, int](int)
    wrong = set()
    for _, operation, session in events(evidence.operations, budget):
        key = identity(operation.key)
        name = show(operation.key)
        if operation.f in CHANGES:
            value = None if operation.f == DELETE else operation.value
            known[session] = writes.write(key, value, known[session])
            continue
        now = writes.read(key, operation.result, known[session])
        if now is not None:
            known[session] = now
        elif key not in wrong:
            wrong.add(key)
            yield key, f"process {operation.process} can't have read {show(operation.result)} from {name}"
    for key in [each for each in writes.of_key if each not in wrong]:
        if not writes.ordered(key):
            yield key, "sessions disagree about which write to a key came last"


def events(operations: Sequence[Operation], budget: Budget) -> list[tuple[int, Operation, Any]]:
    """Return write invocations and read completions with their sessions. Skips keys with other functions."""
    found = []
    incarnations = defaultdict[int, int](int)
    odd = {identity(each.key) for each in operations if each.f not in (*READS, *CHANGES)}
    for operation in operations:
        budget.charge(1)
        session = operation.process, incarnations[operation.process]
        # After a timeout the client can't know what it wrote, so a new session begins.
        incarnations[operation.process] += operation.status == "info"
        if identity(operation.key) in odd:
            continue
        if operation.f in CHANGES and operation.status != "fail":
            found.append((operation.invoke, operation, session))
        elif operation.f in READS and operation.status == "ok" and operation.complete is not None:
            found.append((operation.complete, operation, session))
    return sorted(found, key=lambda each: each[0])


RULE = Rule("session-guarantees", broken, key_of, "session that read a stale value")

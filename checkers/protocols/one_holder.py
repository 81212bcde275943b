"""One holder: a lock keeps others from writing what it guards. Decided from the clients' history alone.

A critical section is what one process does between a successful `acquire` of a key and its `release`: it
reads the guarded value and then writes it. The property is violated if another holder's write took effect
between the first read and the write of a critical section, and both writes were acknowledged.

A holder may also write without a read, or a second time. That write must not follow the write of a client
that acquired the lock later.

Two clients that merely believe they hold the lock break nothing. No lock with a lease can prevent that; a
fenced one refuses one of the two writes (Burrows 2006, section 2.4).
"""

from __future__ import annotations

from bisect import bisect_right
from itertools import chain, islice
from typing import TYPE_CHECKING, Any, ClassVar, NamedTuple

from splitbrain.systems.properties import Broken, ClientOperation, Property, Run

from ..values import freeze

if TYPE_CHECKING:
    from collections.abc import Iterator


class Section(NamedTuple):
    """A critical section whose write was acknowledged."""

    acquire: ClientOperation
    read: ClientOperation | None
    write: ClientOperation


class OneHolder(Property):
    """No other client writes the guarded value between a holder's read and its write."""

    name: ClassVar[str] = "one-holder"
    summary: ClassVar[str] = "no other client writes the guarded value between a lock holder's read and write"
    method: ClassVar[str] = "operations"

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first two critical sections of each lock that overlapped."""
        for sections in _sections(run).values():
            sections.sort(key=lambda each: each.write.invoke)
            yield from islice(chain(_between_read_and_write(sections), _after_a_later_holder(sections)), 1)

    check_so_far = check

    def untested(self, run: Run) -> str:
        """Return a sentence if no two clients wrote under one lock, so that nothing was tested, or ""."""
        holders = ({each.write.process for each in sections} for sections in _sections(run).values())
        return "" if any(len(each) > 1 for each in holders) else "No two clients wrote under the same lock"


def _between_read_and_write(sections: list[Section]) -> Iterator[Broken]:
    """Yield a violation for each holder of a lock between whose read and write another holder wrote.

    `sections` must be sorted by when their writes began.
    """
    starts = [section.write.invoke for section in sections]
    for place, outer in enumerate(sections):
        if outer.read is None:
            continue
        # A section certainly lasts from the return of its read to the invocation of its write. If two do
        # at once, it doesn't matter which write took effect first: it fell into the other section.
        for inner in sections[bisect_right(starts, _end(outer.read)) : place]:
            if inner.read is not None or _end(inner.write) < outer.write.invoke:
                yield _broken(outer, inner)


def _after_a_later_holder(sections: list[Section]) -> Iterator[Broken]:
    """Yield the writes without a read that follow the write of a client that acquired the lock later."""
    for place, outer in enumerate(sections):
        if outer.read is not None:
            continue
        for inner in sections[:place]:
            if _end(outer.acquire) < inner.acquire.invoke and _end(inner.write) < outer.write.invoke:
                yield _broken(outer, inner)


def _sections(run: Run) -> dict[Any, list[Section]]:
    found: dict[Any, list[Section]] = {}
    begun: dict[tuple[int, Any], list[ClientOperation]] = {}
    for each in run.operations:
        holder = each.process, freeze(each.key)
        if each.f in ("acquire", "release"):
            begun.pop(holder, None)
        if each.status != "ok" or not getattr(each, "applied", True):
            continue
        so_far = begun.get(holder, ())
        if each.f == "acquire" and each.result is not False:
            begun[holder] = [each]
        elif each.f == "read" and len(so_far) == 1:
            begun[holder].append(each)
        elif each.f == "write" and so_far:
            read = so_far[1] if len(so_far) > 1 else None
            found.setdefault(holder[1], []).append(Section(so_far[0], read, each))
            del begun[holder][1:]
    return found


def _end(operation: ClientOperation) -> int:
    assert operation.complete is not None  # it was ok
    return operation.complete


def _broken(outer: Section, inner: Section) -> Broken:
    one = outer.write.process
    other = inner.write.process
    cited = (
        (outer.acquire, f"process {one} acquires the lock"),
        *([(outer.read, f"process {one} reads the guarded value")] if outer.read is not None else []),
        (inner.acquire, f"process {other} acquires the lock"),
        (inner.write, f"process {other} writes {inner.write.value}"),
        (outer.write, f"process {one} overwrites it with {outer.write.value}"),
    )
    beginning = "acquire" if outer.read is None else "read"
    either = "" if _end(inner.write) < outer.write.invoke else " (or the other way round)"
    return Broken(
        "MUTEX",
        f"The lock {outer.write.key} had two holders: process {other} wrote the guarded value between the "
        f"{beginning} and the write of process {one}{either}, and both writes were acknowledged.",
        tuple(sorted(cited, key=lambda each: each[0].invoke)),
    )

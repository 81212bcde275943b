"""Verifies `anomaly`: a cycle or a direct anomaly of list-append transactions that the level forbids.

*Cycles.* Each edge is derived again from the reads:

    ww          some read has an element of the first transaction, and none of the second before it
    wr          the second read an element of the first
    rw          the first read a list without an element that the second appended to it
    update      as rw, and the first then appended to that list, so it must commit first or lose an update
    process     the first had completed when the same process invoked the second
    real-time   the first had completed when the second was invoked

Lists grow only at their end, so an element that a read lacks is newer than all that it has. With ww and wr,
the first transaction committed before the second took its snapshot. With rw, it took its snapshot before the
second committed. `_rank` gives the weakest level that forbids a cycle.

*Direct anomalies* are a few transactions that contradict themselves, each other, or the set of all appends.
The rest of the history can't explain them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..answer import RejectedError, Verification, plural
from ..fields import word
from ..models.steps import show
from .records import (
    ANY,
    BASE_LEVELS,
    SESSION,
    TIME,
    TransactionRecord,
    elements_of,
    named,
    read_level,
    read_records,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence

    from splitbrain.histories.history import History

    from ...budget import Budget

ORDERED = {"process": SESSION, "real-time": TIME}
"""The edges that come from time, and the weakest order that a level must keep for them to count."""


class Lists:
    """An index of a history's appends and reads."""

    def __init__(
        self, records: Mapping[int, TransactionRecord], budget: Budget, *, dirty_reads: bool
    ) -> None:
        self.dirty_reads = dirty_reads
        """Whether the level allows reads of uncommitted elements. These then order nothing."""
        self.reads: dict[Hashable, list[tuple[TransactionRecord, tuple[Hashable, ...]]]] = {}
        """By list: each reader, and the elements that it read."""
        self.writers: dict[tuple[Hashable, Hashable], list[TransactionRecord]] = {}
        """By list and element: the transactions that appended it."""
        for record in records.values():
            for step in record.steps:
                budget.charge(1)
                if step.kind == "push":
                    self.writers.setdefault((step.register, step.left), []).append(record)
                elif record.complete is not None:
                    found = elements_of(step)
                    self.reads.setdefault(step.register, []).append((record, found))

    def appends(self, record: TransactionRecord) -> list[tuple[Hashable, Hashable]]:
        """Return the (list, element) pairs that only this transaction appended, failed ones aside."""
        pushed = [(step.register, step.left) for step in record.steps if step.kind == "push"]
        return [
            each for each in pushed if all(other is record or other.failed for other in self.writers[each])
        ]

    def found(self, register: Hashable, by: TransactionRecord | None = None) -> list[tuple[Hashable, ...]]:
        """Return the reads of a list: all of them, or those of one transaction."""
        reads = self.reads.get(register, ())
        return [self.clean(register, found) for reader, found in reads if by is None or reader is by]

    def clean(self, register: Hashable, found: tuple[Hashable, ...]) -> tuple[Hashable, ...]:
        """Return a read without the elements that may be uncommitted, if the level allows those."""
        if not self.dirty_reads:
            return found
        return tuple(
            element
            for element in found
            if all(writer.complete is not None for writer in self.writers.get((register, element), ()))
        )

    def committed(self, record: TransactionRecord) -> bool:
        """Whether a transaction certainly took effect: it completed, or something of it was read."""
        return record.complete is not None or any(
            element in found for register, element in self.appends(record) for found in self.found(register)
        )

    def overwritten(self, source: TransactionRecord, target: TransactionRecord) -> bool:
        """Return whether a read shows an element appended by `source` before one by `target`: a ww edge."""
        return any(
            is_before(first, second, found)
            for register, first in self.appends(source)
            for same, second in self.appends(target)
            if same == register
            for found in self.found(register)
        )

    def observed(self, source: TransactionRecord, target: TransactionRecord) -> bool:
        """Return whether the transaction `target` read an element that `source` appended: a wr edge."""
        return any(
            element in found
            for register, element in self.appends(source)
            for found in self.found(register, by=target)
        )

    def missed(self, source: TransactionRecord, target: TransactionRecord) -> bool:
        """Return whether `source` read a list without an element that `target` appended: an rw edge."""
        return any(
            element not in found
            for register, element in self.appends(target)
            for found in self.found(register, by=source)
        )

    def outdated(self, source: TransactionRecord, target: TransactionRecord) -> set[Hashable]:
        """Return the lists that `source` read without the append of `target`, and then appended to."""
        found = set()
        for register, element in self.appends(target):
            steps = [step for step in source.steps if step.register == register]
            reads = self.found(register, by=source)
            appended = any(step.kind == "push" for step in steps)
            if appended and steps[0].kind == "read" and reads and element not in reads[0]:
                found.add(register)
        return found


DEPENDENCIES: Mapping[str, Callable[[Lists, TransactionRecord, TransactionRecord], object]] = {
    "ww": Lists.overwritten,
    "wr": Lists.observed,
    "rw": Lists.missed,
    "update": Lists.outdated,
}
"""The test for each kind of edge."""


def is_before(first: Hashable, second: Hashable, found: tuple[Hashable, ...]) -> bool:
    """Whether a read shows that one element was there before another."""
    return first in found and (second not in found or found.index(first) < found.index(second))


def verify_anomaly(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that a history does not have an isolation level.

    Raises:
        RejectedError: the certificate is malformed, or the anomaly isn't there, or the level allows it.
        BudgetExceeded: the history is too large.
    """
    level = read_level(certificate)
    semantics, records = read_records(certificate, history, budget)
    if semantics.model != "list-append":
        raise RejectedError(
            f"A certificate of an anomaly can be verified on lists only, not on a {semantics.model}."
        )
    # At read uncommitted a read may show what never committed, so such elements prove no order.
    lists = Lists(records, budget, dirty_reads=level.rank == 0)
    if certificate.get("edges"):
        edges = _edges(certificate, records)
        # The class comes from the edges: the certificate's name for it is not trusted.
        rank = _rank([why for _, _, why in edges])
        if rank in (BASE_LEVELS.index("read-atomic"), BASE_LEVELS.index("causal")):
            rank = _rank_of_missed_write(rank, edges, lists)
        for source, target, why in edges:
            if ORDERED.get(why, ANY) > level.order or not _holds(source, target, why, lists):
                raise RejectedError(
                    f"The certificate is wrong: the history shows no {why} edge from transaction "
                    f"{source.position} to "
                    f"{target.position}."
                )
        about = [source for source, _, _ in edges]
    else:
        about = named(certificate, records)
        anomaly = word(certificate, "anomaly", FLAWS)
        weakest, shows = FLAWS[anomaly]
        rank = BASE_LEVELS.index(weakest)
        if not shows(about, lists):
            raise RejectedError(
                f"The transactions don't show the anomaly {anomaly}, which the certificate claims."
            )
    if rank > level.rank:
        raise RejectedError(
            f"The level {certificate['consistency']} allows this anomaly, so the certificate"
            " proves no violation."
        )
    return Verification(
        holds=True,
        reason=f"The history violates {certificate['consistency']}: no order explains "
        f"{plural(len(about), 'transaction')}. {semantics}",
        checked=len(about),
    )


def _edges(
    certificate: Mapping[str, Any], records: Mapping[int, TransactionRecord]
) -> list[tuple[TransactionRecord, TransactionRecord, str]]:
    """Return the edges of a cycle, each of which begins where the one before ends."""
    found = []
    for edge in certificate["edges"] if isinstance(certificate["edges"], list) else [None]:
        if not isinstance(edge, dict) or edge.get("why") not in (*DEPENDENCIES, *ORDERED):
            raise RejectedError(
                f"Each edge of the certificate needs `from`, `to` and `why`, not {show(edge)}."
            )
        ends = named({"transactions": [edge.get("from"), edge.get("to")]}, records)
        found.append((ends[0], ends[1], str(edge["why"])))
    if any(one[1] is not after[0] for one, after in zip(found, [*found[1:], found[0]], strict=True)):
        raise RejectedError(
            "The dependencies that the certificate lists do not form a cycle, so they prove no violation."
        )
    return found


def _holds(source: TransactionRecord, target: TransactionRecord, why: str, lists: Lists) -> bool:
    """Return whether both transactions committed, and the source precedes the target for this reason."""
    # A transaction that may not have happened can be left out, which would break the cycle.
    if (
        source is target
        or source.failed
        or target.failed
        or not (lists.committed(source) and lists.committed(target))
    ):
        return False
    if why in ORDERED:
        done = source.complete is not None and source.complete < target.position
        return done and (why == "real-time" or source.process == target.process)
    return bool(DEPENDENCIES[why](lists, source, target))


def _rank(whys: Sequence[str]) -> int:
    """Return the index of the weakest isolation level that forbids a cycle with these kinds of edges.

    If the cycle has session or real-time edges, the level must also keep that order, which is not checked
    here.
    """
    if "update" in whys:
        replaced = ["ww" if why == "update" else why for why in whys]
        return max(_rank(replaced), BASE_LEVELS.index("parallel-snapshot-isolation"))
    missed = whys.count("rw")
    if missed == 0:
        return BASE_LEVELS.index("read-committed" if "wr" in whys else "read-uncommitted")
    if missed > 1:
        adjacent = any(one == after == "rw" for one, after in zip(whys, [*whys[1:], whys[0]], strict=True))
        return BASE_LEVELS.index("serializable" if adjacent else "snapshot-isolation")
    begin = whys.index("rw")
    behind = [*whys[begin + 1 :], *whys[:begin]]
    while behind and behind[0] == "ww":
        behind = behind[1:]
    if behind and "ww" not in behind:  # the reader saw the writer, directly or transitively
        return BASE_LEVELS.index("read-atomic" if len(behind) == 1 else "causal")
    return BASE_LEVELS.index("parallel-snapshot-isolation")


def _rank_of_missed_write(
    rank: int, edges: Sequence[tuple[TransactionRecord, TransactionRecord, str]], lists: Lists
) -> int:
    """Return the weakest level that forbids a cycle in which a transaction saw a writer, yet missed a write.

    The cycle has one rw edge, then any ww edges, and then a path by which the reader saw the writer. `rank`
    is the level that follows from the kinds of the edges alone. Below parallel snapshot isolation a ww edge
    makes nothing visible, so `rank` holds only if the reader missed a write of that very writer. If it did so
    after reading from the writer, monotonic atomic view is violated too.
    """
    begin = next(place for place, (_, _, why) in enumerate(edges) if why == "rw")
    reader = edges[begin][0]
    writer = next(one for one, _, why in (*edges[begin + 1 :], *edges[:begin]) if why != "ww")
    if not lists.missed(reader, writer):
        return BASE_LEVELS.index("parallel-snapshot-isolation")
    seen = False
    for register, found in _read(reader):
        holds = [element in found for same, element in lists.appends(writer) if same == register]
        if seen and not all(holds):
            return BASE_LEVELS.index("monotonic-atomic-view")
        seen = seen or any(holds)
    return rank


def _duplicate(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    return any(
        found.count(element)
        > max(
            1,
            sum(lists.dirty_reads or not each.failed for each in lists.writers.get((register, element), ())),
        )
        for register, found in _read(about[0])
        for element in found
    )


def _garbage(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    return any(
        (register, element) not in lists.writers for register, found in _read(about[0]) for element in found
    )


def _aborted(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for an element in a read that only failed transactions appended."""
    return any(
        all(writer.failed for writer in lists.writers.get((register, element), ()))
        for each in about
        for register, found in _read(each)
        for element in found
    )


def _dirty(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Return whether a read shows an element of a failed transaction before one of a committed one."""
    failed = [each for each in about if each.failed]
    return any(
        lists.committed(other) and lists.overwritten(one, other)
        for one in failed
        for other in about
        if not other.failed
    )


def _incompatible(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for two reads that diverge from each other, or one that reverses a writer's appends."""
    reads = [(register, lists.clean(register, found)) for each in about for register, found in _read(each)]
    if any(
        one == other and first[: len(second)] != second[: len(first)]
        for one, first in reads
        for other, second in reads
    ):
        return True
    return any(
        is_before(second, first, found)
        for each in about
        for (register, first), (_, second) in _own_pairs(each, lists)
        for found in lists.found(register)
    )


def _intermediate(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for a read that has some of what a transaction appended to a list, and not all."""
    return any(
        first in found and second not in found
        for reader in about
        for writer in about
        if writer is not reader
        for (register, first), (_, second) in _own_pairs(writer, lists)
        for found in lists.found(register, by=reader)
    )


def _future(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for a read with an element that only its own transaction appended, and only later."""
    return any(
        [one for one in lists.writers[step.register, later.left] if not one.failed] == [each]
        and later.left in step.found[1:]
        for each in about
        if each.complete is not None
        for place, step in enumerate(each.steps)
        if step.kind == "read" and isinstance(step.found, tuple)
        for later in each.steps[place + 1 :]
        if later.kind == "push" and later.register == step.register
    )


def _contradictory(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for a transaction whose reads no snapshot explains, together with its own appends."""
    del lists
    for each in about:
        before: dict[Hashable, tuple[Hashable, ...]] = {}
        pushed_so_far: dict[Hashable, tuple[Hashable, ...]] = {}
        everything = {(step.register, step.left) for step in each.steps if step.kind == "push"}
        if each.complete is not None:
            for step in each.steps:
                mine = pushed_so_far.get(step.register, ())
                if step.kind == "push":
                    pushed_so_far[step.register] = (*mine, step.left)
                    continue
                found = elements_of(step)
                others = found[: len(found) - len(mine)]
                if (*others, *mine) != found or before.setdefault(step.register, others) != others:
                    return True
                if any((step.register, element) in everything for element in others):
                    return True
    return False


def _lost(about: Sequence[TransactionRecord], lists: Lists) -> bool:
    """Look for a transaction that appended to a list after a read that lacks another one's element.

    The other must have come first: either a read shows that, or each of the two missed the other's append.
    """
    return any(
        lists.outdated(one, other) & lists.outdated(other, one)
        or (lists.outdated(one, other) and lists.overwritten(other, one))
        for one in about
        for other in about
        if one is not other and lists.committed(one) and lists.committed(other)
    )


def _own_pairs(
    record: TransactionRecord, lists: Lists
) -> Iterator[tuple[tuple[Hashable, Hashable], tuple[Hashable, Hashable]]]:
    """Yield each ordered pair of a committed transaction's appends to one list."""
    pushed = lists.appends(record) if lists.committed(record) else []
    for place, one in enumerate(pushed):
        for other in pushed[place + 1 :]:
            if one[0] == other[0]:
                yield one, other


def _read(record: TransactionRecord) -> list[tuple[Hashable, tuple[Hashable, ...]]]:
    return [(step.register, elements_of(step)) for step in record.steps if step.kind == "read"]


FLAWS: Mapping[str, tuple[str, Callable[[Sequence[TransactionRecord], Lists], bool]]] = {
    "duplicate-elements": ("read-uncommitted", _duplicate),
    "garbage-read": ("read-uncommitted", _garbage),
    "incompatible-order": ("read-uncommitted", _incompatible),
    "G1a": ("read-committed", _aborted),
    "dirty-update": ("read-committed", _dirty),
    "G1b": ("read-committed", _intermediate),
    "future-read": ("read-committed", _future),
    "internal": ("read-atomic", _contradictory),
    "lost-update": ("parallel-snapshot-isolation", _lost),
}
"""The anomalies without a cycle: the weakest level that forbids each, and what shows it."""

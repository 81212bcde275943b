"""Verifies `no-order`: the level forbids the reads of some transactions in every commit order.

All orders are tried. The level defines which earlier transactions are visible to each one, from those that it
read from up to all of them. Each read must return the newest visible version.

This refutes the whole history, because a level that holds for a history holds for every subset of its
transactions: restrict the commit order and the visibility. A read of a register counts only if its writer is
in the subset. A read of a list always shows which appends its transaction did not see, and any read in the
history shows the order of the subset's appends. A transaction that timed out counts only if a read proves
that it committed, which no read does at read uncommitted.
"""

from __future__ import annotations

from itertools import pairwise, permutations
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

from ..answer import RejectedError, Verification, plural
from ..models.steps import Transition, reveal, show
from .records import BASE_LEVELS, SESSION, TIME, elements_of, held_at_first, named, read_level, read_records
from .stated import Stated

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence

    from splitbrain.histories.history import History

    from ...budget import Budget
    from ..semantics import Semantics
    from .records import Level, TransactionRecord

Writers: TypeAlias = "Mapping[tuple[Hashable, Hashable], Sequence[TransactionRecord]]"
"""By object and value or element: the transactions that wrote it."""
UNCOMMITTED, _, MAV, ATOMIC, CAUSAL, PARALLEL, SNAPSHOT, SERIAL = range(len(BASE_LEVELS))
MAX_TRANSACTIONS: Final = 500
"""Larger certificates are refused without trying their orders."""
INITIAL: Final = -1
"""Stands for the writer of a read that returned the initial value."""


class Read(NamedTuple):
    """A read: its index in its transaction, its object, and the writer of the version that it returned."""

    place: int
    register: Hashable
    writer: int


class UnexplainedError(Exception):
    """A read is forbidden in every commit order."""

    def __init__(self, record: TransactionRecord, step: Transition, why: str) -> None:
        super().__init__(f"transaction {record.position} read {show(reveal(step.found))}, {why}")


class Part:
    """The few transactions that a certificate names, with the constraints on their commit order.

    They are numbered from 0, and sets of them are bit masks.
    """

    def __init__(self, about: Sequence[TransactionRecord], level: Level, budget: Budget) -> None:
        self.about = about
        self.rank = level.rank
        self.budget = budget
        self.reads: list[list[Read]] = [[] for _ in about]
        self.writes = [{step.register for step in each.steps if step.kind != "read"} for each in about]
        self.behind = [0] * len(about)
        """By transaction: those that must commit before it."""
        self.missed = [0] * len(about)
        """By transaction: those with an append that one of its reads lacks."""
        # Causality includes the order of sessions, also where the level's name doesn't say so.
        order = max(level.order, SESSION) if level.rank == CAUSAL else level.order
        self.earlier = [
            sum(1 << number for number, other in enumerate(about) if _precedes(other, each, order))
            for each in about
        ]

    def found(self, each: int, read: Read) -> None:
        """Record a read of a transaction."""
        self.reads[each].append(read)
        # A dirty read may precede its writer's commit.
        if read.writer != INITIAL and self.rank > UNCOMMITTED:
            self.behind[each] |= 1 << read.writer

    def follow(self, stated: Stated) -> None:
        """Add the constraints on the commit order that follow from reported versions and assumptions."""
        for each, record in enumerate(self.about):
            for read in self.reads[each]:
                stated.add(record, read.place, read.writer)
                later = {step.register for step in record.steps[read.place :] if step.kind != "read"}
                if "wfr-keys" in stated.assume and read.writer != INITIAL and read.register in later:
                    self.behind[each] |= 1 << read.writer
            for place, step in enumerate(record.steps):
                if step.kind != "read":
                    stated.add(record, place, each)
        for line in stated.lines.values():
            for one, other in permutations(line, 2):
                self.budget.charge(1)
                if one.ends < other.begins and one.writer not in (INITIAL, other.writer):
                    # No write precedes the initial value: a self-loop makes that unsatisfiable.
                    self.behind[one.writer if other.writer == INITIAL else other.writer] |= 1 << one.writer

    def has_order(self) -> bool:
        """Return whether some commit order satisfies the level."""
        return self._goes_on([], [0] * len(self.about), 0)

    def _goes_on(self, placed: list[int], sees: list[int], done: int) -> bool:
        if len(placed) == len(self.about):
            return True
        for each in range(len(self.about)):
            needed = self.behind[each] | self.earlier[each]
            if done >> each & 1 or needed & ~done:
                continue
            self.budget.charge(1 + len(placed))
            seen = self._seen(each, placed, sees, done)
            if seen is None:
                continue
            sees[each] = seen
            if self._goes_on([*placed, each], sees, done | 1 << each):
                return True
        return False

    def _seen(self, each: int, placed: Sequence[int], sees: Sequence[int], done: int) -> int | None:
        """Return the transactions visible to one that commits next, or None if its reads are then illegal."""
        reads = self.reads[each]
        sources = [1 << read.writer if read.writer >= 0 else 0 for read in reads]
        if self.rank < ATOMIC:
            earlier = 0
            for read, source in zip(reads, sources, strict=True):
                earlier |= source
                if self.rank == MAV and self._newest(read.register, placed, earlier) != read.writer:
                    return None
            return earlier
        if self.rank == SNAPSHOT:
            return self._snapshot(each, placed)
        seen = done if self.rank == SERIAL else self.earlier[each]
        for source in sources:
            seen |= source
        # Of two writers of one object, the later must have seen the earlier, or an update is lost.
        if self.rank == PARALLEL:
            seen |= sum(1 << other for other in placed if self.writes[other] & self.writes[each])
        if self.rank >= CAUSAL:
            for other in placed:
                seen |= sees[other] if seen >> other & 1 else 0
        return seen if self._explains(each, placed, seen) else None

    def _snapshot(self, each: int, placed: Sequence[int]) -> int | None:
        """Return the earliest snapshot that explains the reads and has all conflicting writers, or None."""
        seen = 0
        needed = self.earlier[each] | sum(
            1 << other for other in placed if self.writes[other] & self.writes[each]
        )
        for end in range(len(placed) + 1):
            if needed & ~seen == 0 and self._explains(each, placed, seen):
                return seen
            seen |= 1 << placed[end] if end < len(placed) else 0
        return None

    def _explains(self, each: int, placed: Sequence[int], seen: int) -> bool:
        return not seen & self.missed[each] and all(
            self._newest(read.register, placed, seen) == read.writer for read in self.reads[each]
        )

    def _newest(self, register: Hashable, placed: Sequence[int], seen: int) -> int:
        """Return the last writer of an object among the visible transactions."""
        return next(
            (each for each in reversed(placed) if seen >> each & 1 and register in self.writes[each]), INITIAL
        )


def _precedes(one: TransactionRecord, other: TransactionRecord, order: int) -> bool:
    done = one.complete is not None and one.complete < other.position
    return done and (order == TIME or (order == SESSION and one.process == other.process))


def verify_no_order(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that a history does not have an isolation level.

    Raises:
        RejectedError: the certificate is malformed, or the transactions can have committed in some order.
        BudgetExceeded: there are too many orders to try them all.
    """
    level = read_level(certificate)
    semantics, records = read_records(certificate, history, budget)
    positions = sorted({record.position for record in named(certificate, records)})
    if len(positions) > MAX_TRANSACTIONS:
        raise RejectedError(
            f"The certificate names {len(positions)} transactions; at most {MAX_TRANSACTIONS} are tried."
        )
    writers, about = _committed(
        [records[position] for position in positions], records, semantics, level, budget
    )
    part = Part(about, level, budget)
    stated = Stated(certificate)
    reason = f"no order explains {plural(len(about), 'transaction')}"
    try:
        if semantics.model == "list-append":
            _trace_lists(part, writers, records.values())
        else:
            _trace_registers(part, writers, lambda register: held_at_first(semantics, register))
        part.follow(stated)
        if part.has_order():
            raise RejectedError(
                "The certificate's transactions have a valid commit order, so they prove no violation."
            )
    except UnexplainedError as error:
        reason = str(error)
    return Verification(
        holds=True,
        reason=f"The history violates {certificate['consistency']}: {reason}. {semantics}{stated}",
        checked=len(about),
    )


def _committed(
    cited: Sequence[TransactionRecord],
    records: Mapping[int, TransactionRecord],
    semantics: Semantics,
    level: Level,
    budget: Budget,
) -> tuple[Writers, list[TransactionRecord]]:
    """Return the writers of every value, and those of the named transactions that certainly committed."""
    writers: dict[tuple[Hashable, Hashable], list[TransactionRecord]] = {}
    found: set[tuple[Hashable, Hashable]] = set()
    for record in records.values():
        for step in record.steps:
            budget.charge(1)
            if step.kind != "read":
                writers.setdefault((step.register, step.left), []).append(record)
            elif record.complete is not None:
                held = elements_of(step) if semantics.model == "list-append" else (step.found,)
                found.update((step.register, each) for each in held)

    def is_committed(record: TransactionRecord) -> bool:
        """Return whether a transaction completed, or is the only possible writer of a value that was read."""
        if record.complete is not None or record.failed or level.rank == UNCOMMITTED:
            return record.complete is not None
        return any(
            (step.register, step.left) in found
            and step.left != held_at_first(semantics, step.register)
            and all(other is record or other.failed for other in writers[step.register, step.left])
            for step in record.steps
            if step.kind != "read"
        )

    return writers, list(filter(is_committed, cited))


def _trace_registers(part: Part, writers: Writers, initial: Callable[[Any], Hashable]) -> None:
    """Record the writer of each read of a register.

    Raises:
        UnexplainedError: a read is wrong, whatever the order.
    """
    number = {record.position: each for each, record in enumerate(part.about)}
    for each, record in enumerate(part.about):
        own: dict[Hashable, list[Hashable]] = {}
        for place, step in enumerate(record.steps if record.complete is not None else ()):
            written = own.setdefault(step.register, [])
            if step.kind != "read":
                written.append(step.left)
            elif written and written[-1] != step.found and part.rank >= ATOMIC:
                raise UnexplainedError(record, step, "although it had itself written another value")
            elif step.found not in written:
                writer = _writer(record, step, writers, initial(step.register), part.rank)
                source = writer if writer in (INITIAL, None) else number.get(writer)
                if source is not None:
                    part.found(each, Read(place, step.register, source))


def _writer(
    record: TransactionRecord, step: Transition, writers: Writers, initial: Hashable, rank: int
) -> int | None:
    """Return the position of the transaction whose version a step read: `INITIAL`, or None if not known.

    Raises:
        UnexplainedError: the level forbids this read in every order.
    """
    every = writers.get((step.register, step.found), ())
    candidates = [other for other in every if rank == UNCOMMITTED or not other.failed]
    # If somebody also wrote the initial value, the read has two explanations and proves nothing.
    if step.found == initial:
        return None if candidates else INITIAL
    if not candidates:
        raise UnexplainedError(record, step, "and no transaction that may have committed wrote that")
    writer = candidates[0]
    # Ignoring an ambiguous read only allows more orders, so it can't cause a false refutation.
    if any(other is not writer for other in candidates):
        return None
    last = [each.left for each in writer.steps if each.kind != "read" and each.register == step.register][-1]
    if writer is not record and last == step.found:
        return writer.position
    if rank == UNCOMMITTED:
        return None
    why = "which it wrote only later" if writer is record else "which its writer replaced before it committed"
    raise UnexplainedError(record, step, why)


def _trace_lists(part: Part, writers: Writers, records: Iterable[TransactionRecord]) -> None:
    """Record the order of appends that all reads show, and what each read in the subset saw and missed."""
    if part.rank == UNCOMMITTED:
        raise RejectedError(
            "At read uncommitted, a violation on lists needs a certificate of the kind `anomaly`."
        )
    number = {record.position: each for each, record in enumerate(part.about)}
    appenders = _sole_appenders(part, writers)
    for record in records:
        reader = number.get(record.position)
        for place, step in enumerate(record.steps if record.complete is not None else ()):
            if step.kind != "read" or step.register not in appenders:
                continue
            held = elements_of(step)
            appender = appenders[step.register]
            by = [appender.get(element) for element in held]
            missed = {appender[element] for element in appender.keys() - held}
            _order_appends(part, [writer for writer in by if writer is not None], missed)
            if reader is None:
                continue
            part.missed[reader] |= sum(1 << each for each in missed)
            while by and by[-1] == reader:
                by.pop()
            writer = by[-1] if by else INITIAL
            if writer is not None:
                part.found(reader, Read(place, step.register, writer))


def _sole_appenders(part: Part, writers: Writers) -> dict[Hashable, dict[Hashable, int]]:
    """Return, by list and element, the transaction of the subset that alone can have appended it."""
    appenders: dict[Hashable, dict[Hashable, int]] = {}
    for each, record in enumerate(part.about):
        for step in record.steps:
            if step.kind != "read":
                of_list = appenders.setdefault(step.register, {})
                if sum(not other.failed for other in writers[step.register, step.left]) == 1:
                    of_list[step.left] = each
    return appenders


def _order_appends(part: Part, found: Sequence[int], missed: Iterable[int]) -> None:
    """Add the constraints on the commit order that one read of a list implies.

    `found` are the writers of its elements, which committed in that order. The writers in `missed`, whose
    elements it lacks, committed after all of those.
    """
    for one, other in pairwise(found):
        part.behind[other] |= 1 << one if one != other else 0
    older = sum(1 << each for each in set(found))
    for late in missed:
        part.behind[late] |= older & ~(1 << late)

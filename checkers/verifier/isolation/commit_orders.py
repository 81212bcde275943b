"""Verifies `commit-order` by replaying the transactions in the claimed order.

Each transaction reads a snapshot: the state after a stated prefix of the order. The order proves snapshot
isolation, and every weaker level, if

1. it has every transaction that completed, and none that failed,
2. each read returns the snapshot's value, with the transaction's own earlier writes applied,
3. no other transaction wrote the same object between a writer's snapshot and its commit,
4. for session and real-time levels, each snapshot includes the transactions that must precede it, and
5. each register's values follow the stated order (`stated`).

It proves serializability if each snapshot includes all earlier transactions.
"""

from __future__ import annotations

from bisect import bisect_left
from typing import TYPE_CHECKING, Any

from ..answer import RejectedError, Verification, plural
from ..fields import positions
from ..models.steps import reveal, show
from .records import ANY, BASE_LEVELS, SESSION, TransactionRecord, held_at_first, read_level, read_records
from .stated import Stated

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from splitbrain.histories.history import History

    from ...budget import Budget


class _Object:
    """A list or a register, with all its writes in commit order."""

    def __init__(self, initial: Hashable, *, is_list: bool) -> None:
        self.is_list = is_list
        self.writers: list[int] = []
        """By write: its transaction's index in the commit order."""
        self.written: list[Hashable] = []
        self._initial = initial

    def writer(self, snapshot: int) -> int:
        """Return the index of the last writer in a snapshot, or -1."""
        before = bisect_left(self.writers, snapshot)
        return self.writers[before - 1] if before else -1

    def at(self, snapshot: int, own: Sequence[Hashable]) -> Hashable:
        """Return the value in a snapshot, with the reader's own writes applied."""
        before = bisect_left(self.writers, snapshot)
        if not self.is_list:
            return own[-1] if own else self.written[before - 1] if before else self._initial
        first = self._initial[1:] if isinstance(self._initial, tuple) else ()
        held = (*first, *self.written[:before], *own)
        return ("list", *held) if held else None


def verify_commit_order(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that a history has snapshot isolation or serializability.

    Raises:
        RejectedError: the certificate is malformed, or the order does not hold.
        BudgetExceeded: the history is too large to replay.
    """
    level = read_level(certificate)
    semantics, records = read_records(certificate, history, budget)
    ordered = _ordered(records, positions(certificate, "order"))
    serial = list(range(len(ordered)))
    snapshots = positions(certificate, "snapshots") if "snapshots" in certificate else serial
    possible = all(0 <= each <= place for place, each in enumerate(snapshots))
    if len(snapshots) != len(ordered) or not possible:
        raise RejectedError(
            "Each of the certificate's `snapshots` must contain only transactions that precede its own."
        )
    if BASE_LEVELS[level.rank] == "serializable" and snapshots != serial:
        raise RejectedError(
            "The certificate claims a serial order, so each snapshot in it must contain all earlier "
            "transactions."
        )
    if level.order != ANY:
        _keep_order(ordered, snapshots, by_process=level.order == SESSION)
    objects: dict[Hashable, _Object] = {}
    stated = Stated(certificate)
    for place, (record, snapshot) in enumerate(zip(ordered, snapshots, strict=True)):
        for step in (*record.steps, *record.unequal):
            if step.register not in objects:
                initial = held_at_first(semantics, step.register)
                objects[step.register] = _Object(initial, is_list=semantics.model == "list-append")
        budget.charge(len(record.steps))
        _replay(record, place, snapshot, objects, stated)
    stated.require_rising()
    transactions = plural(len(ordered), "transaction")
    return Verification(
        holds=True,
        reason=f"The history satisfies {certificate['consistency']}: {transactions} could be replayed in the "
        f"certificate's order. {semantics}{stated}",
        checked=len(ordered),
    )


def _ordered(records: Mapping[int, TransactionRecord], order: Sequence[int]) -> list[TransactionRecord]:
    placed = set(order)
    if len(placed) < len(order):
        raise RejectedError("The certificate's order holds a transaction twice.")
    for position in order:
        if position not in records:
            raise RejectedError(f"The history has no transaction at position {position}.")
        if records[position].failed:
            raise RejectedError(f"The certificate's order holds transaction {position}, which failed.")
    for position, record in records.items():
        if record.complete is not None and position not in placed:
            raise RejectedError(
                f"The certificate's order leaves out transaction {position}, which completed."
            )
    return [records[position] for position in order]


def _keep_order(ordered: Sequence[TransactionRecord], snapshots: Sequence[int], *, by_process: bool) -> None:
    """Check that each snapshot includes the transactions that had completed when its own was invoked."""
    ends = sorted((each.complete, place) for place, each in enumerate(ordered) if each.complete is not None)
    latest: dict[int | None, int] = {}
    """The highest index among the completed transactions: of each process, or of all."""
    ended = 0
    for place in sorted(range(len(ordered)), key=lambda place: ordered[place].position):
        record = ordered[place]
        while ended < len(ends) and ends[ended][0] < record.position:
            other = ends[ended][1]
            whose = ordered[other].process if by_process else None
            latest[whose] = max(other, latest.get(whose, -1))
            ended += 1
        before = latest.get(record.process if by_process else None, -1)
        if before >= snapshots[place]:
            raise RejectedError(
                f"Transaction {record.position} does not come after {ordered[before].position}, which had"
                " completed when it began."
            )


def _replay(
    record: TransactionRecord, place: int, snapshot: int, objects: Mapping[Hashable, _Object], stated: Stated
) -> None:
    """Run a transaction on its snapshot, and commit what it wrote."""
    if any(step.found == objects[step.register].at(snapshot, ()) for step in record.unequal):
        raise RejectedError(
            f"The cas at {record.position} was not applied, but in the certificate's order it finds the "
            "value it expects."
        )
    own: dict[Hashable, list[Hashable]] = {}
    for at, step in enumerate(record.steps):
        held = objects[step.register]
        mine = own.get(step.register, [])
        if step.kind != "read":
            stated.add(record, at, place)
            own[step.register] = [*mine, step.left]
            # First committer wins: without this rule a lost update would pass as snapshot isolation.
            if held.writers and held.writers[-1] >= snapshot:
                raise RejectedError(
                    f"Transaction {record.position} writes a key that another transaction wrote after its "
                    "snapshot."
                )
        elif step.found != (found := held.at(snapshot, mine)):
            read = show(reveal(step.found))
            finds = show(reveal(found))
            raise RejectedError(
                f"Transaction {record.position} read {read}, but in the certificate's order it finds {finds}."
            )
        elif not mine:
            stated.add(record, at, held.writer(snapshot))
    # Writes become visible only now, so that the checks above never meet the transaction's own.
    for register, values in own.items():
        objects[register].writers += [place] * len(values)
        objects[register].written += values

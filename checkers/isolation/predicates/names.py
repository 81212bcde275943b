"""Names the anomaly of transactions that have no serial order.

A name says which are the weakest rules that explain the results. So it depends on what clients saw, and not
on timing: a dirty read of a write that later committed is no anomaly, unless no order of commits explains it.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from .rules import (
    READ_COMMITTED,
    READ_UNCOMMITTED,
    REPEATABLE_READ,
    SERIAL,
    SNAPSHOT_ISOLATION,
    Conflicts,
    Dirty,
    Final,
    Rules,
    Sees,
)
from .search import Search

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...budget import Budget
    from .statements import Group, Transaction, Value


class Anomaly(NamedTuple):
    """An anomaly's common name, what it means, and the weakest levels whose definitions forbid it."""

    title: str
    meaning: str
    forbidden_from: tuple[str, ...]


_RU, _RC, _RR, _SI = "read-uncommitted", "read-committed", "repeatable-read", "snapshot-isolation"
ANOMALIES = {
    "garbage-read": Anomaly("impossible result", "no version of the rows gives a statement's result", (_RU,)),
    "key-twice": Anomaly("key returned twice", "one statement returned two rows with the same key", (_RU,)),
    "lost-write": Anomaly("lost write", "a committed write is missing at the end", (_RU,)),
    "G0": Anomaly("dirty write", "the rows at the end fit no order of the commits", (_RU,)),
    "G1a": Anomaly("aborted read", "a statement saw a write that was rolled back", (_RC,)),
    "G1b": Anomaly("intermediate read", "a statement saw a value that its writer then replaced", (_RC,)),
    "G1c": Anomaly("circular flow", "a transaction saw the write of one that can only commit later", (_RC,)),
    "internal": Anomaly("own write missed", "a transaction did not see its own write", (_RR, _SI)),
    "OTV": Anomaly(
        "observed transaction vanishes",
        "having seen one write of a transaction, it missed another",
        (_RR, _SI),
    ),
    "non-repeatable-read": Anomaly(
        "non-repeatable read", "a transaction read one row twice, and got two values", (_RR, _SI)
    ),
    "G-single": Anomaly("read skew", "a transaction read rows from before and after a commit", (_RR, _SI)),
    "phantom": Anomaly("phantom", "predicates matched the rows from before and after a commit", (_SI,)),
    "lost-update": Anomaly(
        "lost update", "a transaction read a row, and overwrote a newer version of it", (_RR, _SI)
    ),
    "write-past-snapshot": Anomaly(
        "write past the snapshot", "a write or a lock acted on rows that are newer than the snapshot", (_SI,)
    ),
    "key-reinserted": Anomaly(
        "key inserted again", "a transaction inserted a key that was deleted after its snapshot", (_SI,)
    ),
    "G-nonadjacent": Anomaly("long fork", "readers disagree on the order of commits", (_SI,)),
    "G2-item": Anomaly("write skew", "each transaction read a row that the next one overwrote", (_RR,)),
    "G2": Anomaly(
        "predicate write skew",
        "each transaction missed the next one's write, one by a predicate",
        ("serializable",),
    ),
    "read-only": Anomaly(
        "read-only anomaly", "the writers have a serial order, but a reader contradicts it", ("serializable",)
    ),
    "session-order": Anomaly(
        "order against a session", "every order contradicts that of a client's own transactions", ()
    ),
    "real-time-order": Anomaly("order against real time", "every order contradicts real time", ()),
}
"""The anomalies, from the worst to the mildest. Each is listed under Adya's name for it, if there is one."""

_LAST_WRITER_WINS = Rules(Sees.SNAPSHOT, current_writes=True)
LADDER = (
    ("key-reinserted", replace(SNAPSHOT_ISOLATION, reinserts=True)),
    ("write-past-snapshot", replace(_LAST_WRITER_WINS, conflicts=Conflicts.READ)),
    ("lost-update", _LAST_WRITER_WINS),
    ("phantom", replace(_LAST_WRITER_WINS, phantoms=True)),
    ("G-single", replace(_LAST_WRITER_WINS, sees=Sees.SNAPSHOTS)),
    ("OTV", Rules(Sees.ANY)),
    ("internal", READ_COMMITTED),
    ("G1b", replace(READ_COMMITTED, dirty=Dirty.INTERMEDIATE)),
    ("G1a", replace(READ_COMMITTED, dirty=Dirty.ABORTED)),
    ("G1c", READ_UNCOMMITTED),
    ("G0", replace(READ_UNCOMMITTED, final=Final.ANY_WRITTEN)),
    ("lost-write", replace(READ_UNCOMMITTED, final=Final.ANY)),
)
"""The rules below snapshot isolation, mildest first, each with the anomaly that it admits."""


def in_words(anomaly: str) -> str:
    """Return an anomaly's common name, and Adya's or Hermitage's if there is one."""
    title = ANOMALIES[anomaly].title
    return f"{anomaly} ({title})" if anomaly[0].isupper() else title


def name_of(group: Group, members: Sequence[Transaction], budget: Budget) -> str | None:
    """Return the anomaly of some transactions of a group, or None if they are serializable.

    Raises:
        BudgetExceeded: the budget is spent.
    """

    def holds(rules: Rules, among: Sequence[Transaction] = members) -> bool:
        return Search(group, among, rules, budget).order() is not None

    if holds(SERIAL):
        return None
    if any(len(dict(each.found)) < len(each.found) for own in members for each in own.statements):
        return "key-twice"
    readers = [each for each in members if not each.may_write and not each.is_final]
    writers = [each for each in members if each.may_write or each.is_final]
    if holds(SNAPSHOT_ISOLATION):
        return "read-only" if holds(SERIAL, writers) else "G2" if holds(REPEATABLE_READ) else "G2-item"
    if readers and all(holds(SERIAL, [*writers, each]) for each in readers):
        return "G-nonadjacent"
    name = next((name for name, rules in LADDER if holds(rules)), "garbage-read")
    return "non-repeatable-read" if name == "G-single" and any(map(_reads_two_values, members)) else name


def _reads_two_values(transaction: Transaction) -> bool:
    """Return whether a transaction got two values of one row, neither of them its own."""
    own = {each.value for each in transaction.statements if each.may_write}
    seen: dict[str, Value] = {}
    found = (version for each in transaction.statements for version in each.found)
    return any(seen.setdefault(row, value) != value for row, value in found if value not in {*own, None})

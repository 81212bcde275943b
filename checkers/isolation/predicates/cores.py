"""Finds a legal commit order for the transactions on one set of rows, or a few that prove there is none.

Those few transactions are called a core. They have no legal order even if they may see the writes of all
other transactions at any time, so the whole set has none either. Cores are looked for where the search got
stuck. The search is exponential, so on a long history it may find neither an order nor a core within its
steps.
"""

from __future__ import annotations

from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

from ...budget import BudgetExceeded
from .names import name_of
from .rules import RULES, SnapshotOrder
from .search import Commit, Search

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...budget import Budget
    from .rules import Rules
    from .statements import Group, Transaction

QUICK_STEPS, QUICK_STEPS_PER_TRANSACTION = 2_000, 200
"""The limit on steps for the first, quick searches: a base amount, and an amount for each transaction.

Those searches decide nearly all valid histories.
"""
MAX_STEPS = 500_000
"""The limit on steps for the last search of all transactions: a few seconds.

A search of a few suspect transactions gets a tenth of it.
"""
MAX_TRANSACTIONS = 20_000
"""The memory of a search grows with the square of its transactions: this many take 100 MB."""
CORE_SIZES = (3, 5, 8, 12)
"""How many transactions near a dead end of the search are checked by themselves, in successive attempts.

The writers of the values that they read are added to them.
"""
MAX_NAMED_WHOLE = 6
"""A violation with at most this many transactions gets its anomaly's name before it is shrunk."""

_Searched: TypeAlias = "list[Commit] | Literal['none', 'gave up']"


class _TooManyStepsError(Exception):
    """One search has spent its share of the budget."""


class Refuted(NamedTuple):
    """A few transactions (`core`) that have no legal commit order, and the name of their anomaly.

    `anomaly` is None if finding the name took too long.
    """

    core: Sequence[Transaction]
    anomaly: str | None


class GroupCheck:
    """Checks whether the transactions on one set of rows can commit in an order that `rules` allow.

    Its methods may raise `BudgetExceeded`.
    """

    def __init__(self, group: Group, rules: Rules, budget: Budget) -> None:
        self._group = group
        self._rules = rules
        self._budget = budget
        self._dead_ends: list[int] = []

    def decide(self, steps: int = MAX_STEPS) -> list[Commit] | Refuted | None:
        """Return a legal commit order, a few transactions that have none, or None if the search gave up."""
        everyone = self._group.transactions
        rules = self._rules
        if len(everyone) > MAX_TRANSACTIONS:
            return None
        quick = QUICK_STEPS + QUICK_STEPS_PER_TRANSACTION * len(everyone)
        # Databases often do more than the level asks, and stricter rules leave far fewer orders to try.
        for under in dict.fromkeys(
            [RULES["strict-serializable"], replace(rules, order=SnapshotOrder.REAL_TIME), rules]
        ):
            found = self._search(
                everyone,
                under,
                quick if under.order is SnapshotOrder.REAL_TIME else min(quick, steps // 10 + QUICK_STEPS),
            )
            if isinstance(found, list):
                return found
        if found == "gave up" or len(everyone) > CORE_SIZES[-1]:
            for core in self._likely_cores(self._dead_ends[::-1]):
                if self._search(core, rules, QUICK_STEPS + steps // 10) == "none":
                    return self._smallest(core)
        if found == "gave up" and steps:
            found = self._search(everyone, rules, QUICK_STEPS + steps)
        if isinstance(found, list):
            return found
        return self._smallest(everyone) if found == "none" else None

    @contextmanager
    def _within(self, steps: int) -> Iterator[Budget]:
        """Give a `with` block a budget of at most `steps`, and charge what it used to the main budget.

        If the block runs out of steps, `_TooManyStepsError` is raised. If the main budget is used up too,
        `BudgetExceeded` is raised instead.
        """
        share = self._budget.part(steps)
        try:
            yield share
        except BudgetExceeded as exceeded:
            raise _TooManyStepsError from exceeded
        finally:
            self._budget.charge(share.spent)

    def _search(self, members: Sequence[Transaction], rules: Rules, steps: int) -> _Searched:
        with suppress(_TooManyStepsError), self._within(steps) as share:
            search = Search(self._group, members, rules, share)
            try:
                order = search.order()
            finally:
                self._dead_ends += [search.stuck.operation.invoke] if search.stuck else []
            return "none" if order is None else order
        return "gave up"

    def _likely_cores(self, dead_ends: Sequence[int]) -> Iterator[list[Transaction]]:
        """Yield small sets of transactions that may have no legal order, in sizes from `CORE_SIZES`.

        Each set has the transactions near one of `dead_ends`, the positions at which a search got stuck, and
        the nearest transactions that wrote the values which those have read.
        """
        group = self._group
        for size in CORE_SIZES:
            for centre in dict.fromkeys(dead_ends):
                near = sorted(group.transactions, key=lambda each: abs(each.operation.invoke - centre))[:size]
                chosen = {each.operation.invoke for each in near}
                writers = {
                    write.by.invoke
                    for row, value in {seen for own in near for each in own.statements for seen in each.found}
                    for write in group.writes.get(row, ())
                    if write.value == value
                }
                chosen.update(sorted(writers - chosen, key=lambda each: (abs(each - centre), each))[:size])
                yield [each for each in group.transactions if each.operation.invoke in chosen]

    def _smallest(self, core: Sequence[Transaction]) -> Refuted:
        """Shrink a set of transactions that has no legal order, and return it with the name of its anomaly.

        Transactions are left out for as long as the rest still has no order and shows the same anomaly.
        """
        name = self._anomaly(core) if len(core) <= MAX_NAMED_WHOLE else None
        length = max(1, len(core) // 2)
        while length:
            for start in range(len(core) - length, -length, -length):
                fewer = [*core[: max(0, start)], *core[start + length :]]
                if self._fails(fewer, self._rules.order) and (name is None or self._anomaly(fewer) == name):
                    core = fewer
            length //= 2
        return Refuted(core, name or self._anomaly(core))

    def _fails(self, members: Sequence[Transaction], order: SnapshotOrder) -> bool:
        return self._search(members, replace(self._rules, order=order), MAX_STEPS // 10) == "none"

    def _anomaly(self, members: Sequence[Transaction]) -> str | None:
        if self._rules.order is not SnapshotOrder.ANY and not self._fails(members, SnapshotOrder.ANY):
            return "session-order" if self._fails(members, SnapshotOrder.SESSION) else "real-time-order"
        with suppress(_TooManyStepsError), self._within(MAX_STEPS) as share:
            return name_of(self._group, members, share)
        return None

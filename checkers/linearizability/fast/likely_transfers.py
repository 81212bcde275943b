"""Guides `read_by_read.py` through a bank: which read comes next, and after which transfers?

In a real history the true set is nearly always a cheap one. It has few transfers besides those that real
time forces, and fewer timeouts still. So the sets of all open reads are tried in rounds of rising cost
(`transfer_sets.py`). Each set then needs an order in which no transfer overdraws an account.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import chain, repeat
from operator import sub
from typing import TYPE_CHECKING, NamedTuple

from .transfer_sets import Option, Transfer, TransferSets

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..calls import Calls
    from .read_by_read import AfterRead

RECENT_TIMEOUT_COST, OLD_TIMEOUT_COST = 2, 3
"""The cost of choosing a recent or an old timed-out transfer to explain a read. A completed one costs 1."""
RECENT_TIMEOUTS = 8
"""How many of the latest unused timed-out transfers count as recent."""
MAX_ORDERINGS = 200
"""The most steps, besides one for each transfer, spent on ordering transfers so that none overdraws."""


class _Paid(NamedTuple):
    """Some transfers that are being ordered: the `order` so far, the `balances`, and those `waiting`.

    The most urgent of the waiting transfers is the first.
    """

    waiting: tuple[int, ...]
    balances: tuple[int, ...]
    order: tuple[int, ...]


class LikelyTransfers:
    """Tells the search in `read_by_read.py` which transfers most likely came before a bank's next read.

    A state is a tuple of balances, or None before the first read if the opening balances are unknown.
    """

    def __init__(
        self,
        calls: Calls,
        states: Mapping[int, tuple[int, ...]],
        transfers: Mapping[int, Transfer],
        *,
        overdraft: bool,
    ) -> None:
        self._invokes, self._returns = calls.invokes, calls.returns
        self.states = states
        self._transfers = transfers
        self._overdraft = overdraft

    def segments(self, node: AfterRead) -> Iterator[list[int] | None]:
        returns = [self._returns[call] for call in node.updates]
        due = {read: bisect_left(returns, self._invokes[read]) for read in node.reads}
        sets = TransferSets(self._options(node, returns))
        costs = range(1)
        fewest = min(due.values())
        while True:
            sets.was_cut_short = False
            for read in node.reads:
                # What only this read forces counts too, or a later read would seem nearer than the next.
                own = range(costs.start + fewest - due[read], costs.stop + fewest - due[read])
                for chosen in self._sets(node, sets, read, due[read], own):
                    order = None if chosen is None else self._with_funds(sets.calls_of(chosen), node.state)
                    yield None if order is None else [*order, read]
            if not sets.was_cut_short:
                return
            costs = range(costs.stop, costs.stop + 1 + costs.stop // 8)

    def last_segment(self, node: AfterRead) -> list[int] | None:
        return self._with_funds(node.updates, node.state)

    def _sets(
        self, node: AfterRead, sets: TransferSets, read: int, due: int, costs: range
    ) -> Iterator[int | None]:
        if costs.stop <= 0:
            sets.was_cut_short = True
        elif node.state is not None:
            yield from sets.adding_up([*map(sub, self.states[read], node.state)], due, costs)
        else:  # a timeout can't be told from other opening balances
            completed = len(node.updates)
            sets.was_cut_short |= costs.stop <= completed - due
            for size in range(max(costs.start, 0), costs.stop):
                yield from sets.of_any_sum((1 << due) - 1, range(due, completed), size)

    def _options(self, node: AfterRead, returns: Sequence[int]) -> list[Option]:
        """Return the transfers that may come before the next read, each with a cost for choosing it.

        The completed transfers come first, in the order of their returns. The timed-out ones follow, the
        latest first, and cost more.
        """
        costs = chain([1] * len(returns), [RECENT_TIMEOUT_COST] * RECENT_TIMEOUTS, repeat(OLD_TIMEOUT_COST))
        return [
            Option(call, self._transfers[call], cost, bisect_left(returns, self._invokes[call]))
            for call, cost in zip((*node.updates, *reversed(node.timeouts)), costs, strict=False)
        ]

    def _with_funds(self, chosen: Sequence[int], before: tuple[int, ...] | None) -> list[int] | None:
        """Order some transfers so that none overdraws an account. None if no order was found soon."""
        if self._overdraft or before is None:
            return sorted(chosen)
        stack = [iter([_Paid(tuple(sorted(chosen, key=self._returns.__getitem__)), before, ())])]
        seen: set[tuple[int, ...]] = set()
        while stack and len(seen) <= len(chosen) + MAX_ORDERINGS:
            if (paid := next(stack[-1], None)) is None:
                stack.pop()
            elif not paid.waiting:
                return [*paid.order]
            elif paid.waiting not in seen:
                seen.add(paid.waiting)
                stack.append(self._payments(paid))
        return None

    def _payments(self, paid: _Paid) -> Iterator[_Paid]:
        """Yield the state after each waiting transfer that real time allows next and that has the funds."""
        waiting, balances, order = paid
        for place, call in enumerate(waiting):
            source, target, amount = self._transfers[call]
            if self._invokes[call] < self._returns[waiting[0]] and balances[source] >= amount:
                after = [*balances]
                after[source] -= amount
                after[target] += amount
                yield _Paid(waiting[:place] + waiting[place + 1 :], tuple(after), (*order, call))
                others = map(self._transfers.__getitem__, waiting)
                if balances[source] >= sum(each.amount for each in others if each.source == source):
                    return  # it takes nothing that another needs, so it lost nothing by coming first

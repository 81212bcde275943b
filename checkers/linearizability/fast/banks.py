"""Decides a long history of a bank, where the general searches would try every subset of the transfers.

Without the rule against overdrafts, transfers commute. So a linearization is an order of the reads, and for
each read the set of transfers since the one before. Those that had returned when the read was invoked are in
the set. Those invoked before any remaining read returned may be. The read says what their sum must be, which
is a subset-sum problem. It is solved by meeting in the middle (Horowitz & Sahni 1974): 2 * 2^(k/2) sums for k
transfers, instead of 2^k. A set must also hold every transfer that had returned when one of its own began.

Balances are packed into one integer, with a digit for each account, so that a sum is a single addition.

Dozens of clients or timeouts are too many for that. So a search that tries only the likely sets goes first
(`read_by_read.py`). Where it is stuck, `shortfalls.py` may refute the history.

A refutation holds for a bank without overdrafts too. An order holds for it only if it can be replayed.
"""

from __future__ import annotations

from bisect import insort
from collections import defaultdict
from contextlib import suppress
from itertools import accumulate
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.gc_pause import collection_paused

from ...models.amounts import by_account
from ...models.bank import Bank, OverdraftBank
from ...models.base import ILLEGAL
from ...values import ANYTHING
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided
from ..search.patience import first_patience, is_worth_trying
from . import shortfalls
from .likely_transfers import LikelyTransfers
from .read_by_read import ReadByRead, patience_for
from .transfer_sets import Transfer

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...budget import Watch
    from ...models import Model

MIN_CRASHED_TRANSFERS = 6
MIN_CALLS = 500
MIN_OPEN_CALLS = 16
"""A history that is below all three of these limits is left to the general search.

They count timed-out transfers, all calls, and concurrent calls. On such a history the general search is as
fast, and explains more.
"""
SHORTFALL_MIN_CRASHED_TRANSFERS = 16
"""With at least this many timed-out transfers, `shortfalls.py` is used instead of trying their subsets.

The sums that could explain one read are then too many to list.
"""
SUSPICION_TURNS = 2_000
"""After this many turns without progress, the heuristic search pauses for a cheap attempt to refute.

Few dead ends in a valid history last this long.
"""
LONG_MIN_CALLS = 30_000
"""In a history this long with few clients, the optimistic search for any model gets the next turn.

It is slower at first, but is not held up by the hundreds of timeouts that never took effect.
"""
MAX_OPTIONAL_TRANSFERS = 36
MAX_UNHALVED_TRANSFERS = 5
"""Up to this many transfers, the sums of all subsets are listed directly.

That is faster for so few than splitting them into two halves and matching the sums of the halves.
"""
BASE_MAX_SUMS, MAX_SUMS_PER_CALL = 3_000_000, 300
"""The search gives up after this much work: about a second, and more for a long history."""
SUMS_PER_CONFIGURATION = 64


class _TooHardError(Exception):
    """There are too many ways to explain the reads."""


class _Node(NamedTuple):
    """A state of the search for a bank's linearization, just after a read has been ordered.

    `balances` are those of that read. The calls in `reads` and `transfers`, and all calls from the index
    `cursor` on, are not ordered yet.
    """

    cursor: int
    reads: tuple[int, ...]
    """The reads that may be ordered next, sorted by when they return."""
    transfers: tuple[int, ...]
    balances: int | None
    """None before the first read, if the opening balances are unknown."""


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide a bank without overdrafts, or report why the algorithm doesn't apply."""
    return _decide(calls, kinds, watch, Bank())


def decide_with_overdraft(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide a bank with overdrafts, or report why the algorithm doesn't apply."""
    return _decide(calls, kinds, watch, OverdraftBank())


def _decide(calls: Calls, kinds: Kinds, watch: Watch, model: Bank) -> Outcome:
    is_small = calls.returns.count(FOREVER) < MIN_CRASHED_TRANSFERS and len(calls.kinds) < MIN_CALLS
    if is_small and calls.most_open() < MIN_OPEN_CALLS:
        return Undecided("few transfers timed out")
    try:
        search = _Search(calls, kinds, watch)
        if (read := search.wrong_total()) is not None:
            return Refutation("no-sum", (read,))
        # Without timeouts and with few clients, listing all sets is about as fast, and it refutes too.
        is_crowded = calls.most_open() >= MIN_OPEN_CALLS
        is_calm = FOREVER not in calls.returns and not is_crowded
        if is_calm and (outcome := _by_counting(search, calls, model)):
            return outcome
        guided = search.read_by_read(calls, model)
        patience = patience_for(calls) if is_worth_trying(watch.budget) else 0
        order = guided.run(watch, min(SUSPICION_TURNS, patience))
        if order is None and not is_calm and (outcome := _by_counting(search, calls, model)):
            return outcome
        if order is None and patience and len(calls.kinds) >= LONG_MIN_CALLS and not is_crowded:
            order = search.by_optimistic_search(calls, kinds, model)
        order = order or guided.run(watch, patience)
        return Linearization(order) if order and search.is_legal(order, model) else search.run(model)
    except _TooHardError as error:
        return Undecided(str(error))


def _by_counting(search: _Search, calls: Calls, model: Bank) -> Outcome | None:
    """Try to decide a bank's history exactly, and return None if that fails.

    With many timed-out transfers, it counts the money that they would have to move (`shortfalls.py`), which
    can only refute. With few, it searches all subsets of the transfers.
    """
    if calls.returns.count(FOREVER) >= SHORTFALL_MIN_CRASHED_TRANSFERS:
        return shortfalls.refute(calls, search.is_read, search.terms)
    with suppress(_TooHardError):
        if not isinstance(outcome := search.run(model), Undecided):
            return outcome
    return None


class _Search:
    """A depth-first search over the orders of the reads, and the transfers between them."""

    def __init__(self, calls: Calls, kinds: Kinds, watch: Watch) -> None:
        self._invokes = calls.invokes
        self._returns = calls.returns
        self._watch = watch
        self._calls = [kinds.calls[kind] for kind in calls.kinds]
        self._opening = kinds.values[kinds.initial]
        self.is_read = [
            call.f == "read" and call.known and call.result is not ANYTHING for call in self._calls
        ]
        self._sums_left = BASE_MAX_SUMS + MAX_SUMS_PER_CALL * len(self._calls)
        if isinstance(self._opening, dict) and any(isinstance(part, dict) for part in self._opening.values()):
            raise _TooHardError("it begins in the middle of a history")
        call_of = dict(zip(calls.kinds, range(len(self._calls)), strict=True))
        terms = {
            kind: self._terms(call_of[kind]) for kind in watch.over([*call_of], "adding up the transfers")
        }
        self.terms = [terms[kind] for kind in calls.kinds]
        opening = [*by_account(self._opening).items()]
        amounts = [amount for some in (*self.terms, opening) for _, amount in some]
        if set(map(type, amounts)) - {int}:
            raise _TooHardError("an amount is not a whole number")
        # No sum of digits can reach half of the base, so equal numbers have equal digits.
        base = 2 * sum(map(abs, amounts)) + 1
        accounts = {account: None for some in (*terms.values(), opening) for account, _ in some}
        self._units = {account: base**digit for digit, account in enumerate(accounts)}
        packed = {kind: self._pack(some) for kind, some in terms.items()}
        self._packed = [*map(packed.__getitem__, calls.kinds), self._pack(opening)]

    def _pack(self, terms: Sequence[tuple[str, int]]) -> int:
        return sum(amount * self._units[account] for account, amount in terms)

    def wrong_total(self) -> int | None:
        """Return the first read whose balances add up to another total than those before it."""
        reads = (call for call, is_read in enumerate(self.is_read) if is_read)
        totals = {call: sum(dict(self.terms[call]).values()) for call in reads}
        expected = next(iter(totals.values()), 0)
        return next((call for call, total in totals.items() if total != expected), None)

    def read_by_read(self, calls: Calls, bank: Bank) -> ReadByRead:
        """Return a heuristic search of the same calls, which tries the likeliest sets of transfers first."""
        places = {account: place for place, account in enumerate(self._units)}

        def balances(terms: Mapping[str, int]) -> tuple[int, ...]:
            return tuple(terms.get(account, 0) for account in places)

        reads = {}
        transfers = {}
        for call, terms in enumerate(self.terms):
            if self.is_read[call]:
                reads[call] = balances(dict(terms))
            elif terms:
                (source, _), (target, amount) = terms
                transfers[call] = Transfer(places[source], places[target], amount)
            else:
                transfers[call] = Transfer(0, 0, 0)
        opening = None if self._opening is None else balances(by_account(self._opening))
        return ReadByRead(calls, LikelyTransfers(calls, reads, transfers, overdraft=bank.overdraft), opening)

    def by_optimistic_search(self, calls: Calls, kinds: Kinds, bank: Bank) -> list[int] | None:
        """Return an order, if the optimistic search for any model finds one in its first turn."""
        from ..search.lazy.finder import Finder
        from ..search.lazy.graph import Graph

        model, state = bank.starting(self._opening)
        with collection_paused():
            return Finder(Graph(calls, kinds, model, state, None)).run(
                self._watch.budget, first_patience(calls)
            )

    def is_legal(self, order: Sequence[int], bank: Bank) -> bool:
        """Return whether the bank's model accepts the calls in `order`.

        The model is asked because only it knows what is legal if the opening balances are unknown.
        """
        model, state = bank.starting(self._opening)
        states = accumulate([state, *map(self._calls.__getitem__, order)], model.step)
        return all(each is not ILLEGAL for each in states)

    def _terms(self, number: int) -> list[tuple[str, Any]]:
        """Return the balances that a call read, or how it changes them."""
        call = self._calls[number]
        if call.f == "read":
            return [*by_account(call.result).items()] if self.is_read[number] else []
        amount = call.value["amount"]
        return [(str(call.value["from"]), -amount), (str(call.value["to"]), amount)]

    def run(self, model: Model) -> Outcome:
        start = self._widened(0, [], [], None if self._opening is None else self._packed[-1])
        path: list[tuple[Sequence[int], Iterator[tuple[Sequence[int], _Node]]]] = []
        placed: Sequence[int] = ()
        node = start
        seen = {start}
        furthest = start
        depth = 0
        while node.reads:
            path.append((placed, self._steps(node)))
            if len(path) > depth:
                furthest = node
                depth = len(path)
            while node in seen:
                if not path:
                    return self._refutation(furthest)
                step = next(path[-1][1], None)
                if step is None:
                    path.pop()
                else:
                    placed, node = step
            seen.add(node)
        rest = [call for call in node.transfers if self._returns[call] != FOREVER]
        return self._replayed([*(segment for segment, _ in path), placed], rest, model)

    def _widened(self, cursor: int, reads: list[int], transfers: list[int], balances: int | None) -> _Node:
        """Return a search state whose candidates include all calls that may come before the next read.

        Those are the calls, from the index `cursor` on, that were invoked before any of the unordered reads
        returned.
        """
        invokes = self._invokes
        returns = self._returns
        while cursor < len(invokes) and (not reads or invokes[cursor] < returns[reads[0]]):
            if self.is_read[cursor]:
                insort(reads, cursor, key=returns.__getitem__)
            else:
                transfers.append(cursor)
            cursor += 1
        return _Node(cursor, tuple(reads), tuple(transfers), balances)

    def _steps(self, node: _Node) -> Iterator[tuple[Sequence[int], _Node]]:
        """Yield each way to order one more read: its transfers and the read, and the state after them."""
        invokes = self._invokes
        returns = self._returns
        packed = self._packed
        cursor, reads, transfers, balances = node
        work = 4 * (len(reads) + len(transfers))
        for read in reads:
            # A read that needs no transfer at all loses nothing by coming first.
            if packed[read] == balances and all(invokes[read] < returns[call] for call in transfers):
                self._spend(work)
                yield [read], self._widened(cursor, _without(reads, read), [*transfers], balances)
                return
        # Before the first read, a transfer that timed out can't be told from another opening balance.
        is_known = balances is not None
        for read in reads:
            due = [call for call in transfers if returns[call] < invokes[read]]
            optional = [
                call
                for call in transfers
                if returns[call] > invokes[read] and (returns[call] != FOREVER or (is_known and packed[call]))
            ]
            missing = packed[read] - (balances or 0) - sum(map(packed.__getitem__, due))
            amounts = [packed[call] if is_known else 0 for call in optional]
            for chosen in self._subsets(amounts, missing if is_known else 0):
                taken = sorted(due + [call for bit, call in enumerate(optional) if chosen >> bit & 1])
                left = sorted(set(transfers).difference(taken))
                self._spend(work)
                # Real time: nothing may stay behind that had returned before a chosen transfer began.
                if not taken or all(returns[call] > invokes[taken[-1]] for call in left):
                    yield [*taken, read], self._widened(cursor, _without(reads, read), left, packed[read])

    def _subsets(self, amounts: Sequence[int], total: int) -> Iterator[int]:
        """Yield, as bit masks, the subsets of the amounts that have this total."""
        if len(amounts) > MAX_OPTIONAL_TRANSFERS:
            raise _TooHardError(f"more than {MAX_OPTIONAL_TRANSFERS} transfers may or may not have happened")
        if len(amounts) <= MAX_UNHALVED_TRANSFERS:
            sums = self._all_sums(amounts)
            if total in sums:
                yield from (mask for mask, some in enumerate(sums) if some == total)
            return
        half = len(amounts) // 2
        lower: dict[int, list[int]] = defaultdict(list)
        for mask, some in enumerate(self._all_sums(amounts[:half])):
            lower[some].append(mask)
        for mask, some in enumerate(self._all_sums(amounts[half:])):
            if total - some in lower:
                yield from (mask << half | other for other in lower[total - some])

    def _all_sums(self, amounts: Sequence[int]) -> list[int]:
        """Return the sum of each subset, by its bit mask."""
        sums = [0]
        for amount in amounts:
            sums += [some + amount for some in sums]
        self._spend(len(sums))
        return sums

    def _spend(self, sums: int) -> None:
        self._sums_left -= sums
        for _ in range(1 + sums // SUMS_PER_CONFIGURATION):
            self._watch.spend()
        if self._sums_left < 0:
            raise _TooHardError("too many sets of transfers may explain the reads")

    def _replayed(self, segments: Sequence[Sequence[int]], rest: Sequence[int], model: Model) -> Outcome:
        """Turn the search's result into a linearization in which the model accepts every transfer.

        Each of `segments` is a set of transfers followed by a read, and `rest` are the calls after the last
        read. Within a set, each step takes a transfer that real time allows and that has the funds. Returns
        `Undecided` if none has.
        """
        model, state = model.starting(self._opening)
        order: list[int] = []
        for some in (*(part for segment in segments for part in (segment[:-1], segment[-1:])), rest):
            waiting = [*some]
            while waiting:
                self._spend(len(waiting))
                limit = min(map(self._returns.__getitem__, waiting))
                for call in waiting:
                    # Marked as known, so that one without funds is refused, instead of having no effect.
                    described = self._calls[call]
                    certain = described if described.f == "read" else described._replace(known=True)
                    if self._invokes[call] < limit and (after := model.step(state, certain)) is not ILLEGAL:
                        break
                else:
                    return Undecided("the order that it found overdraws an account")
                waiting.remove(call)
                order.append(call)
                state = after
        return Linearization(order)

    def _refutation(self, furthest: _Node) -> Refutation:
        """Return a refutation that blames the next read in `furthest`, the search's furthest state."""
        stuck = furthest.reads[0]
        left = sorted(furthest.reads + furthest.transfers)
        running = [call for call in left if self._returns[stuck] < self._returns[call] != FOREVER]
        return Refutation("no-sum", (stuck, *running), is_earliest=True)


def _without(calls: Sequence[int], call: int) -> list[int]:
    rest = [*calls]
    rest.remove(call)
    return rest

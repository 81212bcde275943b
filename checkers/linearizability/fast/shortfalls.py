"""Refutes a bank with many timeouts: some accounts gain more than the transfers that timed out can bring.

With dozens of timeouts, some subset of them explains any one read, so no window is refuted, and there are too
many subsets for a search. But each transfer brings its amount at most once in the whole history.

Take a set of accounts, and their total. A transfer gains if it moves money into the set, and loses if it
moves money out. At each read, the total is the opening, plus what completed transfers have done, plus the
rest: what the transfers that timed out have done. The completed transfers that overlap a read may come
before or after it, so each read bounds the rest from both sides, up to the opening.

A *rise* is a pair of reads, of which the first returned before the second was invoked. Its *shortfall* is the
lower bound at the second minus the upper bound at the first. Between them, timeouts must have gained at least
that much. Rises that follow each other in real time need different timeouts. So **if their shortfalls add up
to more than all gains that had timed out by then, there is no linearization**.

One pass finds the greatest such sum for a set of accounts. Sets are tried by ascending size, and each also
with gains and losses exchanged. Finding nothing proves nothing.
"""

from __future__ import annotations

from bisect import bisect_left
from itertools import accumulate, combinations, islice, product
from math import comb
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import column, filled, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER, Calls
from ..outcome import Refutation

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.histories.columns import Column

RULE = "shortfall"
MAX_STEPS = 30_000_000
"""The work for all sets, in events and balances: about a quarter of a second."""
MAX_TOTAL = 1 << 60
"""A kernel's numbers have 64 bits, so all amounts and balances together must be smaller."""
NO_READ = -1


class Rise(NamedTuple):
    """Two reads by position, and how much timeouts must have brought between them."""

    earlier: int
    later: int
    shortfall: int


class Shortfall(NamedTuple):
    """The proof. `sign` is 1 if the accounts gain too much, and -1 if they lose too much.

    `timeouts` are the positions of the transfers that may have done so, and `supply` is their sum.
    """

    accounts: Sequence[str]
    sign: int
    rises: Sequence[Rise]
    timeouts: Sequence[int]
    supply: int


class _Ledger(NamedTuple):
    """The calls as columns. An event is twice the call, plus 1 for its return.

    The amounts of call c are those from `firsts[c]` to `firsts[c + 1]`, each with the number of its account:
    the balances of a read, or the changes that a transfer makes.
    """

    events: Column
    is_read: Column
    has_returned: Column
    firsts: Column
    accounts: Column
    amounts: Column


class _Chains(NamedTuple):
    """What a pass notes for each call, so that the rises can be traced back from the last.

    `values` has the weighted sum of the call's amounts. For a read, `lower` and `upper` bound the rest, and
    `sums` is the greatest sum of shortfalls up to it. If its `starts` is a read, that sum ends with a rise
    from there; otherwise it is the sum of the read in `befores`.
    """

    values: Column
    lower: Column
    upper: Column
    sums: Column
    starts: Column
    befores: Column


def refute(
    calls: Calls, is_read: Sequence[bool], terms: Sequence[Sequence[tuple[str, int]]]
) -> Refutation | None:
    """Return the earliest shortfall of the fewest accounts, if one is found.

    `terms` has for each call the balances that it read, or how it changes them.
    """
    amounts = [amount for some in terms for _, amount in some]
    if sum(map(abs, amounts)) >= MAX_TOTAL:
        return None
    numbers: dict[str, int] = {}
    ledger = _Ledger(
        _events(calls),
        column(is_read),
        column(returned != FOREVER for returned in calls.returns),
        column(accumulate(map(len, terms), initial=0)),
        column(numbers.setdefault(account, len(numbers)) for some in terms for account, _ in some),
        column(amounts),
    )
    chains = _Chains._make(filled(len(terms), 0) for _ in _Chains._fields)
    for sets in _sets_by_size(sorted(numbers), MAX_STEPS // (len(ledger.events) + len(amounts) + 1)):
        found = []
        for accounts, sign in product(sets, (1, -1)):
            last = _first_shortfall(ledger, _weights(numbers, accounts, sign), chains)
            if last != NO_READ:
                found.append((calls.returns[last], accounts, sign))
        if found:
            _, accounts, sign = min(found)
            last = _first_shortfall(ledger, _weights(numbers, accounts, sign), chains)
            return _refutation(calls, chains, last, accounts, sign)
    return None


def _events(calls: Calls) -> Column:
    positions = [position for both in zip(calls.invokes, calls.returns, strict=True) for position in both]
    events = (event for event, position in enumerate(positions) if position != FOREVER)
    return column(sorted(events, key=positions.__getitem__))


def _sets_by_size(accounts: Sequence[str], passes: int) -> Iterator[Iterator[tuple[str, ...]]]:
    """Yield the sets of each size, while there are passes left. What a set gains, the other accounts lose."""
    for size in range(1, len(accounts) // 2 + 1):
        if passes > 0:
            yield islice(combinations(accounts, size), passes // 2 + 1)
        passes -= 2 * comb(len(accounts), size)


def _weights(numbers: Mapping[str, int], accounts: Sequence[str], sign: int) -> Column:
    weights = zeros(len(numbers))
    for account in accounts:
        weights[numbers[account]] = sign
    return weights


def _refutation(calls: Calls, chains: _Chains, last: int, accounts: Sequence[str], sign: int) -> Refutation:
    """Trace the rises back from the last read. The read after the greatest rise comes first in the core."""
    pairs = []
    read = last
    while read != NO_READ:
        start = chains.starts[read]
        if start != NO_READ:
            pairs.append((chains.lower[read] - chains.upper[start], start, read))
        read = chains.befores[read] if start == NO_READ else start
    invoked = range(bisect_left(calls.invokes, calls.returns[last]))
    timeouts = [call for call in invoked if calls.returns[call] == FOREVER and chains.values[call] > 0]
    supply = sum(chains.values[call] for call in timeouts)
    rises = [
        Rise(calls.invokes[start], calls.invokes[end], shortfall) for shortfall, start, end in reversed(pairs)
    ]
    reads = dict.fromkeys(read for _, start, end in sorted(pairs, reverse=True) for read in (end, start))
    argument = Shortfall(accounts, sign, rises, calls.positions(timeouts), supply)
    return Refutation(RULE, [*reads, *timeouts], is_earliest=True, argument=argument)


@kernel
def _first_shortfall(ledger: _Ledger, weights: Column, chains: _Chains) -> int:
    """Return the first read by whose return the shortfalls exceed the supply, or `NO_READ`."""
    _bound_rests(ledger, weights, chains)
    supply = 0
    best = NO_READ  # of the reads that have returned, the one with the greatest sum
    start = NO_READ  # and the one from which a rise leads to the greatest sum
    for event in ledger.events:
        call = event >> 1
        if not ledger.has_returned[call]:
            supply += max(chains.values[call], 0)
        elif ledger.is_read[call] and not event & 1:
            chains.starts[call] = start
            chains.befores[call] = best
        elif ledger.is_read[call]:
            total = _greatest_sum(chains, call)
            if total > supply:
                return call
            if best == NO_READ or total > chains.sums[best]:
                best = call
            if start == NO_READ or total - chains.upper[call] >= chains.sums[start] - chains.upper[start]:
                start = call
    return NO_READ


@part
def _greatest_sum(chains: _Chains, read: int) -> int:
    """Note and return the greatest sum of shortfalls up to a read."""
    start = chains.starts[read]
    before = chains.befores[read]
    total = 0 if before == NO_READ else chains.sums[before]
    if start != NO_READ and chains.sums[start] + chains.lower[read] - chains.upper[start] > total:
        total = chains.sums[start] + chains.lower[read] - chains.upper[start]
    else:
        chains.starts[read] = NO_READ
    chains.sums[read] = total
    return total


@part
def _bound_rests(ledger: _Ledger, weights: Column, chains: _Chains) -> None:
    """Bound the rest at each read. It follows the transfers that had returned, and may follow those begun."""
    gains_begun = 0
    gains_returned = 0
    losses_begun = 0
    losses_returned = 0
    for event in ledger.events:
        call = event >> 1
        is_return = event & 1
        if not is_return:
            chains.values[call] = 0
            for term in range(ledger.firsts[call], ledger.firsts[call + 1]):
                chains.values[call] += weights[ledger.accounts[term]] * ledger.amounts[term]
        value = chains.values[call]
        if ledger.is_read[call] and is_return:
            chains.lower[call] -= gains_begun
            chains.upper[call] += losses_begun
        elif ledger.is_read[call]:
            chains.lower[call] = value + losses_returned
            chains.upper[call] = value - gains_returned
        elif is_return:
            gains_returned += max(value, 0)
            losses_returned += max(-value, 0)
        elif ledger.has_returned[call]:
            gains_begun += max(value, 0)
            losses_begun += max(-value, 0)

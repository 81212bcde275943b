"""Finds cheap sets of transfers that add up to a difference of balances, for `likely_transfers.py`.

An account that still lacks money needs a further transfer into it, and one that has too much needs one out of
it. The search takes the account that has the fewest such transfers, and tries each. So it branches on a few
transfers and not on all, and never adds a cycle of transfers that changes nothing.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

STEPS_PER_PAUSE = 16


class Transfer(NamedTuple):
    """An amount of at least 0 that moves between two accounts."""

    source: int
    target: int
    amount: int


class Option(NamedTuple):
    """A transfer that may be chosen to explain a read, and the `cost` of choosing it.

    If it is chosen, real time requires that the first `requires` options in the list are chosen too.
    """

    call: int
    transfer: Transfer
    cost: int
    requires: int


class TransferSets:
    """Enumerates subsets of some transfers (`options`), each as a bit mask.

    Every option costs at least 1, and one that another requires costs exactly 1. The generators also yield
    None every few steps, so that the caller can switch to other work.
    """

    def __init__(self, options: Sequence[Option]) -> None:
        self._options = options
        self._touching: dict[tuple[int, bool], int] = defaultdict(int)
        """The options that take money into an account (True), and those that take it out."""
        for place, (_, (source, target, amount), _, _) in enumerate(options):
            if amount and source != target:
                self._touching[target, True] |= 1 << place
                self._touching[source, False] |= 1 << place
        self._largest = max((each.transfer.amount for each in options), default=0) or 1
        self._steps = 0
        self.was_cut_short = False
        """Whether a search has left out sets for their cost."""

    def calls_of(self, chosen: int) -> list[int]:
        return [self._options[place].call for place in _places(chosen)]

    def adding_up(self, missing: Sequence[int], due: int, costs: range) -> Iterator[int | None]:
        """Yield the sets of transfers that change the balances by exactly `missing`.

        Each set has the first `due` options. The total cost of its other options is in the range `costs`.
        """
        forced = (1 << due) - 1
        return self._extended(self._less(missing, forced), forced, 0, 0, costs)

    def of_any_sum(self, chosen: int, among: range, size: int) -> Iterator[int | None]:
        """Yield each set of transfers that adds `size` options to `chosen`, whatever their amounts.

        The added options have indices in `among`.
        """
        if size == 0:
            yield chosen
            return
        for place in among:
            if not ((1 << self._options[place].requires) - 1) & ~chosen:
                yield from self.of_any_sum(chosen | 1 << place, range(place + 1, among.stop), size - 1)
        yield None

    def _extended(
        self, missing: Sequence[int], chosen: int, refused: int, cost: int, costs: range
    ) -> Iterator[int | None]:
        self._steps += 1
        if not self._steps % STEPS_PER_PAUSE:
            yield None
        if not any(missing):
            if cost in costs:
                yield chosen
            return
        candidates, needed = self._scarcest(missing, ~(chosen | refused))
        tried = set()
        for place in _places(candidates):
            _, transfer, own_cost, requires = self._options[place]
            required = ((1 << requires) - 1) & ~chosen
            if cost + own_cost + max(needed - 1, required.bit_count()) >= costs.stop:
                self.was_cut_short = True
            elif not required & refused and (transfer, required) not in tried:
                tried.add((transfer, required))
                added = required | 1 << place
                total = cost + own_cost + required.bit_count()
                yield from self._extended(self._less(missing, added), chosen | added, refused, total, costs)
            refused |= 1 << place

    def _scarcest(self, missing: Sequence[int], free: int) -> tuple[int, int]:
        """Choose the account to branch on next, and return the transfers that could correct its balance.

        It is the account with the fewest such transfers among the bit mask `free`. The second value is a
        lower bound on how many more transfers are needed to make up `missing`. Both are 0 if that is
        impossible.
        """
        touching = self._touching
        largest = self._largest
        fewest = len(self._options) + 1
        candidates = 0
        into = 0
        out_of = 0
        for account, amount in enumerate(missing):
            if amount:
                needed = -(-abs(amount) // largest)
                if amount > 0:
                    into += needed
                else:
                    out_of += needed
                own = touching[account, amount > 0] & free
                if own.bit_count() < needed:
                    return 0, 0
                if own.bit_count() < fewest:
                    fewest = own.bit_count()
                    candidates = own
        return candidates, max(into, out_of)

    def _less(self, missing: Sequence[int], added: int) -> list[int]:
        rest = [*missing]
        for place in _places(added):
            source, target, amount = self._options[place].transfer
            rest[source] += amount
            rest[target] -= amount
        return rest


def _places(mask: int) -> Iterator[int]:
    while mask:
        yield (mask & -mask).bit_length() - 1
        mask &= mask - 1

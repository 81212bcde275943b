"""Guides `read_by_read.py` through a counter whose additions have unequal amounts, all of one sign.

The values that were read, the *levels*, give the order of the reads. But many sets of small numbers fill the
gap between two levels, and a wrong one would show only much later. Three rules avoid most of them:

- Completed additions go first, the most urgent first.
- An addition has a last level, by which it must have taken effect. All that are due by a level must fit
  below it.
- What is left of a gap is paid with large timeouts of which there are many, so that there is change later.
  Paying too much shows within a few reads, since completed additions no longer fit. But paying a 2 with two
  1s shows only when a 1 is needed, and that may be thousands of reads later.

About one long history in ten still runs out of change. A second attempt then hesitates before it pays.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from itertools import accumulate, islice, pairwise, repeat
from typing import TYPE_CHECKING, TypeAlias

from ...values import ANYTHING
from ..calls import FOREVER
from ..outcome import Linearization
from ..search.patience import is_worth_trying
from .read_by_read import ReadByRead, patience_for

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from .read_by_read import AfterRead

LEVELS_AHEAD = 20
"""How many of the next values that were read the search looks ahead. Few additions are open for longer."""
MAX_SETS, MAX_SUMS = 2_000, 2_000
"""The most sets of completed additions, and sums of timed-out ones, that are tried between two reads."""
SPENDING_DELAYS = (0, 40)
"""For each attempt, how many turns the search waits before it uses the last timed-out addition of 1.

It waits less before it uses larger or commoner amounts. Meanwhile it looks among the earlier reads for an
order that does without that addition.
"""

_Change: TypeAlias = dict[int, tuple[float, tuple[int, ...]]]
"""For each sum, the lowest cost found of making it from timed-out additions, and those additions."""


def find_order(calls: Calls, kinds: Kinds, watch: Watch) -> Linearization | None:
    """Search heuristically for a linearization of a counter whose additions all have the same sign.

    Returns None if the counter has other operations, or if no order is found, which proves nothing.
    """
    described = [kinds.calls[kind] for kind in calls.kinds]
    signs = {1 if each.value > 0 else -1 for each in described if each.f == "add" and each.value}
    is_plain = all(each.f in ("add", "read") for each in described)
    if len(signs) != 1 or not is_plain or not is_worth_trying(watch.budget):
        return None
    sign = signs.pop()
    initial = kinds.values[kinds.initial] or 0
    levels = {}
    amounts = {}
    for call, each in enumerate(watch.over(described, "classifying the calls")):
        if each.f == "read" and each.known and each.result is not ANYTHING:
            levels[call] = sign * (each.result - initial)
        else:
            amounts[call] = sign * each.value if each.f == "add" else 0
    for spending_delay in SPENDING_DELAYS:
        guide = _LikelyAdditions(calls, levels, amounts, spending_delay)
        if (order := ReadByRead(calls, guide, 0).run(watch, patience_for(calls))) is not None:
            return Linearization(order)
    return None


class _LikelyAdditions:
    """Tells the search in `read_by_read.py` which additions most likely came before a counter's next read.

    A state is the counter's distance from its initial value, so no amount is negative.
    """

    def __init__(
        self, calls: Calls, levels: Mapping[int, int], amounts: Mapping[int, int], spending_delay: int
    ) -> None:
        self._spending_delay = spending_delay
        self._invokes, self._returns = calls.invokes, calls.returns
        self.states = levels
        self._amounts = amounts
        self._levels = sorted({0, *levels.values()})
        self._due: list[list[int]] = [[] for _ in self._levels]
        """For each value that was read, the additions that must have taken effect by then.

        An addition is listed under an earlier value if the step to the later one is too small to hold it.
        """
        gaps = [0, *(above - below for below, above in pairwise(self._levels))]
        invokes = [calls.invokes[read] for read in levels]
        lowest_from = [*accumulate(reversed([*levels.values()]), min)][::-1]
        for call, amount in amounts.items():
            if (later := bisect_left(invokes, calls.returns[call])) < len(invokes):
                last = bisect_left(self._levels, lowest_from[later])
                reach = range(last, max(0, last - LEVELS_AHEAD), -1)
                self._due[next((at for at in reach if gaps[at] >= amount), last)].append(call)

    def segments(self, node: AfterRead) -> Iterator[list[int] | None]:
        read = min(node.reads, key=self.states.__getitem__)
        gap = self.states[read] - node.state
        short = []
        for chosen, left, rest in islice(self._sets(node.updates, gap, self._invokes[read]), MAX_SETS):
            if rest:
                short.append((chosen, left, rest))
            else:
                yield [*sorted(chosen), read] if self._has_room(read, left, node.cursor) else None
        invokes = [self._invokes[call] for call in node.timeouts]
        change: dict[int, _Change] = {}
        paid: list[tuple[float, int, list[int], tuple[int, ...]]] = []
        for chosen, left, rest in short:
            usable = bisect_left(invokes, self._returns[left[0]] if left else FOREVER)
            if usable not in change:
                change[usable] = self._change(node.timeouts[:usable], max(each[2] for each in short))
            if rest in change[usable]:
                cost, timeouts = change[usable][rest]
                paid.append((cost, len(paid), sorted([*chosen, *timeouts]), left))
        for cost, _, segment, left in sorted(paid):
            if self._has_room(read, left, node.cursor):
                yield from repeat(None, int(self._spending_delay * cost))
                yield [*segment, read]
            else:
                yield None

    def last_segment(self, node: AfterRead) -> list[int]:
        return sorted(node.updates)

    def _sets(
        self, additions: Sequence[int], gap: int, read_invoked: int
    ) -> Iterator[tuple[tuple[int, ...], tuple[int, ...], int]]:
        """Yield each subset of `additions` that may come before a read, and whose sum is at most `gap`.

        Each result has the chosen additions, the others, and the part of `gap` that is still unexplained.
        """
        stack = [(tuple[int, ...](), tuple[int, ...](), gap)] * (gap >= 0)
        while stack:
            chosen, left, rest = stack.pop()
            if len(chosen) + len(left) == len(additions):
                yield chosen, left, rest
                continue
            call = additions[len(chosen) + len(left)]
            if self._returns[call] > read_invoked:
                stack.append((chosen, (*left, call), rest))
            if self._amounts[call] <= rest and (not left or self._invokes[call] < self._returns[left[0]]):
                stack.append(((*chosen, call), left, rest - self._amounts[call]))

    def _change(self, timeouts: Sequence[int], most: int) -> _Change:
        """Return the sums up to `most` that timed-out additions can make, each with a cheap way to do so.

        A way is its cost and its additions. Small and scarce amounts cost the most, so that they are saved
        for later.
        """
        by_amount: dict[int, list[int]] = defaultdict(list)
        for call in reversed(timeouts):
            if self._amounts[call]:
                by_amount[self._amounts[call]].append(call)
        change: _Change = {0: (0.0, ())}
        for amount, equal in by_amount.items():
            for taken, call in enumerate(equal[: most // amount]):
                own = 1 / (amount**2 * (len(equal) - taken))
                for total, (cost, calls) in [*islice(change.items(), MAX_SUMS)]:
                    known = change.get(total + amount)
                    if total + amount <= most and (known is None or cost + own < known[0]):
                        change[total + amount] = cost + own, (*calls, call)
        return change

    def _has_room(self, read: int, left: Sequence[int], cursor: int) -> bool:
        """Return whether the additions left after `read` fit the next few values that were read.

        Those additions are the ones in `left`, and those from the index `cursor` on. They don't fit if the
        ones that must have taken effect by some read add up to more than its value.
        """
        needed = self.states[read]
        first = bisect_left(self._levels, needed)
        for at in range(first, min(first + LEVELS_AHEAD, len(self._levels))):
            for call in self._due[at]:
                if call >= cursor or call in left:
                    needed += self._amounts[call]
            if needed > self._levels[at]:
                return False
        return True

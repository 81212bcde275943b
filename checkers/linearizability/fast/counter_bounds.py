"""Refutes a counter whose reads differ by more, or by less, than the additions between them allow.

With unequal amounts, which additions a read saw is the subset sum problem. But bounds are cheap. If one read
returned before another was invoked, the counter rose between them by at least the positive additions that
must lie between them, less the negative ones that may. The initial value counts as a read before all others.
With all signs reversed, the same gives the most that it rose. Finding nothing proves nothing.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...values import ANYTHING
from ..calls import FOREVER
from ..outcome import Refutation

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...budget import Watch
    from ...models import Call
    from ..calls import Calls, Kinds

RULE = "bounds"
BEGINNING = -1


class OutOfBounds(NamedTuple):
    """The proof: two reads by position, of which the second is too low or too high. None is the beginning."""

    earlier: int | None
    later: int
    is_too_low: bool
    change: int
    bound: int


def refute(calls: Calls, kinds: Kinds, watch: Watch) -> Refutation | None:
    """Return the first read that is out of bounds, if there is one."""
    described = [kinds.calls[kind] for kind in calls.kinds]
    initial = kinds.values[kinds.initial] or 0
    events = [(position, call, False) for call, position in enumerate(calls.invokes)]
    events += [(position, call, True) for call, position in enumerate(calls.returns) if position != FOREVER]
    events.sort()
    found = []
    for sign in (1, -1):
        bounds = _LowerBounds(calls, described, initial, sign)
        for _, call, is_return in watch.over(events, "comparing the reads with their bounds"):
            if (earlier := bounds.follow(call, is_return=is_return)) is not None:
                found.append((calls.returns[call], earlier, call, sign))
                break
    if not found:
        return None
    _, earlier, later, sign = min(found)
    has_read = earlier != BEGINNING
    change = described[later].result - (described[earlier].result if has_read else initial)
    counted = list(_counted_additions(calls, described, earlier, later, sign))
    bound = sum(described[call].value for call in counted)
    proof = OutOfBounds(
        calls.invokes[earlier] if has_read else None, calls.invokes[later], sign > 0, change, bound
    )
    return Refutation(RULE, [later, *[earlier] * has_read, *counted], is_earliest=True, argument=proof)


def _counted_additions(
    calls: Calls, described: Sequence[Call], earlier: int, later: int, sign: int
) -> Iterator[int]:
    """Yield the additions that bound the counter's change from below between the reads `earlier` and `later`.

    Those are the increases that must lie between the two reads, and the decreases that may. With a `sign` of
    -1, increases and decreases swap roles.
    """
    began, ended = (-1, -1) if earlier == BEGINNING else (calls.invokes[earlier], calls.returns[earlier])
    for number, (call, invoked, returned) in enumerate(
        zip(described, calls.invokes, calls.returns, strict=True)
    ):
        amount = 0 if call.f == "read" else sign * call.value
        must = ended < invoked and returned < calls.invokes[later]
        may = began < returned and invoked < calls.returns[later]
        if (amount > 0 and must) or (amount < 0 and may):
            yield number


class _LowerBounds:
    """Goes through a counter's events in order, and finds a read that is lower than an earlier read allows.

    It remembers only the two earlier reads that give the highest lower bounds. `_by_value` is the best if the
    increases since that read are ignored. `_by_gains` is the best if all completed increases are counted,
    except those that had begun when the read returned.
    """

    def __init__(self, calls: Calls, described: Sequence[Call], initial: int, sign: int) -> None:
        self._calls = calls
        self._described = described
        self._sign = sign
        self._gains_begun = self._gains_returned = self._losses_begun = self._losses_returned = 0
        self._by_value = self._by_gains = (sign * initial, BEGINNING)
        self._running: dict[int, tuple[tuple[int, int], int]] = {}

    def follow(self, number: int, *, is_return: bool) -> int | None:
        """Process the invocation or the return of the call `number`.

        If it is the return of a read whose value is too low, return the earlier read that proves this.
        Otherwise return None.
        """
        call = self._described[number]
        if call.f != "read":
            self._add(number, self._sign * call.value, is_return=is_return)
        elif call.known and call.result is not ANYTHING and not is_return:
            with_gains = (self._by_gains[0] + self._gains_returned, self._by_gains[1])
            self._running[number] = max(self._by_value, with_gains), self._losses_returned
        elif number in self._running:
            (floor, earlier), losses_before = self._running.pop(number)
            if self._sign * call.result < floor - self._losses_begun:
                return earlier
            value = self._sign * call.result + losses_before
            self._by_value = max(self._by_value, (value, number))
            self._by_gains = max(self._by_gains, (value - self._gains_begun, number))
        return None

    def _add(self, number: int, amount: int, *, is_return: bool) -> None:
        if is_return:
            self._gains_returned += max(amount, 0)
            self._losses_returned += max(-amount, 0)
        else:
            self._gains_begun += max(amount, 0) if self._calls.returns[number] != FOREVER else 0
            self._losses_begun += max(-amount, 0)

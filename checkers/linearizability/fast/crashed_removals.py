"""Decides queues and stacks with crashed removals by an algorithm for histories without them.

A crashed removal may have taken any value that nobody else removed, or nothing. Let c be the earliest
invocation among them. Give every value that was never removed a removal of its own, from c to infinity.
Each linearization of the history is one of this *generous* history too: move each crashed removal to the
value that it took, and take out at the very end, in the order in which the container gives them, what is
still in. So a contradiction in the generous history refutes the original.

Conversely, take a linearization of the generous history. A made-up removal that nobody needs is left out:
no later call sees that the value is gone. Another one moves directly in front of the first call that needs
it: until then nobody notices. Sort these by where they stand and the crashed removals by invocation; the
i-th made-up removal becomes the i-th crashed one, if that was invoked before all those returned that stand
behind it. If all find theirs, this is a linearization of the original.

If one doesn't, the crashed removals are *assigned* to the values in this order, which makes a history
without crashed removals. If that has a linearization, so has the original. If not, another assignment
might, and there is no answer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import at_places, column, filled, shorter, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER
from ..outcome import Linearization, Refutation, Undecided
from .containers import NOBODY, UNSETTLED, seen_last

if TYPE_CHECKING:
    from collections.abc import Callable

    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..outcome import Outcome
    from .containers import Contents


class Steps(NamedTuple):
    """The steps of a linearization of the generous history.

    The call is `NOBODY` if the removal is made up; then the rank is that of its value. If the call *sees*, it
    needs that all values of a higher rank than this are gone. The value is that which it is about, if any.
    """

    calls: Column
    ranks: Column
    values: Column
    sees: Column


class _Needs(NamedTuple):
    """The made-up removals that some step needs, and the place of the first such step."""

    needed_at: Column
    values: Column


def settled(
    contents: Contents, solve: Callable[[Contents, Watch], Steps | Refutation], watch: Watch
) -> Outcome:
    """Decide contents that may have crashed removals with a solver for such that have none."""
    steps = solve(generous(contents) if contents.crashed else contents, watch)
    if isinstance(steps, Refutation):
        return steps
    if contents.crashed:
        watch.begin("looked which removals are missing")
        needs = _needs(steps)
        order = _moved(steps, needs, contents, watch)
        if order is not None:
            return Linearization(order)
        steps = solve(assigned(contents, needs.values), watch)
        if isinstance(steps, Refutation):
            return Undecided(UNSETTLED)
    return Linearization(column(steps.calls))


def generous(contents: Contents) -> Contents:
    """Give each value that was never removed a removal that may take effect from the first crashed one on."""
    changed = _with_own_removals(contents)
    _make_up_removals(changed)
    return changed


def assigned(contents: Contents, values: Column) -> Contents:
    """Let the first crashed removal have taken the first of these values, and so on."""
    changed = _with_own_removals(contents)
    _assign_removals(changed, values)
    return changed


def _with_own_removals(contents: Contents) -> Contents:
    return contents._replace(
        removals=column(contents.removals),
        asked=column(contents.asked),
        taken=column(contents.taken),
        last=column(contents.last),
    )


@kernel
def _make_up_removals(contents: Contents) -> None:
    for value in range(len(contents.removals)):
        if contents.removals[value] == NOBODY:
            _remove(contents, value, NOBODY, contents.invokes[contents.crashed[0]])


@kernel
def _assign_removals(contents: Contents, values: Column) -> None:
    for place in range(min(len(values), len(contents.crashed))):
        call = contents.crashed[place]
        _remove(contents, values[place], call, contents.invokes[call])


@part
def _remove(contents: Contents, value: int, call: int, invoked: int) -> None:
    contents.removals[value], contents.taken[value] = call, FOREVER
    contents.asked[value] = contents.last[value] = max(invoked, seen_last(contents, value))


@kernel
def _needs(steps: Steps) -> _Needs:
    """Return the made-up removals that some step needs: by that step, by falling rank, and by place."""
    needed_at = filled(len(steps.calls), NOBODY)
    _find_needs(steps, zeros(len(needed_at)), needed_at)
    places, falling, count = zeros(len(needed_at)), zeros(len(needed_at)), 0
    for place in range(len(needed_at)):
        if needed_at[place] != NOBODY:
            places[count], falling[place] = place, -steps.ranks[place]
            count += 1
    places = shorter(places, count)
    sort_by(falling, places)
    sort_by(needed_at, places)
    return _Needs(at_places(needed_at, places), at_places(steps.values, places))


@part
def _find_needs(steps: Steps, seeing: Column, needed_at: Column) -> None:
    """Go through the steps from the back. `seeing` is a stack of the later steps that see, by rising rank."""
    count = 0
    for place in range(len(needed_at) - 1, -1, -1):
        if steps.calls[place] != NOBODY and not steps.sees[place]:
            continue
        lower, high = 0, count
        while lower < high:
            middle = (lower + high) >> 1
            if steps.ranks[seeing[middle]] < steps.ranks[place]:
                lower = middle + 1
            else:
                high = middle
        if steps.calls[place] != NOBODY:
            seeing[lower], count = place, lower + 1
        elif lower > 0:
            needed_at[place] = seeing[lower - 1]


def _moved(steps: Steps, needs: _Needs, contents: Contents, watch: Watch) -> Column | None:
    """Write out the steps with a crashed removal in front of each step that needs one."""
    if len(needs.values) > len(contents.crashed):
        return None
    watch.begin("put crashed removals in")
    order = zeros(len(steps.calls))
    begin = _write_backwards(steps, needs.needed_at, contents, order)
    return None if begin == NOBODY else column(order[begin:])


@kernel
def _write_backwards(steps: Steps, needed_at: Column, contents: Contents, order: Column) -> int:
    """Fill `order` from its end; return where it begins, or `NOBODY` if a crashed removal comes too late."""
    crashed, invokes, returns = contents.crashed, contents.invokes, contents.returns
    left, begin, soonest = len(needed_at), len(order), FOREVER
    for place in range(len(steps.calls) - 1, -1, -1):
        call = steps.calls[place]
        if call == NOBODY:
            continue
        soonest = min(soonest, returns[call])
        begin -= 1
        order[begin] = call
        while left and needed_at[left - 1] == place:
            left -= 1
            if invokes[crashed[left]] > soonest:
                return NOBODY
            begin -= 1
            order[begin] = crashed[left]
    return begin

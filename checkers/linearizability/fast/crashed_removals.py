"""Reduces queue and stack histories with crashed removals to histories without them.

A crashed removal may have taken any value that no other call removed, or nothing. Let c be the earliest
invocation of a crashed removal. Give every value that was never removed a made-up removal from c to
infinity. Each linearization of the history yields one of this relaxed history: replace each crashed
removal by that of the value it took, and at the very end remove the remaining values in the container's
order. So a contradiction in the relaxed history refutes the original.

Conversely, take a linearization of the relaxed history. Drop a made-up removal if no later call observes
that the value is gone. Move each other one directly before the first call that needs it, which no call in
between can notice. Sort these by position and the crashed removals by invocation. The i-th made-up removal
becomes the i-th crashed one, provided that was invoked before all later calls of the order returned. If this
works for all of them, the result is a linearization of the original.

Otherwise the crashed removals are assigned to the values in this order, which gives a history without
crashed removals. If that has a linearization, so has the original. If not, another assignment might work, and
the key is undecided.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import at_places, column, filled, shorter, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER
from ..outcome import Linearization, Refutation, Undecided
from .containers import NONE, UNSETTLED, seen_last

if TYPE_CHECKING:
    from collections.abc import Callable

    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..outcome import Outcome
    from .containers import Contents


class Steps(NamedTuple):
    """The steps of a linearization of the relaxed history.

    The call is `NONE` for a made-up removal, whose rank is then that of its value. A call that *sees*
    requires all values of a higher rank than its own to be gone. The value is the one that the call involves,
    if any.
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
    """Decide contents that may have crashed removals, using a solver for contents without them."""
    steps = solve(relaxed(contents) if contents.crashed else contents, watch)
    if isinstance(steps, Refutation):
        return steps
    if contents.crashed:
        watch.begin("finding the missing removals")
        needs = _needs(steps)
        order = _moved(steps, needs, contents, watch)
        if order is not None:
            return Linearization(order)
        steps = solve(assigned(contents, needs.values), watch)
        if isinstance(steps, Refutation):
            # Only this assignment failed. Another one may work, so it is no refutation.
            return Undecided(UNSETTLED)
    return Linearization(column(steps.calls))


def relaxed(contents: Contents) -> Contents:
    """Give each value that was never removed a removal that may take effect from the first crashed one on."""
    changed = _with_own_removals(contents)
    _make_up_removals(changed)
    return changed


def assigned(contents: Contents, values: Column) -> Contents:
    """Assign the i-th crashed removal to the i-th of these values."""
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
        if contents.removals[value] == NONE:
            _remove(contents, value, NONE, contents.invokes[contents.crashed[0]])


@kernel
def _assign_removals(contents: Contents, values: Column) -> None:
    for place in range(min(len(values), len(contents.crashed))):
        call = contents.crashed[place]
        _remove(contents, values[place], call, contents.invokes[call])


@part
def _remove(contents: Contents, value: int, call: int, invoked: int) -> None:
    contents.removals[value] = call
    contents.taken[value] = FOREVER
    contents.asked[value] = contents.last[value] = max(invoked, seen_last(contents, value))


@kernel
def _needs(steps: Steps) -> _Needs:
    """Return the made-up removals that some step needs: by that step, by falling rank, and by place."""
    needed_at = filled(len(steps.calls), NONE)
    _find_needs(steps, zeros(len(needed_at)), needed_at)
    places = zeros(len(needed_at))
    falling = zeros(len(needed_at))
    count = 0
    for place in range(len(needed_at)):
        if needed_at[place] != NONE:
            places[count] = place
            falling[place] = -steps.ranks[place]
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
        if steps.calls[place] != NONE and not steps.sees[place]:
            continue
        lower = 0
        high = count
        while lower < high:
            middle = (lower + high) >> 1
            if steps.ranks[seeing[middle]] < steps.ranks[place]:
                lower = middle + 1
            else:
                high = middle
        if steps.calls[place] != NONE:
            seeing[lower] = place
            count = lower + 1
        elif lower > 0:
            needed_at[place] = seeing[lower - 1]


def _moved(steps: Steps, needs: _Needs, contents: Contents, watch: Watch) -> Column | None:
    """Write out the steps with a crashed removal in front of each step that needs one."""
    if len(needs.values) > len(contents.crashed):
        return None
    watch.begin("placing crashed removals")
    order = zeros(len(steps.calls))
    begin = _write_backwards(steps, needs.needed_at, contents, order)
    return None if begin == NONE else column(order[begin:])


@kernel
def _write_backwards(steps: Steps, needed_at: Column, contents: Contents, order: Column) -> int:
    """Fill `order` from its end; return where it begins, or `NONE` if a crashed removal is too late."""
    crashed = contents.crashed
    invokes = contents.invokes
    returns = contents.returns
    left = len(needed_at)
    begin = len(order)
    soonest = FOREVER
    for place in range(len(steps.calls) - 1, -1, -1):
        call = steps.calls[place]
        if call == NONE:
            continue
        soonest = min(soonest, returns[call])
        begin -= 1
        order[begin] = call
        while left and needed_at[left - 1] == place:
            left -= 1
            if invokes[crashed[left]] > soonest:
                return NONE
            begin -= 1
            order[begin] = crashed[left]
    return begin

"""Kernels of the priority queue algorithm. See `priority_queues.py` for the theory and terms."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import counting, largest, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

from ..calls import FOREVER
from .containers import COMES, LEAVES, LOOKS, NEVER, NONE
from .crashed_removals import Steps
from .placements import ADDS, REMOVES, SEES, in_order, no_placements, put
from .trees import root

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .containers import Contents
    from .placements import Placements

FINE, COVERED, CONFLICT = range(3)
"""Result codes. `COVERED`: a call has no free gap. `CONFLICT`: a peek can't precede the poll."""
_MAX_POSITIONS_PER_CALL = 4
"""Positions are renumbered if there are more than this many per call."""


class Planned(NamedTuple):
    """The steps if the result is `FINE`; otherwise the offending value and call, or `NONE`."""

    steps: Steps
    found: int
    value: int
    call: int


class _Plan(NamedTuple):
    """Which gaps are free, as two forests. Gap -1 is in front of everything, and `end` is the last."""

    following: Column
    previous: Column
    end: int
    earliest: Column
    latest: Column
    """By peek (its call), its first and its last free gap."""
    blocked: Column


@kernel
def close_holes(invokes: Column, returns: Column) -> bool:
    """Renumber the positions densely if they are sparse; return whether they were."""
    count = len(invokes)
    if _last_position(invokes, returns) <= _MAX_POSITIONS_PER_CALL * count:
        return False
    positions = zeros(2 * count)
    order = counting(2 * count)
    for call in range(count):
        positions[call] = invokes[call]
        positions[count + call] = returns[call]
    sort_by(positions, order)
    number = 0
    for place in range(2 * count - 1, -1, -1):
        at = order[place]
        if place == 2 * count - 1 or positions[at] != positions[order[place + 1]]:
            number = FOREVER if positions[at] == FOREVER else place
        if at < count:
            invokes[at] = number
        else:
            returns[at - count] = number
    return True


@part
def _last_position(invokes: Column, returns: Column) -> int:
    last = largest(invokes, 0)
    for returned in returns:
        last = last if returned == FOREVER else max(last, returned)
    return last


@kernel
def place_all(contents: Contents, ranks: Column, blocked: Column) -> Planned:
    """Find a gap for each call, from the largest value down.

    If that fails, `blocked` gets the start and the end of gaps that aren't free, in a `CONFLICT` twice.
    """
    end = _last_position(contents.invokes, contents.returns)
    calls = len(contents.invokes)
    plan = _Plan(counting(end + 4), counting(end + 4), end, zeros(calls), zeros(calls), blocked)
    placements = no_placements(contents)
    by_priority = zeros(len(ranks))
    nothing = Steps(zeros(0), zeros(0), zeros(0), zeros(0))
    for value in range(len(ranks)):
        by_priority[ranks[value]] = value
    for rank in range(len(ranks) - 1, -1, -1):
        value = by_priority[rank]
        found, call, come, go = _find_gaps(contents, plan, value)
        if found != FINE:
            return Planned(nothing, found, value, call)
        _cover(plan, max(-1, contents.first[value]), min(contents.last[value], end + 1))
        if come >= go:
            come = go = _last_free(plan, come) if contents.removals[value] == NONE else go
        _add_calls(contents, plan, value, rank, come, go, placements)
    for call in contents.empties:
        gap = _next_free(plan, contents.invokes[call])
        if gap >= contents.returns[call]:
            blocked[0] = contents.invokes[call]
            blocked[1] = gap
            return Planned(nothing, COVERED, NONE, call)
        put(placements, gap, LOOKS, len(ranks), SEES, NONE, call)
    placed = in_order(placements)
    rank_of = zeros(len(placed.calls))
    sees = zeros(len(placed.calls))
    for place in range(len(sees)):
        rank_of[place] = -1 if placed.values[place] == NONE else ranks[placed.values[place]]
        sees[place] = placed.does[place] != ADDS
    return Planned(Steps(placed.calls, rank_of, placed.values, sees), FINE, NONE, NONE)


@part
def _next_free(plan: _Plan, gap: int) -> int:
    """Return the first free gap from this one on; behind the last one if there is none."""
    return root(plan.following, gap + 1) - 1


@part
def _last_free(plan: _Plan, gap: int) -> int:
    """Return the last free gap up to this one; -2 if there is none."""
    return root(plan.previous, gap + 2) - 2


@part
def _cover(plan: _Plan, start: int, end: int) -> None:
    """Mark the gaps from `start` up to but excluding `end` as covered."""
    gap = _next_free(plan, start) if start < end else end
    while gap < end:
        plan.following[gap + 1] = gap + 2
        plan.previous[gap + 2] = gap + 1
        gap = _next_free(plan, gap + 1)


@part
def _find_gaps(contents: Contents, plan: _Plan, value: int) -> tuple[int, int, int, int]:
    """Check the peeks and the poll of a value. Return the result code, the offending call, A and B."""
    come = max(-1, min(contents.stored[value] - 1, plan.end))
    polled = contents.asked[value] != NEVER
    peeks_end = contents.begin[value + 1]
    go = -1 if polled else NEVER
    delayed = 0
    for look in range(contents.begin[value], peeks_end + polled):
        if look < peeks_end:
            call = contents.peeks[look]
            invoked = max(contents.added[value], contents.invokes[call])
            returned = contents.returns[call]
        else:
            call = contents.removals[value]
            invoked = contents.asked[value]
            returned = min(contents.taken[value], plan.end + 1)
        earliest = _next_free(plan, invoked)
        latest = _last_free(plan, returned - 1)
        if earliest > latest:
            plan.blocked[0] = invoked
            plan.blocked[1] = returned
            return COVERED, call, 0, 0
        come = min(come, latest)
        if earliest > go:
            go = earliest
            delayed = invoked
        if look < peeks_end:
            plan.earliest[call] = earliest
            plan.latest[call] = latest
        elif go > latest:
            plan.blocked[0] = delayed
            plan.blocked[1] = go
            plan.blocked[2] = latest + 1
            plan.blocked[3] = returned
            return CONFLICT, NONE, 0, 0
    return FINE, NONE, come, go


@part
def _add_calls(  # noqa: PLR0917 - a kernel takes positional arguments
    contents: Contents, plan: _Plan, value: int, rank: int, come: int, go: int, placements: Placements
) -> None:
    """Note where the calls of a value go."""
    falling = len(contents.first) - rank
    at_once = come == go
    if contents.insertions[value] != NONE:
        put(placements, come, LOOKS if at_once else COMES, rank, ADDS, value, contents.insertions[value])
    for look in range(contents.begin[value], contents.begin[value + 1]):
        call = contents.peeks[look]
        earliest = plan.earliest[call]
        latest = plan.latest[call]
        gap = latest if latest <= go else earliest if earliest >= come else go
        if at_once:
            put(placements, go, LOOKS, rank, SEES, value, call)
        elif gap == go:
            put(placements, gap, LEAVES, falling, SEES, value, call)
        else:
            put(placements, gap, COMES if gap == come else LOOKS, rank, SEES, value, call)
    if contents.asked[value] != NEVER:
        phase = LOOKS if at_once else LEAVES
        place = rank if at_once else falling
        put(placements, go, phase, place, REMOVES, value, contents.removals[value])

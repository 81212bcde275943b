"""Kernels of the stack algorithm that find segments and their bottoms. See `stacks.py` for the theory.

A *segment* is a span of time during which the stack is certainly never empty. Its *bottom* is a value that
can lie under all others throughout. `take_out_all` repeats three steps until no segment is left:

1. `_bottom` finds a value whose push was invoked before the segment, and whose pop returned after it.
2. `_place` puts that push directly before the segment, and the pop directly after it.
3. `_split` takes the value out. Where it alone kept the stack from being empty, the segment falls apart.

A segment without a bottom refutes the history. A kernel knows only integer columns, so each set of
candidates is a tree of maxima over the places (`trees.py`), and the segments to do are a column of triples.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import (
    at_places,
    column,
    counting,
    filled,
    first_from,
    plain,
    shorter,
    sort_by,
    zeros,
)
from splitbrain.kernels.runtime import part

from ..calls import FOREVER
from .containers import COMES, LEAVES, LOOKS, NEVER, NONE, certain, covering
from .placements import ADDS, REMOVES, SEES, first_place, put
from .trees import NOTHING, change, greatest, root, tree_of

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from .containers import Contents
    from .placements import Placements


class Stuck(NamedTuple):
    """The values of a segment without a bottom, if any, and the interval in which some value is present."""

    values: Column
    peeks: Column
    """By value: the peek that alone keeps it from being the bottom, or `NONE`."""
    first: int
    last: int


class _Ranking(NamedTuple):
    """The places of the row from the worst to the best, and the rank of each among them."""

    places: Column
    ranks: Column


class _Row(NamedTuple):
    """The values that are certainly present for some time, sorted by f. A place is an index into this row.

    A segment is the remaining values from its `start` up to but excluding its `end`. One of them is certainly
    present from the f of the value at `start` to the segment's `last`.
    """

    values: Column
    first: Column
    last: Column
    next_remaining: Column
    """A forest that leads to the next place whose value wasn't taken out."""
    present_until: Column
    """A tree of `last`."""
    by_push: _Ranking
    by_pop: _Ranking
    waiting: Column
    """A tree of the ranks by push of values whose push may not have been invoked when their segment began."""
    bottoms: Column
    """A tree of the ranks by pop of the others."""
    peeks: Column
    """A copy of the contents' peeks. For each value, the peek that found no gap is tried first."""
    gaps: Column
    """By peek (its call)."""
    prevented: Column
    """Working space for the values that a peek prevents from being the bottom."""
    pending: Column
    """A stack of the start, end and last of the segments to process; index 0 holds its size."""


@part
def take_out_all(contents: Contents, placements: Placements) -> Stuck:
    """Take out all values from the bottom and place their calls, up to a segment that has no bottom."""
    row = _lay_out(contents)
    _divide_all(row)
    depth = 0
    while row.pending[0] > 0:
        row.pending[0] -= 3  # pop a triple
        top = row.pending[0]
        start = row.pending[top + 1]
        end = row.pending[top + 2]
        last = row.pending[top + 3]
        place = _bottom(contents, row, start, end, last)
        if place == NONE:
            return _stuck(contents, row, start, end, last)
        depth += 1  # a bottom that is found later lies above the earlier ones
        _place(contents, row, row.values[place], row.first[start] - 1, last, depth, placements)
        change(row.present_until, place, NOTHING)
        row.next_remaining[place] = place + 1
        _split(row, start, end, last, place)
    return Stuck(zeros(0), zeros(0), 0, 0)


@part
def _lay_out(contents: Contents) -> _Row:
    values = certain(contents)
    count = len(values)
    last = at_places(contents.last, values)
    added = at_places(contents.added, values)
    pop_from_end = zeros(count)
    for place in range(count):
        last[place] = min(last[place], FOREVER)
        # Counted back from the end of time, so that the pop that returned last ranks best.
        pop_from_end[place] = NEVER - contents.taken[values[place]]
    by_push = _least_is_best(added)
    by_pop = _least_is_best(pop_from_end)
    return _Row(
        values,
        at_places(contents.first, values),
        last,
        counting(count + 1),
        tree_of(last),
        by_push,
        by_pop,
        tree_of(by_push.ranks),
        filled(2 * count, NOTHING),
        at_places(contents.peeks, counting(len(contents.peeks))),
        zeros(len(contents.invokes)),
        zeros(count),
        zeros(3 * count + 1),
    )


@part
def _least_is_best(numbers: Column) -> _Ranking:
    """Rank the places by their numbers; of equal ones the first is better."""
    count = len(numbers)
    rising = counting(count)
    places = zeros(count)
    ranks = zeros(count)
    sort_by(numbers, rising)
    for rank in range(count):
        places[rank] = rising[count - 1 - rank]
        ranks[places[rank]] = rank
    return _Ranking(places, ranks)


@part
def _divide_all(row: _Row) -> None:
    start = 0
    last = NONE
    for place in range(len(row.first)):
        if row.first[place] > last and place > start:
            _add_segment(row, start, place, last)
            start = place
        last = max(last, row.last[place])
    if len(row.first) > 0:
        _add_segment(row, start, len(row.first), last)


@part
def _add_segment(row: _Row, start: int, end: int, last: int) -> None:
    top = row.pending[0]
    row.pending[top + 1] = start
    row.pending[top + 2] = end
    row.pending[top + 3] = last
    row.pending[0] = top + 3


@part
def _best(tree: Column, ranking: _Ranking, start: int, end: int) -> int:
    rank = greatest(tree, start, end)
    return NONE if rank == NOTHING else ranking.places[rank]


@part
def _bottom(contents: Contents, row: _Row, start: int, end: int, last: int) -> int:
    """Return the place of a value that may lie at the bottom of a segment, and find gaps for its peeks."""
    # A segment only ever begins later, so a push that is early enough moves to `bottoms` for good.
    place = _best(row.waiting, row.by_push, start, end)
    while place != NONE and contents.added[row.values[place]] < row.first[start]:
        change(row.waiting, place, NOTHING)
        change(row.bottoms, place, row.by_pop.ranks[place])
        place = _best(row.waiting, row.by_push, start, end)
    found = NONE
    prevented = 0
    # The best candidate is the one whose pop returned last. If that is too early, so are all others.
    while found == NONE:
        place = _best(row.bottoms, row.by_pop, start, end)
        if place == NONE or contents.taken[row.values[place]] <= last:
            break
        change(row.bottoms, place, NOTHING)
        if _peeks_fit(contents, row, place, row.first[start] - 1, last):
            found = place
        else:
            row.prevented[prevented] = place
            prevented += 1
    # Once this bottom is gone there are more free gaps, so the peeks of these may fit after all.
    for at in range(prevented):
        change(row.bottoms, row.prevented[at], row.by_pop.ranks[row.prevented[at]])
    return found


@part
def _peeks_fit(contents: Contents, row: _Row, place: int, gap_before: int, gap_after: int) -> bool:
    """Find for each peek a gap around or within the segment in which no other value is certainly present."""
    begin, end = contents.begin[row.values[place]], contents.begin[row.values[place] + 1]
    if begin < end:  # the value doesn't stand in the way of its own peeks
        change(row.present_until, place, NOTHING)
    for at in range(begin, end):
        peek = row.peeks[at]
        gap = max(contents.invokes[peek], gap_before)
        latest = min(contents.returns[peek] - 1, gap_after)
        while gap <= latest:
            reach = greatest(row.present_until, 0, _begun(row, gap))
            if reach <= gap:
                break
            gap = reach  # some value is present until there, so no gap before it is free
        if gap > latest:
            change(row.present_until, place, row.last[place])
            # The next attempt begins with this peek, and so fails at once if nothing has changed for it.
            row.peeks[at], row.peeks[begin] = row.peeks[begin], peek
            return False
        row.gaps[peek] = gap
    return True


@part
def _begun(row: _Row, gap: int) -> int:
    """Return how many values become certainly present at or before a gap."""
    return first_from(row.first, 0, len(row.first), gap + 1)


@part
def _place(  # noqa: PLR0917 - a kernel takes positional arguments
    contents: Contents,
    row: _Row,
    value: int,
    gap_before: int,
    gap_after: int,
    depth: int,
    placements: Placements,
) -> None:
    """Place the calls of a value around a segment."""
    put(placements, gap_before, COMES, depth, ADDS, value, contents.insertions[value])
    for at in range(contents.begin[value], contents.begin[value + 1]):
        peek = contents.peeks[at]
        if row.gaps[peek] == gap_before:
            put(placements, gap_before, COMES, depth, SEES, value, peek)
        elif row.gaps[peek] == gap_after:
            put(placements, gap_after, LEAVES, -depth, SEES, value, peek)
        else:  # behind the calls that found nothing, and before the values that are in for an instant
            place = first_place(placements) + 1 + value
            put(placements, row.gaps[peek], LOOKS, place, SEES, value, peek)
    if contents.asked[value] != NEVER:
        put(placements, gap_after, LEAVES, -depth, REMOVES, value, contents.removals[value])


@part
def _split(row: _Row, start: int, end: int, last: int, taken: int) -> None:
    """Find the new segments where a value was taken out."""
    if taken == start:
        start = root(row.next_remaining, taken)
        if start >= end:
            return
        reach = row.last[start]
    else:
        reach = greatest(row.present_until, start, taken)
    # New free gaps can only be where the value was present. Hop along the others to find them.
    while reach < row.last[taken]:
        begun = _begun(row, reach)
        further = greatest(row.present_until, start, begun)
        if further > reach:
            reach = further
            continue
        place = root(row.next_remaining, begun)
        if place >= end:
            last = reach
            break
        _add_segment(row, start, place, reach)
        start = place
        reach = row.last[place]
    _add_segment(row, start, end, last)


@part
def _stuck(contents: Contents, row: _Row, start: int, end: int, last: int) -> Stuck:
    values = zeros(end - start)
    peeks = filled(len(contents.first), NONE)
    count = 0
    for place in range(start, end):
        value = row.values[place]
        if row.next_remaining[place] == place:
            values[count] = value
            count += 1
            if contents.added[value] < row.first[start] and contents.taken[value] > last:
                peeks[value] = row.peeks[contents.begin[value]]
    return Stuck(shorter(values, count), peeks, row.first[start], last)


def contradiction(contents: Contents, stuck: Stuck) -> list[int]:
    """Return a few values of a segment of which none can be the bottom."""
    values = column(stuck.values)
    chosen = dict[int, None]()
    pending = plain(covering(contents, values, stuck.first, stuck.last))
    while pending:
        value = pending.pop()
        peek = stuck.peeks[value]
        if value not in chosen and peek != NONE:
            others = column(values)
            others.remove(value)
            start = max(contents.invokes[peek], stuck.first - 1)
            pending += covering(contents, others, start, min(contents.returns[peek], stuck.last + 1))
        chosen[value] = None
    return list(chosen)

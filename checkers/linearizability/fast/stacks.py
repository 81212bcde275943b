"""The n log n algorithm for stacks whose values are pushed once.

Each value v has f(v), the earliest return of its operations, and s(v), their latest invocation. Its push was
invoked at a(v) and its pop returned at d(v) (after everything, if it is never popped). If f < s, then v is
certainly present in the gaps from f up to s (`containers.py`).

*Values that are never certainly present* (s < f): all their operations may happen at one instant, in gap s,
whatever else is on the stack. They are set aside, which is exact by the restriction lemma (`containers.py`).

*Free gaps split the history.* If no value is certainly present in gap p, the history is linearizable if the
values with s before p are, and so are the others, with f after p. Concatenating the two linearizations
respects real time, as no operation of the others returned before p, and leaves the stack empty in p. So the
values fall into *segments* without a free gap.

*Bottoms.* Let F be the least f and S the greatest s in a segment, so that some value is certainly present at
all times in between. Some value v is at the bottom throughout: it is pushed first, and popped last, because
if another value followed its pop, the stack would have been empty in between. So a(v) < F, d(v) > S, and each
of its peeks has a gap in which no other value is certainly present. Conversely, let v be any value that meets
these three conditions, and suppose that the others have a linearization. Then they have one in which the
stack is empty in all those gaps; put v around it, and its peeks into the gaps. So any such v may be taken
out, and if there is none, the history isn't linearizable. The remaining values fall into new segments, and
so on.

*Found empty*: such a call needs a free gap before any value is taken out.

*Contradictions.* A chain of values that covers a segment is itself a segment, and a value whose push or pop
prevents it from being the bottom of the whole can't be the bottom of the chain. If a peek prevents a value in
the chain, other values that cover the gaps of that peek are added, recursively.

*Cost.* After v is taken out, new free gaps can only be where v was present. They are found by hopping from
the end of the covered interval to the furthest end among the values that begin before it. The hops become the
new chain there, and a hop is repeated only at the edges of such a search (a value spans at most two hops). So
there are O(n) hops in all, each O(log n) in a tree of maxima. Two more such trees find the bottom of a
segment.

*Crashed pops*: see `crashed_removals.py`.

Conditions: no value is pushed twice. Otherwise, or if crashed pops leave the key undecided,
`repeated_stacks.py` decides. Sources: Lee & Mathur (arXiv 2410.04581) also take values out one by one;
Abdulla et al. (arXiv 2509.17795), in n^2, show where older algorithms were wrong.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import counting, filled, first_from, largest, shorter, sort_by, zeros
from splitbrain.kernels.runtime import kernel, part

from ...models.queues import Stack
from ..outcome import Refutation, Undecided
from .by_value import gather
from .containers import LOOKS, NONE, Contents, Words, core, free_gaps, is_made_up, seen_last
from .crashed_removals import Steps, settled
from .placements import ADDS, REMOVES, SEES, Placed, as_put, clear, first_place, in_order, no_placements, put
from .stack_segments import Stuck, contradiction, take_out_all

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..outcome import Outcome
    from .placements import Placements


class _Solution(NamedTuple):
    """The steps, unless a segment has no bottom."""

    steps: Steps
    stuck: Stuck


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one stack, or report why the algorithm doesn't apply."""
    contents = gather(calls, kinds, Words("push", "pop"), watch)
    outcome = settled(contents, _solve, watch) if isinstance(contents, Contents) else contents
    if not isinstance(outcome, Undecided):
        return outcome
    from . import lost_values, repeated_stacks

    return lost_values.refute(Stack(), calls, kinds, watch) or repeated_stacks.decide(calls, kinds, watch)


def _solve(contents: Contents, watch: Watch) -> Steps | Refutation:
    """Find a linearization of contents without crashed pops, or refute them."""
    gaps = free_gaps(contents, watch)
    if isinstance(gaps, Refutation):
        return gaps
    watch.begin("removing values from the bottom")
    steps, stuck = _place_all(contents, gaps)
    return (
        Refutation("stack-order", core(contents, contradiction(contents, stuck))) if stuck.values else steps
    )


@kernel
def _place_all(contents: Contents, gaps: Column) -> _Solution:
    placements = no_placements(contents)
    stuck = take_out_all(contents, placements)
    if len(stuck.values) > 0:
        return _Solution(Steps(zeros(0), zeros(0), zeros(0), zeros(0)), stuck)
    for place in range(len(gaps)):
        put(placements, gaps[place], LOOKS, first_place(placements), SEES, NONE, contents.empties[place])
    made_up = zeros(len(contents.first))
    count = 0
    for value in range(len(made_up)):
        if contents.first[value] > contents.last[value]:
            if is_made_up(contents, value):
                made_up[count] = value
                count += 1
            else:
                _at_once(contents, value, contents.last[value], placements)
    placed = in_order(placements)
    if count > 0:
        placed = _put_in(contents, placed, shorter(made_up, count), placements)
    return _Solution(_steps(placed, len(made_up)), stuck)


@part
def _at_once(contents: Contents, value: int, gap: int, placements: Placements) -> None:
    """Place all calls of a value at one instant in a gap."""
    put(placements, gap, LOOKS, value, ADDS, value, contents.insertions[value])
    for peek in range(contents.begin[value], contents.begin[value + 1]):
        put(placements, gap, LOOKS, value, SEES, value, contents.peeks[peek])
    put(placements, gap, LOOKS, value, REMOVES, value, contents.removals[value])


@part
def _put_in(contents: Contents, placed: Placed, values: Column, placements: Placements) -> Placed:
    """Insert values with a made-up pop, each where the next call that sees a value below it comes latest."""
    disturbed = _disturbed(placed, len(contents.first))
    count = len(placed.gaps)
    places = zeros(len(values))
    gaps = zeros(len(values))
    order = counting(len(values))
    for at in order:
        gap = contents.first[values[at]] - 1
        best = first_from(placed.gaps, 0, count, seen_last(contents, values[at]))
        for place in range(best, first_from(placed.gaps, 0, count, gap + 1) + 1):
            if disturbed[place] >= disturbed[best]:
                best = place
        places[at] = best
        gaps[at] = min(gap, placed.gaps[best]) if best < count else gap
    sort_by(gaps, order)
    sort_by(places, order)
    clear(placements)  # all calls are put again, this time in their order
    done = 0
    for place in range(count + 1):
        while done < len(order) and places[order[done]] == place:
            _at_once(contents, values[order[done]], gaps[order[done]], placements)
            done += 1
        if place < count:
            put(
                placements,
                placed.gaps[place],
                LOOKS,
                0,
                placed.does[place],
                placed.values[place],
                placed.calls[place],
            )
    return as_put(placements)


@part
def _ranks(placed: Placed, values: int) -> Column:
    """Return when each value is pushed, from 1 on. The last place, that of `NONE`, is below all."""
    ranks = filled(values + 1, NONE)
    pushed = 0
    for place in range(len(placed.does)):
        if placed.does[place] == ADDS:
            pushed += 1
            ranks[placed.values[place]] = pushed
    return ranks


@part
def _disturbed(placed: Placed, values: int) -> Column:
    """Return, for each place around the calls, the next call that sees a value below that place."""
    count = len(placed.does)
    rank_of = _ranks(placed, values)
    disturbed = filled(count + 1, count)
    places = zeros(count)
    ranks = zeros(count)
    seeing = 0
    above = largest(rank_of, 0) + 1
    for place in range(count - 1, -1, -1):
        rank = rank_of[placed.values[place]]
        if placed.does[place] == ADDS:
            above = rank
        else:
            while seeing > 0 and ranks[seeing - 1] >= rank:
                seeing -= 1
            ranks[seeing] = rank
            places[seeing] = place
            seeing += 1
        nearest = first_from(ranks, 0, seeing, above) - 1
        if nearest >= 0:
            disturbed[place] = places[nearest]
    return disturbed


@part
def _steps(placed: Placed, count: int) -> Steps:
    """Return the steps of `count` values. The rank of a value is its place among the pushes."""
    rank_of = _ranks(placed, count)
    room = len(placed.calls)
    done = 0
    calls = zeros(room)
    ranks = zeros(room)
    values = zeros(room)
    sees = zeros(room)
    for place in range(room):
        if placed.does[place] != ADDS or placed.calls[place] != NONE:
            calls[done] = placed.calls[place]
            values[done] = placed.values[place]
            ranks[done] = rank_of[values[done]]
            sees[done] = placed.does[place] != ADDS
            done += 1
    return Steps(shorter(calls, done), shorter(ranks, done), shorter(values, done), shorter(sees, done))

"""The n log n algorithm for unordered queues whose values are enqueued once.

Values are independent: any present value may be taken. Only a call that found nothing involves all of them.
So a value is either wrong by itself (taken twice, or peeked after its removal), or certainly present from f,
the earliest return of its operations, up to s, their latest invocation (`containers.py`). A call that found
nothing needs a gap in which no value is certainly present.

*Sufficient.* Place each call that found nothing in such a gap. If f < s, enqueue the value in the gap before
f, and dequeue it in gap s; no call that found nothing lies in between. None of the value's operations
returned before the first gap or is invoked after the second, so each peek can go in the first gap of that
range in which it runs. If s < f, all operations of the value overlap, and take effect consecutively in one
gap. That is the last gap before f, so that a value which may stay affects as few calls as possible. (Within a
gap, removals come first, then observations, then insertions. A peek invoked just before gap s takes effect
there before its value is removed.)

*Crashed dequeues*: see `crashed_removals.py`. Only calls that found nothing need other values to be gone.

Conditions: no value is enqueued twice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import zeros
from splitbrain.kernels.runtime import kernel, part

from ...models.queues import Queue
from ..outcome import Refutation, Undecided
from .by_value import gather
from .containers import COMES, LEAVES, LOOKS, NEVER, NONE, Contents, Words, free_gaps
from .crashed_removals import Steps, settled
from .placements import ADDS, REMOVES, SEES, in_order, no_placements, put

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..outcome import Outcome
    from .placements import Placements

_MADE_UP, _EMPTY = 0, -1
"""Ranks. A call that found nothing needs all values to be gone."""


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one unordered queue, or report why the algorithm doesn't apply."""
    outcome = _of_unique_values(calls, kinds, watch)
    if not isinstance(outcome, Undecided):
        return outcome
    from . import lost_values

    return lost_values.refute(Queue(), calls, kinds, watch) or outcome


def _of_unique_values(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    contents = gather(calls, kinds, Words("enqueue", "dequeue"), watch)
    if not isinstance(contents, Contents):
        return contents
    return settled(contents, _solve, watch)


def _solve(contents: Contents, watch: Watch) -> Steps | Refutation:
    """Find a linearization of contents without crashed dequeues, or refute them."""
    gaps = free_gaps(contents, watch)
    if isinstance(gaps, Refutation):
        return gaps
    watch.begin("placing the values")
    return _place_all(contents, gaps)


@kernel
def _place_all(contents: Contents, gaps: Column) -> Steps:
    placements = no_placements(contents)
    for place in range(len(gaps)):
        put(placements, gaps[place], LOOKS, NONE, SEES, NONE, contents.empties[place])
    for value in range(len(contents.first)):
        _place(contents, value, placements)
    placed = in_order(placements)
    ranks = zeros(len(placed.calls))
    sees = zeros(len(placed.calls))
    for place in range(len(ranks)):
        sees[place] = placed.values[place] == NONE
        ranks[place] = _EMPTY if sees[place] else _MADE_UP
    return Steps(placed.calls, ranks, placed.values, sees)


@part
def _place(contents: Contents, value: int, placements: Placements) -> None:
    """Place each operation of a value, including a made-up removal."""
    comes = contents.first[value] - 1
    goes = contents.last[value]
    at_once = goes <= comes
    if contents.insertions[value] != NONE:
        put(placements, comes, COMES, value, ADDS, value, contents.insertions[value])
    for place in range(contents.begin[value], contents.begin[value + 1]):
        peek = contents.peeks[place]
        gap = comes if at_once else max(comes, contents.invokes[peek])
        put(
            placements,
            gap,
            COMES if gap == comes else LEAVES if gap == goes else LOOKS,
            value,
            SEES,
            value,
            peek,
        )
    if contents.asked[value] != NEVER:
        gap = comes if at_once else goes
        phase = COMES if at_once else LEAVES
        put(placements, gap, phase, value, REMOVES, value, contents.removals[value])

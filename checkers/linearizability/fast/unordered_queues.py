"""The near-linear algorithm for queues without order whose values are put in once: n log n.

Here values have nothing to do with each other: whoever is in may be taken, whatever else is in. Only a call
that found nothing is about all of them. So a value is wrong by itself (taken twice, looked at when it was
gone: `containers.py`), or else it is in for certain from f, the earliest return of its operations, up to s,
their latest invocation (`containers.py`), and a call that found nothing needs a gap inside it in which no
value is.

*That is enough.* Choose such a gap for each call that found nothing, and let it look there. If f < s, put the
value in in the gap before f, and take it out in gap s: in between no call that found nothing looks. None of
its operations had returned before the one gap, or is invoked after the other, so each peek has a gap of its
own from the one to the other: the first in which it runs. If s < f, all operations of the value run at one
time, and in one gap they all take effect, one directly after the other: the last, before f, so that a value
that may stay bothers as few as possible. (In a gap values go, then whoever looks looks, then values come. A
peek invoked just before gap s looks there before its value goes.)

*Crashed dequeues*: see `crashed_removals.py`. Only calls that found nothing need others to be gone.

Conditions: no value is put in twice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from splitbrain.histories.columns import zeros
from splitbrain.kernels.runtime import kernel, part

from ..outcome import Refutation
from .by_value import gather
from .containers import COMES, LEAVES, LOOKS, NEVER, NOBODY, Contents, Words, free_gaps
from .crashed_removals import Steps, settled
from .placements import ADDS, REMOVES, SEES, in_order, no_placements, put

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..outcome import Outcome
    from .placements import Placements

_MADE_UP, _EMPTY = 0, -1
"""Ranks: whoever found nothing needs that all values are gone."""


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one queue without order, or say why the algorithm doesn't apply to it.

    Raises:
        BudgetExceeded: the time or the memory is spent.
    """
    contents = gather(calls, kinds, Words("enqueue", "dequeue"), watch)
    if not isinstance(contents, Contents):
        return contents
    return settled(contents, _solve, watch)


def _solve(contents: Contents, watch: Watch) -> Steps | Refutation:
    """Find a linearization of contents without crashed dequeues, or refute them."""
    gaps = free_gaps(contents, watch)
    if isinstance(gaps, Refutation):
        return gaps
    watch.begin("placed the values")
    return _place_all(contents, gaps)


@kernel
def _place_all(contents: Contents, gaps: Column) -> Steps:
    room = no_placements(contents)
    for place in range(len(gaps)):
        put(room, gaps[place], LOOKS, NOBODY, SEES, NOBODY, contents.empties[place])
    for value in range(len(contents.first)):
        _place(contents, value, room)
    placed = in_order(room)
    ranks, sees = zeros(len(placed.calls)), zeros(len(placed.calls))
    for place in range(len(ranks)):
        sees[place] = placed.values[place] == NOBODY
        ranks[place] = _EMPTY if sees[place] else _MADE_UP
    return Steps(placed.calls, ranks, placed.values, sees)


@part
def _place(contents: Contents, value: int, room: Placements) -> None:
    """Give each operation of a value its place; the made-up removal of one that stays is one, too."""
    comes, goes = contents.first[value] - 1, contents.last[value]
    at_once = goes <= comes
    if contents.insertions[value] != NOBODY:
        put(room, comes, COMES, value, ADDS, value, contents.insertions[value])
    for place in range(contents.begin[value], contents.begin[value + 1]):
        peek = contents.peeks[place]
        gap = comes if at_once else max(comes, contents.invokes[peek])
        put(room, gap, COMES if gap == comes else LEAVES if gap == goes else LOOKS, value, SEES, value, peek)
    if contents.asked[value] != NEVER:
        gap, phase = comes if at_once else goes, COMES if at_once else LEAVES
        put(room, gap, phase, value, REMOVES, value, contents.removals[value])

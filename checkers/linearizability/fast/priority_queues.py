"""The n log n algorithm for priority queues whose values are inserted once.

The largest number is taken first. 1.0 counts as larger than 1, so that the order is total.

*Free gaps.* A peek or poll of v needs an instant at which nothing larger is present. Call a gap free for v if
no larger value is certainly present there (`containers.py`). Let q be a peek or the poll of v, tightened so
that it starts no earlier than the insertion. Let e(q) and l(q) be its first and last gap that is free for v.
If there is none, there is no linearization. Otherwise q takes effect in a gap from e(q) to l(q). So v is
inserted no later than A = min(the last gap of the insertion, l(q) of each q) and polled no earlier than B =
max(e(q) of each q), or after everything if it wasn't polled. If B > l(poll), some peek can't precede the
poll, and there is no linearization.

*Sufficient.* Insert v at the end of gap A and poll it at the beginning of gap B, or if A >= B do everything
at one instant in gap B. Gap B is free for v, as it is e(q) of some q. Place a peek in l(q) if that isn't
after B; else in e(q) if that isn't before A; else e(q) < A and l(q) > B, so gap B is inside q. So every peek
and poll is in a gap that is free for its value, and it remains to show that no larger value is placed across
such a gap. A value is present between A and B. Where it isn't certainly present there, larger ones are,
because those gaps lie between A and the return of the q with A = l(q), or between the invocation of the q
with B = e(q) and B. (If A < B although the value is never certainly present, these two intervals meet.) So,
by induction from the largest value down, some value from v up is present in exactly the gaps in which one is
certainly present.

Within a gap, polls come first, from the largest down, each directly after its peeks of that gap. Then come
the values that are present for an instant only, the other peeks, and calls that found the queue empty. Last
come insertions, from the smallest up, each directly followed by its peeks of that gap. So no call observes a
value while a larger one is present.

*Found empty*: such a call needs a gap that is free even for a value below the smallest.

*The gaps* are kept as two union-find forests: the next free gap and the previous one. Values are processed
from the largest down, and each gap is covered once.

*Crashed polls*: see `crashed_removals.py`. A value that would be present for an instant only is inserted as
late as possible.

Conditions: no value is inserted twice, and all are numbers. Lee & Mathur (arXiv 2410.04581) also decide this
in n log n, by other rules. The loops are in `priority_gaps.py`.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from splitbrain.histories.columns import Column, column, picked, places_in_order, zeros

from ...models.queues import PriorityQueue, priority
from ..kinds import numbered
from ..outcome import Outcome, Refutation, Undecided
from .by_value import gather
from .containers import NONE, Contents, Words, certain, core, covering
from .crashed_removals import Steps, settled
from .priority_gaps import CONFLICT, FINE, close_holes, place_all

if TYPE_CHECKING:
    from ...budget import Watch
    from ..calls import Calls, Kinds


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one priority queue, or report why the algorithm doesn't apply."""
    outcome = _of_unique_values(calls, kinds, watch)
    if not isinstance(outcome, Undecided):
        return outcome
    from . import lost_values

    return lost_values.refute(PriorityQueue(), calls, kinds, watch) or outcome


def _of_unique_values(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    invokes = column(calls.invokes)
    returns = column(calls.returns)
    if close_holes(invokes, returns):
        calls = calls._replace(invokes=invokes, returns=returns)
    contents = gather(calls, kinds, Words("insert", "poll"), watch)
    if not isinstance(contents, Contents):
        return contents
    values = list(kinds.values[kinds.initial] or ())
    fields, kind_of, _, numbering = numbered(calls, kinds, watch)
    inserted = picked(fields.values, picked(kind_of, contents.insertions[len(values) :]))
    values += map(numbering.values.__getitem__, watch.over(inserted, "scanning the priorities"))
    types = set(map(type, values))
    if not types <= {int, float}:
        return Undecided("a value is not a number")
    priorities = (
        list(map(priority, watch.over(values, "scanning the priorities"))) if float in types else values
    )
    by_priority = list(range(len(values)))
    watch.begin("sorting the values by priority")
    watch.sort(by_priority, priorities.__getitem__)
    return settled(contents, partial(_solve, places_in_order(column(by_priority))), watch)


def _solve(ranks: Column, contents: Contents, watch: Watch) -> Steps | Refutation:
    """Return a linearization of a priority queue's calls, or a refutation. No poll may have timed out."""
    watch.begin("placing the values")
    blocked = zeros(4)
    steps, found, value, call = place_all(contents, ranks, blocked)
    if found == FINE:
        return steps
    # Name the values without which some gap would be free: those larger than `value`.
    floor = -1 if value == NONE else ranks[value]
    larger = column(each for each in certain(contents) if ranks[each] > floor)
    values = [] if value == NONE else [value]
    for start, end in (blocked[:2], blocked[2:]) if found == CONFLICT else (blocked[:2],):
        values += covering(contents, larger, start, end)
    return Refutation("found-empty" if value == NONE else "priority", core(contents, values, [call]))

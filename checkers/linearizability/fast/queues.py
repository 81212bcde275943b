"""The n log n algorithm for FIFO queues whose values are enqueued once.

Let e(v) be the enqueue of v. The head of v is its peeks followed by its dequeue: while they happen, v is
first in the queue. A value that is never dequeued gets a dequeue after everything. A head operation can't
precede its enqueue, so treat it as invoked no earlier than that.

*Order of values.* a must precede b if e(a) returned before e(b) was invoked, or if some head operation of a
returned before one of b was invoked. These constraints must not form a cycle.

*Sufficient*, if no call found the queue empty and no head operation contradicts its own enqueue or dequeue.
Put the values in an order that respects the constraints; the enqueues follow it, and so do the heads. It
remains to interleave the two, with e(v) before the head of v and in real-time order. Suppose this has a
cycle. Real time is an interval order: if p precedes q and r precedes s, then p precedes s or r precedes q. So
a shortest cycle crosses only once from the heads to the enqueues, by h, a head operation of b that returned
before e(a) was invoked. From e(a) it follows the enqueues to some e(c), crosses to a head operation g of d,
and follows the heads to h. Neither sequence goes back in real time: e(a) was invoked before e(c) returned,
and g before h returned. If it crosses by real time, e(c) returned before g was invoked, so e(a) was invoked
before h returned, a contradiction. Otherwise c = d, so a is b or precedes it. But h returned before e(a), and
hence the whole head of a, was invoked, so b must precede a.

*Cycles.* Among the values that are still unordered, let v0 be the one whose enqueue returned first, and v1
and v2 the two with the earliest return of a head operation. A value that can't go next must follow v0, or v1,
or (if it is v1) v2. If no value can go next, two or three of these form a cycle. (Two don't always suffice:
with peeks, "some of a before some of b" is not transitive.)

*Found empty.* Each value has f, the earliest return of all its operations, and s, their latest invocation. If
f < s, it is certainly in the queue in the gaps from f up to the one before s. A call that found the queue
empty needs a gap in which no value is certainly present. That is also sufficient: given such a gap p, put the
values with s before p first and all others after them. This violates no constraint: if a goes after and b
before, then s(b) < p < f(a), so no operation of a returned before one of b was invoked.

*Crashed dequeues*: see `crashed_removals.py`. Values that are never dequeued come as late as the constraints
allow, starting with those that block the earliest return.

Conditions: no value is enqueued twice. Otherwise, or if crashed dequeues leave the key undecided,
`repeated_queues.py` decides. The loops are in `queue_order.py`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.queues import FifoQueue
from ..outcome import Outcome, Refutation, Undecided
from .by_value import gather
from .containers import NONE, Contents, Words, core, free_gaps
from .crashed_removals import Steps, settled
from .queue_order import in_order, write_steps

if TYPE_CHECKING:
    from ...budget import Watch
    from ..calls import Calls, Kinds

_WORDS = Words("enqueue", "dequeue")


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one queue, or report why the algorithm doesn't apply."""
    contents = gather(calls, kinds, _WORDS, watch)
    outcome = settled(contents, _solve, watch) if isinstance(contents, Contents) else contents
    if not isinstance(outcome, Undecided):
        return outcome
    from . import lost_values, repeated_queues

    return lost_values.refute(FifoQueue(), calls, kinds, watch) or repeated_queues.decide(calls, kinds, watch)


def _solve(contents: Contents, watch: Watch) -> Steps | Refutation:
    """Return a linearization of a FIFO queue's calls, or a refutation. No dequeue may have timed out."""
    gaps = free_gaps(contents, watch)
    if isinstance(gaps, Refutation):
        return gaps
    watch.begin("ordering the values")
    order = in_order(contents, gaps)
    if order.v0 != NONE:
        return Refutation("queue-order", core(contents, _cycle(contents, order.v0, order.v1, order.v2)))
    watch.begin("building the linearization")
    steps, in_time = write_steps(contents, order)
    assert in_time
    return steps


def _cycle(contents: Contents, v0: int, v1: int, v2: int) -> list[int]:
    """Return a cycle of values, each of which must be dequeued after the next.

    It is called when no remaining value can be first. `v0` is the value whose enqueue returned first. `v1`
    and `v2` are the two values whose dequeue or peek returned first.
    """
    path = [v0]
    while True:
        value = path[-1]
        by_head = v2 if value == v1 else v1
        before = v0 if contents.added[value] > contents.stored[v0] else by_head
        if before in path:
            return path[path.index(before) :]
        path.append(before)

"""The near-linear algorithm for mutexes: one sort.

Condition: every process alternates acquire and release, beginning with acquire. It makes one call at a
time, and none after a crashed call. So each process has a sequence of holds: an acquire and the next
release.

*Necessary.* A process certainly holds the lock from the return of its acquire to the invocation of the
release. Suppose two do at one instant. In a linearization cut there, each process has acquired as often as it
has released, or once more, and these two once more. So there are two acquires without a release between them,
whether or not the lock checks who releases it.

*Sufficient.* If no two holds overlap, let each take effect from directly before the return of its acquire to
directly after the invocation of its release. A crashed acquire never happened, since its process makes no
further call. A crashed release happened at once. An acquire without a release holds to the end.

So sort the holds by the return of the acquire; each release must have been invoked before the next such
return. Otherwise both acquires returned before either hold could have been released.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided

if TYPE_CHECKING:
    from ...budget import Watch

HELD_BY_TWO = "held-by-two"
"""The rule for two holds that certainly overlap. No other calls are needed to refute them."""
_NO_CALL = -1
_FREE = (None, "free")
"""The states in which the lock is free."""


class _Hold(NamedTuple):
    """One client's hold of a lock: its `acquire` and `release` calls.

    The lock is certainly held from the position `start` to the position `end`.
    """

    start: int
    end: int
    acquire: int
    release: int


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one mutex, or report why the algorithm doesn't apply."""
    if kinds.values[kinds.initial] not in _FREE:
        return Undecided("the lock is held initially")
    holds = _holds(calls, kinds, watch)
    if isinstance(holds, Undecided):
        return holds
    watch.begin("sorting the critical sections")
    watch.sort(holds)
    for before, after in pairwise(watch.over(holds, "comparing the critical sections")):
        if before.end > after.start:
            return Refutation(HELD_BY_TWO, [before.acquire, after.acquire])
    order: list[int] = []
    for hold in watch.over(holds, "building the linearization"):
        order.append(hold.acquire)
        if hold.release != _NO_CALL:
            order.append(hold.release)
    return Linearization(order)


def _holds(calls: Calls, kinds: Kinds, watch: Watch) -> list[_Hold] | Undecided:
    """Return the holds, or report a process that doesn't alternate acquire and release."""
    acquired: dict[int | None, int] = {}
    released_at: dict[int | None, int] = {}
    crashed: set[int | None] = set()
    holds: list[_Hold] = []
    for call, (kind, invoked, returned) in enumerate(
        zip(
            watch.over(calls.kinds, "finding the critical sections"),
            calls.invokes,
            calls.returns,
            strict=True,
        )
    ):
        f, process = kinds.calls[kind].f, kinds.calls[kind].process
        if process in crashed or invoked < released_at.get(process, -1):
            return Undecided(f"process {process} continues after a call that hasn't returned")
        if f == "release":
            acquire = acquired.pop(process, None)
            if acquire is None or calls.returns[acquire] > invoked:
                return Undecided(f"process {process} releases a lock that it hasn't acquired")
            holds.append(_Hold(calls.returns[acquire], invoked, acquire, call))
            released_at[process] = returned
        elif process in acquired:
            return Undecided(f"process {process} acquires twice")
        elif returned != FOREVER:
            acquired[process] = call
        if returned == FOREVER:
            crashed.add(process)
    holds.extend(_Hold(calls.returns[acquire], FOREVER, acquire, _NO_CALL) for acquire in acquired.values())
    return holds

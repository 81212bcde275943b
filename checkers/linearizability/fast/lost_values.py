"""Refutes a queue or stack by counting: more values are gone than removals timed out.

A value is lost if its insertion completed, and no completed removal returned it. A call that finds the
container empty, or gets a value that comes after the lost one, shows that the lost one was gone by then. Only
a removal of unknown outcome can have taken it, and each takes one value at most. So if at some return more
lost values must be gone than such removals have been invoked, there is no linearization.

A search would try each subset of the timeouts. Finding nothing here proves nothing.
"""

from __future__ import annotations

from bisect import bisect_left
from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.queues import Buffer, PriorityQueue, Queue, Stack, priority
from ...values import freeze
from ..calls import FOREVER
from ..outcome import Refutation

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...budget import Watch
    from ..calls import Calls, Kinds

RULE = "lost-values"


class LostValues(NamedTuple):
    """A proof that more values vanished from a container than timed-out removals can have taken.

    `gone` pairs the insertion of each vanished value with a call that shows that it is gone. `timeouts` are
    the removals that timed out. All are given by their positions in the history.
    """

    gone: Sequence[tuple[int, int]]
    timeouts: Sequence[int]


def refute(model: Buffer, calls: Calls, kinds: Kinds, watch: Watch) -> Refutation | None:
    """Return a refutation if more values vanished from a container than timed-out removals can have taken.

    It is for the earliest moment at which that is so. Otherwise the result is None.
    """
    gone = sorted(_Container(model, calls, kinds).gone(watch), key=lambda pair: calls.returns[pair[1]])
    timeouts = [
        call
        for call, kind in enumerate(calls.kinds)
        if kinds.calls[kind].f == model.take and calls.returns[call] == FOREVER
    ]
    invoked = calls.positions(timeouts)
    for count, (_, witness) in enumerate(gone, 1):
        begun = bisect_left(invoked, calls.returns[witness])
        if begun < count:
            pairs = [(calls.invokes[insertion], calls.invokes[by]) for insertion, by in gone[:count]]
            core = dict.fromkeys(
                [witness, *(call for pair in gone[:count] for call in pair), *timeouts[:begun]]
            )
            return Refutation(RULE, list(core), is_earliest=True, argument=LostValues(pairs, invoked[:begun]))
    return None


class _Container:
    """The calls of one container by the value that they are about."""

    def __init__(self, model: Buffer, calls: Calls, kinds: Kinds) -> None:
        self._model = model
        self._calls = calls
        self._described = [kinds.calls[kind] for kind in calls.kinds]
        self._initial = set(map(freeze, kinds.values[kinds.initial] or ()))
        self._first_invoked: dict[Hashable, int] = {}
        self._last_returned: dict[Hashable, int] = {}
        taken = {freeze(each.result) for each in self._described if each.f == model.take and each.known}
        self._lost = []
        for number, call in enumerate(self._described):
            if call.f == model.put:
                value = freeze(call.value)
                returned = calls.returns[number]
                self._first_invoked.setdefault(value, calls.invokes[number])
                self._last_returned[value] = max(returned, self._last_returned.get(value, -1))
                if returned != FOREVER and value not in taken:
                    self._lost.append(number)

    def gone(self, watch: Watch) -> Iterator[tuple[int, int]]:
        """Yield the insertion of each value that vanished, with the first call which shows that it is gone.

        A value has vanished if no completed removal returned it, yet a later call found the container empty
        or got a value that should have come after it.
        """
        calls = self._calls
        coming = sorted(self._lost, key=calls.returns.__getitem__, reverse=True)
        present: list[tuple[Any, int]] = []
        for number, call in enumerate(watch.over(self._described, "counting the lost values")):
            if call.f == self._model.put or not call.known:
                continue
            while coming and calls.returns[coming[-1]] < calls.invokes[number]:
                insertion = coming.pop()
                heappush(present, (self._turn(insertion), insertion))
            while present and (call.result is None or self._comes_before(present[0][1], call.result)):
                yield heappop(present)[1], number

    def _turn(self, insertion: int) -> Any:
        """Return a sort key for an insertion, which is lowest for the value that should be removed first."""
        if isinstance(self._model, PriorityQueue):
            return tuple(-part for part in priority(self._described[insertion].value))
        return (
            -self._calls.invokes[insertion]
            if isinstance(self._model, Stack)
            else self._calls.returns[insertion]
        )

    def _comes_before(self, insertion: int, result: Any) -> bool:
        """Return whether the value of `insertion` must leave the container before the value `result`.

        If `result` was inserted several times, that must hold for each of those insertions.
        """
        model = self._model
        value = freeze(result)
        if value not in self._first_invoked or value in self._initial or isinstance(model, Queue):
            return False
        if isinstance(model, PriorityQueue):
            return priority(self._described[insertion].value) > priority(result)
        if isinstance(model, Stack):
            return self._calls.invokes[insertion] > self._last_returned[value]
        return self._calls.returns[insertion] < self._first_invoked[value]

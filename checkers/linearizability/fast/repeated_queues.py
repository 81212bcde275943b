"""Decides FIFO queues with repeated values, in time exponential only in the number of clients.

*Why not search states.* Concurrent enqueues may be in either order, and each choice stays in the queue until
it is dequeued. So a general search accumulates queue states that differ only far from the head.

*Lockstep.* The i-th dequeue takes the value of the i-th enqueue. So the search advances by pairs instead of
by time: it chooses the i-th enqueue, the peeks that see it, and the i-th dequeue, which must all have one
value. Only the set of placed calls matters, and that varies only among concurrent calls (Lee & Mathur, arXiv
2509.05586, who prove 4^k n^2 steps for k clients; the rules here are those of `fast/queues.py`).

*Rules*, for calls in two rows, enqueues and heads (peeks and dequeues):

- Each row respects real time: no unplaced call of the row had returned before the next one was invoked.
- No unplaced head had returned before the next enqueue was invoked, since it would involve a later value than
  one that was enqueued after it. `fast/queues.py` proves that two rows which respect this can be interleaved.
- A call that found nothing goes between two pairs, where all placed calls can precede it and all unplaced
  ones can follow it. It must be placed before any call that was invoked after it returned.

*Among equivalent calls* that may come next, the one that returns first is taken: in any order that takes
another one first, the two can swap. So there is one choice per value among the running calls.

*Crashed enqueues* are placed like others, or never. *Crashed dequeues* take any value, or never happen; the
one that was invoked first is as good as any. *A peek* goes as early as it can, unless some call still has to
find the queue empty.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ...values import ANYTHING, freeze
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided
from .placed import Placed, Row

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...budget import Watch

NOTHING = -1
"""Placeholder for a value: the queue has no head, or nothing was found."""

BASE_MAX_STATES = 100_000
STATES_PER_CALL = 200
"""The search gives up after `BASE_MAX_STATES` states plus this many per call."""


class _State(NamedTuple):
    """A state of the search for a queue's linearization, which says which calls are already ordered.

    `enqueues`, `heads` (dequeues and peeks) and `empties` (calls that found nothing) are sets of completed
    calls. `crashed` is a bit mask of timed-out enqueues, and `lost` a count of timed-out dequeues. `first` is
    the value that has been enqueued but not yet dequeued, or `NOTHING`.
    """

    enqueues: Placed
    crashed: int
    heads: Placed
    lost: int
    empties: Placed
    first: int


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    search = _Search()
    if not search.gather(calls, kinds):
        return Undecided("a call has a result that the algorithm doesn't know")
    return search.run(watch)


class _Search:
    """A depth-first search for a queue's linearization, which orders each enqueue with its dequeue."""

    def __init__(self) -> None:
        self._enqueues = Row()
        self._crashed = Row()
        self._heads = Row()
        self._lost = Row()
        self._empties = Row()
        self._peeks: list[bool] = []
        self._count = 0

    def gather(self, calls: Calls, kinds: Kinds) -> bool:
        """Sort the calls into lists by what they did, and return False if one of them is not supported."""
        numbers: dict[Hashable, int] = {}
        initial: Sequence[Any] = kinds.values[kinds.initial] or ()
        self._count = len(calls.kinds)
        for place, value in enumerate(initial):
            began = 2 * (place - len(initial)) - 2
            number = numbers.setdefault(freeze(value), len(numbers))
            self._enqueues.add(NOTHING, began, began + 1, number)
        for call, kind in enumerate(calls.kinds):
            f, value, result, known, applied, *_ = kinds.calls[kind]
            ends = calls.invokes[call], calls.returns[call]
            if not applied or result is ANYTHING:
                return False
            if f == "enqueue":
                row = self._enqueues if known else self._crashed
                row.add(call, *ends, numbers.setdefault(freeze(value), len(numbers)))
            elif not known:
                self._lost.add(call, *ends, NOTHING)
            elif result is None:
                self._empties.add(call, *ends, NOTHING)
            else:
                number = numbers.setdefault(freeze(result), len(numbers))
                self._heads.add(call, *ends, number)
                self._peeks.append(f != "dequeue")
        return True

    def run(self, watch: Watch) -> Outcome:
        """Search for a linearization by ordering one enqueue and its dequeue at a time, with backtracking."""
        none = Placed(0, 0)
        waiting: list[tuple[_State, Any]] = [(_State(none, 0, none, 0, none, NOTHING), None)]
        seen = {waiting[0][0]}
        most = BASE_MAX_STATES + STATES_PER_CALL * self._count
        while waiting:
            if len(seen) > most:
                return Undecided(f"more than {most:,} states are possible")
            state, trail = waiting.pop()
            watch.spend()
            if state.heads.base == len(self._heads.calls) and state.empties.base == len(self._empties.calls):
                return Linearization(self._interleaved(trail, state))
            for step, after in self._ways(state):
                if after not in seen:
                    seen.add(after)
                    waiting.append((after, (step, trail)))
        return Refutation("repeated-values", range(self._count))

    def _ways(self, state: _State) -> Iterator[tuple[tuple[Row, int], _State]]:
        """Yield each call that can be ordered next, with the search state after it, the best last."""
        heads = self._heads.soonest(state.heads)
        empties = self._empties.soonest(state.empties)
        if state.first == NOTHING:
            enqueues = self._enqueues.soonest(state.enqueues)
            for place in self._found_empty(state, min(enqueues, heads), empties):
                yield (self._empties, place), state._replace(empties=state.empties.plus(place))
                return  # it blocks no other call there
            yield from self._next_enqueues(state, min(enqueues, heads, empties))
            return
        before = min(heads, empties)
        if state.lost < len(self._lost.calls) and self._lost.invokes[state.lost] < before:
            yield (self._lost, state.lost), state._replace(lost=state.lost + 1, first=NOTHING)
        dequeue = NOTHING
        returned = FOREVER
        for place in self._heads.next(state.heads, before):
            if self._heads.values[place] != state.first:
                continue
            if self._peeks[place]:
                yield (self._heads, place), state._replace(heads=state.heads.plus(place))
                if empties == FOREVER:
                    return  # no later call needs it
            elif self._heads.returns[place] < returned:
                dequeue = place
                returned = self._heads.returns[place]
        if dequeue != NOTHING:
            yield (self._heads, dequeue), state._replace(heads=state.heads.plus(dequeue), first=NOTHING)

    def _found_empty(self, state: _State, unplaced: int, empties: int) -> Iterator[int]:
        """Yield the calls that found the queue empty, and that real time allows to be ordered next."""
        latest = max(self._enqueues.latest(state.enqueues), self._heads.latest(state.heads))
        if state.crashed:
            latest = max(latest, self._crashed.invokes[state.crashed.bit_length() - 1])
        if state.lost:
            latest = max(latest, self._lost.invokes[state.lost - 1])
        if latest < min(unplaced, empties):
            for place in self._empties.next(state.empties, min(unplaced, empties)):
                if self._empties.returns[place] > latest:
                    yield place

    def _next_enqueues(self, state: _State, before: int) -> Iterator[tuple[tuple[Row, int], _State]]:
        """Yield the enqueues to try next, each with the search state after it.

        For each value, that is its enqueue that returns first. A timed-out enqueue is used only if the value
        has no completed one available.
        """
        best: dict[int, int] = {}
        returns, values = self._enqueues.returns, self._enqueues.values
        for place in self._enqueues.next(state.enqueues, before):
            known = best.get(values[place])
            if known is None or returns[place] < returns[known]:
                best[values[place]] = place
        crashed = dict[int, int]()
        for place, value in enumerate(self._crashed.values):
            if self._crashed.invokes[place] >= before:
                break
            # A crashed enqueue has no deadline, so it is saved for when no completed one can serve.
            if not state.crashed >> place & 1 and value not in best:
                crashed.setdefault(value, place)
        for value, place in crashed.items():
            yield (self._crashed, place), state._replace(crashed=state.crashed | 1 << place, first=value)
        for value, place in sorted(best.items(), key=lambda each: returns[each[1]], reverse=True):
            yield (
                (self._enqueues, place),
                state._replace(enqueues=state.enqueues.plus(place), first=value),
            )

    def _interleaved(self, trail: Any, state: _State) -> list[int]:
        """Turn the steps of a successful search into a linearization that respects real time.

        Between two calls that found the queue empty, the enqueues are merged with the dequeues and peeks.
        """
        steps = []
        while trail is not None:
            step, trail = trail
            steps.append(step)
        steps.reverse()
        steps += [(self._enqueues, place) for place in self._enqueues.next(state.enqueues, FOREVER)]
        order: list[int] = []
        part: list[tuple[Row, int]] = []
        for row, place in steps:
            if row is self._empties:
                order += [*_merged(part, self._enqueues, self._crashed), row.calls[place]]
                part = []
            else:
                part.append((row, place))
        return [call for call in [*order, *_merged(part, self._enqueues, self._crashed)] if call != NOTHING]


def _merged(part: Sequence[tuple[Row, int]], *enqueues: Row) -> list[int]:
    """Merge the enqueues in `part` with its dequeues and peeks, into one order that respects real time.

    Each dequeue or peek comes after the enqueue of its value.
    """
    rows: tuple[list[tuple[int, int, int, int]], list[tuple[int, int, int, int]]] = ([], [])
    pairs = 0
    for row, place in part:
        pairs += row in enqueues
        rows[row not in enqueues].append((row.calls[place], row.invokes[place], row.returns[place], pairs))
    soonest = [FOREVER]
    for _, _, returned, _ in reversed(rows[0]):
        soonest.append(min(soonest[-1], returned))
    order = []
    put = 0
    for call, invoked, _, pair in rows[1]:
        while put < pair or soonest[len(rows[0]) - put] < invoked:
            order.append(rows[0][put][0])
            put += 1
        order.append(call)
    return order + [call for call, *_ in rows[0][put:]]

"""Decides stacks with repeated values, in time exponential only in the number of clients.

With concurrent calls a stack has very many possible contents, but only its top matters for the next call. So
the search doesn't store contents. A node of the search is a set of placed calls; there are n 2^k for n calls
of k clients. An element is a push and the node after it. For each element, the search finds the nodes that
can be reached from its push with the element on top. If a call pops it there, the search continues at every
place where that element was pushed, with the previous top. So each element is explored once, however often
and onto whatever it is pushed. (These are the summaries of interprocedural analysis: Reps, Horwitz & Sagiv,
POPL 1995. Lee & Mathur, arXiv 2509.05586, prove 8^k n^3 steps for stacks by the same idea.)

*The next call* may be any that was invoked before the earliest return of the unplaced calls. Peeks, and calls
that found nothing, are placed as soon as they are legal. Among equivalent calls the one that returns first
goes first, since they could swap in any order.

*Crashed pushes* are placed like others, or never. *Crashed pops* take the top value, or never happen; the one
that was invoked first is as good as any.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple, TypeAlias

from ...values import ANYTHING, freeze
from ..calls import FOREVER, Calls, Kinds
from ..outcome import Linearization, Outcome, Refutation, Undecided
from .placed import NOWHERE, Placed, Row

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from ...budget import Watch

PUSH, POP, LOOK = range(3)
EMPTY = -1
"""Placeholder for the top value of an empty stack."""
BASE_MAX_PLACES = 100_000
PLACES_PER_CALL = 200
"""The search gives up after `BASE_MAX_PLACES` places plus this many per call."""


class _Node(NamedTuple):
    """The placed calls: completed calls, crashed pushes (a bit each), crashed pops (a count)."""

    completed: Placed
    pushed: int
    popped: int


class _Element(NamedTuple):
    """An element on top of the stack: its `value`, and the set of calls ordered up to its push."""

    value: int
    begin: _Node


_Place: TypeAlias = "tuple[_Element, _Node]"
"""A state of the search: the element on top of the stack, and the calls that are ordered so far."""


class _Way(NamedTuple):
    """How the search first reached one of its states: from the state `before`, by ordering `calls`.

    If `over` is set, the call was a push. The search then went on to the state `over`, where the call `pop`
    removed that element again.
    """

    before: _Place | None
    calls: tuple[int, ...]
    over: _Place | None = None
    pop: int = EMPTY


def decide(calls: Calls, kinds: Kinds, watch: Watch) -> Outcome:
    """Decide one stack, or report why the search can't."""
    search = _Search(calls)
    if not search.gather(kinds):
        return Undecided("a call has a result that the algorithm doesn't know")
    return search.run(kinds.values[kinds.initial] or (), watch)


class _Search:
    """A search for the linearization of a stack with repeated values, which tracks only the top element."""

    def __init__(self, calls: Calls) -> None:
        self._all = calls
        self._completed = Row()
        self._pushes = Row()
        self._pops = Row()
        self._what: list[int] = []
        self._numbers: dict[Hashable, int] = {}
        self._ways: dict[_Place, _Way] = {}
        self._under: dict[_Element, list[tuple[_Place, int]]] = {}
        """For each element, the search states from which it was pushed, each with the push."""
        self._gone: dict[_Element, list[tuple[_Place, int, _Node]]] = {}
        """For each element, the search states in which it was popped, each with the pop and the next node."""
        self._waiting: list[_Place] = []

    def gather(self, kinds: Kinds) -> bool:
        """Sort the calls into lists by what they did, and return False if one of them is not supported."""
        calls = self._all
        for call, kind in enumerate(calls.kinds):
            f, value, result, known, applied, *_ = kinds.calls[kind]
            if not applied or result is ANYTHING:
                return False
            about = (
                EMPTY if (f != "push" and result is None) else self._number(value if f == "push" else result)
            )
            row = self._completed if known else self._pushes if f == "push" else self._pops
            row.add(call, calls.invokes[call], calls.returns[call], about)
            if known:
                looks = f == "peek" or about == EMPTY
                self._what.append(PUSH if f == "push" else LOOK if looks else POP)
        return True

    def _number(self, value: Any) -> int:
        return self._numbers.setdefault(freeze(value), len(self._numbers))

    def run(self, initial: Any, watch: Watch) -> Outcome:
        """Search until all completed calls are ordered, and return the linearization or why there is none."""
        node = _Node(Placed(0, 0), 0, 0)
        place = (_Element(EMPTY, node), node)
        self._reach(place, _Way(None, ()))
        for depth, value in enumerate(initial):
            # The initial values have no push; two equal values are told apart by `popped`.
            element = _Element(self._number(value), node._replace(popped=-1 - depth))
            self._under[element] = [(place, EMPTY)]
            place = (element, node)
        if initial:
            self._waiting.clear()
            self._reach(place, _Way(None, ()))
        most = BASE_MAX_PLACES + PLACES_PER_CALL * len(self._all.kinds)
        while self._waiting:
            if len(self._ways) > most:
                return Undecided(f"more than {most:,} states are possible")
            watch.spend()
            found = self._go_on(self._waiting.pop())
            if found is not None:
                return Linearization([call for call in self._order(found) if call != EMPTY])
        return Refutation("repeated-values", range(len(self._all.kinds)))

    def _reach(self, place: _Place, way: _Way) -> None:
        if place not in self._ways:
            self._ways[place] = way
            self._waiting.append(place)

    def _go_on(self, place: _Place) -> _Place | None:
        """Try each call that can be ordered next from the search state `place`, and queue the results.

        Returns `place` itself if all completed calls are already ordered, and otherwise None.
        """
        element, node = place
        soonest = self._completed.soonest(node.completed)
        if soonest == FOREVER:
            return place
        seen = self._looking(element, node, soonest)
        if seen != NOWHERE:
            after = node._replace(completed=node.completed.plus(seen))
            self._reach((element, after), _Way(place, (self._completed.calls[seen],)))
            return None
        for call, value, after in self._popping(element, node, soonest):
            del value
            self._gone.setdefault(element, []).append((place, call, after))
            for before, push in self._under.get(element, ()):
                self._reach((before[0], after), _Way(before, (push,), place, call))
        for call, value, after in self._pushing(node, soonest):
            pushed = _Element(value, after)
            self._under.setdefault(pushed, []).append((place, call))
            self._reach((pushed, after), _Way(None, ()))
            for over, pop, behind in self._gone.get(pushed, ()):
                self._reach((element, behind), _Way(place, (call,), over, pop))
        return None

    def _looking(self, element: _Element, node: _Node, before: int) -> int:
        """Return the index of a call that can be ordered next and only sees the top `element`, or `NOWHERE`.

        That is a peek of the element's value, or a call that found nothing if the stack is empty.
        """
        for place in self._completed.next(node.completed, before):
            if self._what[place] == LOOK and self._completed.values[place] == element.value:
                return place
        return NOWHERE

    def _popping(self, element: _Element, node: _Node, before: int) -> Iterator[tuple[int, int, _Node]]:
        """Yield the calls that may pop what is on top."""
        if element.value == EMPTY:
            return
        if node.popped < len(self._pops.calls) and self._pops.invokes[node.popped] < before:
            yield self._pops.calls[node.popped], element.value, node._replace(popped=node.popped + 1)
        yield from self._first_to_return(node, before, POP, element.value)

    def _pushing(self, node: _Node, before: int) -> Iterator[tuple[int, int, _Node]]:
        """Yield the pushes that may come next, one of each value."""
        known = set()
        for call, value, after in self._first_to_return(node, before, PUSH):
            known.add(value)
            yield call, value, after
        for place, value in enumerate(self._pushes.values):
            if self._pushes.invokes[place] >= before:
                break
            if value not in known and not node.pushed >> place & 1:
                known.add(value)
                yield self._pushes.calls[place], value, node._replace(pushed=node.pushed | 1 << place)

    def _first_to_return(
        self, node: _Node, before: int, what: int, only: int | None = None
    ) -> Iterator[tuple[int, int, _Node]]:
        best: dict[int, int] = {}
        values, returns = self._completed.values, self._completed.returns
        for place in self._completed.next(node.completed, before):
            value = values[place]
            if self._what[place] != what or only not in (None, value):
                continue
            if value not in best or returns[place] < returns[best[value]]:
                best[value] = place
        for value, place in best.items():
            yield self._completed.calls[place], value, node._replace(completed=node.completed.plus(place))

    def _order(self, place: _Place) -> list[int]:
        """Return the linearization that leads to the search state `place`, from the recorded steps."""
        order: list[int] = []
        waiting: list[_Place | int] = [place]
        bottom: _Place | None = place
        while bottom is not None:
            # Below the way within an element lies the way to its first push.
            element = bottom[0]
            under = self._under.get(element)
            bottom = None
            if under:
                bottom, push = under[0]
                waiting = [bottom, push, *waiting]
        while waiting:
            step = waiting.pop()
            if isinstance(step, int):
                order.append(step)
                continue
            way = self._ways.get(step)
            if way is None or way.before is None:
                continue
            waiting += [way.before, *way.calls]
            if way.over is not None:
                waiting += [way.over, way.pop]
        return order[::-1]

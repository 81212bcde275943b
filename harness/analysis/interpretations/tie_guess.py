"""Guesses how ties between time stamps should be broken (`ties.py`), from a linearization of each key."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any

from splitbrain.checkers.linearizability.calls import FOREVER, Calls, Kinds
from splitbrain.checkers.linearizability.normalising import normalise
from splitbrain.checkers.models import ILLEGAL
from splitbrain.checkers.values import freeze

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from splitbrain.checkers.models import Model
    from splitbrain.histories import History

    from ..deciding import HistoryToDecide

STEPS_PER_CALL, MIN_STEPS = 50, 20_000
"""The search for an order of one key may take `MIN_STEPS` steps, plus `STEPS_PER_CALL` for each call."""


def guess_ranks(case: HistoryToDecide, proof: Mapping[str, Any]) -> Mapping[int, int]:
    """Rank the operations in each client's order and, as far as possible, in a linearization of each key."""
    history = case.history
    by_process: dict[int, list[int]] = {}
    for index, process in enumerate(history.process):
        by_process.setdefault(process, []).append(index)
    edges = [edge for order in by_process.values() for edge in pairwise(order)]
    if proof.get("kind") == "linearizations":
        edges += _linearization_edges(case, proof)
    later: list[list[int]] = [[] for _ in range(len(history))]
    waits = [0] * len(history)
    for one, other in edges:
        later[one].append(other)
        waits[other] += 1
    # Kahn's algorithm. Where the orders form a cycle, the first operation that is left goes next.
    ranks: dict[int, int] = {}
    ready = [index for index, count in enumerate(waits) if not count]
    left = iter(range(len(history)))
    while len(ranks) < len(history):
        index = ready.pop() if ready else next(each for each in left if each not in ranks)
        ranks[index] = len(ranks)
        for other in later[index]:
            waits[other] -= 1
            if not waits[other] and other not in ranks:
                ready.append(other)
    return ranks


def _linearization_edges(case: HistoryToDecide, proof: Mapping[str, Any]) -> Iterator[tuple[int, int]]:
    """Yield pairs of operations, earlier and later, that follow a linearization of each key.

    Reads that lie between the same two writes are not ordered among themselves.
    """
    model, initial = case.model.starting(proof["initial"])
    options = {name: proof[name] for name in ("keyed", "nil_reads", "failed_cas")}
    columns = normalise(case.history, model, initial, budget=case.budget, **options)
    initials = {freeze(key): case.model.starting(value)[1] for key, value in proof.get("initials", ())}
    followers: dict[Any, Any] = {
        one: other for each in proof["keys"] for one, other in pairwise([*each["order"], None])
    }
    for calls in columns.keys:
        search = _Greedy(calls, columns.kinds, model, case.history, followers)
        change: list[int] = []
        reads: list[int] = []
        for call in search.run(initials.get(freeze(calls.key), initial)):
            index = calls.indices[call]
            is_read = columns.kinds.observer[calls.kinds[call]]
            yield from ((each, index) for each in (change if is_read else reads or change))
            if is_read:
                reads.append(index)
            else:
                change = [index]
                reads = []
        case.budget.check()


class _Greedy:
    """A depth-first search for a linearization of one key that keeps each client's own order.

    It tries calls in the order in which they completed. A call that never returned is used only if it is in
    the linearization that is already known, which `followers` gives.
    """

    def __init__(
        self, calls: Calls, kinds: Kinds, model: Model, history: History, followers: Mapping[int, int | None]
    ) -> None:
        self._calls = calls
        self._kinds = kinds
        self._model = model
        returns = dict(zip(calls.invokes, calls.returns, strict=True))
        self._due: dict[int, float] = {}
        self._after: dict[int, int | None] = {}
        latest: dict[int, int] = {}
        for call, invoke in enumerate(calls.invokes):
            if invoke in followers:
                process = history.process[calls.indices[call]]
                position = followers[invoke]
                self._after[call] = latest.get(process)
                due = float(returns[invoke])
                if returns[invoke] != FOREVER:
                    latest[process] = call
                while due >= FOREVER and position is not None:  # just before the next call that returned
                    due = returns[position] - 0.5 * (returns[position] != FOREVER)
                    position = followers[position]
                self._due[call] = due
        self._order = list(self._due)

    def run(self, state: Any) -> list[int]:
        """Return a linearization, or the longest prefix of one that was found."""
        path: list[int] = []
        longest: list[int] = []
        visited = set()
        stack = [self._moves(state, *self._advance((), 0))]
        for _ in range(MIN_STEPS + STEPS_PER_CALL * len(self._order)):
            if not stack or len(path) == len(self._order):
                break
            move = next(stack[-1], None)
            if move is None:
                if len(path) > len(longest):
                    longest = path[:]
                stack.pop()
                del path[-1:]
            elif (seen := (freeze(move[1]), *move[2:])) not in visited:
                visited.add(seen)
                path.append(move[0])
                stack.append(self._moves(*move[1:]))
        return max(path, longest, key=len)

    def _advance(self, waiting: tuple[int, ...], begun: int) -> tuple[tuple[int, ...], int]:
        """Return `waiting` plus the calls invoked before any waiting call returned, and the new `begun`."""
        calls = self._calls
        order = self._order
        deadline = min((calls.returns[call] for call in waiting), default=FOREVER)
        while begun < len(order) and calls.invokes[order[begun]] < deadline:
            waiting += (order[begun],)
            deadline, begun = min(deadline, calls.returns[order[begun]]), begun + 1
        return waiting, begun

    def _moves(
        self, state: Any, waiting: tuple[int, ...], begun: int
    ) -> Iterator[tuple[int, Any, tuple[int, ...], int]]:
        """Yield each possible next call and its successor state. A legal read is always safe to take."""
        kinds = self._calls.kinds
        step = self._model.step
        free = sorted(
            (call for call in waiting if self._after[call] not in waiting), key=self._due.__getitem__
        )
        reads = (call for call in free if self._kinds.observer[kinds[call]])
        legal = next(
            ([call] for call in reads if step(state, self._kinds.calls[kinds[call]]) is not ILLEGAL), None
        )
        for call in legal or free:
            if (after := step(state, self._kinds.calls[kinds[call]])) is not ILLEGAL:
                yield call, after, *self._advance(tuple(each for each in waiting if each != call), begun)

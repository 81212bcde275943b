"""Exact search of the relaxed graph that counts crashed calls, guided and bounded by their prices.

As in labelling algorithms for shortest paths, a label is a node and the number of calls of each kind used to
reach it. No feasible path costs more than the worth of all crashed calls (`lagrangian/pricing.py`). So a
label is pruned if its cost so far plus the cheapest cost to the end exceeds the worth, which removes most
labels that the plain walk would keep. The others are visited depth first, cheapest continuation first, which
usually leads straight to the end.

A label is also pruned if it is dominated: an earlier label at its node used no more of any kind. Runs differ
in the calls that they use, so each label is extended by all undominated runs.

If the search ends without a path, there is no linearization.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, TypeAlias

from ..transitions import IMPOSSIBLE
from .prices import Costs, Run, costs_to_go
from .relaxed_graph import NO_RUN, Relaxation

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ....budget import Budget

Trail: TypeAlias = "tuple[int, Run, Trail] | None"
"""The edges taken and their runs, latest first; the links are shared."""


class FeasiblePath(NamedTuple):
    """A path to the end that uses no more crashed calls than there are."""

    path: Sequence[tuple[int, Run]]


class Exhausted(NamedTuple):
    """The result that the search has tried everything: no order fits the timed-out calls that there are."""


class Stopped(NamedTuple):
    """The result that the search reached its limit on visited states before it could decide."""


class Way(NamedTuple):
    """A sequence of timed-out calls that leads from one state to another, and its total price (`cost`).

    `run` has the group of each call. `uses` packs the number of calls from each group into one integer.
    """

    uses: int
    run: Run
    cost: int


class Label(NamedTuple):
    """A state of the search: a `node` of the graph, and the path to it (`trail`).

    `used` packs into one integer how many timed-out calls of each kind the path has used. `paid` is their
    price.
    """

    node: int
    used: int
    paid: int
    trail: Trail


class GuidedSearch:
    """Searches one graph under successive sets of prices, caching what doesn't depend on them.

    The use counts of all kinds are packed into one integer, with a spare bit above each count. After
    subtracting from a number with the spare bits set, a spare bit is clear where the result is negative.
    """

    def __init__(self, relaxed: Relaxation, budget: Budget) -> None:
        self._relaxed = relaxed
        self._budget = budget
        most = max((len(group.calls) for group in relaxed.groups), default=0)
        self._bits = (2 * most + 1).bit_length() + 1
        self._spare = _packed([1 << (self._bits - 1)] * len(relaxed.groups), self._bits)
        self._limits = [_packed(epoch, self._bits) | self._spare for epoch in relaxed.epochs]
        self._runs: dict[tuple[int, int], Mapping[int, Sequence[Run]]] = {}
        """Cached sequences of timed-out calls, by epoch and first state, and then by last state."""
        self._first = [0] * (len(relaxed.state_of) + 1)
        self._last = [0] * len(relaxed.state_of)
        for edge, source in enumerate(relaxed.sources):
            if not self._last[source]:
                self._first[source] = edge
            self._last[source] = edge + 1

    def search(self, rates: Costs, limit: int) -> FeasiblePath | Exhausted | Stopped:
        """Look for a feasible path, visiting at most `limit` labels."""
        relaxed = self._relaxed
        spare = self._spare
        to_go = costs_to_go(relaxed, rates, self._budget)
        goals = set(relaxed.ends)
        ways: dict[int, Sequence[Way]] = {}
        met: dict[int, list[int]] = {}
        waiting = [Label(0, 0, 0, None)]
        while waiting:
            label = waiting.pop()
            node, used = label.node, label.used
            if node in goals:
                return FeasiblePath(_unwind(label.trail))
            limit -= 1
            if limit < 0:
                return Stopped()
            self._budget.spend()
            others = met.setdefault(node, [])
            if any(((used | spare) - other) & spare == spare for other in others):
                continue
            others.append(used)
            onward = self._onward(label, rates, to_go, ways)
            onward.sort(key=_by_what_is_left)
            waiting.extend(further for _, further in onward)
        return Exhausted()

    def _onward(
        self, label: Label, rates: Costs, to_go: Sequence[int], ways: dict[int, Sequence[Way]]
    ) -> list[tuple[int, Label]]:
        """Return the search states that follow `label` and may still lead to a linearization.

        Each comes with its slack: the total price of all timed-out calls, less what it has paid and must
        still pay.
        """
        relaxed = self._relaxed
        spare = self._spare
        onward = []
        node, used, paid, trail = label
        for edge in range(self._first[node], self._last[node]):
            target = relaxed.targets[edge]
            change = relaxed.change_of[edge]
            left = rates.worth - paid - to_go[target]
            if left < 0:
                continue
            if change == NO_RUN:
                onward.append((left, Label(target, used, paid, (edge, (), trail))))
                continue
            if change not in ways:
                ways[change] = self._ways(change, rates)
            available = self._limits[relaxed.changes[change].epoch]
            for way in ways[change]:
                after = used + way.uses
                if way.cost <= left and (available - after) & spare == spare:
                    further = Label(target, after, paid + way.cost, (edge, way.run, trail))
                    onward.append((left - way.cost, further))
        return onward

    def _ways(self, change: int, rates: Costs) -> Sequence[Way]:
        """Return the sequences of timed-out calls that cause the state change `change`, with prices."""
        epoch, start, goal = self._relaxed.changes[change]
        if (epoch, start) not in self._runs:
            self._runs[epoch, start] = self._runs_from(start, epoch)
        invoked = self._relaxed.epochs[epoch]
        return [
            Way(self._uses(run), run, sum(rates.units[number][invoked[number]] for number in run))
            for run in self._runs[epoch, start].get(goal, ())
        ]

    def _runs_from(self, start: int, epoch: int) -> Mapping[int, Sequence[Run]]:
        """Return the sequences of timed-out calls that lead from the state `start` to each other state.

        They use only calls that were invoked by `epoch`, and the shortest come first. A sequence is left out
        if another reaches the same state with a subset of its calls.
        """
        step = self._relaxed.transitions.step
        spare = self._spare
        available = self._limits[epoch]
        found: dict[int, list[int]] = {}
        runs: dict[int, list[Run]] = {}
        level: list[tuple[int, int, Run]] = [(start, 0, ())]
        while level:
            longer: list[tuple[int, int, Run]] = []
            for state, used, run in level:
                for number, group in enumerate(self._relaxed.groups):
                    after = step(group.kind, state)
                    use = used + (1 << number * self._bits)
                    if after in (IMPOSSIBLE, state, start) or (available - use) & spare != spare:
                        continue
                    self._budget.spend()
                    others = found.setdefault(after, [])
                    if any(((use | spare) - other) & spare == spare for other in others):
                        continue
                    others.append(use)
                    extended = (*run, number)
                    runs.setdefault(after, []).append(extended)
                    longer.append((after, use, extended))
            level = longer
        return runs

    def _uses(self, run: Run) -> int:
        return sum(1 << number * self._bits for number in run)


def _packed(counts: Iterable[int], bits: int) -> int:
    return sum(count << place * bits for place, count in enumerate(counts))


def _by_what_is_left(onward: tuple[int, Label]) -> int:
    return onward[0]


def _unwind(trail: Trail) -> Sequence[tuple[int, Run]]:
    path = []
    while trail is not None:
        edge, run, trail = trail
        path.append((edge, run))
    path.reverse()
    return path

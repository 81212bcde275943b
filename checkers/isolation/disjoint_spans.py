"""Orders the nodes of an acyclic graph so that some spans of nodes don't overlap.

This is the problem of a polygraph (Papadimitriou, 1979): of two spans in a group, one must end before the
other begins. As in Cobra, PolySI and Viper, the pairs that reachability decides are pruned first. Those tools
give all other pairs to a solver. Here a pair becomes a choice only when it overlaps in the current order.
Since the first order is nearly right, few do.

- Pruning looks only at nearby nodes, so its time and memory grow in proportion to the graph.
- A choice adds edges to an `OrderedGraph`, which visits only the nodes between their ends.
- If both orders of a pair close a cycle, the latest decision on those cycles is reversed. Decisions that
  don't
  depend on it stay (Ginsberg's dynamic backtracking, 1993), so a mistake in one place undoes no work in
  others.

The result is only a guess, which the caller checks. A pair that has no order is left overlapping.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import count, pairwise
from typing import TYPE_CHECKING, NamedTuple

from splitbrain.kernels.runtime import pause

from .ordered_graph import OrderedGraph

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from .ordered_graph import Decisions, Edge

STEPS_PER_NODE, BASE_STEPS = 60, 200_000
"""How many visits to nodes a search may make. Correct histories have needed a tenth of that."""

PRUNING_ROUNDS, NEARBY_NODES, NEARBY_SPANS = 6, 1024, 8
"""The limits on deriving edges before the search, where two spans can be in only one order.

That is done for at most `PRUNING_ROUNDS` rounds. Paths are followed across `NEARBY_NODES` places of the
topological order, and each span is compared with the `NEARBY_SPANS` spans after it.
"""


class OrderedSpan(NamedTuple):
    """An interval in an ordering of graph nodes, which must not overlap the other intervals of its group.

    Span A precedes span B if `A.ends[i]` comes before `B.begins[i]` for every i.
    """

    begins: tuple[int, ...]
    ends: tuple[int, ...]


class _Reason(NamedTuple):
    """Why an edge had to be added to the graph: there is a path between the two nodes in `path`.

    `turn` is the round of pruning in which that was found.
    """

    turn: int
    path: Edge


class _Choice(NamedTuple):
    """The choice to put the span `first` before the span `second`.

    `decisions` are the numbers of the free decisions that imply it. A choice that was itself made freely has
    only its own number there.
    """

    first: OrderedSpan
    second: OrderedSpan
    decisions: Decisions


class Contradiction(NamedTuple):
    """A set of graph nodes that can't be ordered, given only the edges and the spans among them.

    It is empty if the edges have a cycle even without the spans.
    """

    nodes: set[int]


def order_nodes(
    priority: Sequence[float], edges: Iterable[Edge], groups: Sequence[Sequence[OrderedSpan]], *, prune: bool
) -> list[int] | Contradiction:
    """Sort the nodes of a graph topologically, so that as far as possible no two spans of a group overlap.

    Returns each node's index in the order, or a `Contradiction` if it was shown that there is no such order.

    Nodes with a low `priority` tend to come first.

    Raises:
        BudgetExceeded: a limit of the whole check is reached.
    """
    graph = OrderedGraph(len(priority), edges)
    if graph.sort(priority) is not None:
        return Contradiction(set())
    forced: dict[Edge, _Reason] = {}
    for turn in range(PRUNING_ROUNDS if prune else 0):
        pause()
        new = {edge: _Reason(turn, path) for edge, path in _forced_edges(graph, groups)}
        if not new:
            break
        forced |= new
        graph.extend(new)
        if (on_cycle := graph.sort(priority)) is not None:
            return Contradiction(_proof(graph, forced, _Reason(turn + 1, (on_cycle, on_cycle))))
    _Separation(graph, groups, priority).run(BASE_STEPS + STEPS_PER_NODE * len(priority))
    return graph.place


def _proof(graph: OrderedGraph, forced: Mapping[Edge, _Reason], cycle: _Reason) -> set[int]:
    """Return the nodes that prove a contradiction: those of a cycle and of the paths that imply its edges."""
    nodes: set[int] = set()
    reasons = [cycle]
    seen = {cycle}
    for turn, ends in reasons:
        path = graph.path(*ends, without={edge for edge, reason in forced.items() if reason.turn >= turn})
        nodes.update(path)
        further = {forced[edge] for edge in pairwise(path) if edge in forced} - seen
        seen |= further
        reasons += further
    return nodes


def _forced_edges(
    graph: OrderedGraph, groups: Sequence[Sequence[OrderedSpan]]
) -> Iterator[tuple[Edge, Edge]]:
    """Yield the edges that must be added because two nearby spans can be in only one order.

    Each edge comes with the two ends of an existing path that rules out the opposite order.
    """
    place = graph.place
    descendants = graph.descendants_within(NEARBY_NODES)

    def reaches(source: int, target: int) -> int:
        distance = place[target] - place[source]
        return distance >= 0 and descendants[source] >> distance & 1

    for group in groups:
        spans = sorted(group, key=lambda span: place[span.begins[0]])
        for number, first in enumerate(spans):
            for second in spans[number + 1 : number + 1 + NEARBY_SPANS]:
                if all(map(reaches, first.ends, second.begins)):
                    continue
                for one, other in ((first, second), (second, first)):
                    paths = zip(one.begins, other.ends, strict=True)
                    if path := next((each for each in paths if reaches(*each)), None):
                        edges = zip(one.ends, other.begins, strict=True)
                        yield from ((edge, path) for edge in edges if not reaches(*edge))


class _Separation:
    """Adds edges to a graph until no spans of a group overlap."""

    def __init__(
        self, graph: OrderedGraph, groups: Sequence[Sequence[OrderedSpan]], priority: Sequence[float]
    ) -> None:
        self._graph = graph
        self._groups = groups
        self._priority = priority
        self._numbers = count()
        self._choices: dict[int, _Choice] = {}
        self._resting_on: dict[int, list[int]] = defaultdict(list)
        self._impossible: set[tuple[OrderedSpan, OrderedSpan]] = set()

    def run(self, most_steps: int) -> None:
        graph = self._graph
        place = self._graph.place
        groups_of = defaultdict(set)
        for number, group in enumerate(self._groups):
            for node in {node for span in group for node in span.begins + span.ends}:
                groups_of[node].add(number)
        changed = set(range(len(self._groups)))
        while changed:
            overlapping = []
            for number in changed:
                spans = sorted(self._groups[number], key=lambda span: place[span.begins[0]])
                overlapping += [(pair, number) for pair in pairwise(spans) if self._overlap(*pair)]
                graph.steps += 1 + len(spans) // 4
            changed = {number for _, number in overlapping}
            for (first, second), _ in sorted(overlapping, key=lambda each: place[each[0][1].begins[0]]):
                pause()
                if graph.steps > most_steps:
                    return
                if self._overlap(first, second):
                    self._decide(*sorted((first, second), key=lambda span: self._priority[span.begins[0]]))
            changed.update(number for node in graph.moved for number in groups_of.get(node, ()))
            graph.moved.clear()

    def _overlap(self, one: OrderedSpan, other: OrderedSpan) -> bool:
        return not (
            self._precedes(one, other) or self._precedes(other, one) or (one, other) in self._impossible
        )

    def _precedes(self, first: OrderedSpan, second: OrderedSpan) -> bool:
        place = self._graph.place
        return all(place[end] < place[begin] for end, begin in zip(first.ends, second.begins, strict=True))

    def _decide(self, first: OrderedSpan, second: OrderedSpan) -> None:
        """Order two overlapping spans, with `first` before `second` if that closes no cycle.

        Otherwise the opposite order is tried. If neither works, the latest decision that is to blame is
        reversed.
        """
        number = next(self._numbers)
        blamed = self._choose(number, _Choice(first, second, frozenset({number})))
        while blamed is not None:
            # The blamed decisions exclude `first` before `second`, and so they imply the opposite.
            also_blamed = self._choose(next(self._numbers), _Choice(second, first, blamed))
            if also_blamed is None:
                return
            blamed |= also_blamed
            if not blamed:
                self._impossible |= {(first, second), (second, first)}
                return
            latest = max(blamed)
            first, second, _ = self._choices[latest]
            blamed -= {latest}
            for each in self._resting_on.pop(latest):
                if choice := self._choices.pop(each, None):
                    for edge in zip(choice.first.ends, choice.second.begins, strict=True):
                        self._graph.remove(edge, choice.decisions)

    def _choose(self, number: int, choice: _Choice) -> Decisions | None:
        """Try to add the edges that put one span before another, and return None if that worked.

        If they would close a cycle, nothing is added, and the other decisions behind that cycle are returned.
        """
        edges = list(zip(choice.first.ends, choice.second.begins, strict=True))
        for done, edge in enumerate(edges):
            if (blamed := self._graph.add(edge, choice.decisions)) is not None:
                for added in edges[:done]:
                    self._graph.remove(added, choice.decisions)
                return blamed - {number}
        self._choices[number] = choice
        for decision in choice.decisions:
            self._resting_on[decision].append(number)
        return None

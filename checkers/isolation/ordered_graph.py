"""An acyclic graph that keeps a topological order while edges come and go (Pearce and Kelly, 2006).

Adding an edge visits only the nodes between its ends, and finds the cycle if the edge would close one.
Removing an edge leaves the order as it is.
"""

from __future__ import annotations

from collections import deque
from heapq import heapify, heappop, heappush
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Container, Iterable, Sequence

Edge: TypeAlias = tuple[int, int]
Decisions: TypeAlias = frozenset[int]
"""The numbers of the caller's decisions that an edge rests on."""


class OrderedGraph:
    """A directed acyclic graph that keeps a topological order of its nodes while edges are added and removed.

    `place` has each node's index in the order. `moved` collects the nodes whose index has changed, and
    `steps` counts the work done.
    """

    def __init__(self, nodes: int, edges: Iterable[Edge]) -> None:
        self._after: list[list[int]] = [[] for _ in range(nodes)]
        self._before: list[list[int]] = [[] for _ in range(nodes)]
        self.extend(edges)
        self._added: dict[Edge, list[Decisions]] = {}
        self.place = [0] * nodes
        self.moved: set[int] = set()
        self.steps = 0

    def sort(self, priority: Sequence[float]) -> int | None:
        """Order the nodes by priority as far as the edges allow, or return a node that is on a cycle."""
        waiting = list(map(len, self._before))
        ready = [(priority[node], node) for node, count in enumerate(waiting) if not count]
        heapify(ready)
        order = []
        while ready:
            _, node = heappop(ready)
            order.append(node)
            for target in self._after[node]:
                waiting[target] -= 1
                if not waiting[target]:
                    heappush(ready, (priority[target], target))
        if len(order) < len(waiting):
            node = min((each for each, count in enumerate(waiting) if count), key=self.place.__getitem__)
            seen = set()
            while node not in seen:
                seen.add(node)
                node = next(each for each in self._before[node] if waiting[each])
            return node
        for place, node in enumerate(order):
            self.place[node] = place
        return None

    def extend(self, edges: Iterable[Edge]) -> None:
        """Add edges that are never removed. `sort` must be called before the order is used again."""
        for source, target in edges:
            self._after[source].append(target)
            self._before[target].append(source)

    def path(self, source: int, target: int, without: Container[Edge]) -> list[int]:
        """Return a shortest path with at least one edge, or nothing if there is none."""
        predecessor: dict[int, int] = {}
        queue = deque([source])
        while queue and target not in predecessor:
            node = queue.popleft()
            for each in self._after[node]:
                if each not in predecessor and (node, each) not in without:
                    predecessor[each] = node
                    queue.append(each)
        backwards = [target, predecessor[target]] if target in predecessor else []
        while backwards and backwards[-1] != source:
            backwards.append(predecessor[backwards[-1]])
        return backwards[::-1]

    def descendants_within(self, places: int) -> list[int]:
        """Return a bit mask for each node: bit i says that it reaches the node i places later."""
        place = self.place
        nearby = (1 << places) - 1
        masks = [0] * len(place)
        for node in sorted(range(len(place)), key=place.__getitem__, reverse=True):
            mask = 1
            own = place[node]
            for target in self._after[node]:
                if place[target] - own < places:
                    mask |= masks[target] << place[target] - own
            masks[node] = mask & nearby
        return masks

    def add(self, edge: Edge, decisions: Decisions) -> Decisions | None:
        """Add an edge, update the topological order, and return None.

        `decisions` are the caller's decisions on which the edge depends. If the edge would close a cycle, it
        is not added, and the decisions behind the other edges of that cycle are returned.
        """
        source, target = edge
        place = self.place
        if place[source] >= place[target]:
            reached = self._descendants(target, source)
            if source in reached:
                return self._decisions_on_path(reached, source)
            moved = sorted(self._ancestors(source, place[target]), key=place.__getitem__)
            moved += sorted(reached, key=place.__getitem__)
            for node, new in zip(moved, sorted(map(place.__getitem__, moved)), strict=True):
                place[node] = new
            self.moved.update(moved)
        if edge in self._added or target not in self._after[source]:
            self._added.setdefault(edge, []).append(decisions)
            self._after[source].append(target)
            self._before[target].append(source)
        return None

    def remove(self, edge: Edge, decisions: Decisions) -> None:
        """Undo `add`."""
        if edge in self._added:
            self._added[edge].remove(decisions)
            if not self._added[edge]:
                del self._added[edge]
            self._after[edge[0]].remove(edge[1])
            self._before[edge[1]].remove(edge[0])

    def _descendants(self, start: int, goal: int) -> dict[int, int]:
        """Return the nodes reachable from `start` that come no later than `goal`, each with its predecessor.

        The search stops when it reaches `goal`. Edges that depend on the caller's decisions are followed
        last, so that a cycle is blamed on few decisions.
        """
        place = self.place
        last = self.place[goal]
        added = self._added
        reached: dict[int, int] = {}
        queue = deque([(start, -1)])
        while queue and goal not in reached:
            node, predecessor = queue.popleft()
            if node not in reached:
                reached[node] = predecessor
                for target in self._after[node]:
                    if place[target] <= last and target not in reached:
                        is_assumed = (node, target) in added and added[node, target][0]
                        (queue.append if is_assumed else queue.appendleft)((target, node))
        self.steps += len(reached)
        return reached

    def _ancestors(self, start: int, first: int) -> set[int]:
        found = {start}
        stack = [start]
        while stack:
            for source in self._before[stack.pop()]:
                if self.place[source] > first and source not in found:
                    found.add(source)
                    stack.append(source)
        self.steps += len(found)
        return found

    def _decisions_on_path(self, predecessor: dict[int, int], node: int) -> Decisions:
        decisions: set[int] = set()
        while predecessor[node] >= 0:
            if (predecessor[node], node) in self._added:
                decisions |= self._added[predecessor[node], node][0]
            node = predecessor[node]
        return frozenset(decisions)

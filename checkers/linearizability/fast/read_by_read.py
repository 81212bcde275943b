"""Finds a linearization of a bank or a counter, from each read to the next. It refutes nothing.

Their updates commute, and a read shows the whole state. So a linearization is an order of the reads and, for
each, a set of updates that adds up to its difference from the read before. With many clients or timeouts
there are too many such sets to list. The data type yields the likeliest first (`likely_transfers.py`,
`unequal_counters.py`), and this module decides which to follow.

A wrong set may show only many reads later, and the sets of a dead end hardly ever run out. So the search
takes turns between its depths, where a depth is the number of reads ordered so far. A depth gets twice the
work of one that is `READS_PER_DOUBLING` reads behind it. The longer the search is stuck, the further back it
looks.
"""

from __future__ import annotations

from bisect import insort
from heapq import heappop, heappush
from itertools import count, filterfalse
from math import log2
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from ..calls import FOREVER

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...budget import Watch
    from ..calls import Calls

READS_PER_DOUBLING = 6
MAX_DEPTHS = 200
"""Search states that are more than this many reads behind the furthest one are dropped.

They would never get a turn.
"""
MAX_TIMEOUTS = 200
"""How many of the latest unused timed-out calls a search state keeps. Most take effect soon or never."""
MAX_VISITS = 2
"""How many search states are explored that differ only in which timed-out calls they have used.

A state that has more kinds of timed-out calls left than the earlier ones is explored in any case.
"""
BASE_PATIENCE, PATIENCE_PER_CALL, MAX_PATIENCE = 1_000, 10, 30_000
"""How many turns without progress end the search. A turn takes 0.1 to 0.5 ms."""


class AfterRead(NamedTuple):
    """A state of the search, just after a read has been ordered.

    `state` is what that read showed. The calls in `reads` and `updates`, and all calls from the index
    `cursor` on, are not ordered yet.
    """

    cursor: int
    reads: tuple[int, ...]
    updates: tuple[int, ...]
    """The other calls that return. In both tuples, the first to return comes first."""
    timeouts: tuple[int, ...]
    """The calls before `cursor` that never return, and are unused."""
    state: Any
    depth: int
    segment: Sequence[int]
    """The calls that were ordered since `parent`."""
    parent: AfterRead | None


class Guide(Protocol):
    """The interface by which a bank or a counter tells the search which updates to try before each read."""

    @property
    def states(self) -> Mapping[int, Any]:
        """By read, the state that it shows. All other calls count as updates."""

    def segments(self, node: AfterRead) -> Iterator[list[int] | None]:
        """Yield each sequence of calls that may come next: some updates in a legal order, and then one read.

        It also yields None now and then, so that the search can turn to another state while this one takes
        long.
        """

    def last_segment(self, node: AfterRead) -> list[int] | None:
        """Return a legal order of the updates that are left after the last read, if one is found."""


def patience_for(calls: Calls) -> int:
    """Return after how many turns without progress the search of these calls should give up.

    The search can't refute, so on a key that is not linearizable all those turns are wasted.
    """
    return min(MAX_PATIENCE, BASE_PATIENCE + PATIENCE_PER_CALL * len(calls.kinds))


class _Depth:
    """The states of the search that have all ordered the same number of reads."""

    def __init__(self) -> None:
        self.turns = 0
        self.nodes: list[tuple[int, int, AfterRead, Iterator[list[int] | None]]] = []
        """A heap: the turns that a node has had, its age, the node, and its untried segments."""
        self.visits: dict[tuple[tuple[int, ...], tuple[int, ...]], set[tuple[int, ...]]] = {}
        """By the calls that are open, the kinds of the unused timeouts of each node."""


class ReadByRead:
    """One search, which can be paused and continued."""

    def __init__(self, calls: Calls, guide: Guide, initial: Any) -> None:
        self._calls = calls
        self._guide = guide
        self._states = guide.states
        self._depths: dict[int, _Depth] = {}
        self._queue: list[tuple[float, int]] = []
        """A heap of the depths that have nodes, with the one whose turn it is first."""
        self._ages = count()
        self._furthest = self._fruitless_turns = 0
        self._last: AfterRead | None = None
        self._visit(self._widened(AfterRead(0, (), (), (), initial, 0, (), None)))

    def run(self, watch: Watch, patience: int) -> list[int] | None:
        """Return an order, or None after `patience` turns without progress, or when nothing is left to try.

        Raises:
            BudgetExceeded: a limit is reached.
        """
        watch.begin("ordering the reads", len(self._states))
        while self._last is None and self._queue and self._fruitless_turns < patience:
            watch.spend()
            self._fruitless_turns += 1
            _, number = heappop(self._queue)
            if number in self._depths:
                self._take_turn(number)
        return None if self._last is None else _order_up_to(self._last)

    def _take_turn(self, number: int) -> None:
        depth = self._depths[number]
        depth.turns += 1
        turns, age, node, segments = heappop(depth.nodes)
        if (segment := next(segments, [])) != []:
            heappush(depth.nodes, (turns + 1, age, node, segments))
        if depth.nodes:
            self._schedule(number)
        if segment:
            self._visit(self._after(node, segment))

    def _schedule(self, number: int) -> None:
        heappush(self._queue, (log2(1 + self._depths[number].turns) - number / READS_PER_DOUBLING, number))

    def _visit(self, node: AfterRead) -> None:
        """Schedule a new search state for exploration, unless equivalent states have been scheduled already.

        If it has no read left, the remaining updates are ordered at once, which may complete the
        linearization.
        """
        if not node.reads:
            if (rest := self._guide.last_segment(node)) is not None:
                self._last = node._replace(segment=rest, parent=node)
            return
        depth = self._depths.setdefault(node.depth, _Depth())
        visits = depth.visits.setdefault((node.reads, node.updates), set())
        spare = tuple(sorted(map(self._calls.kinds.__getitem__, node.timeouts)))
        if spare in visits or sum(len(set(each)) >= len(set(spare)) for each in visits) >= MAX_VISITS:
            return
        visits.add(spare)
        if not depth.nodes:
            self._schedule(node.depth)
        heappush(depth.nodes, (0, next(self._ages), node, self._guide.segments(node)))
        if node.depth > self._furthest:
            for behind in range(self._furthest - MAX_DEPTHS, node.depth - MAX_DEPTHS):
                self._depths.pop(behind, None)
            self._furthest = node.depth
            self._fruitless_turns = 0

    def _after(self, node: AfterRead, segment: Sequence[int]) -> AfterRead:
        """Return the search state after ordering `segment`, a sequence of updates that ends with a read.

        Further reads that returned the same state are ordered too, if no update has to come before them.
        """
        state = self._states[segment[-1]]
        while segment:
            is_taken = set(segment).__contains__
            reads, updates, timeouts = (
                tuple(filterfalse(is_taken, some)) for some in (node.reads, node.updates, node.timeouts)
            )
            depth = node.depth + len(node.reads) - len(reads)
            node = self._widened(
                AfterRead(node.cursor, reads, updates, timeouts, state, depth, segment, node)
            )
            deadline = self._calls.returns[node.updates[0]] if node.updates else FOREVER
            same = (read for read in node.reads if self._states[read] == state)
            segment = sorted(read for read in same if self._calls.invokes[read] < deadline)
        return node

    def _widened(self, node: AfterRead) -> AfterRead:
        """Return the search state with all further calls added that may come before its next read.

        Those are the calls that were invoked before any of its unordered reads returned.
        """
        invokes = self._calls.invokes
        returns = self._calls.returns
        cursor = node.cursor
        reads = [*node.reads]
        updates = [*node.updates]
        timeouts = [*node.timeouts]
        while cursor < len(invokes) and (not reads or invokes[cursor] < returns[reads[0]]):
            if returns[cursor] == FOREVER:
                timeouts.append(cursor)
            else:
                insort(reads if cursor in self._states else updates, cursor, key=returns.__getitem__)
            cursor += 1
        return AfterRead(cursor, tuple(reads), tuple(updates), tuple(timeouts[-MAX_TIMEOUTS:]), *node[4:])


def _order_up_to(last: AfterRead) -> list[int]:
    segments = []
    node = last
    while node.parent is not None:
        segments.append(node.segment)
        node = node.parent
    return [call for segment in reversed(segments) for call in segment]

"""The configuration graph of a key whose crashed calls may take effect any number of times.

Without counts of crashed calls, a configuration is just the state and the open calls that are linearized. So
the whole graph fits into memory where the exact walk, which has a configuration for every combination of used
crashed calls, explodes. It is a relaxation: each linearization of the key is a path through it (by prunings
1, 5 and 6 of `search/configuration_graph.py`, which don't depend on counts). If no path passes some return,
the key is refuted, however often each crashed call took effect. Otherwise the graph is built once and walked
many times under changing prices (`lagrangian/pricing.py`).

A step covers the time up to one return; the calls invoked before that are open. An edge linearizes open
calls: either the pure observers that its state allows, or one call, optionally after a run of crashed calls
that leads to another state. The cost of the run depends only on its change: its start and end states and
the crashed calls invoked so far. There are few changes. Edges are stored in topological order: all edges into
a node precede all edges out of it, and those out of it are contiguous.
"""

from __future__ import annotations

from array import array
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, NamedTuple

from ...calls import FOREVER, Calls, Kinds
from ..transitions import IMPOSSIBLE, Transitions

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ....budget import Budget

MAX_STATES = 64
"""A key with more states than this is left to the exact search.

Finding the sequences of timed-out calls between all its states would cost too much.
"""
MAX_EDGES = 4_000_000
"""This many edges take about 200 MB; 10,000 operations of 10 clients have 1.5 to 3 million."""
MAX_OPEN_CALLS = 60
"""The maximum number of open calls: the set that an edge linearizes must fit into 64 bits."""
USUAL_MAX_EDGES = 16
"""A node costs one more unit of work per this many edges. With many states it may have hundreds."""
NO_RUN = 0
"""The number of the state change of an edge that uses no timed-out calls."""


STAYS = (1 << 31) - 1


class TooLargeError(Exception):
    """The graph would be too large; the message names the exceeded quantity."""


class Group(NamedTuple):
    """The crashed calls of one kind, by invocation."""

    kind: int
    calls: tuple[int, ...]


class StateChange(NamedTuple):
    """A change from the state `start` to the state `goal`, caused by a sequence of timed-out calls.

    `epoch` identifies which of those calls had been invoked by then.
    """

    epoch: int
    start: int
    goal: int


class Layer(NamedTuple):
    """The part of the graph that leads up to the return of one `call`.

    `first` is the index of its first edge. `opened` maps bits to the calls that are running, and `wanted` is
    the bit of the call that returns. `invoked` is the number of calls that had been invoked.
    """

    call: int
    wanted: int
    epoch: int
    first: int
    opened: Mapping[int, int]
    invoked: int


@dataclass(slots=True)
class Relaxation:
    """The relaxed graph. Node 0 is the start; `ends` are the nodes after the last return passed.

    `epochs` holds, for each epoch, how many calls of each group had been invoked. Each node has a state and
    the step in which it is left (`STAYS`: none), whether or not it has outgoing edges.
    """

    groups: Sequence[Group]
    transitions: Transitions
    epochs: list[tuple[int, ...]] = field(default_factory=list)
    changes: list[StateChange] = field(default_factory=list)
    steps: list[Layer] = field(default_factory=list)
    sources: array[int] = field(default_factory=lambda: array("q"))
    targets: array[int] = field(default_factory=lambda: array("q"))
    change_of: array[int] = field(default_factory=lambda: array("q"))
    bits: array[int] = field(default_factory=lambda: array("q"))
    state_of: array[int] = field(default_factory=lambda: array("i"))
    left: array[int] = field(default_factory=lambda: array("i"))
    ends: Sequence[int] = ()
    stuck: Layer | None = None


def relax(calls: Calls, kinds: Kinds, transitions: Transitions, budget: Budget) -> Relaxation:
    """Build the graph of one key, up to the first return that no path passes.

    Raises:
        TooLargeError: there are too many states, edges or open calls.
        BudgetExceeded: the budget ran out.
        ModelError: the model contradicts itself.
    """
    return _Builder(calls, kinds, transitions, budget).build()


class _Fan(NamedTuple):
    """The edges that order one call from one state, directly or after timed-out calls.

    For each edge, `changes` has the state change by the timed-out calls, and `states` the state after the
    call.
    """

    changes: list[int]
    states: list[int]


class _Builder:
    """One walk over the returns of a key. A configuration is one integer: state << width | mask."""

    def __init__(self, calls: Calls, kinds: Kinds, transitions: Transitions, budget: Budget) -> None:
        self._calls = calls
        self._step = transitions.step
        self._budget = budget
        self._observer = kinds.observer
        self._width = calls.most_open()
        if self._width > MAX_OPEN_CALLS:
            raise TooLargeError(f"{self._width} operations ran at one time")
        members: dict[int, list[int]] = {}
        for call, (kind, returned) in enumerate(zip(calls.kinds, calls.returns, strict=True)):
            if returned == FOREVER:
                members.setdefault(kind, []).append(call)
        groups = [Group(kind, tuple(crashed)) for kind, crashed in members.items()]
        self._group_of = {group.kind: number for number, group in enumerate(groups)}
        self._available = [0] * len(groups)
        self._relaxed = Relaxation(groups, transitions)
        self._relaxed.epochs.append(tuple(self._available))
        self._change_ids: dict[tuple[int, int], int] = {}
        self._relaxed.changes.append(StateChange(0, 0, 0))
        self._reach: dict[int, Sequence[int]] = {}
        self._fans: dict[tuple[int, int], _Fan] = {}
        """Cached edges for the current epoch, by the state and the kind of call."""
        self._kind_of: dict[int, int] = {}
        self._opened: dict[int, int] = {}
        self._observers = 0
        self._mutators = 0
        self._invoked = 0

    def build(self) -> Relaxation:
        """Walk to the end or to the first return that no path passes."""
        calls = self._calls
        relaxed = self._relaxed
        completed = [call for call, returned in enumerate(calls.returns) if returned != FOREVER]
        completed.sort(key=calls.returns.__getitem__)
        free = [1 << slot for slot in reversed(range(self._width))]
        alive = {0: self._node(0)}
        for call in completed:
            self._invoke_before(calls.returns[call], free)
            wanted = next(bit for bit, opened in self._opened.items() if opened == call)
            step = Layer(
                call=call,
                wanted=wanted,
                epoch=len(relaxed.epochs) - 1,
                first=len(relaxed.sources),
                opened=dict(self._opened),
                invoked=self._invoked,
            )
            survivors = self._pass(alive, wanted)
            if not survivors:
                relaxed.stuck = step
                break
            relaxed.steps.append(step)
            alive = survivors
            del self._opened[wanted]
            self._observers &= ~wanted
            self._mutators &= ~wanted
            free.append(wanted)
        relaxed.ends = tuple(alive.values())
        return relaxed

    def _invoke_before(self, position: int, free: list[int]) -> None:
        """Open the calls that were invoked before a position, and count the crashed ones as available."""
        calls = self._calls
        epoch = False
        while self._invoked < len(calls.kinds) and calls.invokes[self._invoked] < position:
            call = self._invoked
            kind = calls.kinds[call]
            self._invoked += 1
            if calls.returns[call] == FOREVER:
                self._available[self._group_of[kind]] += 1
                epoch = True
                continue
            bit = free.pop()
            self._opened[bit] = call
            self._kind_of[bit] = kind
            if self._observer[kind]:
                self._observers |= bit
            else:
                self._mutators |= bit
        if epoch:
            self._relaxed.epochs.append(tuple(self._available))
            self._change_ids.clear()
            self._reach.clear()
            self._fans.clear()

    def _pass(self, alive: Mapping[int, int], wanted: int) -> dict[int, int]:
        """Add the graph's edges up to the next return, and return the nodes in which its call is ordered.

        `wanted` is that call's bit. `alive` and the result map each configuration (state and ordered calls)
        to its node.
        """
        width = self._width
        full = (1 << self._width) - 1
        relaxed = self._relaxed
        number = len(relaxed.steps)
        left = relaxed.left
        targets = relaxed.targets
        survivors: dict[int, int] = {}
        levels: list[dict[int, int]] = [{} for _ in range(width + 1)]
        for configuration, node in alive.items():
            if configuration & wanted:
                survivors[configuration ^ wanted] = node
            else:
                levels[(configuration & full).bit_count()][configuration] = node
        for level in levels:
            for configuration, node in level.items():
                self._budget.spend()
                left[node] = number
                state = configuration >> width
                mask = configuration & full
                edges_before = len(targets)
                for bits, (changes, states) in self._moves(state, mask):
                    found = survivors if bits & wanted else levels[(mask | bits).bit_count()]
                    taken = (mask | bits) & ~wanted
                    for after in states:
                        target = found.get(after << width | taken)
                        if target is None:
                            target = found[after << width | taken] = self._node(after)
                        targets.append(target)
                    relaxed.change_of.fromlist(changes)
                    relaxed.bits.fromlist([bits] * len(states))
                edges = len(targets) - edges_before
                relaxed.sources.fromlist([node] * edges)
                self._budget.spent += edges // USUAL_MAX_EDGES
            level.clear()
        if len(self._relaxed.sources) > MAX_EDGES:
            raise TooLargeError(f"{len(self._relaxed.sources)} edges")
        return survivors

    def _moves(self, state: int, mask: int) -> Iterable[tuple[int, _Fan]]:
        """Yield the running calls that can be ordered next from `state`, as bit masks, with their edges.

        If some read-only calls are legal, the only result takes all of them at once.
        """
        step = self._step
        kind_of = self._kind_of
        absorbed = 0
        todo = self._observers & ~mask
        while todo:
            bit = todo & -todo
            todo ^= bit
            if step(kind_of[bit], state) == state:
                absorbed |= bit
        if absorbed:
            yield absorbed, _Fan([NO_RUN], [state])
            return
        todo = (self._observers | self._mutators) & ~mask
        while todo:
            bit = todo & -todo
            todo ^= bit
            yield bit, self._fans.get((state, kind_of[bit])) or self._new_fan(state, kind_of[bit])

    def _new_fan(self, state: int, kind: int) -> _Fan:
        """Return the edges that order a call of `kind` from `state`, directly or after timed-out calls.

        Timed-out calls are put first only if that makes the call legal, or changes the state after it.
        """
        if state not in self._reach:
            self._reach[state] = self._reachable(state)
        alone = self._step(kind, state)
        fan = self._fans[state, kind] = _Fan([], []) if alone == IMPOSSIBLE else _Fan([NO_RUN], [alone])
        for goal in self._reach[state]:
            after = self._step(kind, goal)
            if after not in (IMPOSSIBLE, alone):
                fan.changes.append(self._change(state, goal))
                fan.states.append(after)
        return fan

    def _reachable(self, state: int) -> Sequence[int]:
        """Return the other states to which crashed calls lead."""
        kinds = [
            group.kind
            for group, invoked in zip(self._relaxed.groups, self._available, strict=True)
            if invoked
        ]
        reached = {state}
        pending = [state]
        while pending:
            here = pending.pop()
            for kind in kinds:
                after = self._step(kind, here)
                if after != IMPOSSIBLE and after not in reached:
                    reached.add(after)
                    pending.append(after)
            if len(reached) > MAX_STATES:
                raise TooLargeError(f"more than {MAX_STATES} states")
        return sorted(reached - {state})

    def _change(self, start: int, goal: int) -> int:
        change = self._change_ids.get((start, goal))
        if change is None:
            change = self._change_ids[start, goal] = len(self._relaxed.changes)
            self._relaxed.changes.append(StateChange(len(self._relaxed.epochs) - 1, start, goal))
        return change

    def _node(self, state: int) -> int:
        self._relaxed.state_of.append(state)
        self._relaxed.left.append(STAYS)
        return len(self._relaxed.state_of) - 1

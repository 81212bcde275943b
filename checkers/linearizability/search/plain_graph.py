"""The linearizability checker in its plain form (`--method graph`): build a graph, and look for a path.

A node of the graph is a *configuration*: the set of calls that have taken effect, and the state that they
left. An edge lets one more call take effect. A call may do so if no other pending call returned before it was
invoked, and if the model allows its result in that state. The history is linearizable exactly if a path leads
from the empty configuration to one that has every completed call. A crashed call may be on that path or not.

The graph grows exponentially with the number of concurrent calls, so this is for small histories. The other
searches walk the same graph without building it, and are tested against this one.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from ...budget import BudgetExceeded
from ..calls import FOREVER
from ..outcome import Cut, Linearization, Outcome, Refutation, Undecided
from .transitions import IMPOSSIBLE, Transitions

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...budget import Budget
    from ...models import Model
    from ..calls import Calls, Kinds

MAX_CALLS, MAX_CONFIGURATIONS = 200, 20_000


class Configuration(NamedTuple):
    """The calls that have taken effect, and the number of the state after them."""

    done: frozenset[int]
    state: int


class Step(NamedTuple):
    """A call that real time allows next. It has no `target` if the model refuses it."""

    source: Configuration
    call: int
    target: Configuration | None


START = Configuration(frozenset(), 0)


def next_return(calls: Calls, configuration: Configuration) -> int:
    """Return the position at which the first pending call returns; `FOREVER` if none has to take effect."""
    pending = (end for call, end in enumerate(calls.returns) if call not in configuration.done)
    return min(pending, default=FOREVER)


def steps(calls: Calls, transitions: Transitions) -> Iterator[Step]:
    """Yield the steps from every configuration that can be reached."""
    seen = {START}
    waiting = [START]
    while waiting:
        source = waiting.pop()
        deadline = next_return(calls, source)
        for call, invoked in enumerate(calls.invokes):
            if call in source.done or invoked > deadline:
                continue
            state = transitions.step(calls.kinds[call], source.state)
            target = None if state == IMPOSSIBLE else Configuration(source.done | {call}, state)
            yield Step(source, call, target)
            if target is not None and target not in seen:
                seen.add(target)
                waiting.append(target)


def _cost(calls: Calls, step: Step) -> int:
    """Return the weight of an edge: 0 for a completed call, and more the earlier a timed-out call is taken.

    So the cheapest path takes timed-out calls as seldom and as late as it can, as the other searches do. Only
    in such an order does it not matter which element a timed-out dequeue took, which a certificate doesn't
    state.
    """
    if calls.returns[step.call] != FOREVER:
        return 0
    return 1 + sum(end != FOREVER for call, end in enumerate(calls.returns) if call not in step.source.done)


def decide(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Outcome:
    """Decide one key, unless its graph is too large."""
    import networkx as nx  # it takes longer to import than most checks take

    if len(calls.kinds) > MAX_CALLS:
        return Undecided(f"--method graph takes at most {MAX_CALLS} operations of a key")
    transitions = Transitions(model, kinds, initial)
    graph: nx.DiGraph[Configuration] = nx.DiGraph()
    graph.add_node(START)
    try:
        for step in steps(calls, transitions):
            budget.spend()
            if step.target is not None:
                graph.add_edge(step.source, step.target, call=step.call, weight=_cost(calls, step))
            if len(graph) > MAX_CONFIGURATIONS:
                return Undecided(f"--method graph builds at most {MAX_CONFIGURATIONS:,} configurations")
    except BudgetExceeded as exceeded:
        return Undecided(f"{exceeded} was reached after {len(graph):,} configurations")

    reached = {configuration: next_return(calls, configuration) for configuration in graph}
    costs = nx.single_source_dijkstra_path_length(graph, START)
    furthest = max(graph, key=lambda configuration: (reached[configuration], -costs[configuration]))
    order = [graph.edges[edge]["call"] for edge in pairwise(nx.dijkstra_path(graph, START, furthest))]
    if (end := reached[furthest]) == FOREVER:
        return Linearization(order)

    # No path gets past the call that returns at `end`.
    invoked = [call for call, position in enumerate(calls.invokes) if position < end]
    states = sorted({configuration.state for configuration in graph if reached[configuration] == end})
    cut = Cut(
        stuck=list(calls.returns).index(end),
        states=[transitions.states[state] for state in states],
        open=[call for call in invoked if end < calls.returns[call] < FOREVER],
        order=order,
    )
    return Refutation("configurations", invoked, cut)

"""Decides keys with many crashed calls by pricing those calls (Lagrangian relaxation).

The exact walk explodes because it tracks which crashed calls were used. Here they may be used any number of
times (`lagrangian/relaxed_graph.py`), but each use has a price.

*Supply.* Let k be a kind of which m crashed calls were invoked. In a linearization, the calls of kind k that
take effect before the (j+1)-th of them is invoked are among the first j. So there are at most j such early
uses, for j = 1, ..., m (where j = m counts all uses). The time of a use is the step in which a walk that
linearizes as late as possible takes the call: the step of the first return of this call or of a later one in
the linearization. The calls from there on return in that step or later, so a crashed call among them was
invoked before that return. Hence in a step by which a calls of kind k were invoked, a use of k counts towards
the limits j = a, ..., m, and there is no use if a = 0. A path of the relaxed graph that keeps these limits is
a linearization: assign the i-th use of k to its i-th invoked call.

*Prices.* Put a price p(k, j) >= 0 on each limit. A use of k in a step by which a were invoked costs c(k, a) =
p(k, a) + ... + p(k, m). In a linearization at most j uses pay for limit j, so its total cost is at most the
*worth* W, the sum of all j * p(k, j) (weak duality). So **if the cheapest path costs more than W, there is no
linearization**, and the prices prove it.

*One price per call.* The proof has a simpler form. Let the i-th call of kind k cost c(k, i), which falls with
i, as an older call can replace a younger one. A use costs as much as the cheapest invoked call of its kind. A
linearization takes each call at most once, and so pays at most the sum of all prices, which is W again.
Certificates and `Refutation.prices` hold these prices.

*The relaxed graph contains a cheapest path*, since each of its prunings turns a linearization into a path
that costs no more:

- Taking a call later never costs more, as c(k, a) falls with a. So the walk may linearize as late as
  possible.
- Moving an observer forward, to where it is open and legal, changes no state. Calls between there and its old
  place now have one call less after them, so their step is the same or later.
- A run of crashed calls goes directly before a completed call that is illegal without it, or leads to
  another state. A run that isn't demanded can be removed, which saves its cost.
- Of the runs between two states the cheapest is enough: the rest of the path is the same.
- Two paths to one configuration have the same continuations at the same cost.
- Kinds are merged (`canonical_kinds`) only if no call can observe a difference.

*Prefixes.* All this holds for the history up to any return, with the calls invoked by then. The cut is the
first return up to which the cheapest path costs too much.

*Updating prices.* If the cheapest path keeps all limits, it is a linearization. If not, prices rise on the
limits that it exceeded and fall on those with slack (`lagrangian/subgradient.py`; Held & Karp 1971). Paths
that keep the limits only on average can leave a duality gap, where no prices refute and no cheapest path is
feasible. So every few rounds an exact search looks for a path, guided and bounded by prices
(`lagrangian/bounded_search.py`, the classic method for constrained shortest paths: Handler & Zang 1980). Its
limit grows until it finishes, so the algorithm decides every key whose relaxed graph can be built.
"""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING, Any

from ....budget import Budget, BudgetExceeded
from ...calls import FOREVER, Calls, Kinds
from ...outcome import Cut, Linearization, Outcome, Refutation, Undecided
from ..transitions import Transitions, canonical_kinds, merge_crashed
from .bounded_search import Exhausted, FeasiblePath, GuidedSearch
from .prices import INFINITE_COST, Costs, Prices, cheapest_path, costs_under, distances, violation, write_out
from .relaxed_graph import Layer, Relaxation, TooLargeError, relax
from .subgradient import RESOLUTION, PriceUpdates

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ....models import Model

SEARCH_EVERY = 6
"""The number of rounds between guided searches."""
FIRST_LABELS_PER_RETURN = 4
"""The first guided search may visit this many labels per return."""
LAST_ROUNDS = 60
"""Extra rounds spent looking for prices as a proof after a guided search has refuted the key."""
PRICE_SCALES = (1, 2, 3, 5, 10, 20, 50, 100, 1000, RESOLUTION)
"""For readability, the largest price is scaled to the first of these that still refutes the key."""


def decide(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Outcome:
    """Decide one key, or report how far pricing got within the budget.

    Raises:
        ModelError: the model contradicts itself.
    """
    if calls.returns.count(FOREVER) == len(calls.returns):
        return Linearization(())
    canonical, _ = canonical_kinds(calls, kinds)
    merging = model.merging(kinds.calls[kind] for kind in set(calls.kinds))
    if merging is not None:
        canonical = merge_crashed(canonical, kinds, merging)
    pricing = Pricing(budget)
    try:
        relaxed = relax(canonical, kinds, Transitions(model, kinds, initial, merging), budget)
        return pricing.decide(relaxed)
    except TooLargeError as large:
        return Undecided(f"{large} are too many for the search over crashed operations")
    except BudgetExceeded as exceeded:
        reason = f"{exceeded} was reached"
    except MemoryError:
        reason = "the machine ran out of memory"
    when = f"in round {pricing.rounds}" if pricing.rounds else "before the first round"
    return Undecided(f"{reason} {when} of the search over crashed operations")


class Pricing:
    """Decides a key with many timed-out calls, by adjusting a price for each use of such a call.

    It ends with prices which prove that every order needs too many of them, or with an order that doesn't.
    """

    def __init__(self, budget: Budget) -> None:
        self._budget = budget
        self.rounds = 0

    def decide(self, relaxed: Relaxation) -> Outcome:
        """Raise and lower prices until the key is decided."""
        if relaxed.stuck is not None:
            return _unlimited(relaxed, relaxed.stuck)
        updates = PriceUpdates([len(group.calls) for group in relaxed.groups])
        search: GuidedSearch | None = None
        limit = FIRST_LABELS_PER_RETURN * len(relaxed.steps)
        last = 0
        for self.rounds in count(1):
            point = updates.projected if self.rounds % 2 else updates.roaming
            outcome = self._walk(relaxed, updates, updates.whole(point))
            if outcome is not None:
                return outcome
            if self.rounds == last:
                return Refutation("counted", tuple(range(relaxed.steps[-1].invoked)))
            if self.rounds % SEARCH_EVERY == 0 and not last:
                search = search or GuidedSearch(relaxed, self._budget)
                answer = search.search(costs_under(relaxed, updates.whole(updates.mean)), limit)
                if isinstance(answer, FeasiblePath):
                    return Linearization(write_out(relaxed, answer.path))
                if isinstance(answer, Exhausted):
                    last = self.rounds + LAST_ROUNDS
                limit += limit // 2
        raise AssertionError("rounds never end by themselves")

    def _walk(self, relaxed: Relaxation, updates: PriceUpdates, prices: Prices) -> Outcome | None:
        """Find the cheapest order of the calls under `prices`, and return the outcome if that decides.

        The key is refuted if that order costs more than all timed-out calls together. It is linearizable if
        the order uses no such call too often. Otherwise `updates` adjusts the prices, and the result is None.
        """
        rates = costs_under(relaxed, prices)
        cost, path = cheapest_path(relaxed, distances(relaxed, rates, self._budget))
        if cost > rates.worth:
            return self._refute(relaxed, prices)
        exceeded = violation(relaxed, path, rates.runs)
        if all(excess <= 0 for row in exceeded for excess in row):
            changes = relaxed.change_of
            return Linearization(write_out(relaxed, ((edge, rates.runs[changes[edge]]) for edge in path)))
        updates.learn(exceeded)
        return None

    def _refute(self, relaxed: Relaxation, prices: Prices) -> Refutation:
        """Return the refutation that `prices` prove, rounded to small prices if those still prove it."""
        for largest in PRICE_SCALES:
            rounded = _rounded(prices, largest)
            rates = costs_under(relaxed, rounded)
            cost, _ = cheapest_path(relaxed, distances(relaxed, rates, self._budget))
            if cost > rates.worth:
                prices = rounded
                break
        return _first_return_refuted(relaxed, prices)


def _unlimited(relaxed: Relaxation, step: Layer) -> Refutation:
    """Return the refutation of a key that has no order even if timed-out calls may take effect repeatedly."""
    states = dict.fromkeys(relaxed.state_of[node] for node in relaxed.ends)
    return Refutation("supply", tuple(range(step.invoked)), _cut(relaxed, step, states), prices={})


def _rounded(prices: Prices, largest: int) -> Prices:
    most = max(max(row) for row in prices)
    return [[(price * largest + most // 2) // most for price in row] for row in prices]


def _first_return_refuted(relaxed: Relaxation, prices: Prices) -> Refutation:
    """Return the refutation at the first return by which every order needs too many timed-out calls.

    That is when the cheapest order costs more than the sum of the `prices` of all such calls invoked by then.
    """
    rates = costs_under(relaxed, prices)
    best = [INFINITE_COST] * len(relaxed.state_of)
    best[0] = 0
    alive = {0}
    worth = 0
    ends = [*(step.first for step in relaxed.steps[1:]), len(relaxed.sources)]
    for number, (step, end) in enumerate(zip(relaxed.steps, ends, strict=True)):
        before = dict.fromkeys(relaxed.state_of[node] for node in sorted(alive) if best[node] <= worth)
        for edge in range(step.first, end):
            source = relaxed.sources[edge]
            target = relaxed.targets[edge]
            best[target] = min(best[target], best[source] + rates.costs[relaxed.change_of[edge]])
            if relaxed.bits[edge] & step.wanted:
                alive.add(target)
        alive = {node for node in alive if relaxed.left[node] > number}
        named = _prices_of_calls(relaxed, rates, relaxed.epochs[step.epoch])
        worth = sum(named.values())
        cost = min(best[node] for node in alive)
        if cost > worth:
            return Refutation(
                "prices", tuple(range(step.invoked)), _cut(relaxed, step, before), prices=named, cost=cost
            )
    raise AssertionError("the prices refute the last return")


def _prices_of_calls(relaxed: Relaxation, rates: Costs, invoked: Iterable[int]) -> dict[int, int]:
    """Return the price of each crashed call that had been invoked, unless it is zero."""
    return {
        call: cost
        for group, units, available in zip(relaxed.groups, rates.units, invoked, strict=True)
        for call, cost in zip(group.calls[:available], units[1:], strict=False)
        if cost
    }


def _cut(relaxed: Relaxation, step: Layer, states: Iterable[int]) -> Cut:
    return Cut(
        stuck=step.call,
        states=tuple(relaxed.transitions.states[state] for state in states),
        open=tuple(sorted(step.opened.values())),
    )

"""Chooses between the general searches, and when to switch from one to the next.

Four programs decide the same question, each exactly, and a fifth can only find linearizations:

- the *plain walk* (`configuration_graph.py`): any model, and its refutations tell most about why;
- the *compiled search* (`compiled/walk.py`): small state spaces; it is ten times as fast for few clients, and
  lives through histories of thirty;
- *priced supply* (`lagrangian/pricing.py`): small state spaces and many crashed calls;
- the search *depth first* (`depth_first.py`): any model; it may find a linearization where the walks drown in
  configurations, and rarely refutes before they do;
- the *greedy search* (`compiled/greedy.py`): small state spaces, any number of clients.

A register goes to the compiled and the greedy search first, for a bounded number of steps; a key with appends
to the compiled search. A short history that this doesn't settle is walked plainly, for a bounded number of
configurations. What that doesn't decide
is priced, if calls crashed, and else searched depth first, as long. Then the compiled search takes over, as
it does at once for a long history. When many configurations are alive, it waits while the greedy search and
the search depth first try.

What the compiled search can't take (too many states, too many clients) goes to the others by turns, each time
for twice as long, to the end of the budget. Which of them ends sooner can't be known. Beginning anew costs
less than going on with the wrong one: no more than six times what the best one takes.

The bounds count work, never seconds, so that the same history is decided by the same program everywhere.
"""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ...budget import BudgetExceeded
from ..calls import FOREVER
from ..outcome import Decided, Linearization, Refutation, Tried, Undecided
from .compiled import run
from .compiled.tables import OF_ONE_VALUE

if TYPE_CHECKING:
    from ...budget import Budget
    from ...models import Model
    from ..calls import Calls, Kinds
    from ..outcome import Outcome
    from .compiled.greedy import Greedy

WALK, DEPTH_FIRST, PRICED, GREEDY = "configurations", "depth-first", "priced", "greedy"
"""The names of the algorithms: the compiled search is a walk, too."""
COMPILED_SEARCH_MIN_CALLS = 20_000
"""So many calls go to the compiled search at once."""
SHORT = 50
"""Fewer calls than this are walked plainly in no time."""
STEPS_PER_CALL = 1_000
"""The compiled search takes 40 steps for each call of 10 clients. It gets so many when it goes first."""
EXPLAINED = 1_000
"""Up to so many calls, a refutation is left to the plain walk, unless a witness will take its place."""
FIRST = 30_000
"""Configurations of the plain walk in a short history, and then of the search depth first."""
BEFORE_PRICING = 8_000
PER_CALL = 50
"""The plain walk may visit so many configurations, and so many for each call, before crashed ones are priced.

Measured on 10 clients and 5 values: 18 to 41 a call where nothing crashed, 77 to 372 with 5 crashed calls
(as slow as pricing), 600 to 1,000 with 10, thousands with 20 (pricing: 40 to 100 a call, always).
"""
DEPTH_FIRST_MIN_CONFIGURATIONS = 2_000
"""So many configurations alive are reason to look for a linearization depth first."""


def decide(calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> Decided:
    """Decide one key within the budget.

    Raises:
        ModelError: the model contradicts itself.
    """
    key = _Key(calls, kinds, model, initial, budget)
    return key.decide()._replace(tried=key.tried)


class _Key:
    """One key's question, the programs that may answer it, and those that were tried."""

    def __init__(self, calls: Calls, kinds: Kinds, model: Model, initial: Any, budget: Budget) -> None:
        self.calls, self.kinds, self.model, self.initial, self.budget = calls, kinds, model, initial, budget
        self.tried: list[Tried] = []
        self.greedy: Greedy | None = None

    def decide(self) -> Decided:
        """Let one program after the other try."""
        calls, budget = self.calls, self.budget
        if len(calls.kinds) < COMPILED_SEARCH_MIN_CALLS:
            decided = self.at_once()
            if decided is not None:
                return decided
            if FOREVER in calls.returns:
                most = min(self.before_pricing, budget.remaining // 2)
                decided = self.attempt(WALK, most) or self.by_prices()
            else:
                decided = self.attempt(WALK, FIRST)
            decided = decided or self.attempt(DEPTH_FIRST, FIRST)
            if decided is not None:
                return decided
        return self.by_kernel() or self.by_turns()

    def at_once(self) -> Decided | None:
        """Let the kernels try a register, unless work is limited: their steps here are not counted."""
        calls, steps = self.calls, STEPS_PER_CALL * len(self.calls.kinds)
        is_flat = all(map(self.kinds.flat.__getitem__, calls.kinds))
        is_ours = type(self.model) in OF_ONE_VALUE
        if len(calls.kinds) < SHORT or self.budget.is_counted or not (is_flat or is_ours):
            return None
        kernel = run.prepare(calls, self.kinds, self.model, self.initial, self.budget)
        if isinstance(kernel, Undecided):
            return None
        share = self.budget.part(configurations=steps)
        outcome = kernel.decide(share, alive=DEPTH_FIRST_MIN_CONFIGURATIONS)
        if isinstance(outcome, Linearization):
            return Decided(outcome, WALK)
        if isinstance(outcome, Refutation):
            is_long = len(calls.kinds) > EXPLAINED and FOREVER not in calls.returns
            # What is so easy to refute has a small witness, which the plain walk explains.
            is_easy = is_ours and share.spent <= self.before_pricing
            return Decided(outcome, WALK) if is_long or is_easy else None
        if is_flat:
            with suppress(BudgetExceeded):
                return Decided(kernel.greedy().search(self.budget.part(configurations=self.size)), GREEDY)
        return None

    @property
    def before_pricing(self) -> int:
        """So many configurations are visited before crashed calls are priced."""
        return BEFORE_PRICING + PER_CALL * len(self.calls.kinds)

    @property
    def size(self) -> int:
        """So many configurations are visited in a narrow history of this length."""
        return FIRST + 4 * len(self.calls.kinds)

    def attempt(self, algorithm: str, configurations_visited: int) -> Decided | None:
        """Let an algorithm visit so many configurations: None if it needs more, and the budget has more."""
        from . import configuration_graph, depth_first  # noqa: PLC0415 - often the compiled search is enough

        decide_by = configuration_graph.decide if algorithm == WALK else depth_first.decide
        share = self.budget.part(configurations=configurations_visited)
        outcome = decide_by(self.calls, self.kinds, self.model, self.initial, share)
        spent_up = self.budget.absorb(share)
        return self._unless_undecided(outcome, algorithm, spent_up=spent_up)

    def _unless_undecided(self, outcome: Outcome, algorithm: str, *, spent_up: bool) -> Decided | None:
        """Return an answer, or what was said last if the budget is spent; else note it and return None."""
        if spent_up or not isinstance(outcome, Undecided):
            return Decided(outcome, algorithm)
        self.tried.append(Tried(algorithm, outcome))
        return None

    def by_prices(self) -> Decided | None:
        """Decide by pricing crashed calls; None if the model reaches too many states for it."""
        from .lagrangian import pricing  # noqa: PLC0415 - only crashed calls need it

        outcome = pricing.decide(self.calls, self.kinds, self.model, self.initial, self.budget)
        return self._unless_undecided(outcome, PRICED, spent_up=self.budget.ended)

    def by_kernel(self) -> Decided | None:
        """Decide by the compiled search, or by another if too many configurations are alive."""
        kernel = run.prepare(self.calls, self.kinds, self.model, self.initial, self.budget)
        if isinstance(kernel, Undecided):
            return self._unless_undecided(kernel, WALK, spent_up=self.budget.ended)
        outcome = kernel.decide(
            self.budget, alive=DEPTH_FIRST_MIN_CONFIGURATIONS, steps=STEPS_PER_CALL * self.size
        )
        self.greedy = kernel.greedy() if outcome is None or kernel.wide else None
        if outcome is None:
            found = self.greedily(self.size) or self.attempt(DEPTH_FIRST, self.size)
            if found is not None:
                return found
            outcome = kernel.decide(self.budget)
        assert outcome is not None
        return self._unless_undecided(outcome, WALK, spent_up=not kernel.wide)

    def greedily(self, configurations: int) -> Decided | None:
        """Let the greedy search go on, if there is one, for as long as so many configurations take."""
        if self.greedy is None:
            return None
        share = self.budget.part(configurations=configurations)
        outcome: Outcome
        try:
            outcome = self.greedy.search(share)
        except BudgetExceeded as exceeded:
            completed = len(self.calls.kinds) - self.calls.returns.count(FOREVER)
            ordered = f"{self.greedy.ordered:,} of {completed:,} completed operations had been ordered"
            outcome = Undecided(f"{exceeded} was reached when {ordered}")
        return self._unless_undecided(outcome, GREEDY, spent_up=self.budget.absorb(share))

    def by_turns(self) -> Decided:
        """Search greedily, search depth first and walk plainly by turns, each time for twice as long."""
        most, before = self.size, len(self.tried)
        while True:
            decided = self.greedily(most) or self.attempt(DEPTH_FIRST, most) or self.attempt(WALK, most)
            if decided is not None:
                return decided
            # Only the last failure of each is worth telling.
            del self.tried[before:]
            most *= 2

"""Has each key of a history decided, and shares the time among them.

A key that takes long is put off until the others are decided, as they may be cheap to refute.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Any

from ..budget import Budget, BudgetExceeded
from ..models.base import Model
from ..models.variants import is_users
from . import dispatch
from .outcome import KeyOutcome, Linearization, Refutation, Undecided

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .calls import Calls, Kinds, Normalised
    from .openings import Openings

WALK = "configurations"
"""The value of `method` that skips the fast algorithms, and uses only the searches that fit any model."""
KEYS_PER_BATCH = 64
"""The number of keys passed to `fast/short_keys.py` at once."""
FIRST_TURN_SECONDS = 1.0
"""How long a key may take before the others get their turn."""
TURN_SECONDS_PER_CALL = 1e-4
"""A key gets this much more time for each of its calls, so that a long but easy key is not put off."""
TURN_GROWTH = 4
"""The factor by which the time for an undecided key grows with each attempt.

A key begins anew in its next turn, so the time changes the order of the work, and not a key's outcome.
"""
PROBE_CONFIGURATIONS = 15_000
"""Once a key of a user's model is put off, the plain walk tries this many on each later key."""
SHORT_TURN_SECONDS = 0.05
"""A key's turn once one is refuted and another put off: the list of invalid keys has gaps anyway."""
EASY_MAX_CALLS = 12
"""A key with at most this many calls is decided at once, and never postponed in favour of others."""


class KeyScheduler:
    """Shares the time among the keys: each gets a short turn, and undecided keys then get longer turns."""

    def __init__(
        self, columns: Normalised, openings: Openings, model: Model, budget: Budget, method: str
    ) -> None:
        self._keys = columns.keys
        self._kinds = columns.kinds
        self._openings = openings
        self._model = model
        self._budget = budget
        self._method = method
        self._first_turn = FIRST_TURN_SECONDS
        if budget.timeout is not None:  # the first round takes at most half of the time
            self._first_turn = min(FIRST_TURN_SECONDS, budget.timeout / (2 * len(self._keys) + 1))

    def decide_all(self) -> list[KeyOutcome]:
        """Check each key, and return the outcomes.

        A key that is hard to decide is tried for about 1 s, then 4 s, then 16 s and so on, in rotation with
        the other hard keys. The last one left gets all the remaining time. If `budget.witnesses` is set, the
        list ends at the first invalid key.
        """
        self._budget.progress.keys = len(self._keys)
        outcomes = []
        is_invalid = False
        for key in self._first_round():
            outcomes.append(key)
            is_invalid |= isinstance(key.outcome, Refutation)
            if is_invalid and self._budget.witnesses is not None:
                break
        # Once a key is invalid, so is the history, and no hard key is worth waiting for.
        waiting = deque((place, self._first_turn) for place, key in enumerate(outcomes) if key.is_put_off)
        while waiting and not is_invalid:
            place, last_turn = waiting.popleft()
            self._budget.progress.key = place + 1
            seconds = last_turn * TURN_GROWTH
            outcomes[place] = key = self._take_turn(outcomes[place].calls, seconds, is_alone=not waiting)
            if key.is_put_off:
                waiting.append((place, seconds))
            is_invalid = isinstance(key.outcome, Refutation)
        return outcomes

    def _first_round(self) -> Iterator[KeyOutcome]:
        """Try each key for a short time. Short keys are first tried in batches, which is faster.

        Once a key is put off, the later ones are probed, so that an easy violation doesn't wait for its turn.
        """
        probed: dict[int, KeyOutcome] = {}
        is_any_put_off = is_any_refuted = False
        for first in range(0, len(self._keys), KEYS_PER_BATCH):
            batch = self._keys[first : first + KEYS_PER_BATCH]
            orders = self._orders_of_short_keys(batch)
            for place, calls in enumerate(batch):
                self._budget.progress.key = first + place + 1
                if place in orders:
                    yield KeyOutcome(calls, Linearization(orders[place]), "zones")
                    continue
                longest = SHORT_TURN_SECONDS if is_any_put_off and is_any_refuted else FIRST_TURN_SECONDS
                seconds = min(longest, self._first_turn)
                key = probed.get(first + place) or self._take_turn(
                    calls, seconds, is_alone=len(self._keys) == 1
                )
                is_any_refuted |= isinstance(key.outcome, Refutation)
                if key.is_put_off and not (is_any_put_off or is_any_refuted):
                    probed = self._probe(first + place + 1)
                    is_any_refuted = any(isinstance(each.outcome, Refutation) for each in probed.values())
                is_any_put_off |= key.is_put_off
                yield key

    def _probe(self, first: int) -> dict[int, KeyOutcome]:
        """Walk briefly through the keys from `first` on, until one is refuted.

        Returns the outcomes of the decided keys by their place. A built-in model has quicker algorithms.
        """
        from .search import configuration_graph

        decided: dict[int, KeyOutcome] = {}
        if self._method != "auto" or not is_users(self._model):
            return decided
        for place in range(first, len(self._keys)):
            calls = self._keys[place]
            kinds, state = self._openings.of(calls, self._kinds)
            share = self._budget.part(configurations=PROBE_CONFIGURATIONS)
            outcome = configuration_graph.decide(calls, kinds, self._model, state, share)
            if not isinstance(outcome, Undecided):
                decided[place] = KeyOutcome(calls, outcome, WALK)
            if self._budget.absorb(share) or isinstance(outcome, Refutation):
                break
        return decided

    def _orders_of_short_keys(self, batch: Sequence[Calls]) -> dict[int, list[int]]:
        """Try to linearize a batch of short register histories, all in one call of a fast algorithm.

        Returns the orders that were found, by the key's index in `batch`.
        """
        has_algorithm_of_its_own = bool(self._model.fast) or _has_transactions(self._model)
        is_wanted = self._method in ("auto", "fast") and not has_algorithm_of_its_own
        if not is_wanted or len(batch) < KEYS_PER_BATCH or self._budget.ended:
            return {}
        from .fast import short_keys

        kinds_and_states = (self._openings.of(calls, self._kinds) for calls in batch)
        return short_keys.orders(batch, [kinds.initial for kinds, _ in kinds_and_states], self._kinds)

    def _take_turn(self, calls: Calls, seconds: float, *, is_alone: bool) -> KeyOutcome:
        """Try to decide one key within about `seconds`, and return its outcome.

        If that time runs out, the outcome has `is_put_off` set, so that the key is tried again later. The
        limit doesn't apply if no other key is waiting (`is_alone`), if the key is very short, or if the
        budget counts steps instead of time.
        """
        budget = self._budget
        kinds, state = self._openings.of(calls, self._kinds)
        # A budget that counts steps must give the same outcome on every machine, so no clock may divide it.
        if is_alone or budget.is_counted or len(calls.kinds) <= EASY_MAX_CALLS:
            return decide_key(calls, kinds, state, self._model, budget, method=self._method)
        share = budget.sooner(seconds + TURN_SECONDS_PER_CALL * len(calls.kinds))
        key = decide_key(calls, kinds, state, self._model, share, method=self._method)
        is_budget_spent = budget.absorb(share)
        was_turn_too_short = isinstance(key.outcome, Undecided) and share.ended
        return key._replace(is_put_off=was_turn_too_short and not is_budget_spent)


def _has_transactions(model: Model) -> bool:
    """Return whether one operation of a model may touch several keys: whether it overrides `places`."""
    return type(model).places is not Model.places


def decide_key(
    calls: Calls, kinds: Kinds, initial: Any, model: Model, budget: Budget, *, method: str
) -> KeyOutcome:
    """Decide one key within what is left of the budget."""
    budget.progress.follow(calls.returns)
    key = _first_outcome(calls, kinds, initial, model, budget, method=method)
    return key._replace(passed=budget.progress.passed) if isinstance(key.outcome, Undecided) else key


def _first_outcome(
    calls: Calls, kinds: Kinds, initial: Any, model: Model, budget: Budget, *, method: str
) -> KeyOutcome:
    """Try the algorithms on a key in turn, and return the outcome of the first that decides it.

    A history of transactions first gets a quick search for an order, and then a check of the actions on each
    single key. If those don't decide it, it goes to `dispatch.decide`, as all other histories do at once.
    """
    algorithm = ""
    searches = None
    try:
        budget.check()
        if method == "auto" and _has_transactions(model):
            from .fast import transactions_by_key
            from .search.choose import Searches

            # Single keys can only refute, and take longer than finding the order of a valid history.
            searches = Searches(calls, kinds, model, initial, budget)
            if found := searches.optimistically():
                return KeyOutcome(calls, *found)
            algorithm = transactions_by_key.ALGORITHM
            refutation = transactions_by_key.refuted(calls, kinds, model, initial, budget)
            if refutation is not None:
                return KeyOutcome(refutation.view.calls, refutation.outcome, algorithm, view=refutation.view)
        decided = dispatch.decide(calls, kinds, model, initial, budget, method=method, searches=searches)
    except BudgetExceeded as exceeded:
        when = "while its transactions were checked key by key" if algorithm else "before its check began"
        return KeyOutcome(calls, Undecided(f"{exceeded} was reached {when}"), algorithm)
    except MemoryError:
        return KeyOutcome(calls, Undecided("the machine ran out of memory"), "configurations")
    return KeyOutcome(calls, *decided)

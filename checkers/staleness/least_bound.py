"""Finds the least bound on staleness that a history keeps, and the lags of its reads."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..budget import BudgetExceeded
from ..linearizability.check import UNSET, check_linearizable
from ..linearizability.normalising import normalise
from ..linearizability.openings import Openings
from .lags import Lag, lags_in_an_order, lags_of_a_register

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..budget import Budget
    from ..models.base import Model
    from .earlier_reads import Moves, Reads

MILLISECOND = 1_000_000
PRECISION = 1000
"""A bound is found to a millisecond, or to this fraction of itself if that is coarser."""
GROWTH = 8
"""The factor by which the step above a refuted bound grows. A small bound is much quicker to decide."""
QUICK_STEPS = 10
"""The states per operation that a search may visit to show that no bound at all is kept."""
QUICK_MAX_READS = 2_000
"""That is not tried with more reads. All would be open at once, which takes quadratic time and memory."""


class Kept(NamedTuple):
    """A bound in nanoseconds that a history keeps, and the linearization of each key under it."""

    bound: int
    moves: Moves
    orders: Sequence[Sequence[int]]
    """The operations' new positions."""


class Measurer:
    """Measures the staleness of one history. `options` are those of `check_linearizable`."""

    def __init__(self, reads: Reads, model: Model, options: Mapping[str, Any], budget: Budget) -> None:
        self._reads = reads
        self._is_read = set(reads.indices)
        self._model = model
        self._options = options
        self._budget = budget
        budget.witnesses = 0

    def certain_lags(self) -> list[list[Lag]] | None:
        """Return the lags of each key's reads, or None unless all keys are registers.

        Raises:
            BudgetExceeded: the time is up.
        """
        history = self._reads.history
        options = self._options
        stated = options.get("initial", UNSET)
        model, initial = self._model.starting(self._model.initial if stated is UNSET else stated)
        keyed = options.get("keyed", "auto")
        columns = normalise(
            history,
            model,
            initial,
            keyed=history.keyed if keyed == "auto" else keyed in ("yes", True),
            nil_reads=options.get("nil_reads", "exact"),
            budget=self._budget,
        )
        if not all(columns.kinds.flat):
            return None
        openings = Openings(model, columns.kinds, initial, options.get("initials", ()))
        return [
            lags_of_a_register(self._reads, self._is_read, calls, openings.of(calls, columns.kinds)[0])
            for calls in columns.keys
        ]

    def require_seconds(self, seconds: float, checks: int = 0) -> None:
        """Raise `BudgetExceeded` unless the budget has that much time, and that of so many more checks."""
        seconds = max(seconds, checks * self._budget.proof_seconds)
        if self._budget.timeout is not None and self._budget.timeout < seconds:
            raise BudgetExceeded(f"the time limit of {self._budget.timeout:g} s")

    def lags_under(self, kept: Kept) -> list[list[Lag]]:
        """Return the lags of each key's reads in its linearization."""
        index_at = {position: index for index, position in enumerate(kept.moves.invoke)}
        orders = ([index_at[position] for position in order] for order in kept.orders)
        return [lags_in_an_order(self._reads, self._is_read, order) for order in orders]

    def least_bound(self, at_least: int, at_most: int | None = None) -> Kept | None:
        """Return the least bound from `at_least` on that the history keeps, or None if it keeps none.

        `at_most` is a bound that it is known to keep.

        Raises:
            BudgetExceeded: some bound could not be decided.
        """
        refuted = -(-at_least // MILLISECOND) * MILLISECOND
        if kept := self._under(refuted):
            return kept
        if at_most is None:
            at_most = self._reads.clock[-1] - self._reads.history.time[0] + MILLISECOND
            if len(self._is_read) <= QUICK_MAX_READS and self._is_refuted_quickly(at_most):
                return None
        step = MILLISECOND
        while not (kept := self._under(min(refuted + step, at_most))):
            if refuted + step >= at_most:
                return None
            refuted += step
            step *= GROWTH
        while kept.bound - refuted > max(MILLISECOND, kept.bound // PRECISION):
            middle = refuted + max(1, (kept.bound - refuted) // (2 * MILLISECOND)) * MILLISECOND
            if smaller := self._under(middle):
                kept = smaller
            else:
                refuted = middle
        return kept

    def _is_refuted_quickly(self, bound: int) -> bool:
        """Return whether little work refutes a bound, as it does if a value was invented."""
        loosened = self._reads.begun_earlier(bound)
        budget = self._budget.part(configurations=QUICK_STEPS * len(loosened))
        budget.witnesses = 0
        return check_linearizable(loosened, self._model, **self._options, budget=budget).valid is False

    def _under(self, bound: int) -> Kept | None:
        loosened = self._reads.begun_earlier(bound)
        result = check_linearizable(loosened, self._model, **self._options, budget=self._budget)
        if result.valid is False:
            return None
        if result.certificate is None:
            raise BudgetExceeded(result.reason)
        return Kept(bound, loosened.moves, [each["order"] for each in result.certificate["keys"]])

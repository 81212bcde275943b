"""Chooses the algorithm for a key: the data type's own, the register algorithms, or a general search.

A model names the near-linear algorithm of its data type (`Model.fast`): a function of the key's calls, their
kinds and a `Watch`, such as `decide` in `fast/queues.py`. Only registers are named here: their
algorithms fit any model whose calls read and write one value.
"""

from __future__ import annotations

from functools import cache, partial
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from splitbrain.kernels.runtime import checking

from ..budget import Budget, BudgetExceeded, Watch
from ..models.base import load
from .fast import registers
from .outcome import Decided, Outcome, Tried, Undecided

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..models import Model
    from .calls import Calls, Kinds
    from .search.choose import Searches


class Decider(Protocol):
    """A near-linear algorithm."""

    def __call__(self, calls: Calls, kinds: Kinds, watch: Watch, /) -> Outcome:
        """Decide one key, or report why the algorithm doesn't apply.

        Raises:
            BudgetExceeded: the time or memory limit was reached.
        """


class Fast(NamedTuple):
    """The near-linear algorithm of a data type, and its name in verdicts."""

    name: str
    decide: Decider


SEARCHES: Mapping[str, str] = {
    "priced": f"{__package__}.search.lagrangian.pricing:decide",
    "depth-first": f"{__package__}.search.depth_first:decide",
    "graph": f"{__package__}.search.plain_graph:decide",
}
"""The general searches that can be selected on their own."""


@cache
def fast_algorithm(reference: str) -> Fast | None:
    """Load the algorithm that a model refers to, and name it after its module."""
    if not reference:
        return None
    module = reference.partition(":")[0].rpartition(".")[2]
    return Fast(module.replace("_", "-"), load(reference))


def decide(
    calls: Calls,
    kinds: Kinds,
    model: Model,
    initial: Any,
    budget: Budget,
    *,
    method: str = "auto",
    searches: Searches | None = None,
) -> Decided:
    """Decide one key with the first algorithm that can, or report why each was inconclusive.

    `searches` are the general searches of this key, if the caller has begun them.
    """
    search = SEARCHES.get(method)
    if search is not None:
        return Decided(load(search)(calls, kinds, model, initial, budget), method)
    tried: list[Tried] = []
    watch = Watch(budget)
    fast = fast_algorithm(model.fast)
    if fast is not None and method in ("auto", "fast"):
        outcome = _run_within_budget(fast.decide, fast.name, calls, kinds, watch)
        assert outcome is not None
        if method == "fast" or _is_last(outcome):
            return Decided(outcome, fast.name)
        tried.append(Tried(fast.name, outcome))
    if method != "configurations":
        accesses = registers.accesses_of(calls, kinds)
        refute = partial(registers.refute, accesses=accesses)
        zones = partial(registers.decide, accesses=accesses)
        # These conditions hold with repeated values too, and most real bugs break one of them.
        refutation = (
            _run_within_budget(refute, "necessary-conditions", calls, kinds, watch) if accesses else None
        )
        if refutation is not None:
            return Decided(refutation, "necessary-conditions")
        outcome = _run_within_budget(zones, "zones", calls, kinds, watch)
        assert outcome is not None
        if accesses and not _is_last(outcome):
            stale = partial(registers.refute_stale_read, accesses=accesses)
            if refutation := _run_within_budget(stale, "necessary-conditions", calls, kinds, watch):
                return Decided(refutation, "necessary-conditions")
        if method == "fast" or _is_last(outcome):
            return Decided(outcome, "zones")
        if accesses:
            tried.append(Tried("zones", outcome))
    from .search import choose

    decided = searches.decide() if searches else choose.decide(calls, kinds, model, initial, budget)
    return decided._replace(tried=[*tried, *decided.tried])


def _run_within_budget(
    algorithm: Callable[[Calls, Kinds, Watch], Outcome | None],
    name: str,
    calls: Calls,
    kinds: Kinds,
    watch: Watch,
) -> Outcome | None:
    """Run a near-linear algorithm; if the budget runs out, report its progress."""
    try:
        with checking(watch.look):
            return algorithm(calls, kinds, watch)
    except BudgetExceeded as exceeded:
        reason = f"{exceeded} was reached"
    except MemoryError:
        reason = "the machine ran out of memory"
    return Undecided(f"{reason} in the algorithm {name}; last step: {watch.progress()}", ended=True)


def _is_last(outcome: Outcome) -> bool:
    """Return whether the outcome is final: decided, or out of budget."""
    return not isinstance(outcome, Undecided) or outcome.ended

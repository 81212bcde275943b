"""Chooses the algorithm for a key.

These are tried in order, until one decides it:

1. The near-linear algorithm of the model's data type (`Model.fast`), such as `decide` in `fast/queues.py`. It
   is a function of the key's calls, their kinds and a `Watch`.
2. The register algorithms (`fast/registers.py`), which fit any model whose calls read and write one value.
   Some necessary conditions can only refute. The algorithm of zones decides a key whose values are each
   written once.
3. The general searches (`search/choose.py`), which fit any model but may take exponential time.

An algorithm that doesn't apply returns `Undecided`, and the next is tried. If it has spent the `Budget` of
time and memory, none follows. A `Watch` checks that budget and keeps the progress for the message.

`calls` are the key's operations, and `kinds` has what the model says about each distinct one. `method` is
"auto" for all steps, "fast" for step 1 (or step 2, for a model without an algorithm of its own),
"configurations" for step 3, or the name of one of the `SEARCHES`.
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
    """The signature of an algorithm that checks one data type for linearizability in near-linear time."""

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
    "by-number": f"{__package__}.search.by_number:decide",
    "graph": f"{__package__}.search.plain_graph:decide",
}
"""The general searches that can be selected on their own; `by-number` only for a witness."""


@cache
def fast_algorithm(reference: str) -> Fast | None:
    """Import the algorithm that a model's `fast` names as "module:function", or return None for "".

    The algorithm's name in verdicts is that of its module.
    """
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
        if method == "fast" or _is_final(outcome):
            return Decided(outcome, fast.name)
        tried.append(Tried(fast.name, outcome))
    if method != "configurations":
        decided = _try_register_algorithms(calls, kinds, watch, tried, is_last_step=method == "fast")
        if decided is not None:
            return decided
    from .search import choose

    decided = searches.decide() if searches else choose.decide(calls, kinds, model, initial, budget)
    return decided._replace(tried=[*tried, *decided.tried])


def _try_register_algorithms(
    calls: Calls, kinds: Kinds, watch: Watch, tried: list[Tried], *, is_last_step: bool
) -> Decided | None:
    """Try the fast algorithms for registers on a key, and return their outcome if it is final.

    If they can't decide and a general search is to follow, add the attempt to `tried`, and return None.
    """
    accesses = registers.accesses_of(calls, kinds)  # None if some call does more than access one value

    def run(algorithm: Callable[..., Outcome | None], name: str) -> Outcome | None:
        return _run_within_budget(partial(algorithm, accesses=accesses), name, calls, kinds, watch)

    # These conditions hold with repeated values too, and most real bugs break one of them.
    if accesses and (refutation := run(registers.refute, "necessary-conditions")):
        return Decided(refutation, "necessary-conditions")
    outcome = run(registers.decide, "zones")
    assert outcome is not None
    if _is_final(outcome):
        return Decided(outcome, "zones")
    # Zones could not decide, as when a value repeats. A stale read of a unique value still refutes the key.
    if accesses and (refutation := run(registers.refute_stale_read, "necessary-conditions")):
        return Decided(refutation, "necessary-conditions")
    if is_last_step:
        return Decided(outcome, "zones")
    if accesses:
        tried.append(Tried("zones", outcome))
    return None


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


def _is_final(outcome: Outcome) -> bool:
    """Return whether the outcome is final: decided, or out of budget."""
    return not isinstance(outcome, Undecided) or outcome.ended

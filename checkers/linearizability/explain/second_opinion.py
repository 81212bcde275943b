"""Has the general search confirm what a fast algorithm refuted.

A fast algorithm rests on a proof about one data type, and a mistake in it would convict a correct system. The
general search knows only the model's `step`. It gets the witness, which is small, so this costs little.
An argument that spans the whole key goes to the verifier instead.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...budget import Budget, with_grace
from ..outcome import Refutation, Undecided
from ..search import configuration_graph
from .witness import CANDIDATE_CONFIGURATIONS, Witness

if TYPE_CHECKING:
    from collections.abc import Mapping

    from splitbrain.histories.history import History

    from ...models import Model

GENERAL = frozenset({"configurations", "priced", "graph"})
CONFIGURATIONS_PER_CALL = 4
LARGE_WITNESS_CALLS = 200
LARGE_WITNESS_SECONDS = 1.0
"""The time limit for confirming a witness of more than `LARGE_WITNESS_CALLS` calls.

A limit on steps would not bound the time, since one step may copy a whole log.
"""


def is_confirmed(witness: Witness, model: Model, initial: Any, budget: Budget) -> bool | None:
    """Return whether a general search refutes the witness too; None if it can't decide it quickly."""
    # Prices come from a general search too, and the plain walk rarely finishes where they were needed.
    if witness.algorithm in GENERAL or witness.refutation.prices is not None:
        return True
    calls, kinds, initial = witness.problem(initial)
    most = CANDIDATE_CONFIGURATIONS + CONFIGURATIONS_PER_CALL * len(witness.members)
    if len(witness.members) > LARGE_WITNESS_CALLS:
        budget = budget.sooner(LARGE_WITNESS_SECONDS)
    outcome = configuration_graph.decide(calls, kinds, model, initial, budget.part(configurations=most))
    return None if isinstance(outcome, Undecided) else isinstance(outcome, Refutation)


def is_verified(certificate: Mapping[str, Any], history: History, budget: Budget) -> bool | None:
    """Have the verifier check a proof that a data type's own algorithm made, and return whether it holds.

    Returns None if the verifier doesn't know the model, or can't decide.
    """
    from ...verifier import verify
    from ...verifier.models import MODELS

    if certificate["model"] not in MODELS:
        return None
    holds = verify(certificate, history, with_grace(budget)).holds
    return None if holds == "unknown" else holds

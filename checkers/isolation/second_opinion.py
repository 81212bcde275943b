"""Has the verifier confirm a violation before it is reported.

Dependencies are inferred by rules for one data type, and a mistake in them would convict a correct system.
The verifier shares none of them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from splitbrain.histories.columns import column, picked, plain

from ..budget import Budget, with_grace
from ..models.transactions import ListAppend, RwRegister
from ..verifier import verify
from .certificates import of_anomaly

if TYPE_CHECKING:
    from collections.abc import Collection

    from splitbrain.histories.history import History

    from ..models import Model
    from ..result import Valid, Violation
    from .inference import Inference
    from .transactions import Transactions

MAX_VERIFIED_STEPS = 300_000
"""The work for a confirmation: about a second. It is counted, so every machine prints the same verdict."""
_NAMES = {model.dependencies: model.name for model in (ListAppend, RwRegister)}
_COLUMNS = ("process", "f", "key", "status", "invoke", "complete", "time", "end_time")


def opinion(
    inference: Inference,
    model: Model | type[Model],
    level: str,
    assume: str | None,
    violation: Violation,
    budget: Budget,
) -> Valid:
    """Return whether the verifier finds the violation too; unknown if it can't say so quickly."""
    if model.dependencies not in _NAMES:
        return "unknown"
    # A subclass may have a name of its own, which the verifier would refuse.
    proof = {**of_anomaly(inference, _NAMES[model.dependencies], level, violation), "assume": assume or None}
    around = _around(inference.transactions, set(proof["transactions"]))
    return verify(proof, around, with_grace(budget).part(MAX_VERIFIED_STEPS)).holds


def _around(transactions: Transactions, positions: Collection[int]) -> History:
    """Return the part of the history that the verifier needs to confirm a violation.

    That is the transactions at `positions`, and all others that touch one of their objects. Whether a value
    has one writer, and whether it was read, depends only on the transactions on its own object. So the
    verifier judges this part as it would judge the whole history, which may be a thousand times as long.
    """
    history = transactions.history
    first = transactions.first
    key = plain(transactions.key)
    members = [number for number, position in enumerate(history.invoke) if position in positions]
    objects = {key[action] for member in members for action in range(first[member], first[member + 1])}
    sharing = (transactions.owner[action] for action, number in enumerate(key) if number in objects)
    rows = column(sorted({*members, *sharing}))
    return replace(
        history,
        **{name: picked(getattr(history, name), rows) for name in _COLUMNS},  # type: ignore[arg-type]  # all columns
        values=[history.values[row] for row in rows],
        results=[history.results[row] for row in rows],
        unapplied=frozenset(),
        versions={new: history.versions[row] for new, row in enumerate(rows) if row in history.versions},
    )

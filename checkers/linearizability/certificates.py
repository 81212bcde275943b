"""Builds the certificate of a violation, as `checkers/verifier/refutations.py` describes it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .calls import FOREVER
from .explain.data_type import data_type_of

if TYPE_CHECKING:
    from splitbrain.histories.history import History

    from ..models import Model
    from .explain.witness import Witness


def of_witness(history: History, model: Model, witness: Witness) -> dict[str, Any]:
    """Return the fields of a certificate that prove the violation in `witness`.

    They are a proof that is specific to the data type, if its algorithm gave one, or else the witness's
    operations.
    """
    if witness.refutation.argument is None:
        return _refuted_operations(history, witness)
    return {**data_type_of(model).certificate(witness.refutation.argument), "key": witness.calls.key}


def _refuted_operations(history: History, witness: Witness) -> dict[str, Any]:
    """Return the certificate fields that list a witness's operations by their positions in the history.

    If the proof counts how often timed-out operations are needed, their weights (`prices`) are included.
    """
    crashed = set(witness.crashed)
    operations = [
        {"position": history.invoke[index], "as": "crashed" if call in crashed else "kept"}
        for call, index in zip(witness.members, witness.calls.indices, strict=False)
    ]
    prices = witness.refutation.prices
    return {
        "kind": "refutation" if prices is None else "prices",
        "key": witness.calls.key,
        "past": None if witness.window.start is None else witness.window.invoked,
        "future": None if witness.window.end == FOREVER else witness.window.end,
        "operations": operations,
        "explored": witness.explored,
        **({} if witness.keys is None else {"keys": list(witness.keys)}),
        **({} if witness.elements is None else {"elements": list(witness.elements)}),
    } | (
        {}
        if prices is None
        else {
            "prices": [
                {"position": witness.calls.invokes[call], "price": price} for call, price in prices.items()
            ]
        }
    )

"""Builds the certificates of linearizability, which docs/certificates.md describes."""

from __future__ import annotations

from heapq import merge
from typing import TYPE_CHECKING, Any

from ..models.base import BUILT_IN_PREFIX, Model
from ..models.variants import original
from ..values import freeze
from .calls import FOREVER
from .outcome import KeyOutcome, Linearization

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from splitbrain.histories.history import History

    from .explain.witness import Witness


def model_reference(model: Model) -> str:
    """Return the model's name, qualified for a custom model so that it can't pass for a built-in one."""
    kind = type(original(model))
    return (
        model.name
        if kind.__module__.startswith(BUILT_IN_PREFIX)
        else f"{kind.__module__}:{kind.__qualname__}"
    )


def orders_of(outcomes: Sequence[KeyOutcome]) -> list[dict[str, Any]]:
    """Return the linearization of each key as positions of its operations.

    The orders of a key's parts are merged by always taking the head that was invoked first. This respects
    real time: if a remaining call x had returned before that invocation, the head of x's part would be
    invoked later still and precede x in its part, which that part's linearization rules out.
    """
    parts: dict[Hashable, list[list[int]]] = {}
    keys: dict[Hashable, Any] = {}
    for calls, outcome in ((each.calls, each.outcome) for each in outcomes):
        if isinstance(outcome, Linearization):
            identity = freeze(calls.key)
            keys[identity] = calls.key
            parts.setdefault(identity, []).append(calls.positions(outcome.order))
    return [
        {"key": keys[identity], "order": list(merge(*orders)) if len(orders) > 1 else orders[0]}
        for identity, orders in parts.items()
    ]


def of_witness(history: History, model: Model, witness: Witness) -> dict[str, Any]:
    """Return the fields that prove a violation: the data type's own argument, or the refuted operations."""
    if witness.refutation.argument is None:
        return _refuted_operations(history, witness)
    from .explain.data_type import data_type_of  # noqa: PLC0415 - a valid history needs no witness

    return {**data_type_of(model).certificate(witness.refutation.argument), "key": witness.calls.key}


def _refuted_operations(history: History, witness: Witness) -> dict[str, Any]:
    """Return the sub-history of a refutation, by position, and the refuting prices, if any."""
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

"""Builds the certificates of isolation verdicts. `checkers/verifier/isolation` describes the formats."""

from __future__ import annotations

from bisect import bisect_right
from typing import TYPE_CHECKING, Any

from splitbrain.histories.columns import Column, picked, places_in_order, plain

from ..values import with_text_keys
from .evidence import members_of

if TYPE_CHECKING:
    from ..result import Violation
    from .commit_order import CommitOrder
    from .inference import Inference

LISTS = "list-append"


def of_serial_order(inference: Inference, model: str, serial: Column) -> dict[str, Any]:
    """Return a strictly serial order as one linearization for each key of the history.

    Strict serializability is linearizability of transactions. A linearization restricted to one independent
    key is a linearization of that key.
    """
    history = inference.transactions.history
    groups = picked(history.key, serial)
    by_group = places_in_order(groups)
    groups = picked(groups, by_group)
    order = plain(picked(picked(history.invoke, serial), by_group))
    keys = []
    begin = 0
    for group, key in enumerate(history.keys):
        end = bisect_right(groups, group)
        keys.append({"key": key, "order": order[begin:end]})
        begin = end
    return {"kind": "linearizations", **_assumed(inference, model), "keys": keys}


def of_commit_order(inference: Inference, model: str, consistency: str, found: CommitOrder) -> dict[str, Any]:
    """Return a commit order with each transaction's snapshot."""
    invoke = inference.transactions.history.invoke
    return {
        "kind": "commit-order",
        **_assumed(inference, model),
        "consistency": consistency,
        "order": plain(picked(invoke, found.transactions)),
        **({} if found.snapshots is None else {"snapshots": plain(found.snapshots)}),
    }


def of_anomaly(inference: Inference, model: str, consistency: str, violation: Violation) -> dict[str, Any]:
    """Return the certificate of an isolation violation.

    It is of the kind `anomaly`, which lists the dependency edges, if the verifier can derive those edges from
    the reads. It can do that only for lists, and only if no order of versions was inferred or assumed.
    Otherwise the certificate is of the kind `no-order`. That lists only the transactions, and the verifier
    tries every order of them.
    """
    about = members_of(violation)
    if model != LISTS or "every_order" in violation.evidence:
        return {
            "kind": "no-order",
            **_assumed(inference, model),
            "consistency": consistency,
            "transactions": about,
        }
    edges = [{name: edge[name] for name in ("from", "to", "why")} for edge in violation.evidence["edges"]]
    return {
        "kind": "anomaly",
        **_assumed(inference, model),
        "consistency": consistency,
        "anomaly": violation.kind,
        "transactions": about,
        **({"edges": edges} if edges else {}),
    }


def _assumed(inference: Inference, model: str) -> dict[str, Any]:
    """Return the fields that state how the history was interpreted."""
    return {
        "model": model,
        "initial": with_text_keys(inference.initial),
        "nil_reads": "exact",
        "failed_cas": "ignored",
        "keyed": inference.transactions.history.keyed,
    }

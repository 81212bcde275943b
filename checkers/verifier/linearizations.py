"""Re-check `linearizations`: replay the order that is claimed to explain each key.

Linearizability is local (Herlihy & Wing 1990, theorem 1): a history is linearizable if and only if its
restriction to each object is. So it is enough that each key has an order which

1. holds every completed operation of the key once, and no operation that failed,
2. places no operation before one that had returned when it was invoked,
3. is legal: replayed through the sequential model, each operation finds what it recorded, and
4. agrees with the versions that the database reported, if it did.

An indeterminate operation may be in the order or not, since it may or may not have happened.

The certificate:

    {..., "keys": [{"key": "x", "order": [0, 4, 2]}, ...]}
"""

from __future__ import annotations

from collections import Counter
from itertools import zip_longest
from typing import TYPE_CHECKING, Any

from splitbrain.histories.history import STATUSES, History

from . import lists_in_columns
from .answer import RejectedError, Verification, plural
from .fields import entries
from .models import advance
from .models.steps import identity, reveal, show
from .semantics import Row, Semantics, describe, read_semantics

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ..budget import Budget


REGISTERS_SHOWN = 5
"""Maximum registers of a transaction shown in a message."""


def verify_linearizations(certificate: Mapping[str, Any], history: History, budget: Budget) -> Verification:
    """Confirm that every key has a legal order.

    Raises:
        RejectedError: the certificate is malformed, or an order does not hold.
        BudgetExceeded: the history is too large to replay.
    """
    semantics = read_semantics(certificate)
    orders = _orders(certificate)
    # The fast replay can only confirm, so a mistake in it that rejects costs time and nothing else.
    if list(orders) != [None] or not lists_in_columns.confirms(semantics, history, orders[None][1], budget):
        _replay_all(semantics, history, orders, budget)
    placed = sum(len(order) for _, order in orders.values())
    on_keys = f", on {plural(len(orders), 'key')}" if semantics.keyed else ""
    return Verification(
        holds=True,
        reason=f"The history is linearizable: {plural(placed, 'operation')} could be"
        f" replayed in the certificate's order{on_keys}. {semantics}",
        checked=placed,
    )


def _replay_all(
    semantics: Semantics, history: History, orders: Mapping[Hashable, tuple[str, list[int]]], budget: Budget
) -> None:
    keys = _keys(semantics, history)
    for key, (shown, order) in orders.items():
        if key not in keys:
            raise RejectedError(f"The history has no operation on key {shown}, which the certificate names.")
        _replay(
            semantics.of_key(key),
            keys[key],
            order,
            f"order of key {shown}" if semantics.keyed else "order",
            budget,
        )
        if history.versions:
            _respect_versions(history, [keys[key][position] for position in order], budget)
    # Leaving out a whole key would hide its violations, so only keys without a completed operation may lack
    # an order.
    for key, rows in keys.items():
        missing = next((each for each in rows.values() if semantics.completed(each)), None)
        if key not in orders and missing is not None:
            of_key = f"the key of {describe(missing)}, {show(reveal(key))}"
            raise RejectedError(
                f"The certificate has no order for {of_key if semantics.keyed else describe(missing)}."
            )


def _keys(semantics: Semantics, history: History) -> dict[Hashable, dict[int, Row]]:
    """Return the operations of each key by position; all under None where keys don't count."""
    names = [identity(key) if semantics.keyed else None for key in history.keys]
    keys: dict[Hashable, dict[int, Row]] = {name: {} for name in names} or {None: {}}
    tables = [keys[name] for name in names]
    rows = zip(
        history.invoke,
        history.complete,
        map(history.functions.__getitem__, history.f),
        history.values,
        history.results,
        map(STATUSES.__getitem__, history.status),
        (index not in history.unapplied for index in range(len(history))),
        history.process,
        map(history.keys.__getitem__, history.key),
        strict=True,
    )
    for key, row in zip(history.key, map(Row._make, rows), strict=True):
        tables[key][row.invoke] = row
    return keys


def _orders(certificate: Mapping[str, Any]) -> dict[Hashable, tuple[str, list[int]]]:
    orders: dict[Hashable, tuple[str, list[int]]] = {}
    for entry in entries(certificate, "keys"):
        if not isinstance(entry, dict) or "key" not in entry:
            raise RejectedError(
                f"Each entry of the certificate's `keys` must be an object with a `key`, not {show(entry)}."
            )
        order = entry.get("order")
        if not isinstance(order, list) or not all(type(position) is int for position in order):
            raise RejectedError(
                f"The certificate's `order` of key {show(entry['key'])} must be a list of positions."
            )
        if not certificate["keyed"] and entry["key"] is not None:
            raise RejectedError(f"With `keyed: false` the only key must be null, not {show(entry['key'])}.")
        key = identity(entry["key"])
        if key in orders:
            raise RejectedError(
                f"The key {show(entry['key'])} has two orders in the certificate, which must give only one."
            )
        orders[key] = (show(entry["key"]), order)
    return orders


def _replay(
    semantics: Semantics, rows: Mapping[int, Row], order: Sequence[int], name: str, budget: Budget
) -> None:
    placed = set(order)
    if not placed <= rows.keys():
        position = next(each for each in order if each not in rows)
        raise RejectedError(
            f"The certificate's {name} refers to position {show(position)}, where the history has no "
            f"operation{' on that key' * semantics.keyed}."
        )
    if len(placed) < len(order):
        ((twice, _),) = Counter(order).most_common(1)
        raise RejectedError(
            f"The certificate's {name} holds {describe(rows[twice])} twice. That is a mistake in"
            " the certificate, not in the history."
        )
    for position, row in rows.items():
        if position in placed:
            if semantics.void(row):
                raise RejectedError(f"The certificate's {name} holds {describe(row)}, which failed.")
        elif semantics.completed(row):
            raise RejectedError(f"The certificate's {name} leaves out {describe(row)}, which completed.")
    ordered = [rows[position] for position in order]
    _respect_real_time(semantics, ordered, name)
    steps = [semantics.steps(row) for row in ordered]
    registers = dict.fromkeys(step.register for some in steps for step in some)
    numbers = {register: number for number, register in enumerate(registers)}
    held = list(semantics.start(numbers))
    for row, some in zip(ordered, steps, strict=True):
        found = [held[numbers[step.register]] for step in some]
        if not advance(some, held, numbers, budget):
            shown = ", ".join(show(reveal(value)) for value in found[:REGISTERS_SHOWN])
            raise RejectedError(f"In the certificate's {name}, {describe(row)} is illegal: it finds {shown}.")


def _respect_real_time(semantics: Semantics, ordered: Sequence[Row], name: str) -> None:
    """Raise `RejectedError` if an operation is ordered before one that had returned when it was invoked."""
    earliest: Row | None = None
    for row in reversed(ordered):
        if earliest is not None and earliest.complete < row.invoke:
            raise RejectedError(
                f"The certificate's {name} places {describe(row)} before {describe(earliest)},"
                " which had returned when it was invoked."
            )
        # An operation of unknown outcome has no return that others would have to respect.
        if semantics.completed(row) and (earliest is None or row.complete < earliest.complete):
            earliest = row


def _respect_versions(history: History, ordered: Sequence[Row], budget: Budget) -> None:
    """Check that no action has a lower version than a value already overwritten in its register."""
    versions = {history.invoke[index]: recorded for index, recorded in history.versions.items()}
    current: dict[Hashable, tuple[float, int]] = {}  # the highest version so far, and its position
    overwritten: dict[Hashable, tuple[float, int]] = {}  # the same, as it was before the latest write
    for row in ordered:
        budget.spend()
        actions = row.value if isinstance(row.value, list) else ()
        for action, version in zip_longest(actions, versions.get(row.invoke, ())):
            if not isinstance(action, list) or len(action) < 2:
                continue
            register = identity(action[1])
            if action[0] not in ("r", "read") and register in current:
                overwritten[register] = current[register]
            if version is None:
                continue
            highest, position = overwritten.get(register, (version, 0))
            if version < highest:
                raise RejectedError(
                    f"The certificate's order contradicts the versions of {show(action[1])}:"
                    f" {describe(row)} has version"
                    f" {version:g}, and follows version {highest:g} at position {position}."
                )
            current[register] = max(current.get(register, (version, row.invoke)), (version, row.invoke))

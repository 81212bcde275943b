"""Reads an adapter's attribute `sweeps`, in which the user says which operations race with each other.

    # operation: (its rivals, what runs afterwards, and optionally what runs before)
    sweeps = {"withdraw": (["withdraw", "close"], ["balance"], ["open", "deposit"])}

By default, the rivals of an operation are itself and those that share a key with it in the workload. After
each trial they run once more, the readers before the writers, so that the history shows what was left behind.

If the workload has no `model`, its final operations also run after each trial, so they must not change data.
If the final operations name the workload's keys, or operations fail or do less on fresh keys, the trials use
the workload's own keys in turn. The verdict then says so.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from ..errors import UsageError, meant

if TYPE_CHECKING:
    from collections.abc import Collection


class Declared(NamedTuple):
    """An entry of an adapter's `sweeps`: the operations that race with one, follow it and precede it."""

    rivals: tuple[str, ...] = ()
    then: tuple[str, ...] = ()
    before: tuple[str, ...] = ()


def read_declared(system: type, operations: Collection[str], others: Collection[str]) -> dict[str, Declared]:
    """Validate an adapter's attribute `sweeps`, and return its entries by operation.

    `others` are operations that can't be swept themselves, but may be named within an entry.

    Raises:
        UsageError: it is malformed.
    """
    where = f"`sweeps` of {system.__name__}"
    sweeps = getattr(system, "sweeps", {})
    form = (
        f'{where} must look like {{"order": (["cancel"], ["status"])}}: for each operation, those that race '
        "with it, then those that run afterwards."
    )

    def names(given: Any, known: Collection[str]) -> tuple[str, ...]:
        if isinstance(given, str):
            given = [given]
        if not isinstance(given, list | tuple) or not all(isinstance(name, str) for name in given):
            raise UsageError(form)
        for name in sorted(set(given).difference(known)):
            raise UsageError(
                f"{where}: there is no operation {name!r}{meant(name, known)}; there are {', '.join(known)}."
            )
        return tuple(given)

    if not isinstance(sweeps, dict):
        raise UsageError(form)
    declared = {}
    for operation in names(list(sweeps), operations):
        entry = sweeps[operation]
        if not isinstance(entry, tuple | list) or not 2 <= len(entry) <= len(Declared._fields):
            raise UsageError(form)
        declared[operation] = Declared(*(names(part or (), (*operations, *others)) for part in entry))
    return declared

"""Turns a history into the calls of each key (`calls.py`), and drops operations that carry no evidence.

- Linearizability is local (Herlihy & Wing 1990, theorem 1): a history is linearizable exactly if the
  calls of each object are. So each key is checked separately, as is each independent part of an object
  (`Model.partition`).
- A failed operation is dropped: it had no effect, and the reply may come from a deposed leader, so even
  the comparison of a failed cas is not an observation. The exception is a log known to record "compared
  unequal" as fail (`failed_cas="observed"`).
- A crashed (info, or never completed) observer is dropped: it changes nothing and its result is
  unknown, so it can always be added to or removed from a linearization.

For example, these operations on one key become three calls of two kinds:

    write 1, ok       kind 0
    write 2, failed   dropped in step 1 of `normalise`
    read -> 1         kind 1
    read, crashed     dropped in step 3, once the model has said that a read only observes
    read -> 1         kind 1

A function marked `@kernel` is a loop over integer columns that is compiled. Those here write into columns
that their caller has made.
"""

from __future__ import annotations

from array import array
from itertools import accumulate, pairwise, starmap
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import (
    column,
    counting,
    filled,
    largest,
    number_rows,
    picked,
    places_in_order,
    plain,
    shorter,
    zeros,
)
from splitbrain.histories.history import FAIL, OK
from splitbrain.kernels.runtime import kernel

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from splitbrain.histories.columns import Column
    from splitbrain.histories.history import History

    from ..budget import Budget
    from ..models import Model

from .calls import FOREVER, Calls, Normalised
from .kinds import APPLIED, KNOWN, SHAPES, FoundKinds, ModelAnswers, ask_model, find_kinds

COLUMNS_MIN_CALLS = 20_000
"""From this many calls on, columns may stay arrays. Python indexes lists faster, but builds them slowly."""


def normalise(
    history: History,
    model: Model,
    initial: Any,
    *,
    keyed: bool,
    nil_reads: str = "exact",
    failed_cas: str = "ignored",
    among: Sequence[int] | None = None,
    budget: Budget | None = None,
) -> Normalised:
    """Convert a history to columns; `among` selects operations by ascending index.

    Raises:
        BudgetExceeded: the time ran out while large values were compared.
        ModelMismatch: an operation has a shape that the model doesn't know.
    """
    # 1. Drop the failed operations.
    candidates = counting(len(history)) if among is None else among
    operations, shapes = _select_operations(history, candidates, failed_cas)
    is_large = len(operations) >= COLUMNS_MIN_CALLS

    # 2. Give equal operations one kind, and ask the model about each kind.
    found = find_kinds(history, model, operations, shapes, keyed=keyed, nil_reads=nil_reads, budget=budget)
    answers = ask_model(found, initial, budget, is_large=is_large)

    # 3. Make a row for each operation but the crashed observers.
    rows, completed = _make_rows(history, operations, found, answers, keyed=keyed)

    # 4. Split the rows by key and part. Kernels want arrays, and a search in Python is faster with lists.
    was_asked_by_pattern = answers.kinds.calls is found.calls  # otherwise all calls were built, as a list
    goes_to_kernels = is_large or found.calls.numeric_form is not None
    keys = history.keys if keyed else (None,)
    calls_by_key = _by_key(rows, keys, in_columns=was_asked_by_pattern and goes_to_kernels)
    return Normalised(answers.kinds, calls_by_key, completed)


def _select_operations(history: History, among: Iterable[int], failed_cas: str) -> tuple[Column, Column]:
    """Return the operations that didn't fail, or observed something by failing, and their shapes."""
    observed = column(failed_cas == "observed" and name == "cas" for name in history.functions)
    unapplied = zeros(len(history))
    for index in history.unapplied:
        unapplied[index] = 1
    operations = column(among)
    shapes = filled(len(operations), 0)
    count = _drop_fails(history.f, history.status, observed, unapplied, operations, shapes)
    del operations[count:], shapes[count:]
    return operations, shapes


@kernel
def _drop_fails(  # noqa: PLR0917 - a kernel takes positional arguments
    f: Column, status: Column, observed: Column, unapplied: Column, operations: Column, shapes: Column
) -> int:
    """Move the operations that count to the front, fill in their shapes, and return how many there are.

    `observed` says by function whether a failure is an observation, and `unapplied` is 1 for a declined call.
    """
    count = 0
    for index in operations:
        if status[index] == OK:
            outcome = KNOWN if unapplied[index] else KNOWN | APPLIED
        elif status[index] != FAIL:
            outcome = APPLIED
        elif observed[f[index]]:
            outcome = KNOWN
        else:
            continue
        operations[count] = index
        shapes[count] = f[index] * SHAPES + outcome
        count += 1
    return count


class _Rows(NamedTuple):
    """The columns of `Calls` for all keys together, and the key and the part of each call."""

    kinds: Column
    invokes: Column
    returns: Column
    indices: Column
    keys: Column
    parts: Column


def _make_rows(
    history: History, operations: Column, found: FoundKinds, answers: ModelAnswers, *, keyed: bool
) -> tuple[_Rows, int]:
    """Return the rows of the operations that aren't crashed observers, and how many of them completed.

    To save memory, the rows take over `operations` and `found.of_operation`, and overwrite them.
    """
    size = len(operations)
    rows = _Rows(
        kinds=found.of_operation,
        invokes=filled(size, 0),
        returns=filled(size, 0),
        indices=operations,
        keys=zeros(size),
        parts=zeros(size),
    )
    key = history.key if keyed else zeros(len(history))
    count, completed = _fill_rows(
        history.invoke, history.complete, key, found.fields.shapes, answers.observers, answers.parts, rows
    )
    if count < size:
        rows = _Rows._make(shorter(field, count) for field in rows)
    return rows, completed


@kernel
def _fill_rows(  # noqa: PLR0917 - a kernel takes positional arguments
    invoke: Column,
    complete: Column,
    key: Column,
    shapes: Column,
    observer: Column,
    parts: Column,
    rows: _Rows,
) -> tuple[int, int]:
    """Copy each call's times, key and part into `rows`, and return how many calls remain and completed.

    A call that only reads, and whose outcome is unknown, proves nothing. So it is left out.
    """
    count = completed = 0
    for row in range(len(rows.kinds)):
        kind = rows.kinds[row]
        index = rows.indices[row]
        known = shapes[kind] & KNOWN != 0
        if known or not observer[kind]:
            rows.kinds[count] = kind
            rows.indices[count] = index
            rows.invokes[count] = invoke[index]
            rows.returns[count] = complete[index] if known else FOREVER
            rows.keys[count] = key[index]
            rows.parts[count] = parts[kind]
            count += 1
            completed += known
    return count, completed


def _by_key(rows: _Rows, keys: Sequence[Any], *, in_columns: bool) -> tuple[Calls, ...]:
    """Group the calls by key and part."""
    convert = _as_array if in_columns else plain
    call_columns = rows.kinds, rows.invokes, rows.returns, rows.indices
    has_one_group = rows.keys and not largest(rows.keys, 0) and not largest(rows.parts, 0)
    if has_one_group:
        return (Calls(keys[0], *map(convert, call_columns)),)
    # Sort the rows by group, and then cut each column into one slice for each group.
    groups, first_rows = number_rows(rows.keys, rows.parts)
    order = places_in_order(groups)
    sorted_columns = [convert(picked(field, order)) for field in call_columns]
    sizes = zeros(len(first_rows) + 1)  # after a 0, at which the first slice begins
    _count_groups(groups, sizes)
    slices = list(starmap(slice, pairwise(accumulate(sizes))))
    names = [keys[rows.keys[first]] for first in first_rows]
    sliced_columns = (map(field.__getitem__, slices) for field in sorted_columns)
    return tuple(map(Calls, names, *sliced_columns))


def _as_array(values: Column) -> Column:
    return values if isinstance(values, array) else column(values)


@kernel
def _count_groups(groups: Column, counts: Column) -> None:
    for group in groups:
        counts[group + 1] += 1

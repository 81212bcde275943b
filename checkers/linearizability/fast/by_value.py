"""Groups the calls of a queue, stack or priority queue by value, into the `Contents` of `containers.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from splitbrain.histories.columns import (
    at_places,
    column,
    filled,
    number_cells,
    shorter,
    sort_by,
    zeros,
)
from splitbrain.kernels.runtime import kernel, part

from ...values import ANYTHING
from ..calls import FOREVER
from ..kinds import APPLIED, KNOWN, SHAPES, numbered
from ..outcome import Refutation, Undecided
from .containers import NEVER, NONE, Contents

if TYPE_CHECKING:
    from splitbrain.histories.columns import Column

    from ...budget import Watch
    from ..calls import Calls, Kinds
    from ..kinds import Fields
    from .containers import Words

_INSERTS, _REMOVES, _PEEKS, _FINDS_NOTHING, _CRASHED = range(5)
"""The roles of calls."""
_FINE, _UNKNOWN_RESULT, _THERE_TWICE, _NEVER_INSERTED, _INSERTED_TWICE = range(5)
_REMOVED_TWICE, _FROM_THE_FUTURE, _PEEKED_LATE = range(5, 8)
"""Result codes of the kernels, returned together with the offending call."""


class _Numbers(NamedTuple):
    """The numbers that two functions and some values have in `Fields`."""

    insert: int
    remove: int
    null: int
    anything: int
    initial: Column


class _Rows(NamedTuple):
    """By call: its role, the name (a number) of its value, and its invocation and return."""

    roles: Column
    names: Column
    invokes: Column
    returns: Column


class _Matched(NamedTuple):
    """A result code, and the offending call and value. The contents are complete only for `_FINE`."""

    wrong: int
    call: int
    value: int
    contents: Contents


def gather(calls: Calls, kinds: Kinds, words: Words, watch: Watch) -> Contents | Refutation | Undecided:
    """Group the calls by value, refute them by rules common to all containers, or report a misfit."""
    fields, kind_of, functions, numbering = numbered(calls, kinds, watch)
    numbers = _Numbers(
        functions.index(words.insert) if words.insert in functions else NONE,
        functions.index(words.remove) if words.remove in functions else NONE,
        numbering.of(None),
        numbering.of(ANYTHING),
        column(map(numbering.of, kinds.values[kinds.initial] or ())),
    )
    watch.begin("matching calls to insertions")
    wrong, call, value, contents = _match(
        fields, kind_of, numbers, column(calls.invokes), column(calls.returns)
    )
    if wrong == _FINE:
        return contents
    if wrong == _UNKNOWN_RESULT:
        return Undecided(f"{kinds.calls[calls.kinds[call]].f} has a result that the algorithm doesn't know")
    if wrong == _THERE_TWICE:
        return Undecided("the initial contents have a value twice")
    return _outcome_of_code(wrong, call, contents, value)


def _outcome_of_code(wrong: int, call: int, contents: Contents, value: int) -> Refutation | Undecided:
    if wrong == _NEVER_INSERTED:
        return Refutation("never-inserted", (call,))
    if wrong == _INSERTED_TWICE:
        return Undecided("a value is inserted twice")
    if wrong == _FROM_THE_FUTURE:
        return Refutation("removed-from-the-future", (call, contents.insertions[value]))
    known = [each for each in (contents.insertions[value], contents.removals[value], call) if each != NONE]
    return Refutation("removed-twice" if wrong == _REMOVED_TWICE else "peeked-after-removal", known)


@kernel
def _match(fields: Fields, kind_of: Column, numbers: _Numbers, invokes: Column, returns: Column) -> _Matched:
    """Number the values densely, the initial ones first, and group the calls by value."""
    initial = len(numbers.initial)
    rows = _Rows(zeros(len(kind_of)), zeros(len(kind_of)), invokes, returns)
    wrong, call, names = _describe(fields, kind_of, numbers, rows)
    seen = zeros(names)
    value_of = filled(names, NONE)
    if wrong == _FINE:
        wrong, call = _check_names(rows, initial, seen, value_of)
    if wrong != _FINE:
        return _Matched(wrong, call, NONE, _no_values(rows, 0))
    count = initial
    for name in range(initial):
        value_of[name] = name
    for call in range(len(rows.roles)):
        if rows.roles[call] == _INSERTS:
            # A crashed insertion that nobody saw is left out, which can only make an order easier.
            happened = rows.returns[call] != FOREVER or seen[rows.names[call]] != 0
            value_of[rows.names[call]] = count if happened else NONE
            count += happened
    contents = _no_values(rows, count)
    value_at = at_places(value_of, rows.names)
    wrong, call = _fill(rows, initial, value_at, contents)
    return _Matched(wrong, call, NONE if wrong == _FINE else value_at[call], contents)


@part
def _describe(fields: Fields, kind_of: Column, numbers: _Numbers, rows: _Rows) -> tuple[int, int, int]:
    """Fill in the roles and the names. On `_FINE`, the last result is the number of names."""
    initial = len(numbers.initial)
    operands = zeros(initial + len(kind_of))
    for place in range(initial):
        operands[place] = numbers.initial[place]
    for call in range(len(kind_of)):
        shape = fields.shapes[kind_of[call]]
        result = fields.results[kind_of[call]]
        inserts = shape // SHAPES == numbers.insert
        operand = fields.values[kind_of[call]] if inserts else result
        if not shape & APPLIED or result == numbers.anything or (inserts and operand == numbers.null):
            return _UNKNOWN_RESULT, call, 0
        if inserts or not shape & KNOWN:
            rows.roles[call] = _INSERTS if inserts else _CRASHED
        elif result == numbers.null:
            rows.roles[call] = _FINDS_NOTHING
        else:
            rows.roles[call] = _REMOVES if shape // SHAPES == numbers.remove else _PEEKS
        operands[initial + call] = operand
    names = zeros(len(operands))
    firsts = number_cells(operands, 0, names)
    for call in range(len(kind_of)):
        rows.names[call] = names[initial + call]
    for place in range(initial):
        if names[place] != place:
            return _THERE_TWICE, NONE, 0
    return _FINE, NONE, len(firsts)


@part
def _no_values(rows: _Rows, count: int) -> Contents:
    """Return contents with space for `count` values, and all peeks in order of invocation."""
    return Contents(
        filled(count, NONE),
        filled(count, NONE),
        zeros(count),
        zeros(count),
        filled(count, NEVER),
        filled(count, NEVER),
        zeros(count),
        zeros(count),
        zeros(count + 1),
        _with_role(rows, _PEEKS),
        _with_role(rows, _FINDS_NOTHING),
        _with_role(rows, _CRASHED),
        rows.invokes,
        rows.returns,
    )


@part
def _with_role(rows: _Rows, role: int) -> Column:
    calls = zeros(len(rows.roles))
    count = 0
    for call in range(len(calls)):
        calls[count] = call
        count += rows.roles[call] == role
    return shorter(calls, count)


@part
def _fill(rows: _Rows, initial: int, value_at: Column, contents: Contents) -> tuple[int, int]:
    """Add the insertions, the removals and the peeks to their values."""
    for value in range(initial):
        before = 2 * (value - initial)
        _begin(contents, value, before, before + 1)
    for call in range(len(rows.roles)):
        if rows.roles[call] == _INSERTS and value_at[call] != NONE:
            contents.insertions[value_at[call]] = call
            _begin(contents, value_at[call], rows.invokes[call], rows.returns[call])
    for role in range(_REMOVES, _PEEKS + 1):
        for call in range(len(rows.roles)):
            wrong = _add(rows, call, contents, value_at[call]) if rows.roles[call] == role else _FINE
            if wrong != _FINE:
                return wrong, call
    sort_by(value_at, contents.peeks)
    for value in range(len(contents.last)):
        contents.begin[value + 1] += contents.begin[value]
        if contents.removals[value] == NONE:
            contents.last[value] = NEVER
    return _FINE, NONE


@part
def _check_names(rows: _Rows, initial: int, seen: Column, inserted: Column) -> tuple[int, int]:
    """Mark the observed names; check that each was inserted, and that no name was inserted twice."""
    twice = NONE
    for name in range(initial):
        inserted[name] = 0
    for call in range(len(rows.roles)):
        if rows.roles[call] == _INSERTS:
            twice = twice if inserted[rows.names[call]] == NONE else call
            inserted[rows.names[call]] = 0
    for role in range(_REMOVES, _PEEKS + 1):
        for call in range(len(rows.roles)):
            if rows.roles[call] == role:
                if inserted[rows.names[call]] == NONE:
                    return _NEVER_INSERTED, call
                seen[rows.names[call]] = 1
    # Last, because a value that was never inserted refutes the history even if others repeat.
    if twice != NONE:
        return _INSERTED_TWICE, twice
    return _FINE, NONE


@part
def _begin(contents: Contents, value: int, added: int, stored: int) -> None:
    contents.added[value] = contents.last[value] = added
    contents.stored[value] = contents.first[value] = stored


@part
def _add(rows: _Rows, call: int, contents: Contents, value: int) -> int:
    """Add a removal or, after all of those, a peek to its value."""
    invoked = rows.invokes[call]
    returned = rows.returns[call]
    removal = contents.removals[value]
    if rows.roles[call] == _REMOVES and removal != NONE:
        return _REMOVED_TWICE
    if returned < contents.added[value]:
        return _FROM_THE_FUTURE
    if removal != NONE and rows.returns[removal] < invoked:
        return _PEEKED_LATE
    if rows.roles[call] == _REMOVES:
        contents.removals[value] = call
        contents.taken[value] = returned
        contents.asked[value] = contents.last[value] = max(invoked, contents.added[value])
    else:
        contents.begin[value + 1] += 1
    contents.first[value] = min(contents.first[value], returned)
    contents.last[value] = max(contents.last[value], invoked)
    return _FINE

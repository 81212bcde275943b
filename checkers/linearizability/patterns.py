"""Groups call kinds into patterns, so that a symmetric model is queried once per pattern.

If every written value is unique, a million operations are a million kinds, and querying the model takes
longer than the check itself. A symmetric model (`Model.symmetric`) treats all values alike. Its description
of a call depends only on the call's *pattern*: its function and outcome, the types of its value and its
result, and which of its five operands are equal. These are the value, the result, the two halves of a value
that is a pair, and null. So only the first kind of each pattern is queried, and an access to one of its
operands is an access to the same operand in all other kinds of the pattern.
"""

from __future__ import annotations

from math import isfinite
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain.histories.columns import column, filled, number_rows, shorter, zeros
from splitbrain.kernels.runtime import kernel, part

from .calls import NONE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from splitbrain.histories.columns import Column

    from .numbering import Numbering

_OPERANDS = 5


class _NoNumber:
    """Stands in for the type of an infinite or NaN float."""


class _Operands(NamedTuple):
    """Value numbers: the value and result of each kind, the halves of each pair, and null."""

    values: Column
    results: Column
    left: Column
    right: Column
    null: int


class _Ways(NamedTuple):
    """The fields of `Access`, by kind."""

    reads: Column
    writes: Column
    differs: Column


class Patterns(NamedTuple):
    """The pattern of each kind, the first kind of each pattern, and the operands."""

    of_kind: Column
    firsts: Column
    operands: _Operands

    def spread(self, by_pattern: Sequence[Any]) -> list[Any]:
        """Expand a list indexed by pattern into one indexed by kind."""
        if len(set(by_pattern)) == 1:
            return [by_pattern[0]] * len(self.of_kind)
        return list(map(by_pattern.__getitem__, self.of_kind))

    def accesses(self, values: int, initial: int, *accessed: Sequence[int]) -> tuple[list[Column], Column]:
        """Return the accesses of each kind, given those of the first kind of each pattern.

        `values` is the number of values. They are renumbered in order of first access, starting with the
        initial value. The second result holds their old numbers.
        """
        kinds = len(self.of_kind)
        operands = column(
            NONE
            if number == NONE
            else [_operand(self.operands, first, each) for each in range(_OPERANDS)].index(number)
            for first, numbers in zip(self.firsts, zip(*accessed, strict=True), strict=True)
            for number in numbers
        )
        if max(operands) == NONE:
            return [filled(kinds, NONE)] * len(accessed), column([initial])
        ways = [filled(kinds, NONE) for _ in accessed]
        renumbered = zeros(values)
        old = zeros(values)
        count = _fetch(self, operands, initial, _Ways(*ways), renumbered, old)
        return [*ways], shorter(old, count)


def find_patterns(shapes: Column, values: Column, results: Column, numbering: Numbering) -> Patterns:
    """Find the patterns of kinds, which are given by their shapes and the numbers of values and results."""
    type_of: list[type] = list(map(type, numbering.values))
    present = set(type_of)
    if any(issubclass(each, float) for each in present):
        type_of = [
            _NoNumber if isinstance(each, float) and not isfinite(each) else type(each)
            for each in numbering.values
        ]
    halves = filled(len(type_of), NONE), filled(len(type_of), NONE)
    distinct = {each: number for number, each in enumerate((*present, _NoNumber))}
    types = column(map(distinct.__getitem__, type_of))
    if any(issubclass(each, (list, tuple)) for each in distinct):
        pairs = [
            n
            for n, value in enumerate(numbering.values)
            if isinstance(value, (list, tuple)) and len(value) == 2
        ]
        for side, half in enumerate(halves):
            _scatter(numbering.of_all([numbering.values[pair][side] for pair in pairs]), column(pairs), half)
    operands = _Operands(values, results, *halves, numbering.of(None))
    codes = zeros(len(values))
    _encode(shapes, operands, types, len(distinct), codes)
    return Patterns(*number_rows(codes), operands)


@kernel
def _scatter(values: Column, places: Column, target: Column) -> None:
    for at in range(len(places)):
        target[places[at]] = values[at]


@part
def _operand(operands: _Operands, kind: int, which: int) -> int:
    value = operands.values[kind]
    if which < 2:
        return operands.results[kind] if which else value
    return operands.left[value] if which == 2 else operands.right[value] if which == 3 else operands.null


@kernel
def _encode(shapes: Column, operands: _Operands, types: Column, distinct: int, codes: Column) -> None:
    """Make one number of each kind's shape, its two types, and which operands are missing or equal."""
    null = operands.null
    for kind in range(len(codes)):
        value = operands.values[kind]
        result = operands.results[kind]
        left = operands.left[value]
        right = operands.right[value]
        bits = (value == result) | (value == null) << 1 | (result == null) << 2
        if left != NONE:
            bits |= 8 | (left == right) << 4 | (left == result) << 5 | (right == result) << 6
            bits |= (left == null) << 7 | (right == null) << 8  # no half equals its pair
        codes[kind] = ((shapes[kind] * distinct + types[value]) * distinct + types[result]) << 9 | bits


@kernel
def _fetch(  # noqa: PLR0917 - a kernel takes positional arguments
    patterns: Patterns, accessed: Column, initial: int, ways: _Ways, renumbered: Column, old: Column
) -> int:
    """Fill `ways` and `old`, and return the number of values. `renumbered` has each new number plus 1."""
    old[0] = initial
    count = 1
    renumbered[initial] = 1
    for kind in range(len(patterns.of_kind)):
        for way in range(3):
            operand = accessed[patterns.of_kind[kind] * 3 + way]
            if operand != NONE:
                value = _operand(patterns.operands, kind, operand)
                if not renumbered[value]:
                    old[count] = value
                    count += 1
                    renumbered[value] = count
                if way == 0:
                    ways.reads[kind] = renumbered[value] - 1
                elif way == 1:
                    ways.writes[kind] = renumbered[value] - 1
                else:
                    ways.differs[kind] = renumbered[value] - 1
    return count

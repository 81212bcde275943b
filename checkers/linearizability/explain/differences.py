"""Describes how a wrong result differs from the expected one when both are too long to compare by eye.

For balances it reports the total, or the accounts that differ. For strings and lists it reports the part that
only one of them has.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping, Sequence
from itertools import takewhile
from typing import Any

from ...models.base import is_integer
from ...values import MAX_SHOWN_CHARS, freeze, is_cut, listed, name_of_key, show

_MAX_NAMED_ACCOUNTS = 3
"""The maximum number of differing accounts that are named."""


def difference(found: Any, held: Any) -> str | None:
    """Describe how a result differs from the object's state, or return None if that adds nothing."""
    if isinstance(held, Mapping) and set(held) == {"balances"}:
        held = held["balances"]  # a bank whose opening balances were not given
    if _are_amounts(found) and _are_amounts(held):
        return _of_amounts(found, held)
    if isinstance(found, str) and isinstance(held, str) and max(len(found), len(held)) > MAX_SHOWN_CHARS:
        return _of_parts(found, held, "characters")
    rows = isinstance(found, (list, tuple)) and isinstance(held, (list, tuple))
    if rows and (is_cut(found) or is_cut(held)):
        return _of_parts(found, held, "elements")
    return None


def _are_amounts(value: Any) -> bool:
    return isinstance(value, Mapping) and len(value) > 0 and all(map(is_integer, value.values()))


def _of_amounts(found: Mapping[Any, int], held: Mapping[Any, int]) -> str | None:
    total = sum(found.values())
    before = sum(held.values())
    if total != before:
        return f"the total is {total:,} and should be {before:,}"
    reported, true = ({str(name): amount for name, amount in each.items()} for each in (found, held))
    wrong = [name for name in sorted({*reported, *true}) if reported.get(name, 0) != true.get(name, 0)]
    named = [
        f"{name_of_key(name)} is {reported.get(name, 0):,} and should be {true.get(name, 0):,}"
        for name in wrong[:_MAX_NAMED_ACCOUNTS]
    ]
    more = (
        [f"{len(wrong) - _MAX_NAMED_ACCOUNTS} more accounts are wrong"]
        if len(wrong) > _MAX_NAMED_ACCOUNTS
        else []
    )
    return listed([*named, *more]) if wrong else None


def _alike(one: Sequence[Hashable], two: Sequence[Hashable]) -> int:
    """Return the length of the common prefix."""
    return sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], zip(one, two, strict=False)))


def _of_parts(found: Sequence[Any], held: Sequence[Any], unit: str) -> str | None:
    """Describe the difference between the common prefix and the common suffix."""
    one = [freeze(each) for each in found]
    two = [freeze(each) for each in held]
    begin = _alike(one, two)
    end = min(_alike(one[::-1], two[::-1]), min(len(one), len(two)) - begin)
    extra = found[begin : len(one) - end]
    missing = held[begin : len(two) - end]
    if isinstance(found, str) and extra and missing:  # whole words are clearer than a difference within one
        earliest = max(0, begin - MAX_SHOWN_CHARS // 3)  # the difference has to be in what is shown
        while begin > earliest and found[begin - 1].isalnum():
            begin -= 1
        extra = found[begin:]
        missing = held[begin:]
    where = f"after the first {begin:,} {unit}" if begin else "at the beginning"
    if not extra and not missing:
        return None
    if not extra:
        return f"it lacks {show(missing)} {where}"
    if not missing:
        return f"it has an extra {show(extra)} {where}"
    return f"{where} it has {show(extra)} instead of {show(missing)}"

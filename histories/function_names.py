"""Maps synonyms such as SET, compareAndSwap and unlock to the function names that data types use."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from .columns import column, picked

if TYPE_CHECKING:
    from collections.abc import Collection

    from .history import Draft

DECREMENTS = ("decrement", "decr", "dec", "decrby", "subtract")
"""These are read as `add`, with the sign of their amounts reversed."""
SYNONYMS = (
    ("write", "put", "set", "store", "update", "assign"),
    ("read", "get", "load", "fetch", "lookup"),
    ("cas", "compareandset", "compareandswap", "compareexchange"),
    ("delete", "del", "deleterange"),
    ("add", "increment", "incr", "inc", "incrby", *DECREMENTS),
    ("acquire", "lock", "trylock"),
    ("release", "unlock"),
)
"""Synonyms, without case and separators. Messaging functions are left out: a log is not a queue."""


def use_usual_names(draft: Draft, data_types: Collection[Collection[str]]) -> str:
    """Rename the functions if one data type recognises all of them; return a remark if so.

    `data_types` lists the functions of each data type, the most likely first.
    """
    theirs = draft.functions
    if any(all(name in functions for name in theirs) for functions in data_types):
        return ""
    understood = ([own for name in theirs if (own := _usual(name, each))] for each in data_types)
    ours = next((names for names in understood if len(names) == len(theirs)), None)
    if ours is None:
        return ""
    draft.functions = list(dict.fromkeys(ours))
    draft.f = picked(column(map(draft.functions.index, ours)), draft.f)
    told = ", ".join(
        f"{name} as {own}{' of the negative' * (_plain(name) in DECREMENTS)}"
        for name, own in zip(theirs, ours, strict=True)
        if name != own
    )
    return f"functions were read by their usual names: {told}"


def decrements(draft: Draft) -> list[int]:
    """Return the operations that subtract, before they get their usual name."""
    numbers = {number for number, name in enumerate(draft.functions) if _plain(name) in DECREMENTS}
    return [index for index, f in enumerate(draft.f) if f in numbers] if numbers else []


def negate(draft: Draft, indices: Collection[int]) -> None:
    """Turn the decrements that were renamed to `add` into additions of the negative amount.

    A decrement without an amount subtracts 1.
    """
    for index in indices:
        amount = draft.values[index]
        if draft.functions[draft.f[index]] == "add" and (amount is None or type(amount) in (int, float)):
            draft.values[index] = -1 if amount is None else -amount
            if amount is not None and draft.results[index] == amount:
                draft.results[index] = -amount


def obstacle(theirs: Collection[str], data_types: Collection[Collection[str]]) -> str | None:
    """Return the operation name that keeps a log's synonyms, such as SET, from being renamed, or None.

    They are renamed only if one data type knows all of the log's operations. The result is the first name
    that the closest data type doesn't know.
    """
    closest = max(data_types, key=lambda each: sum(bool(_usual(name, each)) for name in theirs), default=())
    if not any(name not in closest and _usual(name, closest) for name in theirs):
        return None
    return next((name for name in theirs if not _usual(name, closest)), None)


def _usual(name: str, functions: Collection[str]) -> str | None:
    """Return the member of `functions` that `name` is a synonym of."""
    plain = _plain(name)
    alike = next((group for group in SYNONYMS if plain in group), ())
    known = {_plain(each): each for each in functions}
    return next((known[each] for each in (plain, *alike) if each in known), None)


def _plain(name: str) -> str:
    return re.sub("[ _-]", "", name).lower()

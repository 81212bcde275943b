"""Maps synonyms such as SET, compareAndSwap and unlock to the function names that data types use."""

from __future__ import annotations

import re
from array import array
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection

    from .history import Draft

SYNONYMS = (
    ("write", "put", "set", "store", "update", "assign"),
    ("read", "get", "load", "fetch", "lookup"),
    ("cas", "compareandset", "compareandswap", "compareexchange"),
    ("delete", "del", "deleterange"),
    ("add", "increment", "incr", "inc", "incrby"),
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
    draft.f = array("q", (draft.functions.index(ours[number]) for number in draft.f))
    told = ", ".join(f"{name} as {own}" for name, own in zip(theirs, ours, strict=True) if name != own)
    return f"functions were read by their usual names: {told}"


def obstacle(theirs: Collection[str], data_types: Collection[Collection[str]]) -> str | None:
    """Return the function that keeps the others from getting their usual names, if there is one.

    It is the first that the closest data type lacks, under whatever name.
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

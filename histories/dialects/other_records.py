"""Tells `LeftOut` about the records of a log that are no operations, or not whole ones.

A record without a function, an event, a client or a start is the logger's own message, unless it has two
fields with a role. In a log of pairs, a line may lose its end without a trace. So there, one such field or
none is enough, if nothing shows that the line is a message.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ..coded import Coded, combined, is_given, together
from ..columns import column, picked
from .records import word_of
from .vocabulary import EVENT, MESSAGE

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..columns import Column
    from .layouts import Layout
    from .reading import Reading
    from .records import Table

TELLING = ("client", "function", "event", "key", "argument", "expected", "result", "start", "end")
MAY_BE_OMITTED = ("value", "argument", "expected", "result", "previous", "total", "outcome", "error", "mark")
"""The roles that a whole line may lack. `missing_fields.py` asks about those where it matters."""
MAX_SHARE_CUT = 0.1
"""If more of some operations end early, that is how they are logged."""


def may_be_pieces(table: Table, others: Column, kept: Column, layouts: list[Layout]) -> Coded[bool]:
    """Return for some records that are no operations whether they may be pieces of those that are `kept`."""
    telling = {path for each in layouts for role in TELLING for path in each.fields[role]}
    own = {path for paths in table.layouts.at(kept).distinct() for path in paths}
    messages = (
        [path for path in own if MESSAGE.fits(path) or EVENT.exactly(path)] if table.has_open_ends else []
    )
    are_new = together(
        Coded.same(value=False, length=len(others)),
        *(_are_new(table, path, others, kept) for path in messages),
    ).classify(any)

    def is_piece(paths: tuple[str, ...], is_new: object, *has_role: bool) -> bool:
        is_alike = len(paths) > 1 and own.issuperset(paths[1:]) and not is_new
        is_alike = is_alike and any(path.endswith(paths[0]) for path in own)  # its first name may be torn
        return sum(has_role) > 1 or (table.has_open_ends and is_alike)

    given = (table.column(path).at(others).classify(is_given) for path in telling)
    return combined(is_piece, table.layouts.at(others), are_new, *given)


def _are_new(table: Table, path: str, others: Column, kept: Column) -> Coded[bool]:
    """Return for some records whether they have a message with which that of no operation begins."""
    usual = "".join(f"\n{word}" for word in table.words(path).at(kept).distinct())
    texts = table.column(path).at(others).map(lambda text: word_of(text).lstrip("\"'"))
    return texts.classify(lambda text: f"\n{text}" not in usual)


def cut_short(
    table: Table, reading: Reading, kept: Column, outcomes: Coded[Any]
) -> Iterator[tuple[str, Column]]:
    """Yield the operations whose lines of pairs seem to have lost their ends, with a field that they lack.

    All other lines with the same outcome go on to that field. The last value may be only a part of itself.
    """
    if not table.has_open_ends or len(table.layouts.values) == 1:
        return
    for _, places in outcomes.at(kept).groups():
        numbers = picked(kept, places)
        layouts = table.layouts.at(numbers)
        counts = layouts.counts()
        for paths, amount in counts.items():
            if amount > max(1, MAX_SHARE_CUT * len(numbers)) or 2 * amount >= len(numbers):
                continue
            longer = [other for other in counts if not _begins(paths, other)]
            if not any(_begins(other, paths) for other in longer):
                continue
            lost = [path for path in longer[0] if path not in paths and all(path in each for each in longer)]
            own = picked(numbers, layouts.where(paths.__eq__))
            if lost and not _shows_cut(reading, lost):
                own = column(number for number in own if table.is_left_empty(paths[-1], number))
            if lost and own:
                yield lost[0], own


def _begins(paths: tuple[str, ...], beginning: tuple[str, ...]) -> bool:
    return paths[: len(beginning)] == beginning


def _shows_cut(reading: Reading, lost: list[str]) -> bool:
    """Return whether a line can't have lacked some fields on purpose. One without an end may lack any."""
    roles = [set(reading.roles.get(path, {}).values()) for path in lost]
    has_no_end = not reading.fields("event") and any(not own.isdisjoint(("end", "duration")) for own in roles)
    return not has_no_end and any(own.isdisjoint(MAY_BE_OMITTED) for own in roles)

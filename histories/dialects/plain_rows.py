"""Translates the ordinary records of a table of whole operations column by column, which is far quicker.

Nothing is decided here. Whatever needs a rule of `translation.py` is left to that, record by record: a
condition, a previous value, an error, a missing end.
"""

from __future__ import annotations

from itertools import compress, count, repeat
from operator import attrgetter, itemgetter, not_
from types import NoneType
from typing import TYPE_CHECKING, Any

from ..answers import TRANSFER
from ..builder_fast_path import Successes
from ..bulk import in_bulk, once_for_each, picked
from ..history import INTEGER_RANGE
from ..readers.rows import Row
from . import vocabulary
from .layouts import unread_in

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from .layouts import Layout
    from .records import Table
    from .translation import StatedMeaning

ANSWERS = frozenset({"ok", "absent", "mismatch"})
WITH_RULES = ("previous", "total", "version", "if-absent", "compared", "mark")
"""The roles of fields that make the translation of a success more than a copy of its values."""
PLAIN_KEYS = frozenset({str, int, NoneType})


def plain_rows(
    table: Table, functions: Sequence[str], meanings: Sequence[str], layouts: Mapping[str, Layout]
) -> list[Row]:
    """Return the row of each record, with the record's own spellings; or [] if a value has several fields.

    `functions` and `meanings` have the function and the outcome of each record.
    """
    fields: list[Any] = [None] * len(functions)
    for function, layout in layouts.items():
        paths = _paths_by_name(layout)
        if paths is None or (paths.get("process") and None in table.column(paths["process"])):
            return []
        numbers = list(compress(count(), map(function.__eq__, functions)))
        columns = [
            picked(table.column(path), numbers) if path else [None] * len(numbers) for path in paths.values()
        ]
        named = map(dict, map(zip, repeat(tuple(paths)), zip(*columns, strict=True)))
        for number, values in zip(numbers, named, strict=True):
            fields[number] = values
    lines = map(attrgetter("line"), table.records)
    spellings = map(attrgetter("spellings"), table.records)
    return in_bulk(Row, count(), lines, fields, spellings, functions, map(ANSWERS.__contains__, meanings))


def _paths_by_name(layout: Layout) -> dict[str, str] | None:
    """Return the log's field for each value of a row, or "" if there is none; None if one has several."""
    roles = layout.fields
    answers = roles["previous"] or roles["total"] or roles["result"]
    optional = {"process": roles["client"], "key": roles["key"], "expected": roles["expected"]}
    paths = {
        "value": roles["argument"],
        "result": answers,
        **{name: each for name, each in optional.items() if each},
    }
    if any(len(each) > 1 for each in paths.values()) or any(roles[role] for role in TRANSFER):
        return None
    return {name: "".join(each) for name, each in paths.items()}


def successes_of(
    table: Table,
    rows: Sequence[Row],
    outcomes: Sequence[StatedMeaning],
    layouts: Mapping[str, Layout],
    times: tuple[Sequence[int], Sequence[int]],
) -> tuple[Successes, list[int]]:
    """Return some rows as if all were plain successes, and the places of those that are not.

    `outcomes` has the outcome of each record of the table, and `times` the starts and the ends of the rows.
    """
    numbers = list(map(attrgetter("number"), rows))
    functions = list(map(attrgetter("function"), rows))
    fields = list(map(attrgetter("fields"), rows))
    endings = list(zip(functions, picked(outcomes, numbers), strict=True))
    are_plain = once_for_each(lambda each: _is_plain(each[0], layouts[each[0]], each[1]), endings)
    processes = list(map(itemgetter("process"), fields))
    keys = [each.get("key") for each in fields]
    has_plain_processes = all(type(each) is int and each in INTEGER_RANGE for each in set(processes))
    if not has_plain_processes or not PLAIN_KEYS.issuperset(map(type, keys)):
        are_plain = [False] * len(rows)
    results = list(map(itemgetter("result"), fields))
    for place in compress(
        count(), once_for_each(lambda each: _has_no_result(each[0], layouts[each[0]], each[1]), endings)
    ):
        results[place] = None
    unread = []
    if any(layout.unread for layout in layouts.values()):
        records = picked(table.records, numbers)
        unread = list(map(unread_in, records, map(layouts.__getitem__, functions), repeat("entry")))
    lines = list(map(attrgetter("line"), rows))
    values = list(map(itemgetter("value"), fields))
    successes = Successes(lines, processes, functions, keys, values, results, *times, unread)
    return successes, list(compress(count(), map(not_, are_plain)))


def _is_plain(function: str, layout: Layout, outcome: StatedMeaning) -> bool:
    """Return whether a record that ended in this way is a success whose values are taken as they are."""
    has_rules = any(layout.fields[role] for role in WITH_RULES) or vocabulary.kind_of(function) == "cas"
    has_more = layout.request is not None or layout.answer is not None or len(layout.fields["result"]) > 1
    return outcome[0] == "ok" and not has_rules and not has_more


def _has_no_result(function: str, layout: Layout, outcome: StatedMeaning) -> bool:
    """Return whether the result of a write is only the word for its outcome."""
    _, path, word = outcome
    return bool(word) and path in layout.fields["result"] and vocabulary.kind_of(function) != "read"

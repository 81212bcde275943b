"""Readers for concatenated multi-line JSON objects, and for a list of entries nested in an object.

`jq` and Go's encoder write objects with line breaks. Test reports hold their history as one field among
others. The reader then takes the first list of objects at any depth, and every further list of similar
objects, such as one per client.
"""

from __future__ import annotations

import json
import re
from itertools import chain, islice
from typing import TYPE_CHECKING

from ..errors import Caveat, Doubt, HistoryError, NoHistoryError, OuterFields
from .json_array import Window, read_element, read_entries
from .json_objects import MAX_ENTRY_DEPTH, depth

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .source import Entry, Records, Source

SAMPLED_OBJECTS = 100
"""About how many objects are kept of a list in another form than the history's, to tell if it matters."""
LIST_OF_OBJECTS = re.compile(r'"(?:[^"\\]|\\.)*"|\[\s*\{', re.DOTALL)


def holds_list(text: str, end: int) -> bool:
    """Return whether `text[:end]` contains a list of objects."""
    return any(found[0][0] == "[" for found in LIST_OF_OBJECTS.finditer(text, 0, end))


def read_json_stream(source: Source) -> Iterator[Entry | Records]:
    """Yield objects that follow each other."""
    window = Window(source)
    while not window.is_at_end():
        yield read_element(window, source)
        yield from window.take_alike("")


def read_json_object(source: Source) -> Iterator[Entry]:
    """Yield the elements of the first list of objects inside an object."""
    window = Window(source)
    known = None
    skipped = 0
    outline: list[str] = []  # the text of the file without its operations
    while True:
        found = next(
            (each for each in LIST_OF_OBJECTS.finditer(window.text, window.start) if each[0][0] == "["), None
        )
        if found is not None:
            outline.append(window.text[window.start : found.start()])
            window.advance(found.start())
            elements = read_entries(window, source)
            first = next(elements)
            known = known or first.fields.keys()
            alike = 2 * len(first.fields.keys() & known) > len(known)  # one may have an error, or no end
            if alike:
                yield from chain([first], elements)
                outline.append("[]")
            else:
                sample = [each.fields for each in (first, *islice(elements, SAMPLED_OBJECTS))]
                outline.append(json.dumps(sample, default=str))
                skipped += len(sample) + sum(1 for _ in elements)
        elif window.ended:
            break
        else:
            window.extend()
    if known is None:
        raise NoHistoryError(source.name, 1, "the file holds an object without a list of operations in it")
    if skipped:
        source.notes.append(Caveat(f"{skipped:,} objects in lists of another form were skipped"))
    _note_outer_fields(source, "".join(outline) + window.text[window.start :])


def _note_outer_fields(source: Source, outline: str) -> None:
    if depth(outline.encode()) > MAX_ENTRY_DEPTH:
        message = f"a field beside the operations is nested deeper than {MAX_ENTRY_DEPTH} levels"
        raise HistoryError(source.name, None, message)
    try:
        outer, _ = json.JSONDecoder().raw_decode(outline.lstrip())
    except (ValueError, RecursionError):
        source.notes.append(Doubt("the object around the operations is not valid JSON, and was not read"))
        return
    if members := {name: value for name, value in outer.items() if value != []}:
        source.notes.append(OuterFields.from_members(members))

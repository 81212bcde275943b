"""Readers for concatenated multi-line JSON objects, and for a list of entries nested in an object.

`jq` and Go's encoder write objects with line breaks. Test reports hold their history as one field among
others. The reader then takes the first list of objects at any depth, and every further list of similar
objects, such as one per client.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from itertools import chain
from typing import TYPE_CHECKING

from ..errors import NoHistoryError, StatedInitial
from .json_array import Window, read_element, read_elements
from .json_lines import STRING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from .source import Entry, Source

INITIAL = re.compile(r'(?i)"initial(?:[-_]?(?:value|state))?"\s*:\s*(?=["\d-])')
LIST_OF_OBJECTS = re.compile(r'"(?:[^"\\]|\\.)*"|\[\s*\{', re.DOTALL)


def holds_list(text: str, end: int) -> bool:
    """Return whether `text[:end]` contains a list of objects."""
    return any(found[0][0] == "[" for found in LIST_OF_OBJECTS.finditer(text, 0, end))


def read_json_stream(source: Source) -> Iterator[Entry]:
    """Yield objects that follow each other."""
    window = Window(source)
    while window.peek():
        yield read_element(window, source)


def read_json_object(source: Source) -> Iterator[Entry]:
    """Yield the elements of the first list of objects inside an object."""
    window, known, skipped = Window(source), None, 0
    while True:
        found = next(
            (each for each in LIST_OF_OBJECTS.finditer(window.text, window.start) if each[0][0] == "["), None
        )
        if found is not None:
            if known is None:
                _note_initial(source, window.text[window.start : found.start()])
            window.advance(found.start())
            elements = read_elements(window, source)
            first = next(elements)
            known = known or first.fields.keys()
            alike = 2 * len(first.fields.keys() & known) > len(known)  # one may have an error, or no end
            if alike:
                yield from chain([first], elements)
            else:
                skipped += 1 + sum(1 for _ in elements)
        elif window.ended:
            break
        else:
            window.extend()
    if known is None:
        raise NoHistoryError(source.name, 1, "the file holds an object without a list of operations in it")
    if skipped:
        source.notes.append(f"{skipped:,} objects in lists of another form were skipped")


def _note_initial(source: Source, head: str) -> None:
    """Note the initial value, if the outer object states a plain one before its operations.

    A nested member may be any setting, and an object may be one value or a value for each key.
    """
    for stated in INITIAL.finditer(head):
        before = STRING.sub(b"", head[: stated.start()].encode())
        if before.count(b"{") + before.count(b"[") - before.count(b"}") - before.count(b"]") == 1:
            with suppress(ValueError):
                value = json.JSONDecoder().raw_decode(head, stated.end())[0]
                source.notes.append(StatedInitial.of(json.dumps(value)))
            return

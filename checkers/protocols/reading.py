"""Validates a run's notes against the kinds and fields that a property declares (`Property.reads`).

A note with a misspelt field can't be skipped. It may be the one that violates the property, so that the run
would wrongly pass, or one that justifies another, so that the run would wrongly fail. The property is then
undecided.

Layered protocols may share a kind, though: Raft notes `voted`, and so does a commit protocol on top of it. A
note is attributed to another protocol if it has none of several declared fields, while others of its kind do.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from splitbrain.systems.properties import all_of_kind

from ..values import show

if TYPE_CHECKING:
    from splitbrain.systems.properties import Field, NodeNote, Property, Run

WORDS = {str: "a text", int: "a whole number", bool: "true or false", list: "a list", dict: "an object"}
ALIKE: Mapping[type, type] = {list: tuple, dict: Mapping, float: int}


class UnreadableError(Exception):
    """A note does not have the format that a property declares for its kind."""

    def __init__(self, note: NodeNote, flaw: str) -> None:
        super().__init__(f"{note.node} noted {note.kind!r} {flaw}")


def readable(prop: Property, run: Run) -> Run:
    """Return the run without other protocols' notes of the kinds that a property reads.

    Raises:
        UnreadableError: one of the property's own notes has a missing or invalid field.
    """
    reads = prop.reads
    seen = set()
    foreign: dict[tuple[str, int], NodeNote] = {}
    if reads:
        for note in all_of_kind(run.notes, *reads):
            fields = reads[note.kind]
            if len(fields) > 1 and fields.keys().isdisjoint(note.fields):
                foreign[note.node, note.line] = note
            else:
                _check(note, fields)
                seen.add(note.kind)
    if not foreign:
        return run
    for note in foreign.values():
        if note.kind not in seen:
            _check(note, reads[note.kind])
    own = {
        node: [note for note in notes if (node, note.line) not in foreign]
        for node, notes in run.notes.items()
    }
    return replace(run, notes=own)


def check_no_bad_event(run: Run, word: str) -> None:
    """Raise `UnreadableError` if a server reported a malformed event whose text may have contained `word`."""
    for note in run.noted("bad-event"):
        if word in note.fields.get("hides", ()):
            raise UnreadableError(note, f"for a line that may matter ({note.fields.get('why')})")


def _check(note: NodeNote, fields: Mapping[str, Field]) -> None:
    for name, wanted in fields.items():
        if name not in note.fields:
            raise UnreadableError(note, f"without `{name}` (it has {', '.join(note.fields) or 'no fields'})")
        if not _fits(note.fields[name], wanted):
            expected = (
                " or ".join(map(show, wanted))
                if isinstance(wanted, tuple)
                else WORDS.get(wanted, wanted.__name__)
            )
            raise UnreadableError(note, f"with `{name}` {show(note.fields[name])}, which is not {expected}")


def _fits(value: Any, wanted: Field) -> bool:
    """Return whether a value would match after a JSON round trip, which simulated notes have not had."""
    if wanted is object or type(value) is wanted:
        return True
    if isinstance(wanted, tuple):
        return value in wanted
    return wanted is not int and isinstance(value, ALIKE.get(wanted, wanted))

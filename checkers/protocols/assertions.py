"""Assertions inside nodes, with the meanings that Antithesis gave them.

An `always` must hold whenever it is reached, and an `unreachable` must not be reached. A `sometimes` and a
`reachable` can't fail in one run: they say what a search should cover. So does an `always`, unless it is
`always-or-unreachable`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from splitbrain.systems.properties import Broken, Property, all_of_kind

from ..values import show
from .reading import check_no_bad_event

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from splitbrain.systems.properties import NodeNote, Reads, Run

ASSERTION = "assertion"
ALWAYS = ("always", "always-or-unreachable")
TO_COVER = ("always", "sometimes", "reachable")


class Assertions(Property):
    """No assertion of a node fails. It is checked in every run in which one was reached."""

    name: ClassVar[str] = "assertions"
    summary: ClassVar[str] = "no `always` inside a node fails, and no `unreachable` is reached"
    reads: ClassVar[Reads] = {
        ASSERTION: {
            "type": (*ALWAYS, "sometimes", "reachable", "unreachable"),
            "message": str,
            "hit": bool,
            "holds": bool,
        }
    }

    def check(self, run: Run) -> Iterator[Broken]:
        """Yield the first failure of each assertion."""
        firsts: dict[str, NodeNote] = {}
        failures = filter(_is_failure, run.noted(ASSERTION, hit=True))
        for note in sorted(failures, key=lambda note: note.time):
            firsts.setdefault(note.fields["message"], note)
        for message, note in firsts.items():
            what = "was reached" if note.fields["type"] == "unreachable" else "failed"
            place = f" at {note.fields['place']}" if "place" in note.fields else ""
            details = f", with {show(note.fields['details'])}" if "details" in note.fields else ""
            sentence = (
                f'The {note.fields["type"]} assertion "{message}"{place} {what} on {note.node}{details}.'
            )
            yield Broken("ASSERT", sentence, ((note, ""),))
        if not firsts:
            check_no_bad_event(run, "assert")

    check_so_far = check

    def untested(self, run: Run) -> str:
        """Return a sentence if no node reached any assertion, so that nothing was tested, or else ""."""
        return "" if any(run.noted(ASSERTION, hit=True)) else "No node reached an assertion"


def _is_failure(note: NodeNote) -> bool:
    kind = note.fields["type"]
    return bool(kind == "unreachable" or (kind in ALWAYS and not note.fields["holds"]))


def has_assertions(notes: Mapping[str, Sequence[NodeNote]]) -> bool:
    """Return whether a node reached an assertion, or wrote a malformed line that may have reported one."""
    return any(
        (note.kind == ASSERTION and note.fields.get("hit", False) is not False)
        or (note.kind == "bad-event" and "assert" in note.fields.get("hides", ()))
        for note in all_of_kind(notes, ASSERTION, "bad-event")
    )


def coverage_of(notes: Mapping[str, Sequence[NodeNote]]) -> dict[str, bool]:
    """Return the assertions that a search should cover, by message, each with whether this run covered it.

    An assertion is covered once it is reached. One of the type `sometimes` must also have held.
    """
    covered: dict[str, bool] = {}
    for fields in (note.fields for note in all_of_kind(notes, ASSERTION)):
        if fields.get("type") in TO_COVER:
            message = str(fields.get("message"))
            is_met = fields.get("hit") is True and (
                fields["type"] != "sometimes" or fields.get("holds") is True
            )
            covered[message] = covered.get(message, False) or is_met
    return dict(sorted(covered.items()))
